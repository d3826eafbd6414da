package past

import (
	"context"
	"errors"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// search makes the list. Without a time, it looks further back until it has found something: in etcd, in the last changes of
// the archive, and then in its older backups. After an error, the list has what was read before.
func (u *undeleter) search(ctx context.Context, stretch *source.Stretch) (list deletionList, err error) {
	list = u.listing(u.deletions.Accidents(u.filter))
	if u.running && u.looksFurther(list) && u.deletions.From > 1 {
		archived, err := u.readArchiveToo(ctx)
		if archived == nil {
			list.Partial = err != nil
			return list, err
		}
		stretch, list = archived, u.listing(u.deletions.Accidents(u.filter))
	}
	if stretch.Cut || u.looksFurther(list) {
		err = u.addOlder(ctx, stretch, &list)
	}
	lacks := stretch.Cut || stretch.Gap
	list.Partial, list.gap = lacks || err != nil, stretch.Gap
	if lacks && u.at != "" && len(list.Accidents) == 0 {
		u.Warn(warning.Shortfall("the archive lacks changes since %s, so it is not known whether something was deleted", u.at))
	}
	return list, err
}

// looksFurther reports whether a list is empty, and the user has not said how far to look.
func (u *undeleter) looksFurther(list deletionList) bool {
	return u.at == "" && len(list.Accidents)+len(list.Orphans)+len(list.Begun) == 0
}

// readArchiveToo makes the archive the source of a list that has found nothing in etcd. It returns nil if none is known, or if
// it can't be read.
func (u *undeleter) readArchiveToo(ctx context.Context) (*source.Stretch, error) {
	before, spec := *u, u.spec
	further, found, err := spec.Further(ctx)
	if !found {
		return nil, err
	}
	stretch, err := source.OpenStretch(ctx, further, u.first, u.last, func(stretch *source.Stretch) error { return u.readLog(ctx, stretch) })
	if err == nil {
		u.closeThen = func() error { return errors.Join(before.close(), stretch.Close()) }
		return stretch, nil
	}
	*u, u.spec = before, spec
	if spec.Unread(err) == nil {
		return nil, ctx.Err()
	}
	return nil, fmt.Errorf("look for older deletions: %w", err)
}

// addOlder adds to a list what the archive's older backups have and the cluster lacks.
func (u *undeleter) addOlder(ctx context.Context, stretch *source.Stretch, list *deletionList) error {
	log, filter := u.deletions, u.filter
	filter.Since, filter.Until = 0, 0
	return stretch.EachOlder(ctx, u.first, func(older source.Older) (err error) {
		log, err = log.CompareOlder(ctx, older.Source, u.client, older.Revision)
		if err != nil {
			return err
		}
		list.Compared = append(list.Compared, older.Kept)
		if older.Replaced {
			return nil
		}
		found := log.Accidents(filter)
		for _, a := range found.Accidents {
			a.At, a.Before = older.Kept, older.Next
			list.Accidents = append(list.Accidents, a)
		}
		list.Orphans, list.Sealed = append(list.Orphans, found.Orphans...), list.Sealed+found.Sealed
		return nil
	})
}

// hintByName says how the objects of an older backup come back.
func (u *undeleter) hintByName(a undelete.Accident) {
	first := u.again(u.alone(a.Roots[0].Object)...)
	u.Noticef("%s", command.Textf("hint: bring back each that you need from the older backups by its name: %s", first).With(u.HintFlags))
}

// flagForArchive returns the flag that is missing for an archive to be read.
func (u *undeleter) flagForArchive() string {
	if len(u.spec.Archive.Identities) == 0 {
		return "the archive's key in --identity,"
	}
	if u.at != "" {
		return "an earlier --at,"
	}
	return "--archive"
}
