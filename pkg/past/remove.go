package past

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Remove deletes a key, unless it has changed since kv was read.
func (l Live) Remove(ctx context.Context, kv KeyValue) error {
	unchanged := clientv3.Compare(clientv3.ModRevision(kv.Key), "=", kv.ModRevision)
	if _, err := l.Raw().Txn(ctx).If(unchanged).Then(clientv3.OpDelete(kv.Key)).Commit(); err != nil {
		return fmt.Errorf("delete %s: %w", kv.Key, err)
	}
	return nil
}

// Remove is like [Live.Remove].
func (e Exec) Remove(ctx context.Context, kv KeyValue) error {
	unchanged := fmt.Sprintf(`m(%s) = "%d"`, quote(kv.Key), kv.ModRevision)
	if _, err := e.txn(ctx, []string{unchanged}, []string{"del " + quote(kv.Key)}); err != nil {
		return fmt.Errorf("delete %s: %w", kv.Key, err)
	}
	return nil
}
