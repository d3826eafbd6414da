// Package top finds out what fills an etcd: [Live] or [Snapshot] a running member, [File] a database, and [Growth] a
// period of an archive. Where etcd is hidden, [Estimate] takes the API server's figures.
//
// All give the versions of keys to a counter (counter.go), which decides what is live data and what is history. It
// adds that up in rows (rows.go), and findings.go names the cause. A version counts with the bytes of its key and value.
// Memory grows only with the number of keys that have changed, by some 50 bytes for each.
package top

import (
	"cmp"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// By says what a row is.
type By string

// The kinds of rows.
const (
	ByResource  By = "resource"
	ByNamespace By = "namespace"
	ByObject    By = "object"
	ByClient    By = "client" // the field manager that wrote a version
)

// Options say which rows a report has.
type Options struct {
	By    By
	Limit int // of rows; 0 for all
	// Prefixes are the key prefixes of the Kubernetes clusters. File and Growth find them by themselves.
	Prefixes registry.Prefixes
}

// Report says what fills an etcd.
type Report struct {
	Findings []Finding `json:"findings"`           // the largest cause first
	Database *Database `json:"database,omitempty"` // nil for an archive
	Window   Window    `json:"window"`
	By       By        `json:"by"`
	Rows     []Row     `json:"rows"`
	Rest     Count     `json:"rest"` // of the rows beyond the limit
	Total    Count     `json:"total"`
	// Estimated means that etcd is hidden, and the figures are the API server's. A size of 0 is then one that is not known.
	Estimated bool `json:"estimated,omitempty"`
}

// HasRoom reports whether less than half of the quota is used, so that no remedy is worth its cost. Without a known quota,
// etcd's default counts. An archive shows only live data, and a database is about twice as large.
func (r *Report) HasRoom() bool {
	d := cmp.Or(r.Database, &Database{Size: 2 * r.Total.Bytes})
	return !d.Full && 2*d.Size < cmp.Or(d.Quota, etcd.DefaultQuota)
}

// FoldLast moves the last row into Rest.
func (r *Report) FoldLast() {
	last := len(r.Rows) - 1
	r.Rest.add(r.Rows[last].Count, 1)
	r.Rows = r.Rows[:last]
}

// Database accounts for a whole file, in bytes. The four parts add up to Size.
type Database struct {
	Size  int64 `json:"size"`
	Quota int64 `json:"quota,omitempty"` // 0 if it is not known, or there is none
	Live  int64 `json:"live"`
	// History has the replaced versions and the deletions of the window.
	History int64 `json:"history"`
	Free    int64 `json:"free"`
	// Other is etcd's own data, unused room within pages, and any history before the window.
	Other int64 `json:"other"`
	// Full means that a running etcd refuses writes, because of the alarm NOSPACE.
	Full bool `json:"full,omitempty"`
}

// Matters reports whether a part of the file is large enough for its remedy to be of use.
func (d *Database) Matters(bytes int64) bool { return bytes >= max(d.Size/20, 64<<10) }

// Window is the revisions whose writes were counted: those after From, up to To. The live data is that of To.
type Window struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
	// Unread is the number of earlier revisions that a member has, but could not send without much work.
	Unread int64 `json:"unread,omitempty"`
	// Unseen is always 0, because every way to a member shows all changes. The JSON field is promised.
	Unseen int64 `json:"unseen,omitempty"`
	// Began and Ended are zero if they are not known. Only an archive has times; other sources have Kubernetes' Leases.
	Began time.Time `json:"began,omitzero"`
	Ended time.Time `json:"ended,omitzero"`
}

// shortestWindow keeps the time between two renewals of a Lease from distorting a rate too much.
const shortestWindow = 10 * time.Second

// PerMinute returns the rate of a number of writes. ok is false if the window's duration is not known well enough.
func (w Window) PerMinute(writes int64) (rate float64, ok bool) {
	if took := w.Ended.Sub(w.Began); took >= shortestWindow {
		return float64(writes) / took.Minutes(), true
	}
	return 0, false
}

// Count is what some keys take, and how often they were written.
type Count struct {
	Objects      int64 `json:"objects"`
	Bytes        int64 `json:"bytes"`
	HistoryBytes int64 `json:"historyBytes"`
	Writes       int64 `json:"writes"` // including deletions
	// AddedObjects and AddedBytes are the growth in the window. Only [Growth] counts them.
	AddedObjects int64 `json:"addedObjects,omitempty"`
	AddedBytes   int64 `json:"addedBytes,omitempty"`
}

func (c *Count) add(o Count, sign int64) {
	c.Objects += sign * o.Objects
	c.Bytes += sign * o.Bytes
	c.HistoryBytes += sign * o.HistoryBytes
	c.Writes += sign * o.Writes
	c.AddedObjects += sign * o.AddedObjects
	c.AddedBytes += sign * o.AddedBytes
}

// Stored returns the bytes of live data and history.
func (c Count) Stored() int64 { return c.Bytes + c.HistoryBytes }

func (c Count) grown() int64 { return c.AddedBytes }

// Row is the count of one group.
type Row struct {
	Group
	Count
	WritesPerMinute *float64 `json:"writesPerMinute,omitempty"` // nil if it is not known
}

// Finding names a cause.
type Finding struct {
	Cause Cause `json:"cause"`
	Group
	Summary string       `json:"summary"`
	Remedy  command.Text `json:"remedy,omitzero"`

	bytes int64 // that it explains
}

// Cause is a kind of finding.
type Cause string

// The causes.
const (
	Objects   Cause = "objects" // those of one resource or key prefix
	Loop      Cause = "loop"    // one object is written again and again
	History   Cause = "history" // from before the window
	FreePages Cause = "free"
)
