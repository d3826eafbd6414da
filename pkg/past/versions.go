package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Version names a key at a revision, which is 1 or more.
type Version struct {
	Key      string
	Revision int64
	End      string // if set, it names the first key from Key up to, but not including, End
}

// span returns the keys of which v names the first.
func (v Version) span() Span { return Span{From: v.Key, End: cmp.Or(v.End, v.Key+"\x00"), Limit: 1} }

// GetAll is [Get] for many versions. A running etcd answers a hundred of them in one request.
func GetAll(ctx context.Context, s Source, wanted []Version) ([]*KeyValue, error) {
	many, ok := s.(interface {
		GetMany(context.Context, []Version) ([]*KeyValue, error)
	})
	found := make([]*KeyValue, 0, len(wanted))
	if !ok {
		for _, v := range wanted {
			kv, err := first(ctx, s, v.span(), v.Revision)
			if err != nil {
				return nil, err
			}
			found = append(found, kv)
		}
		return found, nil
	}
	for chunk := range slices.Chunk(wanted, together) {
		part, err := many.GetMany(ctx, chunk)
		if err != nil {
			return nil, err
		}
		found = append(found, part...)
	}
	return found, nil
}

// GetMany is one request of [GetAll].
func (l Live) GetMany(ctx context.Context, wanted []Version) ([]*KeyValue, error) {
	gets := make([]clientv3.Op, len(wanted))
	for i, v := range wanted {
		gets[i] = clientv3.OpGet(v.Key, clientv3.WithRev(v.Revision), clientv3.WithRange(v.End), clientv3.WithLimit(1))
	}
	answer, err := l.Raw().Txn(ctx).Then(gets...).Commit()
	if err != nil {
		return nil, forgotten(wanted[0].Revision, err)
	}
	found := make([]*KeyValue, len(wanted))
	for i, response := range answer.Responses {
		for _, kv := range response.GetResponseRange().GetKvs() {
			found[i] = new(keyValue(kv))
		}
	}
	return found, nil
}

// GetMany is one request of [GetAll].
func (e Exec) GetMany(ctx context.Context, wanted []Version) ([]*KeyValue, error) {
	gets := make([]string, len(wanted))
	for i, v := range wanted {
		gets[i] = fmt.Sprintf("get --rev=%d %s", v.Revision, quote(v.Key))
		if v.End != "" {
			gets[i] += " " + quote(v.End) + " --limit=1"
		}
	}
	answer, err := e.txn(ctx, nil, gets)
	switch {
	case err != nil && compacted(err):
		return nil, fmt.Errorf("%w: it was compacted beyond %d", ErrForgotten, wanted[0].Revision)
	case err != nil:
		return nil, fmt.Errorf("read %s: %w", etcd.Count(len(wanted), "key"), err)
	case len(answer.Responses) != len(wanted):
		return nil, errors.New("etcdctl gave no answer")
	}
	found := make([]*KeyValue, len(wanted))
	for i, answer := range answer.ranges() {
		for _, kv := range answer.KVs {
			found[i] = new(kv.keyValue())
		}
	}
	return found, nil
}

// GetMany is one request of [GetAll].
func (d decrypted) GetMany(ctx context.Context, wanted []Version) ([]*KeyValue, error) {
	found, err := GetAll(ctx, d.Source, wanted)
	for _, kv := range found {
		if kv != nil {
			*kv = d.decrypt(*kv)
		}
	}
	return found, err
}

// GetMany is one request of [GetAll].
func (j *joined) GetMany(ctx context.Context, wanted []Version) ([]*KeyValue, error) {
	switch {
	case !slices.ContainsFunc(wanted, func(v Version) bool { return v.Revision == j.revision }):
		return GetAll(ctx, j.Source, wanted)
	case !slices.ContainsFunc(wanted, func(v Version) bool { return v.Revision != j.revision }):
		return GetAll(ctx, j.then, wanted)
	}
	return GetAll(ctx, struct{ Source }{j}, wanted) // one by one
}

// newest implements [Source.Newest] with [GetAll].
func newest(ctx context.Context, s Source, keys []string) (map[string]KeyValue, error) {
	wanted := make([]Version, len(keys))
	for i, key := range keys {
		wanted[i].Key = key
	}
	all, err := GetAll(ctx, s, wanted)
	if err != nil {
		return nil, err
	}
	found := map[string]KeyValue{}
	for _, kv := range all {
		if kv != nil {
			found[kv.Key] = *kv
		}
	}
	return found, nil
}
