package store

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// Retention counts only the bases that may be real, whatever else is in the timeline.
func TestPlausible(t *testing.T) {
	const day = 24 * 60
	ours := Identity{KubeSystemUID: "uid", Cluster: "c1", Members: []string{"a"}}
	base := func(minutes int, last segment.Revision) Base {
		b := baseAt(minutes, 0, last)
		b.Info.Identity = ours
		return b
	}
	changes := []Segment{segmentAt(20, 11, 20), segmentAt(30, 21, 30)}
	for _, test := range []struct {
		name    string
		base    Base
		edit    func(*Base)
		changes []Segment
		now     int    // in minutes after noon
		want    string // why the base is ignored; empty if it counts
	}{
		{"taken after the last segment", base(31, 45), nil, changes, 31, ""},
		{"by a clock that is a little ahead", base(35, 45), nil, changes, 31, ""},
		{"by a clock that is behind", base(-60, 25), nil, changes, 31, ""},
		{"of a quick cluster, a day after the last segment", base(31+day, 5_000_000_000), nil, changes, 31 + day, ""},
		{"without segments to compare with", base(31, 1<<60), nil, nil, 31, ""},
		{"of a writer that does not know the UID", base(31, 25), func(b *Base) { b.Info.Identity.KubeSystemUID = "" }, changes, 31, ""},
		{"of the cluster after it was restored", base(31, 25), func(b *Base) { b.Info.Identity.Cluster = "c2" }, changes, 31, ""},

		{"in the future", base(31+365*day, 25), nil, changes, 31, "in the future"},
		{"beyond what can have happened", base(31, 1<<60), nil, changes, 31, "the captured changes end at 30"},
		{"signed by no trusted writer", base(31, 25), func(b *Base) { b.Refused = fmt.Errorf("read: %w", ErrOrigin) }, changes, 31, ErrOrigin.Error()},
		{"of another cluster", base(31, 25), func(b *Base) { b.Info.Identity.KubeSystemUID = "another" }, changes, 31, "another cluster"},
		{"of no cluster", base(31, 25), func(b *Base) { b.Info.Identity = Identity{} }, changes, 31, "another cluster"},
	} {
		t.Run(test.name, func(t *testing.T) {
			if test.edit != nil {
				test.edit(&test.base)
			}
			c := history([]Base{base(10, 10), base(20, 20), test.base}, test.changes...)
			c.Timeline.Identity = ours
			good, ignored := c.plausible(at(test.now))
			switch {
			case test.want == "" && (len(good) != 3 || len(ignored) != 0):
				t.Errorf("%d bases count, %v are left alone, want 3 and none", len(good), ignored)
			case test.want != "" && (len(good) != 2 || len(ignored) != 1 || ignored[0].Name != test.base.name("base") || !strings.Contains(ignored[0].Reason, test.want)):
				t.Errorf("%d bases count, %v are left alone, want 2, and %q", len(good), ignored, test.want)
			}
		})
	}
}

// The segments that continue an ignored base are ignored too, up to the next base that counts.
func TestCounted(t *testing.T) {
	unsigned := baseAt(10, 0, 10)
	unsigned.Refused = ErrOrigin
	c := history([]Base{unsigned, baseAt(40, 0, 35)},
		segmentAt(5, 1, 10), segmentAt(20, 11, 20), segmentAt(30, 21, 40), segmentAt(50, 41, 50))
	counted, ignored := c.counted(at(60))
	if len(ignored) != 1 || len(counted.Bases) != 1 || counted.Bases[0].Info.Last != 35 {
		t.Errorf("%v are left alone, and the bases %v count", ignored, counted.Bases)
	}
	if diff := cmp.Diff([]Segment{segmentAt(5, 1, 10), segmentAt(50, 41, 50)}, counted.Segments); diff != "" {
		t.Errorf("segments that may go: %s", diff)
	}
}

