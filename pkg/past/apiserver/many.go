package apiserver

import (
	"context"
	"maps"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// Newest implements [past.Source].
func (s *Source) Newest(ctx context.Context, keys []string) (map[string]past.KeyValue, error) {
	queries := make([]past.Query, len(keys))
	for i, key := range keys {
		queries[i].Span = past.Span{From: key, End: key + "\x00", Limit: 1}
	}
	answers, err := s.RangeMany(ctx, queries)
	found := map[string]past.KeyValue{}
	for _, kv := range slices.Concat(answers...) {
		found[kv.Key] = kv
	}
	return found, err
}

// question is a query and its answer.
type question struct {
	past.Query
	answer  []past.KeyValue
	missing bool // its answer is nil, without a request
}

// RangeMany keeps [past.RangeAll] fast. A span of several keys within a type that can't be read has none.
// A guess gets no answer, because it would cost a request of its own. Nor does a question about an earlier revision whose
// type fails now, and [Source.Unread] names that.
func (s *Source) RangeMany(ctx context.Context, queries []past.Query) ([][]past.KeyValue, error) {
	questions, byTable := make([]*question, len(queries)), map[*table][]*question{}
	for i, query := range queries {
		questions[i] = &question{Query: query, missing: query.Guess}
		if query.Guess {
			continue
		}
		tables, _, err := s.within(query.Span)
		if err != nil && isKey(query.Span) {
			return nil, err
		}
		if err != nil {
			questions[i].missing = true
			continue
		}
		for _, t := range tables {
			byTable[t] = append(byTable[t], questions[i])
		}
	}
	err := eachJournal(ctx, slices.Collect(maps.Keys(byTable)), true, func(ctx context.Context, t *table) error {
		if err := t.readAhead(ctx, byTable[t]); err != nil {
			return err
		}
		return t.findMissing(ctx, byTable[t])
	})
	if err != nil {
		return nil, err
	}
	if err := each(ctx, questions, s.answer); err != nil {
		return nil, err
	}
	answers := make([][]past.KeyValue, len(queries))
	for i, q := range questions {
		answers[i] = q.answer
	}
	return answers, nil
}

func (s *Source) answer(ctx context.Context, q *question) error {
	if q.missing {
		return nil
	}
	return s.read(ctx, q.Span, q.Revision, q.Revision > 0, func(kv past.KeyValue) bool {
		q.answer = append(q.answer, kv)
		return true
	})
}

// readAhead puts the values into the journal that questions about earlier revisions need.
func (t *table) readAhead(ctx context.Context, questions []*question) error {
	var wanted []entry
	for _, q := range questions {
		if q.Revision == 0 || q.KeysOnly {
			continue
		}
		some, err := t.entries(ctx, q.Span, q.Revision, true)
		if err != nil {
			return err
		}
		wanted = append(wanted, some...)
	}
	return t.fill(ctx, wanted)
}

// findMissing answers with one list of names for those keys that don't exist now, if that is cheaper than a request for each.
func (t *table) findMissing(ctx context.Context, questions []*question) error {
	questions = slices.DeleteFunc(slices.Clone(questions), func(q *question) bool { return q.Revision > 0 || !isKey(q.Span) })
	if len(questions) < 2 || len(questions)*t.objectsPerLook() < len(t.journal.lives) {
		return nil
	}
	all, err := t.present(ctx)
	if err != nil { // each key is asked for then
		return ctx.Err()
	}
	exists := map[string]bool{}
	for _, s := range all.objects {
		exists[s.key] = true
	}
	for _, q := range questions {
		q.missing = !exists[q.From]
		if q.missing {
			t.noteAbsent(q.Span)
		}
	}
	return nil
}
