package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// survivingData is the newest data that is left on the nodes.
type survivingData struct {
	Member   string
	Revision int64 // 0 if no node has usable data
	Trail    Trail
	Err      error // why Trail is not known
}

// archiveComparison is what the known archives have beyond a [survivingData].
type archiveComparison struct {
	// Newer is the newest state that can be restored, if that is in an archive, and Known is that archive. The caller closes it.
	Newer *source.Plan
	Known source.Known
	// Archive is Newer, or else the newest archive. It is nil if there is none.
	Archive *archiveSource
	// Unused has an error for each archive that may have a newer state, and can't be used.
	Unused []error
	// Forgone is the highest revision that is known of those, or 0.
	Forgone int64
}

// OrderError means that an archive has a higher revision than other data, but ended earlier.
type OrderError struct {
	Archive source.Known
	Other   source.End
}

func (e *OrderError) Error() string {
	return fmt.Sprintf("it is not known whether %s, is the newest: it has a higher revision, but ends at %s, and the cluster went on until %s",
		e.Archive, e.Archive.End.Time.UTC().Format(time.RFC3339), e.Other.Time.UTC().Format(time.RFC3339))
}

// UnusedArchiveError refuses a recovery because an archive may have the newest data, and can't be used.
type UnusedArchiveError struct {
	Err error // of each such archive
	// NoOtherData means that there is nothing else to start from. Otherwise [Request.SkipsUnusable] is a way out.
	NoOtherData bool
}

func (e *UnusedArchiveError) Unwrap() error { return e.Err }

func (e *UnusedArchiveError) Error() string {
	return "nothing was changed, because the newest writes could be lost:\n" + e.Err.Error()
}

// archiveFor returns the archive's state that a recovery of all nodes restores or compares, if there is one. Newer is also
// set for an archive that the request names, whatever its age.
func (r *Request) archiveFor(ctx context.Context, nodes []*Remote) (archiveComparison, error) {
	switch {
	case r.Source.NamesArchive():
		plan, err := source.PlanArchive(ctx, r.Source, r.Moment)
		if err != nil {
			return archiveComparison{}, err
		}
		return archiveComparison{Newer: plan, Archive: &archiveSource{Plan: plan.ReadPlan, Highest: plan.Highest}}, nil
	case r.hasSource(), r.Back, Quorum(nodes) && !isRevived(nodes):
		return archiveComparison{}, nil
	}
	left := survivingData{Member: nodes[0].Member}
	left.Trail, left.Err = trailOf(ctx, nodes[0]) // even damaged data may name the agent
	if nodes[0].HasData() {
		left.Revision = nodes[0].reaches()
	} else {
		left.Trail.Cluster = "" // it may be that of an etcd which has started anew
	}
	return r.findNewest(ctx, left)
}

// findNewestHere is findNewest for the data of the node that this process runs on.
func (r *Request) findNewestHere(ctx context.Context, journal *Journal) error {
	look, err := r.Node.Look(ctx, journal)
	if err != nil || look.Damage != "" { // the review refuses damaged data
		return err
	}
	left := survivingData{Member: look.Member, Revision: look.reaches()}
	left.Trail, left.Err = r.Node.ownTrail(ctx)
	c, err := r.findNewest(ctx, left)
	if c.Archive != nil {
		r.Highest = c.Archive.Highest
	}
	if c.Newer != nil {
		return c.Newer.Close()
	}
	return err
}

// findNewest compares the data that is left with every known archive, and makes a newer one the source. Each recovery for
// which the user names no backup passes here.
func (r *Request) findNewest(ctx context.Context, left survivingData) (archiveComparison, error) {
	spec := r.Source
	spec.Agent = r.Agent
	r.Progress.Step("looking for an archive with newer data")
	c := compareArchives(ctx, spec, left)
	err := ctx.Err()
	if err == nil && c.Unused != nil && !r.SkipsUnusable {
		err = &UnusedArchiveError{Err: errors.Join(c.Unused...), NoOtherData: left.Revision == 0 && c.Newer == nil}
	}
	if err != nil {
		if c.Newer != nil {
			_ = c.Newer.Close() // only read
		}
		return archiveComparison{}, err
	}
	for _, unused := range c.Unused {
		r.Progress.Warn(warning.Advisory(warning.Chosen, "as --overrule says, the recovery goes on although %v", unused))
	}
	if c.Newer != nil {
		r.Progress.Found(c.Known)
		r.Source.Archive, r.Moment = c.Known.Reader, source.Latest()
	}
	return c, nil
}