// Objects from someone who is not a trusted writer, or doesn't know the cluster, never cause other
// objects to be deleted.
func TestForgedObjectsMakeNothingGo(t *testing.T) {
	const day = 24 * 60
	ours := Identity{KubeSystemUID: "uid", Cluster: "c1", Members: []string{"a"}}
	written := func() *Contents {
		var bases []Base
		var segments []Segment
		for d := range 10 {
			first := segment.Revision(d*10 + 1)
			b := baseAt(d*day, 0, first)
			b.Info.Identity = ours
			bases, segments = append(bases, b), append(segments, segmentAt(d*day+day/2, first+1, first+10))
		}
		c := history(bases, segments...)
		c.Timeline.Identity = ours
		return c
	}
	forged := func(minutes int, last segment.Revision) Base {
		b := baseAt(minutes, 0, last)
		b.Writer = 0xbad
		return b
	}
	for what, forge := range map[string]func(*Contents){
		"a base of next year": func(c *Contents) { c.Bases = append(c.Bases, forged(376*day, 1<<60)) },
		"a base of now":       func(c *Contents) { c.Bases = append(c.Bases, forged(11*day-1, 101)) },
		"two bases of lately": func(c *Contents) { c.Bases = append(c.Bases, forged(11*day-1, 101), forged(11*day-2, 100)) },
		"a base with changes behind it": func(c *Contents) {
			c.Bases, c.Segments = append(c.Bases, forged(11*day-1, 1<<59)), append(c.Segments, segmentAt(11*day-1, 102, 1<<60))
		},
		"an object that fills the bucket": func(c *Contents) { c.Unrecognized, c.Bytes = append(c.Unrecognized, "junk"), c.Bytes+1<<40 },
		"notes and changes of now": func(c *Contents) {
			for _, minutes := range []int{11 * day, 60 * day} {
				for i := range 2 {
					c.Idle = append(c.Idle, Mark{Revision: 100, Time: at(minutes), Writer: segment.WriterID(i)})
					c.Segments = append(c.Segments, segmentAt(minutes, 101, segment.Revision(105+i)))
				}
			}
		},
		"an idle note of next year": func(c *Contents) {
			c.Idle = append(c.Idle, Mark{Revision: 1 << 60, Time: at(376 * day), Writer: 0xbad})
		},
	} {
		for _, keep := range []Keep{{Last: 1}, {Last: 3}, {Within: 5 * 24 * time.Hour}, {Daily: 5}, {Within: 48 * time.Hour, Weekly: 2}, {MaxSize: 500}} {
			for _, now := range []time.Time{at(11 * day), at(60 * day)} { // while the archive is in use, and long after
				goes := map[string]bool{}
				for _, name := range PlanPruning([]*Contents{written()}, keep, now)[0].Names {
					goes[name] = true
				}
				for _, refused := range []error{nil, ErrOrigin} { // without trusted writers, and with them
					c := written()
					forge(c)
					for i := range c.Bases {
						if b := &c.Bases[i]; b.Writer == 0xbad {
							b.Refused = refused
						}
					}
					c.order()
					for _, name := range PlanPruning([]*Contents{c}, keep, now)[0].Names {
						if !goes[name] {
							t.Errorf("%s, refused %v, keep %+v: %s goes", what, refused, keep, name)
						}
					}
				}
			}
		}
	}
}

