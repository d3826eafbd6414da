package restore

import (
	"errors"
	"net/url"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// planForStored plans a restore for the members in the backup, completed by the manifests in it.
func planForStored(file snapshot.File, seats []restore.Seat, options restore.Options) (*restore.Plan, error) {
	listed := file.Members
	file.Members = restore.CompleteSeats(listed, seats)
	plan, err := restore.NewPlan(&file, options)
	if errors.Is(err, restore.ErrMembers) && !errors.Is(err, restore.ErrNoMember) {
		return nil, askForNames(err, file.Members)
	}
	if err != nil {
		return nil, err
	}
	for i, m := range file.Members {
		if was := listed[i].PeerURLs; !slices.Equal(m.PeerURLs, was) {
			plan.Warnings = append(plan.Warnings, warning.Advisory("the only member has etcdutl's default address %s: it becomes %s at %s, as in its manifest; "+
				"nothing to do", was[0], m.Name, m.PeerURLs[0]))
		}
	}
	var all []restore.Target
	var missing []string
	for _, seat := range seats {
		all = append(all, restore.Target{Name: seat.Name, PeerURLs: seat.PeerURLs})
		if !slices.ContainsFunc(plan.Members, func(m restore.Target) bool { return m.Name == seat.Name }) {
			missing = append(missing, seat.Name)
		}
	}
	if len(missing) > 0 {
		plan.Warnings = append(plan.Warnings, warning.Advisory("the backup has an etcd pod but no member for %s; if etcd is to run there, "+
			"restore with --initial-cluster %s",
			strings.Join(missing, ", "), command.Quote(joinInitialCluster(all))))
	}
	return plan, nil
}

// askForNames adds the ways out to an error about members without a name.
func askForNames(err error, members []etcd.Member) error {
	var all, named []restore.Target
	for _, m := range members {
		if m.Name != "" {
			named = append(named, restore.Target{Name: m.Name, PeerURLs: m.PeerURLs})
		} else {
			all = append(all, restore.Target{Name: standIn(m), PeerURLs: m.PeerURLs})
		}
	}
	if len(all) == 0 {
		return err
	}
	with, without := joinInitialCluster(slices.Concat(named, all)), joinInitialCluster(named)
	hints := []command.Text{command.Textf("if etcd will run at each address, restore all members; any name works, because etcd takes its --name: %s",
		rerun.Set("--initial-cluster", rerun.From(&with)))}
	if len(named) > 0 {
		hints = append(hints, command.Textf("only if those without a name never started, leave them out: %s", rerun.Set("--initial-cluster", rerun.From(&without))))
	}
	return cli.WithHints(err, hints...)
}

// standIn returns a name that shows where a member is.
func standIn(m etcd.Member) string {
	for _, peer := range m.PeerURLs {
		if u, err := url.Parse(peer); err == nil && u.Host != "" {
			return strings.NewReplacer(":", "-", "[", "", "]", "").Replace(strings.TrimSuffix(u.Host, ":2380"))
		}
	}
	return m.ID.String()
}