// compareArchives looks for newer data than the survivor's in every archive that s or the survivor names. It needs a private key
// only for an archive whose listing shows a higher revision.
func compareArchives(ctx context.Context, s source.Spec, left survivingData) (c archiveComparison) {
	var stored []source.StoredAgent
	for _, w := range left.Trail.Writers {
		stored = append(stored, source.StoredAgent(w))
	}
	known := source.KnownArchives(ctx, s, left.Trail.Cluster, stored)
	if err := left.blindSpot(); err != nil && len(known) == 0 {
		c.Unused = append(c.Unused, err)
	}
	if err := oneCluster(known); err != nil {
		return archiveComparison{Unused: []error{err}}
	}
	slices.SortStableFunc(known, func(a, b source.Known) int { return cmp.Compare(b.Highest, a.Highest) })
	newest := left.Revision
	for _, k := range known {
		switch {
		case k.Err != nil:
			c.Unused = append(c.Unused, fmt.Errorf("%s, may have newer data, but can't be read: %w", k, k.Err))
		case k.Highest > newest:
			if err := c.try(ctx, s, k, newest, left.rivals(known)); err != nil {
				c.Unused, c.Forgone = append(c.Unused, err), max(c.Forgone, k.Highest)
			}
		case c.Archive == nil && k.End.Revision > 0:
			c.Archive = &archiveSource{Plan: &archive.ReadPlan{Revision: segment.Revision(k.End.Revision)}, Highest: k.Highest}
		}
		if c.Newer != nil {
			newest = int64(c.Newer.Revision)
		}
	}
	return c
}

// blindSpot returns an error if the survivor's data may name an archive that was not found.
func (left survivingData) blindSpot() error {
	switch {
	case left.Revision == 0:
	case left.Err != nil:
		return fmt.Errorf("it is not known whether an agent has a newer backup: look for it in the data of %s: %w", left.Member, left.Err)
	case left.Trail.Unread:
		return fmt.Errorf("an agent may have a newer backup, but %s can't decrypt its settings: %w", left.Member, source.ErrNoLocation)
	}
	return nil
}

// rivals returns the data whose times show whether an archive is of an earlier history.
func (left survivingData) rivals(known []source.Known) (ends []source.End) {
	if left.Revision > 0 {
		return []source.End{{Revision: left.Revision, Time: left.Trail.Time}}
	}
	for _, k := range known {
		ends = append(ends, k.End)
	}
	return ends
}

// oneCluster refuses the archives of several clusters. They are all known if no node can say which cluster this is.
func oneCluster(known []source.Known) error {
	var choices []source.Candidate
	for _, k := range known {
		if k.Cluster != "" && !slices.ContainsFunc(choices, func(c source.Candidate) bool { return c.Cluster == k.Cluster }) {
			choices = append(choices, k.Candidate)
		}
	}
	if len(choices) > 1 {
		return &source.SeveralFoundError{Choices: choices}
	}
	return nil
}

// try takes an archive if it can restore a later revision than newest. It reads all of that, so that the user can still do
// without an archive that is damaged, or has another key.
func (c *archiveComparison) try(ctx context.Context, s source.Spec, k source.Known, newest int64, rivals []source.End) error {
	if at := slices.IndexFunc(rivals, k.End.Contradicts); at >= 0 {
		return &OrderError{k, rivals[at]}
	}
	s.Archive = k.Reader
	plan, err := source.PlanArchive(ctx, s, source.Latest())
	if err == nil && int64(plan.Revision) <= newest { // the higher one is of a recovery that was given up, or is not trusted
		return plan.Close()
	}
	if err == nil {
		if err = plan.Check(ctx); err != nil {
			err = errors.Join(err, plan.Close())
		}
	}
	if err != nil {
		return fmt.Errorf("%s, has newer data, up to revision %d, but can't be used: %w", k, k.Highest, err)
	}
	if c.Newer != nil {
		_ = c.Newer.Close() // only read
	}
	c.Newer, c.Known, c.Archive = plan, k, &archiveSource{Plan: plan.ReadPlan, Highest: plan.Highest}
	return nil
}
