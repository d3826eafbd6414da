package undo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Deletions are what was deleted in a part of the history.
type Deletions struct {
	From  int64     `json:"from"` // the oldest revision at which all types were looked at
	To    int64     `json:"to"`
	Begin time.Time `json:"begin,omitzero"` // the time of From
	End   time.Time `json:"end,omitzero"`   // the time of To
	// Compared are the times of the older backups that were compared with the cluster, the newest first. The changes between
	// them were not read.
	Compared []time.Time `json:"compared,omitempty"`
	// Partial means that the list doesn't have all deletions of the period that was asked for.
	Partial bool `json:"partial,omitempty"`
	history.Listing
	// Changed were deleted and exist again, with other content or with content that can't be compared.
	Changed []Replacement `json:"otherContent,omitempty"`
	// Unread are the types that could not be listed, so nothing is known about their deletions.
	Unread []string `json:"unread,omitempty"`
	// Namespace is the only one in which some types could be listed, although all were asked for.
	Namespace string `json:"onlyNamespace,omitempty"`
	// Earliest is set if the API server has the changes of some types from before From. It is the oldest such revision.
	Earliest int64 `json:"someTypesFrom,omitempty"`
	// Gaps are the types of which the API server has lost some changes, so that short-lived objects may be missing.
	Gaps []string `json:"gaps,omitempty"`

	FromBackup bool           `json:"-"`
	Gap        bool           `json:"-"` // see [source.Stretch]
	Now        time.Time      `json:"-"` // by the cluster's clock; zero for a backup
	Forgetting string         `json:"-"` // when etcd forgets the accidents; empty if a backup has them
	NextSteps  []command.Text `json:"-"` // the most important is last

	undeleter *undeleter
}

// Replacement is a deleted object whose name another one has now.
type Replacement struct {
	planner.Left
	Revision int64 `json:"revision"` // at which it had its old content
}

// List returns what was deleted, as far as the namespace, the labels and the moment of the selection allow. If it returns a
// list and an error, the list has what was read before. The caller closes it.
func List(ctx context.Context, o Options) (*Deletions, error) {
	o.Several = true
	u := newUndeleter(o)
	u.lists = true
	u.showMarks()
	stretch, err := u.openLog(ctx, func() error { return nil })
	if err != nil {
		return nil, u.fail(ctx, u.explain(ctx, err))
	}
	list, err := u.search(ctx, stretch)
	u.nameUnknownMarks(ctx, list.From)
	u.limitToAPIServer(list)
	list.NextSteps = u.afterList(list)
	return list, err
}

// CanPrepare reports whether there is a newest accident that comes back as a whole.
func (d *Deletions) CanPrepare() bool { return len(d.Accidents) > 0 && d.Accidents[0].Before.IsZero() }

// PrepareNewest is [Prepare] for the newest accident, from what the list has read. To close the list closes the job too.
func (d *Deletions) PrepareNewest(ctx context.Context) (*Job, error) {
	u := d.undeleter
	if err := u.chooseMode(ctx); err != nil {
		return nil, err
	}
	if err := u.refresh(ctx); err != nil {
		return nil, err
	}
	u.filter.Since, u.filter.Until = d.Accidents[0].Since, d.Accidents[0].Until
	plan, err := u.planChoice(ctx)
	if err == nil {
		plan, err = u.complete(ctx, plan)
	}
	if err != nil {
		return nil, err
	}
	return &Job{Plan: plan, undeleter: u}, nil
}

// Close is like [Job.Close].
func (d *Deletions) Close() error { return d.undeleter.close() }

