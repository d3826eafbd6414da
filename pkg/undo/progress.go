package undo

import (
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// HowToRestartCollector ends a sentence that asks for a restart of the leading kube-controller-manager.
const HowToRestartCollector = "see which one leads: kubectl get lease kube-controller-manager -n kube-system; " +
	"then, on that node: crictl stop $(crictl ps -q --name kube-controller-manager)"

// report tells the user what happens while the objects come back.
func (u *undeleter) report(e writer.Event) {
	switch e.Kind {
	case writer.EventForgetting:
		u.User.Step("waiting 15s for the garbage collector to forget the deleted owners")
	case writer.EventNotForgotten:
		u.User.Warn(warning.Note(warning.Detour, "the garbage collector may not have forgotten the deleted owners (%v); "+
			"the objects are written anyway, and again if the garbage collector deletes them", e.Err))
	case writer.EventCollectorUnsafe:
		u.User.Warn(warning.Note(warning.Next, "restart the leading kube-controller-manager soon, or its garbage collector may delete objects again (%v); %s",
			e.Err, HowToRestartCollector))
	case writer.EventChecking:
		u.User.Checking()
	case writer.EventCollectorBusy:
		u.User.Step("waiting for the busy garbage collector; Ctrl-C ends only this check")
	case writer.EventCollected:
		u.User.Detail(fmt.Sprintf("the garbage collector deleted %s again, and this command has undone that: %s",
			etcd.Count(len(e.Objects), "object"), planner.NameSome(e.Objects)))
	case writer.EventCheckedInEtcd:
		u.User.Warn(warning.Note(warning.Detour, "the check looks into etcd, because the API server can't show the objects: %v", e.Err))
	case writer.EventUnchecked:
		u.unchecked = true
		u.User.Warn(warning.Note(warning.Verdict, "the check was ended early; in a minute, look for the objects with kubectl get"))
	case writer.EventTakenBack:
		u.User.Warn(warning.Advisory(warning.Verdict, "the write of %s was taken back, because %s", planner.NameSome(e.Objects), etcd.Shorten(e.Err)))
	case writer.EventCopying:
		u.noticeLine("creating " + planner.NameSome(e.Objects) + " through the API server instead, with a new UID")
	case writer.EventNotReadBack:
		u.User.Warn(warning.Advisory(warning.Detour, "it is not known whether the API server can read %s: %s", planner.NameSome(e.Objects), etcd.Shorten(e.Err)))
		u.notice("check that now, because one value that it can't read keeps it from listing the whole type: %s", kubectl("get", e.Objects[0].Object))
	case writer.EventStatusRefused:
		u.User.Warn(warning.Advisory(warning.Cost, "the status of %s is empty until a controller writes it: %s", planner.NameSome(e.Objects), etcd.Shorten(e.Err)))
	case writer.EventStatusFailed:
		u.User.Warn(warning.Shortfall("the status of %s could not be written back: %s", planner.NameSome(e.Objects), etcd.Shorten(e.Err)))
	case writer.EventFieldDropped:
		u.User.Warn(warning.Shortfall("%s is back without %s, which its definition no longer has; undo that change of the definition, and then run: %s",
			e.Objects[0].Object, e.Field, u.withSource("revert", objectAt(e.Objects[0].Object, e.Intact)...)))
	case writer.EventManagersKept:
		if apiwrite.MayPass(e.Err) {
			u.User.Warn(warning.Shortfall("the new objects lack their field managers, so the next server-side apply may fail: %s; run this again: %s",
				etcd.Shorten(e.Err), u.same()))
			return
		}
		u.User.Warn(warning.Advisory(warning.Next, "%s still manages fields of the new objects, so the next server-side apply may need --force-conflicts: %s",
			writer.FieldManager, etcd.Shorten(e.Err)))
	case writer.EventResourcesUnread:
		u.User.Warn(warning.Shortfall("the custom resources of %s can't be read, and stay deleted: %s", planner.NameSome(e.Objects), etcd.Shorten(e.Err)))
	case writer.EventEarlierUnknown:
		u.warnOfEarlier(e.Err)
	case writer.EventStep:
		u.User.Step(e.Text)
	case writer.EventTrouble:
		u.noticeLine(e.Text)
	case writer.EventStayed:
		u.User.Detail("the objects are still there")
	}
}
