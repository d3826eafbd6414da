package verify

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild"
)

// RebuildState says whether a backup can rebuild the control plane.
type RebuildState string

// The states of a [Rebuild].
const (
	RebuildPossible   RebuildState = "possible"
	RebuildImpossible RebuildState = "impossible"
	RebuildNoFiles    RebuildState = "noFiles"
	RebuildUnchecked  RebuildState = "notChecked"
)

// Rebuild is what was found out about a rebuild.
type Rebuild struct {
	State RebuildState `json:"state"`
	// Possible is false also if it is not known.
	Possible bool `json:"possible"`
	// Why is the reason for another state than "possible".
	Why *rebuild.Rejection `json:"why,omitempty"`
	// Stored describes all sets of files in the archive. It is nil if they were not looked at.
	Stored *rebuild.Inventory `json:"stored,omitempty"`
	// Fit is nil unless the data was read.
	Fit *rebuild.Fit `json:"fit,omitempty"`

	Given    bool   `json:"-"` // the files are those of the [Options]
	Snapshot bool   `json:"-"` // the data is a snapshot
	Keep     string `json:"-"` // what a cluster needs for a rebuild, if it is known to be one that has no node files
	Unread   error  `json:"-"` // why the newest data could not be read
}

// checkRebuild returns nil for an etcd that is not a cluster's main one, and has no files.
func (o Options) checkRebuild(ctx context.Context, a *source.Opened, spec source.Spec) (*Rebuild, error) {
	candidates := o.NodeFiles
	stored, err := rebuild.StoredFiles(ctx, a.Archive)
	if err != nil {
		return nil, err
	}
	check := &Rebuild{State: RebuildUnchecked, Given: candidates != nil, Keep: spec.Archive.System().Keep()}
	if len(stored) > 0 {
		check.Stored, err = rebuild.InspectFiles(ctx, stored)
		if err != nil {
			return nil, err
		}
	}
	if !check.Given {
		candidates = stored
	}
	if len(candidates) == 0 {
		if a.ID().Etcd != "main" {
			return nil, nil
		}
		check.State, check.Why = RebuildNoFiles, new(rebuild.Fit).Closest()
	}
	if !o.Deep {
		return check, nil
	}
	o.Log.Info("compare the node files with the newest data")
	spec.Notice, spec.Detail, spec.Warn = nil, nil, nil // the report has all damage
	data, err := a.Newest(ctx, spec, o.ScratchDir)
	if err == nil {
		err = errors.Join(check.fit(ctx, data, candidates, o.Now()), data.Close())
	}
	if err != nil && len(candidates) > 0 { // without files, the data would only say how much is encrypted
		check.Unread = err
	}
	return check, ctx.Err()
}

// fit compares files with the data.
func (c *Rebuild) fit(ctx context.Context, data past.Source, candidates []rebuild.Candidate, now time.Time) (err error) {
	c.Fit, err = rebuild.ChooseFiles(ctx, data, candidates, now)
	if err != nil {
		return err
	}
	if has, err := source.HasBootstrap(ctx, data); err != nil {
		return err
	} else if has && c.Keep == "" {
		c.Keep = "keep a server's token yourself, which is server/token in the data directory of k3s or RKE2: " +
			"a new machine can't start from the backup without it"
	}
	c.Keep = cmp.Or(c.Keep, c.Fit.System.Keep())
	c.Why = c.Fit.Closest()
	switch {
	case c.Why == nil:
		c.State, c.Possible = RebuildPossible, true
	case c.Why.Reason == rebuild.NoFiles:
		c.State = RebuildNoFiles
	case c.Why.Reason == rebuild.Sealed:
		c.State = RebuildUnchecked
	default:
		c.State = RebuildImpossible
	}
	return nil
}

// reading says whether files are damaged or don't fit. It finds nothing in an archive without files, or of a kind of cluster that
// no files can rebuild: nothing is wrong with such a backup. c may be nil.
func (c *Rebuild) reading() (r verdict.Reading) {
	if c == nil {
		return r
	}
	r.Damaged = c.Stored != nil && len(c.Stored.Damaged) > 0
	r.NoRebuild = c.State == RebuildImpossible && (c.Given || !c.NoFilesWouldFit())
	if c.Unread != nil {
		r.Failure = "the newest data can't be read"
	}
	return r
}

// NoFilesWouldFit reports whether a rebuild is impossible for this kind of cluster, whatever the files.
func (c *Rebuild) NoFilesWouldFit() bool {
	return c.Why != nil && (c.Why.Reason == rebuild.Unsupported || c.Why.Reason == rebuild.ExternalCA)
}