// listing returns what the filter selects in the log.
func (u *undeleter) listing() *Deletions {
	list := &Deletions{From: max(u.deletions.From, u.filter.Since), To: u.deletions.To, End: u.deletions.End, FromBackup: !u.running, undeleter: u}
	list.Listing, list.Begin = u.deletions.Accidents(u.filter), u.deletions.TimeOf(list.From)
	list.Unread = u.unreadTypes()
	for _, r := range u.deletions.Replacements(u.filter) {
		left := u.Target.LostObject(past.Lost{KeyValue: r.Before}).CompareWithSuccessor(r.After, false)
		if left.Reason.Code != reason.ExistsAgain {
			list.Changed = append(list.Changed, Replacement{left, r.Revision})
		}
	}
	if u.running {
		list.Now = u.deletions.End
	}
	return list
}

// search makes the list. Without a time, it looks further back until it has found something: in etcd, in the last changes of
// the archive, and then in its older backups. After an error, the list has what was read before.
func (u *undeleter) search(ctx context.Context, stretch *source.Stretch) (list *Deletions, err error) {
	list = u.listing()
	cutOff := u.At.IsZero() && len(list.Begun) > 0 && len(list.Accidents) == 0 // the archive has how that began
	if further := cutOff || u.looksFurther(list); further && u.running && u.deletions.From > 1 {
		archived, err := u.readArchiveToo(ctx)
		if archived == nil {
			list.Partial = err != nil
			return list, err
		}
		stretch, list = archived, u.listing()
	}
	if stretch.Cut || u.looksFurther(list) {
		err = u.addOlder(ctx, stretch, list)
	}
	lacks := stretch.Cut || stretch.Gap
	list.Partial, list.Gap = lacks || err != nil, stretch.Gap
	if lacks && u.isUnanswered(list) {
		u.User.Warn(warning.Shortfall("the archive lacks changes since %s, so it is not known whether something was deleted", u.At.Typed))
	}
	return list, err
}

// isUnanswered reports whether a list has no accident in a period that the user has named. A gap may hide the one they mean.
func (u *undeleter) isUnanswered(list *Deletions) bool {
	return !u.At.IsZero() && len(list.Accidents) == 0
}

// looksFurther reports whether a list is empty, and the user has not said how far to look.
func (u *undeleter) looksFurther(list *Deletions) bool {
	return u.At.IsZero() && len(list.Accidents)+len(list.Orphans)+len(list.Begun)+len(list.Changed) == 0
}

// readArchiveToo makes the archive the source of a list that has found nothing in etcd. It returns nil if none is known, or if
// it can't be read.
func (u *undeleter) readArchiveToo(ctx context.Context) (*source.Stretch, error) {
	before := *u
	further, found, err := before.Spec.Further(ctx)
	if !found {
		return nil, err
	}
	stretch, err := source.OpenStretch(ctx, further, u.start(), u.Until.Moment, func(stretch *source.Stretch) error { return u.readLog(ctx, stretch) })
	if err == nil {
		u.closeThen = func() error { return errors.Join(before.closeThen(), stretch.Close()) }
		return stretch, nil
	}
	*u = before
	if u.Spec.Unread(err) == nil {
		return nil, ctx.Err()
	}
	return nil, fmt.Errorf("look for older deletions: %w", err)
}

// addOlder adds to a list what the archive's older backups have and the cluster lacks.
func (u *undeleter) addOlder(ctx context.Context, stretch *source.Stretch, list *Deletions) error {
	log, anyTime := u.deletions, u.filter
	anyTime.Since, anyTime.Until = 0, 0
	return stretch.EachOlder(ctx, u.start(), func(older source.Older) (err error) {
		log, err = log.CompareOlder(ctx, older.Source, older.Revision)
		if err != nil {
			return err
		}
		list.Compared = append(list.Compared, older.Kept)
		if older.Replaced {
			return nil
		}
		found := log.Accidents(anyTime)
		for _, a := range found.Accidents {
			a.At, a.Before = older.Kept, older.Next
			list.Accidents = append(list.Accidents, a)
		}
		list.Orphans, list.Sealed = append(list.Orphans, found.Orphans...), list.Sealed+found.Sealed
		return nil
	})
}
