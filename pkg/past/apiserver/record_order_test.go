package apiserver

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

func TestChangesOfAllTypesGetOneOrder(t *testing.T) {
	start := time.Now()
	at := func(key string, revision segment.Revision, milliseconds time.Duration) recorded {
		return recorded{key: key, value: []byte("v"), revision: revision, arrived: start.Add(milliseconds * time.Millisecond)}
	}
	listed := func(e recorded) recorded { e.listed = true; return e }
	for name, test := range map[string]struct {
		entries []recorded
		want    []string
	}{
		"sorted by revision":            {[]recorded{at("b", 13, 0), at("a", 12, 1)}, []string{"11-12 a clock", "13-13 b clock"}},
		"a late one joins the next":     {[]recorded{at("a", 11, 0), at("late", 5, 0)}, []string{"11-11 late a clock"}},
		"never two versions of one key": {[]recorded{at("a", 4, 0), at("a", 5, 0), at("b", 12, 0)}, []string{"11-11 a clock", "12-12 a b clock"}},
		"timestamps as revisions":       {[]recorded{at("a", 1<<50, 0)}, []string{"11-1125899906842624 a clock"}},
		"only the cluster has gone on":  {[]recorded{at("", 20, 0)}, []string{"11-20 clock"}},
		"nothing has happened":          {[]recorded{at("", 10, 0)}, []string{"progress 10"}},
		"a list doesn't date a change":  {[]recorded{listed(at("a", 12, 0))}, []string{"11-12 a"}},
		"what has just come waits":      {[]recorded{at("a", 11, 0), at("b", 12, 9000), at("c", 13, 0)}, []string{"11-11 a clock"}},
		"the clock shows a burst's ends": {
			[]recorded{at("a", 11, 0), at("b", 12, 10), at("c", 13, 20), at("d", 14, 3000)},
			[]string{"11-11 a clock", "12-12 b", "13-13 c clock", "14-14 d clock"},
		},
	} {
		q := &sequence{clock: func(own time.Time) time.Time { return own }, last: segment.Progress{Revision: 10, Time: start.Round(0)}}
		for _, e := range test.entries {
			q.add(e)
		}
		var got []string
		encoder := segment.NewEncoder(io.Discard)
		err := q.release(start.Add(5*time.Second), func(r segment.Record) error {
			got = append(got, describeRecord(r))
			return encoder.Encode(r)
		})
		if err != nil || !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q: %v", name, got, test.want, err)
		}
	}
}

func describeRecord(r segment.Record) string {
	if p, is := r.(segment.Progress); is {
		return fmt.Sprint("progress ", int64(p.Revision))
	}
	c, _ := r.(segment.Change)
	text := fmt.Sprintf("%d-%d", int64(c.First()), int64(c.Revision))
	for _, e := range c.Events {
		text += " " + strings.Replace(string(e.Key()), past.ClockKey, "clock", 1)
	}
	return text
}
