package restore

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// running is what --live reads from the running cluster.
type running struct {
	members []restore.Target // its voters
	highest int64            // revision
	cluster discover.Cluster // as the pods, or the node's disk, show it
	seats   []restore.Seat   // of its static pods
	quota   restore.Quota
	agents  []recover.Agent

	origin   restore.RosterOrigin // its distribution, or else that of the backup
	machines []distro.Machine
}

// askRunning returns the voters of the running cluster, and the highest revision of any member. It returns an
// error if no member answers.
func (o *restoreOptions) askRunning(ctx context.Context) (found running, err error) {
	reached, err := o.Connect(ctx)
	if err != nil {
		return running{}, fmt.Errorf("read the running cluster: %w", err)
	}
	defer func() { err = errors.Join(err, connect.Close(reached)) }()
	if len(reached) > 1 {
		var names []string
		for _, c := range reached {
			names = append(names, c.Name)
		}
		return running{}, cli.Usagef("there are %d etcd clusters: %s", len(reached), strings.Join(names, ", ")).Hint("choose the one that the snapshot is from: %s", rerun.Set("--etcd", rerun.From(&names[0])))
	}
	overview := etcd.Observe(ctx, reached[0].Sources(), o.Timeout)
	if err := ctx.Err(); err != nil {
		return running{}, err
	}
	found = summarize(overview, seatsOf(reached[0].Cluster)...)
	found.cluster, found.origin.System = reached[0].Cluster, collect.Recognise(ctx, reached[0], overview, o.Timeout)
	found.machines = collect.Machines(found.cluster, found.origin.System, overview)
	for _, node := range found.cluster.ClientNodes {
		found.origin.APINodes = append(found.origin.APINodes, node.Node)
	}
	if err := o.enough(overview, found); err != nil {
		return running{}, cli.WithHint(fmt.Errorf("read the running cluster: %w", err),
			"use the members in the snapshot instead: %s", rerun.Without(append([]string{"--live"}, o.HintFlags.Cluster...)...))
	}
	if client := reached[0].Reader(ctx, o.Timeout); client != nil {
		bounded, cancel := context.WithTimeout(ctx, o.Timeout) // without a quorum, no read is answered
		defer cancel()
		found.agents, _ = recover.AgentsIn(bounded, past.Live{Client: client})
	}
	return found, nil
}

// enough returns an error if the answers lack what --live needs.
func (o *restoreOptions) enough(overview etcd.Overview, found running) error {
	switch {
	case found.highest == 0:
		return withReasons("no member answers", overview)
	case overview.Disagree:
		return errors.New("its members disagree about the member list")
	case len(found.members) == 0 && len(o.members) == 0:
		return withReasons("no member could list the members", overview)
	}
	return nil
}

// withReasons returns an error that also says what is wrong with each member.
func withReasons(text string, overview etcd.Overview) error {
	errs := []error{errors.New(text)}
	for _, m := range overview.Members {
		if m.Error != "" {
			errs = append(errs, fmt.Errorf("%s: %s", m.Name, m.Error))
		}
	}
	return errors.Join(errs...)
}

// fits refuses a snapshot of another etcd of the same control plane, because it would replace the wrong data.
func (r running) fits(contents etcd.Contents) error {
	main := r.cluster.Name == "main"
	switch {
	case !r.cluster.ControlPlane || !contents.Kubernetes || main != contents.Partial:
		return nil
	case main:
		return cli.WithHint(errors.New("the snapshot contains no namespaces, so it is not from the main etcd"),
			"choose the etcd that it came from, such as events: %s", rerun.Set("--etcd", rerun.Etcd))
	}
	return cli.WithHint(fmt.Errorf("the snapshot contains a whole Kubernetes cluster and %s does not, so it is from the main etcd", r.cluster.Name),
		"choose the etcd that it came from: %s", rerun.Set("--etcd", rerun.Etcd))
}

func seatsOf(cluster discover.Cluster) (seats []restore.Seat) {
	for _, pod := range cluster.Pods {
		seat := restore.Seat{Name: pod.Settings["name"].Value, PeerURLs: pod.PeerURLs, Flags: map[string]string{}}
		for name, setting := range pod.Settings {
			if setting.From == discover.FromFlag {
				seat.Flags[name] = setting.Value
			}
		}
		if pod.Manifest != "" && seat.Name != "" && len(seat.PeerURLs) > 0 {
			seats = append(seats, seat)
		}
	}
	return seats
}

func summarize(overview etcd.Overview, seats ...restore.Seat) running {
	found := running{seats: seats}
	var listed []etcd.Member
	for _, view := range overview.Members {
		if view.Status != nil {
			found.highest = max(found.highest, view.Status.Revision)
		}
		if view.Member != nil {
			listed = append(listed, *view.Member)
		}
		found.quota = found.quota.Min(view.Quota, "the running "+view.Name)
	}
	for _, m := range restore.CompleteSeats(listed, seats) {
		if !m.Learner && m.Name != "" {
			found.members = append(found.members, restore.Target{Name: m.Name, PeerURLs: m.PeerURLs})
		}
	}
	return found
}

// memberHere returns the member whose peer URL has an address of this machine. It returns "" if there is none, or
// if all are here, as in a test.
func memberHere(build []restore.Target, own []net.Addr) (name string) {
	for _, target := range build {
		ip := net.ParseIP(target.Host())
		if ip == nil || !slices.ContainsFunc(own, func(a net.Addr) bool { n, ok := a.(*net.IPNet); return ok && n.IP.Equal(ip) }) {
			continue
		}
		if name != "" {
			return ""
		}
		name = target.Name
	}
	return name
}

func ownAddresses() []net.Addr {
	own, err := net.InterfaceAddrs()
	if err != nil { // an address of this machine has no route
		return nil
	}
	return own
}
