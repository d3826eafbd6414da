package top

import (
	"bytes"
	"hash/maphash"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// counter decides which versions are live data, and which are history. Call change for all versions from some revision
// on, and then older for the version that each key had before.
type counter struct {
	Options
	from   int64 // later revisions are writes
	growth bool  // the state at from is the starting point, and its history doesn't count

	seed    maphash.Seed
	changed map[uint64]state // by the hash of the key

	total   Count
	folders folders
	objects heaviest // only ByObject
	clients table    // only ByClient
	writers []*Count // rows of clients; a state has an index, which is smaller than a pointer
	indexes map[*Count]int32

	helm             Count // Helm's releases, which are among the Secrets
	largest, busiest suspect
	ticks            past.TickLog
	learned          registry.Prefixes // Prefixes, and those that the keys have shown

	raiseQuota command.Text // see Member
}

// state is what is known of a key that has changed.
type state struct {
	revision int64 // of its newest version
	history  int64
	size     int32 // of that version; 0 if it is a deletion
	before   int32 // its size at the start of a growth
	writes   int32
	writer   int32
}

// suspect is the key that leads in some respect.
type suspect struct {
	Count
	key, value []byte
}

func newCounter(o Options, from int64) *counter {
	return &counter{
		Options: o, from: from, seed: maphash.MakeSeed(), changed: map[uint64]state{},
		folders: folders{prefixes: o.Prefixes, resources: table{}, namespaces: table{}, byPath: map[string]*folder{}},
		objects: heaviest{limit: o.Limit, counts: map[string]Count{}},
		clients: table{}, indexes: map[*Count]int32{}, learned: slices.Clone(o.Prefixes),
	}
}

// change counts a version. The changes of one revision must be in order, and for a growth all of them.
func (c *counter) change(r snapshot.Record) {
	if len(r.Key) == 0 { // the record of a revision bump
		return
	}
	hash, size, writer := maphash.Bytes(c.seed, r.Key), int64(len(r.Key)+len(r.Value)), c.writerOf(r.Value)
	s, written := c.changed[hash], r.Revision > c.from
	newest, own := r.Revision >= s.revision, Count{Objects: 1, Bytes: size}
	if r.Tombstone || !newest {
		own = Count{HistoryBytes: size}
	}
	if written {
		own.Writes = 1
		s.writes++
		c.ticks.See(r.Key, r.Value, r.Revision)
	}
	if newest {
		if replaced := int64(s.size); replaced > 0 {
			s.history += c.add(r.Key, s.writer, written, Count{Objects: -1, Bytes: -replaced, HistoryBytes: replaced})
		}
		s.revision, s.size, s.writer = r.Revision, int32(own.Bytes), writer
	}
	s.history += c.add(r.Key, writer, written, own)
	if !written {
		s.before = s.size
	}
	c.changed[hash] = s
	c.offer(r, s)
}

// older counts the version of a key from before all changes.
func (c *counter) older(r snapshot.Record) {
	if len(r.Key) == 0 {
		return
	}
	hash, size := maphash.Bytes(c.seed, r.Key), int64(len(r.Key)+len(r.Value))
	s, changed := c.changed[hash]
	own := Count{HistoryBytes: size}
	if !changed && !r.Tombstone {
		own, s.size = Count{Objects: 1, Bytes: size}, int32(size)
	}
	s.history += c.add(r.Key, c.writerOf(r.Value), false, own)
	r.Value = nil // it doesn't show who writes now
	c.offer(r, s)
}

// hasChanged reports whether change was called for a key.
func (c *counter) hasChanged(key []byte) bool {
	_, changed := c.changed[maphash.Bytes(c.seed, key)]
	return changed
}

var (
	helmRelease     = []byte("/sh.helm.release.v1.")
	systemNamespace = []byte("/kube-system")
)

// add adds to all rows of a key, and returns how much of that is history.
func (c *counter) add(key []byte, writer int32, written bool, n Count) (history int64) {
	switch {
	case c.growth && written:
		n.AddedObjects, n.AddedBytes = n.Objects, n.Bytes
	case c.growth:
		n.HistoryBytes = 0
	}
	f, isNew := c.folders.of(key)
	if isNew || bytes.HasSuffix(key, systemNamespace) {
		c.learned.Learn(string(key))
	}
	for _, count := range [...]*Count{&c.total, &f.Count, f.resource, f.namespace} {
		count.add(n, 1)
	}
	if c.By == ByClient {
		c.writers[writer].add(n, 1)
	}
	if bytes.Contains(key, helmRelease) {
		c.helm.add(n, 1)
	}
	return n.HistoryBytes
}

// writerOf returns the index of a value's client. Only ByClient reads values.
func (c *counter) writerOf(value []byte) int32 {
	if c.By != ByClient {
		return 0
	}
	row := c.clients.of(Group{Client: managerOf(value)})
	index, known := c.indexes[row]
	if !known {
		index = int32(len(c.writers))
		c.indexes[row], c.writers = index, append(c.writers, row)
	}
	return index
}

// offer passes a key's count so far to those that keep only some keys.
func (c *counter) offer(r snapshot.Record, s state) {
	count := Count{Objects: int64(min(s.size, 1)), Bytes: int64(s.size), HistoryBytes: s.history, Writes: int64(s.writes)}
	if c.growth {
		if s.writes == 0 {
			return
		}
		count.AddedObjects, count.AddedBytes = int64(min(s.size, 1)-min(s.before, 1)), int64(s.size-s.before)
	}
	if count.Stored() >= c.largest.Stored() {
		c.largest.set(r, count)
	}
	if count.Writes >= max(c.busiest.Writes, minLoop) {
		c.busiest.set(r, count)
	}
	if c.By != ByObject {
		return
	}
	if c.growth && count.AddedBytes == 0 { // such as all that was created and deleted again
		count = Count{}
	}
	c.objects.offer(r.Key, count)
}

func (s *suspect) set(r snapshot.Record, count Count) {
	if !bytes.Equal(s.key, r.Key) {
		s.key, s.value = append(s.key[:0], r.Key...), s.value[:0]
	}
	if s.Count = count; len(r.Value) > 0 && count.Writes >= minLoop {
		s.value = append(s.value[:0], r.Value...)
	}
}

// misnamed reports whether the keys have shown a prefix that would have given them other rows.
func (c *counter) misnamed() bool {
	if len(c.learned) == len(c.Prefixes) {
		return false
	}
	return len(c.learned) > 1 || objectOf(c.Prefixes, c.learned[0]+"pods/a").Resource != "pods"
}

// report returns the result. database is nil for a growth.
func (c *counter) report(window Window, database *Database) *Report {
	if began, ended := c.ticks.TimeOf(window.From), c.ticks.TimeOf(window.To); window.Began.IsZero() && ended.After(began) {
		window.Began, window.Ended = began, ended
	}
	r := &Report{Database: database, Window: window, By: c.By, Total: c.total, Rest: c.total}
	tables := map[By]table{ByResource: c.folders.resources, ByNamespace: c.folders.namespaces, ByObject: c.objects.table(c.Prefixes), ByClient: c.clients}
	weigh := Count.Stored
	if c.growth {
		weigh = Count.grown
	}
	if r.Rows = tables[c.By].ranked(weigh); c.Limit > 0 {
		r.Rows = r.Rows[:min(len(r.Rows), c.Limit)]
	}
	for i, row := range r.Rows {
		r.Rest.add(row.Count, -1)
		if rate, ok := window.PerMinute(row.Writes); ok {
			r.Rows[i].WritesPerMinute = &rate
		}
	}
	r.Findings = c.findings(r)
	return r
}

// database accounts for a file. A member's size in use may lag behind its last writes.
func (c *counter) database(size, inUse int64) *Database {
	inUse = max(inUse, c.total.Stored())
	size = max(size, inUse)
	return &Database{Size: size, Live: c.total.Bytes, History: c.total.HistoryBytes, Free: size - inUse, Other: inUse - c.total.Stored()}
}
