package restore

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

// explainRefusal adds the next steps to an error of [recover.PlanCluster].
func (o *recoverOptions) explainRefusal(err error, nodes []*recover.Remote) error {
	missing, managed := new(recover.MissingError), new(node.ManagedError)
	oneMore := rerun.Set("--ssh", rerun.List(append(rerun.Each(o.ssh), rerun.Login)...))
	quota := new(recover.QuotaError)
	switch {
	case errors.As(err, new(*recover.UnusedArchiveError)):
		return o.explainUnused(err)
	case errors.Is(err, recover.ErrOther):
		return command.WithHints(err, command.Textf("to go on with that one: %s", o.sameWay()), command.Textf("to give it up: %s", o.sameWay("undo")))
	case errors.As(err, &quota):
		return o.withRaise(err, quota.Needed)
	case errors.As(err, &missing):
		return command.WithHints(err, command.Textf("if its connection failed (see the warning above), fix that, and then run this again: %s", rerun.Same()),
			command.Textf("if you did not name it, add it to the nodes: %s", oneMore),
			o.leaveOut(missing.Members))
	case errors.Is(err, recover.ErrNoData): // without data, the nodes may not know all members
		return command.WithHints(err, command.Textf("if there is another control plane node, add it, because it may have its data: %s", oneMore),
			command.Textf("otherwise name a backup: %s", rerun.Set("--from-file", rerun.File)))
	case errors.As(err, &managed):
		return ownersWay(err, cli.OverrideHint)
	case errors.Is(err, recover.ErrGivenUp):
		return command.WithHint(err, "nothing to do; to undo the one before it, which may be long ago, confirm that at a terminal: %s", rerun.Without("--yes"))
	case errors.Is(err, recover.ErrQuorum):
		earlier := command.Textf("to take the whole cluster back to a snapshot FILE: %s", rerun.Set("--from-file", rerun.File))
		if o.source.spec.NamesArchive() {
			earlier = command.Textf("to take the whole cluster back to an earlier TIME: %s", rerun.Set("--at", rerun.Moment))
		}
		var hints []command.Text
		for _, n := range nodes {
			switch {
			case n.Quorum:
			case n.HasData() && !slices.ContainsFunc(nodes, func(other *recover.Remote) bool { return other.Quorum && other.Revision >= n.Revision }):
				hints = append(hints, command.Textf("%s has later data than the others, which may have started anew; to recover from it, as root on %s: %s",
					n.Member, n.Member, command.New(command.Nothing, "recover", "--on-node", "--from-this-node")))
			default:
				hints = append(hints, command.Textf("to rebuild only %s from the others: %s", n.Member, command.New(command.Cluster, "member", "replace", n.Member)))
			}
		}
		return command.WithHints(err, append(hints, undeleteInstead, earlier)...)
	}
	return err
}

func (o *recoverOptions) leaveOut(gone []string) command.Text {
	return command.Textf("if it is gone for good, switch it off, and leave it out: %s",
		rerun.Set("--lost", rerun.List(rerun.Each(slices.Concat(o.Lost, gone))...)))
}

// withRaise adds the command that raises the quota.
func (o *recoverOptions) withRaise(err error, needed int64) error {
	raise := slices.Concat([]string{"tune", "--apply", "--set", fmt.Sprint("quota-backend-bytes=", needed)}, o.KubeFlags())
	if len(o.ssh) > 0 {
		raise = append(raise, "--ssh", strings.Join(o.ssh, ","))
	}
	return command.WithHints(err, command.Textf("raise the quota first: %s", command.New(command.Nothing, raise...)),
		command.Textf("then run this again: %s", rerun.Same()))
}

var undeleteInstead = command.Textf("to bring back only what was deleted: %s", command.New(command.Cluster, "undelete", "TYPE/NAME"))

// explainNode adds the next steps to an error of [recover.PlanNode].
func (o *recoverOptions) explainNode(err error) error {
	if errors.As(err, new(*recover.UnusedArchiveError)) {
		return o.explainUnused(err)
	}
	if errors.As(err, new(*recover.DamagedError)) {
		return command.WithHints(err, command.Textf("run this on another control plane node: %s", rerun.Same()),
			command.Textf("if no node has its data, restore a backup: %s", command.New(command.Nothing, "recover", "FILE", "--on-node")))
	}
	if unknown, ok := errors.AsType[*recover.UnknownError](err); ok {
		return command.WithHints(err,
			command.Textf("name all nodes, on your own machine: %s", rerun.Set("--ssh", rerun.Login).Without("--on-node", "--from-this-node")),
			o.leaveOut(unknown.Members))
	}
	if silent, ok := errors.AsType[*recover.SilentError](err); ok {
		return command.WithHints(err,
			command.Textf("switch it on, or open etcd's peer port on %s; then run this again here: %s", strings.Join(silent.Members, " and "), rerun.Same()),
			o.leaveOut(silent.Members),
			command.Textf("to wait for it anyway: %s",
				rerun.Set("--overrule", rerun.List(rerun.Each(append(slices.Clone(o.overrule), string(nodecheck.PeerPortKind)))...))))
	}
	return ownersWay(err, cli.OverrideHint)
}

// archiveCheck is the name in --overrule that does without an archive which may be newer, but can't be used.
const archiveCheck = "archive"

// explainUnused adds the ways out to the error of archives that can't be used.
func (o *recoverOptions) explainUnused(err error) error {
	unused, ok := errors.AsType[*recover.UnusedArchiveError](err)
	if !ok {
		return err
	}
	if order, ok := errors.AsType[*recover.OrderError](err); ok {
		archive := &order.Archive
		err = command.WithHint(err, "if the archive is right, restore it: %s",
			rerun.Set("--archive", rerun.From(&archive.Reader.Location)).Set("--archive-name", rerun.From(&archive.ID.Name)).Add("--latest").Without("--from-this-node"))
	}
	if unused.NoOtherData {
		return cli.WithLastHint(err, command.Textf("or restore a snapshot, because no node has usable data: %s", rerun.Set("--from-file", rerun.File)))
	}
	return cli.WithLastHint(err, command.Textf("or do without that archive, and lose the writes that only it has: %s",
		rerun.Set("--overrule", rerun.List(rerun.Each(append(slices.Clone(o.overrule), archiveCheck))...))))
}
