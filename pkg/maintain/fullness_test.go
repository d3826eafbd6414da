package maintain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

func member(size, inUse, quota int64, alarms ...string) etcd.MemberView {
	return etcd.MemberView{Status: &etcd.Status{DBSize: size, DBSizeInUse: inUse}, Quota: quota, Alarms: alarms}
}

func TestOf(t *testing.T) {
	const alarm = "NOSPACE"
	for _, test := range []struct {
		name     string
		member   etcd.MemberView
		contents *Contents
		want     Fullness
	}{
		{"room", member(85, 85, 100), nil, NotFull},
		{"no quota is known", member(99, 99, 0), nil, NotFull},
		{"alarm, no quota is known", member(99, 10, 0, alarm), nil, FullnessUnknown},
		{"alarm alone", member(50, 50, 100, alarm), nil, FullByAlarm},
		{"alarm, quota switched off", member(500, 500, -1, alarm), nil, FullByAlarm},
		{"free pages", member(101, 40, 100, alarm), nil, FullOfFreePages},
		{"free pages, nearly full", member(90, 40, 100), nil, FullOfFreePages},
		{"not surveyed", member(101, 99, 100, alarm), nil, FullnessUnknown},
		{"history", member(101, 99, 100, alarm), &Contents{Stored: 20, HasHistory: true}, FullOfHistory},
		{"live data beside some history", member(101, 99, 100, alarm), &Contents{Stored: 90, HasHistory: true}, FullOfLiveData},
		{"the sample missed it, but there is no history", member(101, 99, 100, alarm), &Contents{Stored: 20}, FullOfLiveData},
		{"history beside some free pages", member(101, 77, 100, alarm), &Contents{Stored: 5, HasHistory: true}, FullOfHistory},
		{"live data that fits without the free pages", member(101, 77, 100, alarm), &Contents{Stored: 77}, FullOfFreePages},
		{"just compacted", member(101, 99, 100, alarm), &Contents{Stored: 20, Exact: true}, FullOfFreePages},
	} {
		o := etcd.Overview{Members: []etcd.MemberView{member(1, 1, 100), test.member, {Name: "silent"}}}
		if got := FullnessOf(o, test.contents); got != test.want {
			t.Errorf("%s: cause %d, want %d", test.name, got, test.want)
		}
	}
}

func TestMuchLiveDataIsNamed(t *testing.T) {
	o := etcd.Overview{Members: []etcd.MemberView{member(101, 99, 100, "NOSPACE")}}
	for stored, want := range map[int64]string{
		30: "history fills it: delete the history, and free its space: kubectl etcd defrag --compact",
		75: "live data fills it: raise the quota: kubectl etcd tune --apply --set quota-backend-bytes=1MiB --on-node; or make a little room: kubectl etcd defrag --compact",
		90: "live data fills it: raise the quota: kubectl etcd tune --apply --set quota-backend-bytes=1MiB --on-node",
	} {
		contents := &Contents{Stored: stored, HasHistory: true}
		cause, fix := ExplainFullness(FullnessOf(o, contents), o, contents, "--on-node")
		var ways []string
		for _, way := range fix.Ways(advice.Site{}) {
			ways = append(ways, way.String())
		}
		if cause+": "+strings.Join(ways, "; or ") != want {
			t.Errorf("%d%% live: %s: %q", stored, cause, ways)
		}
	}
}

func TestRaisedQuotaHasRoom(t *testing.T) {
	for size, want := range map[int64]string{17 << 20: "32MiB", 2<<30 + 5: "4GiB", 6 << 30: "8GiB", 7 << 30: "9GiB", 8 << 30: "10GiB"} {
		got := FixFullness(FullOfLiveData, etcd.Overview{Members: []etcd.MemberView{member(size, size, size)}}, distro.System{}, "--on-node").String()
		if !strings.HasSuffix(got, "quota-backend-bytes="+want+" --on-node") {
			t.Errorf("%d bytes: %s, want %s", size, got, want)
		}
	}
}

// sortedKeys is a member that fails after some requests.
type sortedKeys struct {
	etcd.Keys
	all      []etcd.Record
	requests int
}

func (s *sortedKeys) Get(_ context.Context, r etcd.Range) (page etcd.Batch, err error) {
	s.requests--
	if s.requests < 0 {
		return page, context.DeadlineExceeded
	}
	if r.Revision < 10 {
		return page, rpctypes.ErrCompacted
	}
	for _, kv := range s.all {
		if kv.Key >= r.From && (r.End == etcd.NoEnd || kv.Key < r.End) {
			page.Count++
			if page.Count <= r.Limit {
				page.Records = append(page.Records, kv)
			}
		}
	}
	return page, nil
}

func TestSurvey(t *testing.T) {
	var all []etcd.Record
	var stored int64
	for prefix, n := range map[string]int{"/registry/a.io/things/": 3, "/registry/leases/": 900, "/registry/secrets/": 300, "/registry/z/": 2, "key-": 40} {
		value := make([]byte, 100)
		if n == 300 {
			value = make([]byte, 50_000)
		}
		for i := range n {
			all = append(all, etcd.Record{Key: fmt.Sprintf("%s%04d", prefix, i), Value: value})
			stored += storedSize(all[len(all)-1])
		}
	}
	slices.SortFunc(all, func(a, b etcd.Record) int { return strings.Compare(a.Key, b.Key) })
	for _, test := range []struct {
		requests       int
		revision       int64
		exact, history bool
	}{{1000, 11, true, true}, {6, 10, false, false}} {
		c, err := SurveyContents(t.Context(), &sortedKeys{all: all, requests: test.requests}, test.revision)
		if err != nil {
			t.Fatal(err)
		}
		if c.Exact != test.exact || c.HasHistory != test.history || c.Stored != stored || !strings.HasPrefix(c.Largest(), "secrets (300 keys, about 14.") {
			t.Errorf("%d requests: %+v, %s; want %d bytes", test.requests, c, c.Largest(), stored)
		}
	}
	if _, err := SurveyContents(t.Context(), &sortedKeys{all: all, requests: 2}, 11); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("without time to count: %v", err)
	}
}
