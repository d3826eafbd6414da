package past

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// checkOverwritten returns an error that leads to revert if a plan is empty, because its one object was changed and not deleted.
func (u *undeleter) checkOverwritten(ctx context.Context, plan *undelete.Plan) error {
	chosen := u.at != "" || u.spec.NamesBackup() // or else the plan is from a deletion, which was cancelled
	if !chosen || u.named == "" || len(plan.Objects)+len(plan.NewUID)+len(plan.Left) > 0 || (undelete.Object{Object: u.target.Object}).HoldsOthers() {
		return nil
	}
	changed, err := undelete.Overwritten(ctx, u.then, u.client, plan.Revision, u.target.Key())
	if err != nil || !changed {
		return err
	}
	revert := u.withSource("revert", append(objectArgs(u.target.Object), "--at", strconv.FormatInt(plan.Revision, 10))...)
	return cli.WithHint(fmt.Errorf("%s was not deleted, but has been changed since revision %d", nameOfTarget(u.target), plan.Revision),
		"to give it its old content: %s", revert)
}

// explainExisting adds the way to revert to the error that no deletion was found, if the named object exists.
func (u *undeleter) explainExisting(ctx context.Context, err error) error {
	hinted, ok := errors.AsType[*cli.HintedError](err)
	if !ok || u.named == "" || u.at != "" || u.spec.NamesBackup() || !errors.Is(err, past.ErrNotDeleted) {
		return err
	}
	if now, _ := past.Get(ctx, u.client, u.target.Key(), 0); now != nil { // only for a hint
		revert := u.withSource("revert", append(objectArgs(u.target.Object), "--at", rerun.Moment.String())...)
		hinted.Hints = append([]command.Text{command.Textf("it exists; to undo a change of its content: %s", revert)}, hinted.Hints...)
	}
	return err
}
