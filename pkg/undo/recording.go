package undo

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// This file has what differs if the past is a recording. Its values are not as etcd stores them, and it may lack types or namespaces.

// useRecording prepares for a source that has a coverage. It does nothing if that is nil.
func (u *undeleter) useRecording(recorded *past.Coverage) error {
	u.recorded = recorded
	if recorded == nil {
		return nil
	}
	if err := checkNamespace(recorded, u.home()); err != nil {
		return err
	}
	if u.namesOne() {
		if err := checkRecorded(recorded, u.Target); err != nil {
			return err
		}
	}
	if !u.lists && u.mode == writer.ModeEtcdOnly {
		return command.WithHints(errors.New("nothing was changed, because the objects of a recording come back only through the API server"), otherKubeconfig)
	}
	u.ThroughAPI, u.Target.Cancels, u.mode = true, false, writer.ModeThroughAPI // a Secret would get into etcd unencrypted
	return nil
}

// checkNamespace returns an error if a question is about another namespace than the only one of a recording.
func checkNamespace(recorded *past.Coverage, namespace string) error {
	if recorded == nil || recorded.Namespace == "" || cmp.Or(namespace, recorded.Namespace) == recorded.Namespace {
		return nil
	}
	return fmt.Errorf("this recording has only namespace %s, and nothing of %s", recorded.Namespace, namespace)
}

// checkRecorded returns an error if a recording can't have one object.
func checkRecorded(recorded *past.Coverage, target planner.Target) error {
	failed := func(l past.LeftOut) bool { return l.Failure != "" && strings.HasPrefix(target.Key(), l.Keys) } // for a part of the time
	if recorded.Has(target.Key()) || slices.ContainsFunc(recorded.LeftOut, failed) {
		return nil
	}
	return command.WithHint(fmt.Errorf("this recording leaves out %s", target.Describe()),
		"see its types and namespaces: %s", command.New(command.Archive, "backups", "-o", "wide"))
}

// recordedGaps returns the types of which a recording has only the result of some changes.
func (u *undeleter) recordedGaps() []string {
	if u.recorded == nil {
		return nil
	}
	return u.recorded.Gaps
}

// noteRecording lets a plan say what its recording lacks.
func (u *undeleter) noteRecording(plan *planner.Plan) {
	if u.recorded == nil {
		return
	}
	plan.ByAPIServer = true
	if u.Several && u.Names == nil {
		plan.Unread = u.unreadTypes()
	}
	if lacking := u.recorded.Unread(true); len(lacking) > 0 && plan.Target.Has(planner.NamespaceType) {
		u.User.Warn(warning.Shortfall("objects of these types may be missing, because they were not recorded: %s", strings.Join(lacking, ", ")))
	}
	var elsewhere []string
	for _, l := range u.recorded.LeftOut {
		if l.Elsewhere && l.Namespaced {
			elsewhere = append(elsewhere, l.Type)
		}
	}
	if u.APIServer == nil { // or else that names them
		noteAggregated(plan, elsewhere)
	}
	if gaps := u.recordedGaps(); len(gaps) > 0 && u.Several && u.ID == "" {
		plan.Notes = append(plan.Notes, planner.Note{Text: DescribeGaps(gaps)})
	}
}
