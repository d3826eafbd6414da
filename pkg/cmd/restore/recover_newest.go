package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// archiveCheck is the name in --overrule that does without an archive which may be newer, but can't be used.
const archiveCheck = "archive"

// findNewest compares the data that is left with every known archive, and makes a newer one the source. Each recovery for
// which the user names no backup passes here.
func (o *recoverOptions) findNewest(ctx context.Context, left recover.Survivor) (recover.Comparison, error) {
	spec := o.source.spec
	spec.Agent = &source.Agent{Getenv: o.Getenv, Log: o.Log}
	o.NoticeTTY("looking for an archive with newer data")
	c := recover.CompareArchives(ctx, spec, left)
	err := ctx.Err()
	if err == nil && c.Unused != nil && !slices.Contains(o.overrule, archiveCheck) {
		err = o.explainUnused(errors.Join(c.Unused...), left, c.Newer != nil)
	}
	if err != nil {
		if c.Newer != nil {
			_ = c.Newer.Close() // only read
		}
		return recover.Comparison{}, err
	}
	o.forgone = c.Forgone
	for _, unused := range c.Unused {
		o.Warn(warning.Advisory("as --overrule says, the recovery goes on although %v", unused))
	}
	if c.Newer != nil {
		o.NoticeWrapped("%s, has the newest data", c.Known)
		o.UseArchive(&o.source.spec, c.Known.Reader)
		o.source.moment = source.Latest()
	}
	return c, nil
}

// explainUnused adds the ways out to the errors of archives that can't be used. other means that another one can.
func (o *recoverOptions) explainUnused(err error, left recover.Survivor, other bool) error {
	err = fmt.Errorf("nothing was changed, because the newest writes could be lost:\n%w", err)
	if order, ok := errors.AsType[*recover.OrderError](err); ok {
		archive := &order.Archive
		err = cli.WithHint(err, "if the archive is right, restore it: %s",
			rerun.Set("--archive", rerun.From(&archive.Reader.Location)).Set("--archive-name", rerun.From(&archive.ID.Name)).Add("--latest").Without("--from-this-node"))
	}
	if left.Revision == 0 && !other {
		return cli.WithLastHint(err, command.Textf("or restore a snapshot, because no node has usable data: %s", rerun.Set("--from-file", rerun.File)))
	}
	return cli.WithLastHint(err, command.Textf("or do without that archive, and lose the writes that only it has: %s",
		rerun.Set("--overrule", rerun.List(rerun.Each(append(slices.Clone(o.overrule), archiveCheck))...))))
}

// archiveFor returns the archive's state that a recovery of all nodes restores or compares. Both results may be nil. The
// caller closes the plan.
func (o *recoverOptions) archiveFor(ctx context.Context, nodes []*recover.Remote) (*source.Plan, *recover.ArchiveSource, error) {
	switch {
	case o.source.spec.NamesArchive():
		plan, err := source.PlanArchive(ctx, o.source.spec, o.source.moment)
		if err != nil {
			return nil, nil, err
		}
		return plan, &recover.ArchiveSource{Plan: plan.ArchivePlan, Highest: plan.Highest}, nil
	case o.source.hasSource(), o.Back, recover.Quorum(nodes) && !recover.Revived(nodes):
		return nil, nil, nil
	}
	left := recover.Survivor{Member: nodes[0].Member}
	left.Trail, left.Err = recover.TrailOf(ctx, nodes[0]) // even damaged data may name the agent
	if nodes[0].HasData() {
		left.Revision = nodes[0].Reaches()
	} else {
		left.Trail.Cluster = "" // it may be that of an etcd which has started anew
	}
	c, err := o.findNewest(ctx, left)
	return c.Newer, c.Archive, err
}

// findNewestHere is findNewest for --from-this-node.
func (o *recoverOptions) findNewestHere(ctx context.Context, journal *recover.Journal) error {
	look, err := o.Node.Look(ctx, journal)
	if err != nil || look.Damage != "" { // the review refuses damaged data
		return err
	}
	left := recover.Survivor{Member: look.Member, Revision: look.Reaches()}
	left.Trail, left.Err = o.Node.Trail(ctx)
	c, err := o.findNewest(ctx, left)
	if c.Archive != nil {
		o.Highest = c.Archive.Highest
	}
	if c.Newer != nil {
		return c.Newer.Close()
	}
	return err
}
