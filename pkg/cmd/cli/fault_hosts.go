package cli

import (
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

// noteCluster lets the hints of a later error name a cluster's distribution and its nodes.
func (t *Target) noteCluster(c discover.Cluster) {
	t.noteSystem(collect.SystemOf(c))
	if t.hosts == nil || t.OnNode || !c.ControlPlane {
		return
	}
	var logins []string
	for _, pod := range c.Pods {
		if len(validation.IsDNS1123Subdomain(pod.Node)) > 0 { // a member on no node, or a name that ssh may pass to a shell
			return
		}
		logins = append(logins, "root@"+pod.Node)
	}
	if slices.Sort(logins); len(logins) > 0 {
		t.hosts.Store(new(strings.Join(slices.Compact(logins), ",")))
	}
}

// hintsBySSH are for an API server that has named the nodes, and then reaches no member. Without etcd, it does so from
// its cache for a while. That one command shows all that the other ways would.
func (s *Session) hintsBySSH() []hint.Hint {
	if s.hosts == nil || s.hosts.Load() == nil {
		return nil
	}
	hosts := *s.hosts.Load()
	look := command.Textf("check etcd on all control plane nodes, by SSH: %s", command.New(command.Nothing, "status", "--ssh", hosts))
	return []hint.Hint{
		hint.Cluster.Say("%s", look).If(func(f hint.Failure) bool {
			return f.Is(tunnel.ErrUnreachable) && !apierrors.IsUnauthorized(f.Err) && !deadline.ProxyAway(f.Err)
		}),
		hint.File.Say("%s", look).If(func(f hint.Failure) bool { return f.In("status") }),
	}
}
