package replace

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
)

// ByHand is the advice for a machine that only the printed steps can handle.
var ByHand = command.Textf("to get the steps for doing it yourself: %s", rerun.Without("--ssh", "--wait", "--yes"))

// Match returns the machine of each named member. The address decides, because names repeat in other clusters.
func Match(overview etcd.Overview, machines []*Machine, names []string) (chosen []*Machine, err error) {
	for _, name := range names {
		m, err := machineOf(overview, machines, name)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(chosen, m) {
			chosen = append(chosen, m)
		}
	}
	return chosen, nil
}

// hasOtherPort reports whether the members are on other hosts than a machine, and share a peer port that it lacks. The etcd
// for Events has the names and the CA of the main one, so only the port tells them apart once a member is removed.
func hasOtherPort(overview etcd.Overview, m *Machine) bool {
	hosts, ports := map[string]bool{}, map[string]bool{}
	for _, view := range overview.Members {
		if view.Member == nil {
			continue
		}
		for _, peer := range view.Member.PeerURLs {
			if u, err := url.Parse(peer); err == nil {
				hosts[u.Hostname()], ports[u.Port()] = true, true
			}
		}
	}
	return len(ports) == 1 && !slices.ContainsFunc(m.PeerURLs, func(peer string) bool {
		u, err := url.Parse(peer)
		return err != nil || hosts[u.Hostname()] || ports[u.Port()]
	})
}

func machineOf(overview etcd.Overview, machines []*Machine, name string) (*Machine, error) {
	view, err := maintain.FindMember(overview, name)
	if errors.Is(err, maintain.ErrSameName) || errors.Is(err, maintain.ErrNoList) {
		return nil, err
	}
	var found []*Machine
	var seen []string
	for _, m := range machines {
		seen = append(seen, fmt.Sprintf("%s has %s at %s", m.Login, m.Member, strings.Join(m.PeerURLs, ",")))
		// After an interruption, the member is gone or has no name yet.
		if m.runs(view) || err != nil && slices.Contains([]string{m.Member, m.Node, "etcd-" + m.Node}, name) {
			found = append(found, m)
		}
	}
	next := command.Textf("name its machine: %s", rerun.Set("--ssh", rerun.Login))
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		err = fmt.Errorf("several hosts have the settings of %s", name)
	case err != nil:
		next = command.Textf("use the name that its machine has for it: %s", rerun.For(rerun.Member))
	default:
		err = fmt.Errorf("no host of --ssh is the machine of %s, which is at %s", name, strings.Join(view.Member.PeerURLs, ","))
		next = command.Textf("%s; if that is gone or has a new address, %s", next, ByHand)
	}
	return nil, &maintain.StoppedError{Err: fmt.Errorf("%w (%s)", err, strings.Join(seen, "; ")), Next: next}
}
