package store

import (
	"fmt"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// spared is the age, by the time in its name, up to which an object is never deleted.
const spared = 24 * time.Hour

// Keep contains the rules of retention, which count over all timelines. Last and Within keep bases together
// with all changes since the oldest of them, so that every moment can be restored. The others keep
// only the newest base of each period.
type Keep struct {
	Last    int           `json:"last,omitempty"`
	Within  time.Duration `json:"within,omitempty"`
	Hourly  int           `json:"hourly,omitempty"`
	Daily   int           `json:"daily,omitempty"`
	Weekly  int           `json:"weekly,omitempty"`
	Monthly int           `json:"monthly,omitempty"`
	// MaxSize deletes the oldest objects until the archive has at most this size in bytes; 0 means
	// no limit.
	MaxSize int64 `json:"maxSize,omitempty"`
}

// IsZero reports whether no rule is set.
func (k Keep) IsZero() bool { return k == Keep{} }

// Select reports for each of some full backups of one cluster, the oldest first, whether the rules keep it. It reads only
// their times and stored sizes. The newest always stays, but not the whole last day, as it would in an archive.
func (k Keep) Select(bases []Base, now time.Time) []bool {
	c := &Contents{Bases: bases}
	r := newRetention([]*line{{contents: c, counted: c}}, k, now)
	r.spared = 0
	r.choose()
	slices.Reverse(r.kept)
	return r.kept
}

// Pruning lists what retention deletes from a timeline.
type Pruning struct {
	Timeline TimelineID `json:"timeline"`
	Bases    []Base     `json:"-"`
	Segments []Segment  `json:"-"`
	Idle     []Mark     `json:"-"`
	Data     []string   `json:"-"` // data of bases that were never completed, and temporary files
	Bytes    int64      `json:"bytes"`
	Kept     []Base     `json:"-"`
	// Window is the last revision before the changes that are kept.
	Window segment.Revision `json:"-"`
	// Ignored are objects that are neither counted nor deleted.
	Ignored []Ignored `json:"ignored,omitempty"`
	Holes   []Hole    `json:"holes,omitempty"` // all holes after the pruning
	Names   []string  `json:"objects,omitempty"`
	// Whole means that the timeline itself is deleted.
	Whole bool `json:"whole,omitempty"`
	// Warnings are about damage that doesn't change what is deleted.
	Warnings []warning.Warning `json:"warnings,omitempty"`
	// Note is that of [Keep.NoteOnLast], if full backups are deleted. Without a Timeline, it is about the archive's own rules.
	Note string `json:"note,omitempty"`

	replacement *replacement // nil if no base or segment is deleted
}

// Empty reports whether nothing is deleted.
func (p *Pruning) Empty() bool { return len(p.Names) == 0 }

// replacement is what has to be readable before a Pruning deletes data.
type replacement struct {
	timeline TimelineID
	first    Base   // the oldest base that is kept with all changes after it
	newer    []Base // the kept bases that are newer than everything deleted, ascending
}

// PlanPruning returns what the rules delete from each timeline of an archive, which are in the order of Timelines.
// Timelines of different clusters don't count against each other, because anyone could have added one.
//
// The rules never delete the newest base with the changes after it, or anything from the last day. Ages are relative to
// the newest time in the archive, so that a writer that stopped loses nothing, even if the clock here is wrong.
func PlanPruning(all []*Contents, keep Keep, now time.Time) (plans []*Pruning) {
	var lines []*line
	for _, c := range all {
		lines = append(lines, newLine(c, now))
	}
	separateCopies(lines, now)
	var clusters [][]*line
	for _, l := range lines {
		plans = append(plans, l.plan)
		i := slices.IndexFunc(clusters, l.belongsTo)
		if i < 0 {
			i, clusters = len(clusters), append(clusters, nil)
		}
		clusters[i] = append(clusters[i], l)
	}
	for _, lines := range clusters {
		if r := newRetention(lines, keep, now); len(r.bases) > 0 {
			r.choose()
			r.fill()
		}
	}
	return plans
}

// line is a timeline in a retention.
type line struct {
	contents *Contents
	counted  *Contents // what the rules may delete
	plan     *Pruning
	// first and limit are the range of its bases in retention.bases.
	first, limit int
	ended        time.Duration // how long ago it was last written to, at least
	active       bool          // its newest base and the changes after it always stay
	// isCopy means that it is of a restored copy, and copied that one began beside it. apart is the copy's cluster ID, if its
	// backups are counted by themselves.
	isCopy, copied bool
	apart          string
}

func newLine(c *Contents, now time.Time) *line {
	counted, ignored := c.counted(now)
	for _, m := range c.broken {
		ignored = append(ignored, Ignored{m.name("base"), "it is damaged, incomplete or in cold storage"})
	}
	return &line{contents: c, counted: counted, plan: &Pruning{Timeline: c.Timeline.ID, Ignored: ignored}}
}

// belongsTo reports whether a timeline is of the same cluster as some others. One without a UID doesn't join two that
// have different ones: a cluster that is rebuilt at the same addresses gets the same cluster ID.
func (l *line) belongsTo(cluster []*line) (same bool) {
	for _, other := range cluster {
		switch {
		case l.apart != other.apart:
			return false
		case l.contents.sameCluster(other.contents):
			same = true
		case l.contents.Timeline.Identity.KubeSystemUID != "" && other.contents.Timeline.Identity.KubeSystemUID != "":
			return false
		}
	}
	return same
}

// retention applies the rules to the timelines of a cluster.
type retention struct {
	Keep
	now    time.Time
	spared time.Duration // bases that may be younger always stay
	lines  []*line       // in the order of Timelines
	bases  []Base        // newest first: by timeline, then by revision
	owners []*line       // of the bases
	newer  []int         // for each base, how many before it count, because they are not doubtful
	readings
	elapsed []time.Duration // since the times in latest, at least
	ages    []time.Duration // minimum ages of the bases
	kept    []bool
	full    []bool // the base is kept with all changes after it
}

func newRetention(lines []*line, keep Keep, now time.Time) *retention {
	r := &retention{Keep: keep, now: now, spared: spared, lines: lines}
	var counted []*Contents
	var newest time.Time
	for _, l := range lines {
		counted, newest = append(counted, l.counted), later(newest, l.counted.newest(now))
	}
	sound := 0
	for _, l := range newestFirst(lines, now) {
		l.first = len(r.bases)
		for _, b := range slices.Backward(l.counted.Bases) {
			r.bases, r.owners, r.newer = append(r.bases, b), append(r.owners, l), append(r.newer, sound)
			if !b.Info.Doubtful {
				sound++
			}
		}
		l.limit = len(r.bases)
	}
	r.readings = readTimes(r.bases, now)
	r.elapsed = ages(r.latest, newest, r.pause)
	r.ages = slices.Clone(r.elapsed)
	current, ends := Current(counted), unfollowed(counted, nil)
	for _, l := range lines {
		if l.first == l.limit {
			continue
		}
		for i, age := range r.ownAges(l) { // more if an older timeline is still written to
			r.ages[l.first+i] = max(r.ages[l.first+i], age)
		}
		end := later(l.contents.end(now), r.latest[l.first])
		l.ended = max(r.ageAt(end, l.first+1), r.elapsed[l.first]-end.Sub(r.latest[l.first]))
		unordered := l.contents.Timeline.Damage != nil && slices.Contains(ends, l.counted) // it may be the newest
		l.active = r.newer[l.first] == 0 || l.ended < spared || l.counted == current || unordered || l.copied
	}
	return r
}

// newestFirst sorts timelines by their newest bases, but each before the one that it continues.
func newestFirst(lines []*line, now time.Time) (sorted []*line) {
	byID, last := map[TimelineID]*line{}, map[TimelineID]time.Time{}
	var timelines []Timeline
	for _, l := range lines {
		t := l.contents.Timeline
		if l.isCopy && l.apart == "" {
			t.Parent = "" // that has outlived it
		}
		timelines, byID[t.ID] = append(timelines, t), l
		for _, b := range l.counted.Bases {
			last[t.ID] = later(last[t.ID], b.atMost(now))
		}
		if len(l.counted.Bases) == 0 { // it must not move its parent before older timelines
			last[t.ID] = now.Add(maxSkew)
		}
	}
	slices.SortStableFunc(timelines, func(a, b Timeline) int { return last[a.ID].Compare(last[b.ID]) })
	for _, t := range slices.Backward(parentsFirst(timelines)) {
		sorted = append(sorted, byID[t.ID])
	}
	return sorted
}

// choose decides which bases are kept, and which of them with their changes.
func (r *retention) choose() {
	periods := r.periods()
	for i := range r.bases {
		full := r.continuous(i)
		r.full, r.kept = append(r.full, full), append(r.kept, full || periods[i] || r.recent(i))
	}
	if r.MaxSize > 0 {
		r.shrink()
	}
	for i, b := range r.bases {
		if l := r.owners[i]; !r.kept[i] && l.contents.predatesRecord(b.Time) {
			r.kept[i], l.plan.Ignored = true, append(l.plan.Ignored, Ignored{b.name("base"), BeforeRecord})
		}
	}
}

// BeforeRecord is why the backups up to [Policy.KeepUntil] are left alone.
const BeforeRecord = "stored before the archive recorded its rules and keys; if verify --identity opens the newest backups, " +
	"and these rules are right for the old ones, add --drop-rule keep-all"

func (c *Contents) predatesRecord(t time.Time) bool {
	return !c.keepUntil.IsZero() && !t.After(c.keepUntil)
}

// recent reports whether a base may be so young that it always stays.
func (r *retention) recent(i int) bool { return r.ages[i] < r.spared }

// leads reports whether no newer base of its timeline takes the place of a base.
func (r *retention) leads(i int) bool { return r.newer[i] == r.newer[r.owners[i].first] }

// continuous reports whether a base is kept with all changes after it.
func (r *retention) continuous(i int) bool {
	switch l := r.owners[i]; {
	case r.Keep == (Keep{MaxSize: r.MaxSize}): // with MaxSize alone, keep everything until shrink
		return true
	case r.newer[i] < r.Last:
		return true
	case r.leads(i):
		return l.active || l.ended < r.Within
	}
	next := sort.SearchInts(r.newer, r.newer[i]) - 1
	return r.ages[next] < r.Within // its changes end at the next base that counts
}

// periods returns the indexes of the bases that are the newest of their hour, day, week or month by any
// reading of their times. So if a wrong time excludes a base, another reading keeps it. A doubtful base is kept in addition.
func (r *retention) periods() map[int]bool {
	kept := map[int]bool{}
	for _, rule := range []struct {
		count  int
		period func(time.Time) string
	}{
		{r.Hourly, func(t time.Time) string { return t.UTC().Format("2006010215") }},
		{r.Daily, func(t time.Time) string { return t.UTC().Format("20060102") }},
		{r.Weekly, func(t time.Time) string { year, week := t.UTC().ISOWeek(); return fmt.Sprint(year, week) }},
		{r.Monthly, func(t time.Time) string { return t.UTC().Format("200601") }},
	} {
		for _, times := range [][]time.Time{r.own, r.latest, r.earliest} {
			seen, doubted := map[string]bool{}, map[string]bool{}
			for i, b := range r.bases {
				switch period := rule.period(times[i]); {
				case seen[period] || len(seen) >= rule.count:
				case !b.Info.Doubtful:
					seen[period], kept[i] = true, true
				case !doubted[period]:
					doubted[period], kept[i] = true, true
				}
			}
		}
	}
	return kept
}

// settled returns the revision up to which everything in a timeline is older than a day.
func (r *retention) settled(l *line) segment.Revision {
	if !l.active {
		return math.MaxInt64
	}
	for i := l.first; i < l.limit; i++ {
		if !r.recent(i) && !r.bases[i].Info.Doubtful {
			return r.bases[i].Info.Last
		}
	}
	return 0
}

// window returns the last revision of a timeline before the changes that are kept.
func (r *retention) window(l *line) segment.Revision {
	window := r.settled(l)
	for i := l.first; i < l.limit; i++ {
		if r.full[i] {
			window = min(window, r.bases[i].Info.Last)
		}
	}
	return window
}

// shrink removes the oldest bases until the archive is small enough or only what always stays is left. The window of
// changes gets shorter only if there is no older base left.
func (r *retention) shrink() {
	var oldest []int
	for i := len(r.bases) - 1; i > 0; i-- {
		if l := r.owners[i]; r.kept[i] && !r.recent(i) && (!r.leads(i) || !l.active) {
			oldest = append(oldest, i)
		}
	}
	full := slices.Clone(r.full)
	remove := func(count int) {
		for n, i := range oldest {
			r.kept[i], r.full[i] = n >= count, n >= count && full[i]
		}
	}
	remove(sort.Search(len(oldest), func(count int) bool { // the size never grows with count
		remove(count)
		return r.size() <= r.MaxSize
	}))
}

// size returns the size of the bases, segments and documents that are kept, without the doubtful bases.
func (r *retention) size() (size int64) {
	for i, b := range r.bases {
		if r.kept[i] && !b.Info.Doubtful {
			size += b.Info.StoredSize + r.owners[i].contents.infoBytes[b.Mark]
		}
	}
	for _, l := range r.lines {
		if !slices.Contains(r.kept[l.first:l.limit], true) {
			continue
		}
		size += l.contents.documentBytes
		window := r.window(l)
		for i := range l.counted.Segments {
			if s := &l.counted.Segments[i]; s.Last > window {
				size += s.Size
			}
		}
	}
	return size
}

// LeftAlone describes the objects that are ignored, with one line for each reason.
func (p *Pruning) LeftAlone() (lines []string) {
	var reasons []string
	names := map[string][]string{}
	for _, i := range p.Ignored {
		if names[i.Reason] == nil {
			reasons = append(reasons, i.Reason)
		}
		names[i.Reason] = append(names[i.Reason], i.Name)
	}
	for _, reason := range reasons {
		lines = append(lines, fmt.Sprintf("%s in timeline %s: %s", FirstOf(names[reason]), p.Timeline, reason))
	}
	return lines
}

// FirstOf returns the first of one or more names, and how many more there are.
func FirstOf(names []string) string {
	if len(names) == 1 {
		return names[0]
	}
	return fmt.Sprintf("%s and %d more", names[0], len(names)-1)
}
