package restore

import (
	"errors"
	"net/url"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// explainPlan adds the next steps to an error of [restore.PlanDirectories].
func explainPlan(err error) error {
	if stored, ok := errors.AsType[*restore.StoredMembersError](err); ok {
		return askForNames(err, stored.Members)
	}
	other, ok := errors.AsType[*restore.OtherEtcdError](err)
	switch {
	case !ok:
		return err
	case other.Running == "main":
		return command.WithHint(err, "choose the etcd that it came from, such as events: %s", rerun.Set("--etcd", rerun.Etcd))
	}
	return command.WithHint(err, "choose the etcd that it came from: %s", rerun.Set("--etcd", rerun.Etcd))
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
	with, without := restore.InitialCluster(slices.Concat(named, all)), restore.InitialCluster(named)
	hints := []command.Text{command.Textf("if etcd will run at each address, restore all members; any name works, because etcd takes its --name: %s",
		rerun.Set("--initial-cluster", rerun.From(&with)))}
	if len(named) > 0 {
		hints = append(hints, command.Textf("only if those without a name never started, leave them out: %s", rerun.Set("--initial-cluster", rerun.From(&without))))
	}
	return command.WithHints(err, hints...)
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