// A segment counts towards the size of a timeline if a trusted writer signed it or, without trusted
// writers, if it has the timeline's cluster.
func TestRealSegments(t *testing.T) {
	key, public := newSigner(t)
	s := newSigning(t, key)
	plant := func(first segment.Revision, cluster segment.ID) {
		body, summary := changes(t, first, first+2)
		if err := s.archive(Keys{}).PutSegment(t.Context(), s.timeline.ID, &segment.Envelope{
			Identity: segment.Identity{Cluster: cluster, Members: []segment.ID{1}}, Timeline: string(s.timeline.ID), Writer: 2, Summary: summary,
			Body: segment.Body{Size: int64(len(body)), SHA256: sha256.Sum256(body)},
		}, bytes.NewReader(body)); err != nil {
			t.Fatal(err)
		}
	}
	plant(20, 1)
	plant(30, 2)
	name := segment.Name{First: 40, Last: 41, Time: noon, Writer: 3}.String()
	if err := s.bucket.WriteAll(t.Context(), s.archive(Keys{}).key(s.timeline.ID, name), make([]byte, 1<<20), nil); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name    string
		trusted []ed25519.PublicKey
		want    []segment.Revision
	}{
		{"without trusted writers", nil, []segment.Revision{12, 22}},
		{"with one", []ed25519.PublicKey{public}, []segment.Revision{12}},
	} {
		a, read := s.archive(Keys{Trusted: test.trusted}), map[Segment]bool{}
		c := contentsOf(t, a, s.timeline)
		c.Timeline.Identity = Identity{Cluster: "1"}
		for range 2 { // the second time from memory
			rest, left, err := a.RealSegments(t.Context(), c, read)
			if err != nil {
				t.Fatal(err)
			}
			var got []segment.Revision
			for _, s := range rest.Segments {
				got = append(got, s.Last)
			}
			if !slices.Equal(got, test.want) || left != 4-len(test.want) {
				t.Errorf("%s: the segments that end at %v count, %d are left out, want %v of 4", test.name, got, left, test.want)
			}
			if len(read) != 4 {
				t.Errorf("%s: %d segments need not be read again, want 4", test.name, len(read))
			}
		}
	}
}

// A planted base that only a signature could reveal replaces at most one real base, with the
// changes up to the next.
func TestPlantedBaseTakesOnePlace(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it tries very many cases")
	const day = 24 * 60
	written := func() *Contents { // ten days, a base every 6 hours
		var bases []Base
		var segments []Segment
		for i := range 40 {
			first := segment.Revision(i*10 + 1)
			b := baseAt(i*360, 0, first)
			b.Stored = b.Time
			bases, segments = append(bases, b), append(segments, segmentAt(i*360+300, first+1, first+10))
		}
		return history(bases, segments...)
	}
	for _, now := range []time.Time{at(10 * day), at(60 * day)} { // while the archive is in use, and long after
		for _, keep := range []Keep{{Last: 1}, {Last: 10}, {Within: 5 * 24 * time.Hour}, {Daily: 5}, {Within: 48 * time.Hour, Daily: 7}, {MaxSize: 2000}} {
			goes := map[string]bool{}
			for _, name := range PlanPruning([]*Contents{written()}, keep, now)[0].Names {
				goes[name] = true
			}
			for label := 0; label <= 10*day; label += 2*day + 360 {
				for last := segment.Revision(2); last < 460; last += 41 {
					c := written()
					planted := baseAt(label, 0, last)
					planted.Writer, planted.Stored = 0xbad, now // the attacker doesn't control the store's clock
					c.Bases = append(c.Bases, planted)
					c.order()
					var more []string
					for _, name := range PlanPruning([]*Contents{c}, keep, now)[0].Names {
						if !goes[name] && name != planted.name("base") {
							more = append(more, name)
						}
					}
					if len(more) > 2 {
						t.Errorf("keep %+v, planted %s: %q go as well", keep, planted.name("base"), more)
					}
				}
			}
		}
	}
}

// A planted name does not keep the real segments from being read.
func TestWithoutPlanted(t *testing.T) {
	key, public := newSigner(t)
	s := newSigning(t, key) // with a segment of revisions 10 to 12
	s.timeline.Identity = Identity{Cluster: "1"}
	for _, name := range []segment.Name{{First: 1, Last: 1 << 40}, {First: 2, Last: 5}, {First: 10, Last: 12}, {First: 12, Last: 13}, {First: 13, Last: 1 << 50}} {
		name.Time, name.Writer = noon, 0xbad
		if err := s.bucket.WriteAll(t.Context(), s.archive(Keys{}).key(s.timeline.ID, name.String()), make([]byte, minSegment), nil); err != nil {
			t.Fatal(err)
		}
	}
	for _, trusted := range [][]ed25519.PublicKey{nil, {public}} {
		a := s.archive(Keys{Trusted: trusted})
		c, err := a.WithoutPlanted(t.Context(), contentsOf(t, a, s.timeline))
		if err != nil || len(c.Segments) != 1 || c.Segments[0].Writer != 1 {
			t.Errorf("with %d trusted writers: %v, %v", len(trusted), c.Segments, err)
		}
	}
}
