package etcd

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// ErrTooLarge means that a transaction has more operations or bytes than the server accepts (--max-txn-ops,
// --max-request-bytes).
var ErrTooLarge = errors.New("the transaction is too large for etcd")

// Create writes keys in one transaction, but only if none of them exists. It returns the revision of
// the write, or 0 if a key exists and nothing was written.
func (c *Client) Create(ctx context.Context, kvs []KeyValue) (revision int64, err error) {
	missing, puts := make([]clientv3.Cmp, len(kvs)), make([]clientv3.Op, len(kvs))
	for i, kv := range kvs {
		missing[i] = clientv3.Compare(clientv3.CreateRevision(kv.Key), "=", 0)
		puts[i] = clientv3.OpPut(kv.Key, string(kv.Value))
	}
	answer, err := c.raw.Txn(ctx).If(missing...).Then(puts...).Commit()
	switch {
	case errors.Is(err, rpctypes.ErrTooManyOps), errors.Is(err, rpctypes.ErrRequestTooLarge):
		return 0, fmt.Errorf("write %s: %w: %w", Count(len(kvs), "key"), ErrTooLarge, err)
	case err != nil:
		return 0, fmt.Errorf("write %s: %w", Count(len(kvs), "key"), err)
	case !answer.Succeeded:
		return 0, nil
	}
	return answer.Header.Revision, nil
}

// Rewrite writes the value of a key again, unless the key has changed since revision.
func (c *Client) Rewrite(ctx context.Context, kv KeyValue, revision int64) error {
	_, err := c.raw.Txn(ctx).
		If(clientv3.Compare(clientv3.ModRevision(kv.Key), "=", revision)).
		Then(clientv3.OpPut(kv.Key, string(kv.Value))).Commit()
	if err != nil {
		return fmt.Errorf("write %s again: %w", kv.Key, err)
	}
	return nil
}
