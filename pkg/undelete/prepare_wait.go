package undelete

import (
	"context"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// firstPlan makes the plan. If objects are still being deleted, it asks whether to wait until they are gone.
func (u *undeleter) firstPlan(ctx context.Context) (*Plan, error) {
	first := u.planner()
	wait := waitOptions{
		Agree: func() error {
			if u.mode != modeThroughAPI { // the plan would be refused, but only after the wait has changed things
				if err := checkSameCluster(ctx, u.then, u.Etcd, u.Target.prefix); err != nil {
					return err
				}
			}
			u.waiting = true
			return u.User.AgreeToWait(ctx, Target{Object: first.Going}, u.core != nil)
		},
		Say:         u.noticeLine,
		Step:        u.User.Step,
		Unprotected: u.nameUnprotected,
		Blocked:     func(blockers []Blocker) bool { return u.User.AgreeToRemove(ctx, blockers) },
		Remove:      u.remove,
	}
	if u.core != nil {
		wait.Volumes = u.core.PersistentVolumes()
	}
	plan, err := first.First(ctx, waitPlanning{waitOptions: wait, DryRun: u.DryRun, Proven: u.onlyProven})
	u.waited, u.going, u.lookedBack = first.Waited, first.Going, first.LookedBack
	return plan, err
}

// onlyProven returns the part of a plan that is sure to come back.
func (u *undeleter) onlyProven(ctx context.Context, plan *Plan) (*Plan, error) {
	api, err := u.Clients.API()
	if err != nil && (u.mode == modeDirect || u.APIServer != nil) {
		return nil, err
	}
	if u.APIServer != nil {
		return api.onlyAccepted(ctx, *plan)
	}
	return onlyProven(ctx, api, u.Etcd, plan, u.mode), nil
}

func (u *undeleter) nameUnprotected(volumes []string) {
	u.User.Warn(warning.Advisory(warning.Verdict, "these volumes are not protected, so Kubernetes will delete their disks; to keep them, run this now:"))
	for _, name := range volumes {
		u.notice("  %s", retainLine(name))
	}
}

// remove removes a blocker from etcd, and remembers that. The wait itself remembers the APIServices.
func (u *undeleter) remove(ctx context.Context, kv past.KeyValue) error {
	err := u.Etcd.Remove(ctx, kv)
	o, _ := u.Target.parse(kv.Key)
	if err == nil && o.Resource != apiServices && !slices.ContainsFunc(u.removed, func(known Object) bool { return known.Object == o }) {
		u.removed = append(u.removed, Object{Object: o})
	}
	return err
}

// nothingDone describes an end before the write. A wait may have changed volumes and removed blockers by then.
func (u *undeleter) nothingDone() string {
	if u.waited != nil && !u.DryRun {
		return "nothing was brought back"
	}
	return "nothing was changed"
}

// nameChanges names what was changed during a wait, and has not been changed back.
func (u *undeleter) nameChanges() {
	atRisk := u.forgettable && !u.DryRun
	begun := u.waiting || u.waited != nil || atRisk
	unfinished := begun && !u.written || u.incomplete
	if unfinished && !u.Spec.NamesBackup() {
		u.User.Warn(warning.Note(warning.Next, "%s", u.keepHint()))
	}
	if u.waited == nil {
		return
	}
	if retained := u.waited.Retained(); len(retained) > 0 {
		u.User.Warn(warning.Note(warning.State, "these volumes are now kept if their claim is deleted (reclaim policy Retain, before Delete): %s",
			strings.Join(retained, ", ")))
	}
	if u.written {
		return
	}
	if len(u.removed) > 0 {
		u.User.Warn(warning.Note(warning.Next, "to end the deletion, this command has removed %s from etcd; to bring back all that was deleted: %s",
			NameSome(u.removed), u.same()))
	}
	for _, o := range u.waited.Removed {
		u.User.Warn(warning.Note(warning.Next, "%s was removed; bring it back: %s", o.String(), Command(o)))
	}
}
