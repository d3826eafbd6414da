package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// resolveFrom returns the source that --from names: by the name of its pod, its host:port, or the name of its
// member or node, as status shows them. It asks the members for their names only if the sources' names don't
// match.
func resolveFrom(ctx context.Context, c *connect.Cluster, name string, timeout time.Duration) (string, error) {
	if name == "" || slices.ContainsFunc(c.Members, func(m *connect.Member) bool { return m.Name == name }) {
		return name, nil
	}
	overview := etcd.Observe(ctx, c.Sources(), timeout)
	if err := ctx.Err(); err != nil {
		return "", err
	}
	return matchFrom(overview.Members, name)
}

// matchFrom returns the source of the one member that name matches.
func matchFrom(members []etcd.MemberView, name string) (string, error) {
	var matches, known []string
	for _, m := range members {
		if m.Source == "" {
			continue
		}
		if m.Name == name || m.Pod == name || m.Node == name {
			matches = append(matches, m.Source)
		}
		if m.Name != m.Source {
			known = append(known, fmt.Sprintf("%s (member %s)", m.Source, m.Name))
		} else {
			known = append(known, m.Source)
		}
	}
	switch len(matches) {
	case 0:
		return "", cli.RunThis(cli.Usagef("--from: member %q not found; use one of %s", name, strings.Join(known, ", ")), rerun.Set("--from", rerun.Member))
	case 1:
		return matches[0], nil
	}
	return "", cli.RunThis(cli.Usagef("--from: %q matches several members; use one of %s", name, strings.Join(matches, ", ")), rerun.Set("--from", rerun.From(&matches[0])))
}
