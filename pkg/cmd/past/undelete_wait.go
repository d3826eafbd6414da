package past

import (
	"context"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// firstPlan makes the plan. If objects are still being deleted, it asks whether to wait until they are gone.
func (u *undeleter) firstPlan(ctx context.Context) (*undelete.Plan, error) {
	question := "Its volumes can't be protected without its API server. Wait until it is gone, and then bring it back?"
	planner := u.planner()
	wait := undelete.Wait{
		Agree: func() error {
			if u.mode != undelete.ThroughAPI { // the plan would be refused, but only after the wait has changed things
				if err := undelete.SameCluster(ctx, u.then, u.client, u.target.Prefix()); err != nil {
					return err
				}
			}
			u.waiting, u.going = true, planner.Going
			return u.Agreed(ctx, "The "+u.nameOfGoing()+" is still being deleted. "+question, u.yes)
		},
		Say:         func(text string) { u.Noticef("%s", text) },
		Unprotected: u.nameUnprotected,
		Blocked:     func(blockers []undelete.Blocker) bool { return u.mayRemove(ctx, blockers) },
		Remove:      u.remove,
	}
	if u.core != nil {
		question, wait.Volumes = "Protect its volumes, wait until it is gone, and then bring it back?", u.core.PersistentVolumes()
	}
	plan, err := planner.First(ctx, &undelete.Waiting{Wait: wait, DryRun: u.dryRun, Proven: u.onlyProven})
	u.waited, u.going = planner.Waited, planner.Going
	return plan, err
}

// nameOfGoing names what is still being deleted.
func (u *undeleter) nameOfGoing() string {
	return nameOfTarget(undelete.Target{Object: u.going})
}

func (u *undeleter) nameUnprotected(volumes []string) {
	u.Warn(warning.Advisory("these volumes are not protected, so Kubernetes will delete their disks; to keep them, run this now:"))
	for _, name := range volumes {
		u.Noticef("  %s", command.Join([]string{"kubectl", "patch", "pv/" + name, "-p", `{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}`}))
	}
}

// mayRemove names what blocks the deletion, and asks whether to remove it.
func (u *undeleter) mayRemove(ctx context.Context, blockers []undelete.Blocker) bool {
	const some = 10
	u.NoticeWrapped("the deletion makes no progress, and may never end by itself. It waits for:")
	for _, b := range blockers[:min(len(blockers), some)] {
		why := "it doesn't answer"
		if b.Finalizers != nil {
			why = "nothing removes the finalizer " + strings.Join(b.Finalizers, ", ")
		}
		u.Noticef("  %s: %s", b.String(), why)
	}
	if len(blockers) > some {
		u.Noticef("  and %d more", len(blockers)-some)
	}
	if u.Agreed(ctx, "Remove them from etcd now, and bring them back with the rest?", u.yes) != nil {
		return false
	}
	u.Noticef("removing them; they come back with the rest")
	return true
}

// remove removes a blocker from etcd, and remembers that. Waited remembers the APIServices.
func (u *undeleter) remove(ctx context.Context, kv past.KeyValue) error {
	err := u.client.Remove(ctx, kv)
	o, _ := registry.ParseKey([]byte("/registry/" + strings.TrimPrefix(kv.Key, u.target.Prefix())))
	if err == nil && o.Resource != "apiservices" && !slices.ContainsFunc(u.removed, func(known undelete.Object) bool { return known.Object == o }) {
		u.removed = append(u.removed, undelete.Object{Object: o})
	}
	return err
}

// nothingDone describes an end before the write. A wait may have changed volumes and removed blockers by then.
func (u *undeleter) nothingDone() string {
	if u.waited != nil && !u.dryRun {
		return "nothing was brought back"
	}
	return "nothing was changed"
}

// nameChanges names what the command has changed while it waited, and has not changed back.
func (u *undeleter) nameChanges() {
	stopped := (u.waiting || u.waited != nil || u.forgettable && !u.dryRun) && !u.written
	if (stopped || u.missing) && !u.spec.NamesBackup() {
		u.Noticef("%s", command.Textf("note: %s", keepHistory).With(u.HintFlags))
	}
	if u.waited == nil {
		return
	}
	if retained := u.waited.Retained(); len(retained) > 0 {
		u.NoticeWrapped("note: these volumes are now kept if their claim is deleted (reclaim policy Retain, before Delete): %s", strings.Join(retained, ", "))
	}
	if len(u.removed) > 0 && !u.written {
		u.Noticef("%s", command.Textf("note: to end the deletion, this command has removed %s from etcd; to bring back all that was deleted: %s", nameSome(u.removed), u.same()).With(u.HintFlags))
	}
	for _, o := range u.waited.Removed {
		if !u.written {
			u.Noticef("%s", command.Textf("note: %s was removed; bring it back: %s", o.String(), cli.UndeleteCommand(o)).With(u.HintFlags))
		}
	}
}
