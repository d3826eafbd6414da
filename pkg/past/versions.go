package past

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"path"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// This part of the package reads many keys in few round trips.

// The limits of what a running etcd works on at one time.
const (
	requestKeys = 300      // in one answer
	waveSize    = 32       // requests that are sent without waiting for an answer
	waveBytes   = 32 << 20 // in their answers, going by earlier ones
	unknownSize = 64 << 10 // is assumed for a value of a type that has not been read yet
)

// stagger is the time between the requests of a wave. A member needs about as long for one, so its other clients never wait
// for all of them.
const stagger = 2 * time.Millisecond

// Version names a key at a revision, which is 1 or more.
type Version struct {
	Key      string
	Revision int64
	End      string // if set, it names the first key from Key up to, but not including, End
}

// Query names the first keys of a span at a revision. The span has a Limit.
type Query struct {
	Span
	Revision int64
	// Guess means that the answer may not be needed. A source then answers nil, unless it has the exact answer cheaply.
	Guess bool
}

// First returns the query for the key, or the first key, that a version names.
func (v Version) First() Query {
	return Query{Span: Span{From: v.Key, End: cmp.Or(v.End, v.Key+"\x00"), Limit: 1}, Revision: v.Revision}
}

// GetAll is [Get] for many versions. A running etcd answers hundreds of them in one round trip.
func GetAll(ctx context.Context, s Source, wanted []Version) ([]*KeyValue, error) {
	queries := make([]Query, len(wanted))
	for i, v := range wanted {
		queries[i] = v.First()
	}
	found := make([]*KeyValue, 0, len(wanted))
	for answer, err := range inWaves(ctx, s, queries) {
		if err != nil {
			return nil, err
		}
		var kv *KeyValue
		if len(answer) > 0 {
			kv = &answer[0]
		}
		found = append(found, kv)
	}
	return found, nil
}

// inWaves yields the answer to each query. It keeps one wave of answers in memory.
func inWaves(ctx context.Context, s Source, queries []Query) iter.Seq2[[]KeyValue, error] {
	return func(yield func([]KeyValue, error) bool) {
		sizes := valueSizes{}
		for rest := queries; len(rest) > 0; {
			wave := rest[:sizes.fit(rest)]
			answers, err := RangeAll(ctx, s, wave)
			if err != nil {
				yield(nil, err)
				return
			}
			rest = rest[len(wave):]
			sizes.learn(answers)
			for _, answer := range answers {
				if !yield(answer, nil) {
					return
				}
			}
		}
	}
}

// valueSizes has the mean size of the values that were last read, by [typeFolder].
type valueSizes map[string]int64

// typeFolder returns the folder of a key's type. The types without namespaces share one.
func typeFolder(key string) string { return path.Dir(path.Dir(key)) }

func (v valueSizes) learn(answers [][]KeyValue) {
	bytes, keys := map[string]int{}, map[string]int{}
	for _, answer := range answers {
		for _, kv := range answer {
			folder := typeFolder(kv.Key)
			bytes[folder], keys[folder] = bytes[folder]+len(kv.Value), keys[folder]+1
		}
	}
	for folder, count := range keys {
		v[folder] = int64(bytes[folder]/count + 1)
	}
}

// fit returns how many of the first queries make a wave: at least one.
func (v valueSizes) fit(queries []Query) int {
	most := 0
	for range waveSize {
		most += fitRequest(queries[most:])
	}
	bytes := int64(0)
	for i, q := range queries[:most] {
		if !q.KeysOnly {
			bytes += q.Limit * cmp.Or(v[typeFolder(q.From)], unknownSize)
		}
		if bytes > waveBytes {
			return max(i, 1)
		}
	}
	return most
}

// fitRequest returns how many of the first queries make a transaction: at least one, if there is any.
func fitRequest(queries []Query) int {
	values := int64(0)
	for i, q := range queries {
		if !q.KeysOnly {
			values += q.Limit
		}
		if i == etcd.MostOperations || i > 0 && values > requestKeys {
			return i
		}
	}
	return len(queries)
}

// RangeAll returns the answers to queries, which must fit in memory. A source that has a method RangeMany gets them all at
// once. One that wraps another needs that method too, or each query takes a round trip.
func RangeAll(ctx context.Context, s Source, queries []Query) ([][]KeyValue, error) {
	if many, ok := s.(interface {
		RangeMany(context.Context, []Query) ([][]KeyValue, error)
	}); ok {
		return many.RangeMany(ctx, queries)
	}
	answers := make([][]KeyValue, len(queries))
	for i, q := range queries {
		if q.Guess {
			continue
		}
		for kv, err := range s.Range(ctx, q.Span, q.Revision) {
			if err != nil {
				return nil, err
			}
			answers[i] = append(answers[i], kv)
		}
	}
	return answers, nil
}

// RangeMany is [RangeAll] with transactions, which overlap.
func (l Live) RangeMany(ctx context.Context, queries []Query) ([][]KeyValue, error) {
	answers := make([][]KeyValue, len(queries))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(waveSize)
	if _, inPod := l.Client.(*etcd.Etcdctl); inPod { // each request is a process beside the member
		group.SetLimit(2)
	}
	for sent := 0; sent < len(queries); {
		if sent > 0 {
			time.Sleep(stagger)
		}
		from, end := sent, sent+fitRequest(queries[sent:])
		group.Go(func() error { return l.transact(ctx, queries[from:end], answers[from:end]) })
		sent = end
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return answers, nil
}

// transact fills in the answers to queries with one request.
func (l Live) transact(ctx context.Context, queries []Query, answers [][]KeyValue) error {
	ranges, oldest := make([]etcd.Range, len(queries)), queries[0].Revision
	for i, q := range queries {
		ranges[i] = etcd.Range{From: q.From, End: q.End, Revision: q.Revision, Limit: q.Limit, KeysOnly: q.KeysOnly}
		oldest = min(oldest, cmp.Or(q.Revision, oldest))
	}
	batches, err := l.Client.GetMany(ctx, ranges)
	if errors.Is(err, rpctypes.ErrNoSpace) { // an older etcd that is over its quota refuses even a transaction that only reads
		single, err := RangeAll(ctx, struct{ Source }{l}, queries)
		copy(answers, single)
		return err
	}
	if err != nil {
		return readError(oldest, err)
	}
	for i, batch := range batches {
		answers[i] = make([]KeyValue, len(batch.Records))
		for j, record := range batch.Records {
			answers[i][j] = keyValue(record)
		}
	}
	return nil
}

// RangeMany keeps [RangeAll] fast.
func (d decrypted) RangeMany(ctx context.Context, queries []Query) ([][]KeyValue, error) {
	answers, err := RangeAll(ctx, d.Source, queries)
	for _, answer := range answers {
		for i, kv := range answer {
			answer[i] = d.decrypt(kv)
		}
	}
	return answers, err
}

// RangeMany keeps [RangeAll] fast.
func (j *joined) RangeMany(ctx context.Context, queries []Query) ([][]KeyValue, error) {
	answers := make([][]KeyValue, len(queries))
	group, ctx := errgroup.WithContext(ctx)
	ask := func(s Source, earlier bool) error {
		var own []Query
		var places []int
		for i, q := range queries {
			if (q.Revision == j.revision) == earlier {
				own, places = append(own, q), append(places, i)
			}
		}
		found, err := RangeAll(ctx, s, own)
		for i, answer := range found {
			answers[places[i]] = answer
		}
		return err
	}
	group.Go(func() error { return ask(j.then, true) })
	group.Go(func() error { return ask(j.Source, false) })
	return answers, group.Wait()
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
