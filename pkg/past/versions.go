package past

import (
	"cmp"
	"context"
	"slices"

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
	for chunk := range slices.Chunk(wanted, etcd.MostOperations) {
		part, err := many.GetMany(ctx, chunk)
		if err != nil {
			return nil, err
		}
		found = append(found, part...)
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
