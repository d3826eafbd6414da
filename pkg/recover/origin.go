package recover

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

func (n *Node) objects(data past.Source) nodecheck.Objects {
	_, keys, _ := n.Encryption() // what can't be decrypted is not compared
	return nodecheck.Objects{Data: data, Prefix: n.prefix().of(usualPrefix), Keys: keys, K3s: n.Kind == node.K3s}
}

// originOf returns what a snapshot or a database says about its control plane. own is false for a backup.
func (n *Node) originOf(ctx context.Context, path string, own bool) nodecheck.Origin {
	data, done, err := openPinned(ctx, path)
	if err != nil { // restoring it reports that
		return nodecheck.Origin{}
	}
	defer done()
	return n.objects(data).Origin(ctx, own)
}

// kubeletVersions returns the versions that the kubelets last reported to this node's member. It gives up after some seconds.
func (n *Node) kubeletVersions(ctx context.Context) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, nodesLimit))
	defer cancel()
	data, done, err := openPinned(ctx, database(n.DataDir))
	if err != nil {
		return nil
	}
	defer done()
	return n.objects(data).Kubelets(ctx)
}

func (n *Node) versions(ctx context.Context, o nodecheck.Origin) nodecheck.Versions {
	return nodecheck.Versions{Host: n.Runner(), Member: n.Name(), Origin: o, Running: func() string { return n.runningKubernetes(ctx) }}
}

// runningKubernetes returns the version of this node's API server, or "" if it doesn't answer.
func (n *Node) runningKubernetes(ctx context.Context) string {
	api, err := n.Client()
	if err != nil {
		return ""
	}
	var version struct{ GitVersion string }
	limit := deadline.Scale(ctx, 5*time.Second)
	text, _ := api.RESTClient().Get().AbsPath("/version").Timeout(limit).MaxRetries(0).DoRaw(ctx) // an error has no version
	_ = json.Unmarshal(text, &version)
	return version.GitVersion
}

func (n *Node) otherCA(o nodecheck.Origin) []nodecheck.Obstacle {
	return nodecheck.OtherCA(o, n.KubernetesCA(), n.File(node.APIServer, "client-ca-file"))
}

// mismatches returns an obstacle for each way in which this node is not the control plane that has written some data.
func (n *Node) mismatches(ctx context.Context, o nodecheck.Origin) []nodecheck.Obstacle {
	identity := n.otherCA(o)
	if identity == nil { // otherwise that says it all
		identity = nodecheck.OtherSigner(n.Runner(), o)
	}
	other, older := n.versions(ctx, o).Other()
	prefix := nodecheck.OtherPrefix(n.Runner(), o, n.prefix().of(usualPrefix))
	found := n.Own(slices.Concat(identity, other, nodecheck.Bootstrap(n.Service, o), prefix)...)
	if kubelets := n.versions(ctx, o).NewerKubelets(); older && kubelets.Member != "" {
		found = append(found, kubelets)
	}
	return found
}

// without returns the obstacles that are not of these kinds.
func without(found []nodecheck.Obstacle, overruled ...[]nodecheck.ObstacleKind) []nodecheck.Obstacle {
	return slices.DeleteFunc(found, func(o nodecheck.Obstacle) bool { return slices.Contains(slices.Concat(overruled...), o.Kind) })
}

// checkOrigin returns a refusal if the plan's data doesn't fit this node. With --on-node, only now does each node see the
// data. Giving up is never refused.
func (r *run) checkOrigin(ctx context.Context, plan *Plan) error {
	if plan.GivenUp {
		return nil
	}
	origin := r.originOf(ctx, r.snapshotPath(), plan.Survivor || plan.Undoes != "")
	found := without(r.mismatches(ctx, origin), r.Overruled, plan.Overruled)
	if len(found) == 0 {
		return ctx.Err() // the data may have been read only in part
	}
	var lines, kinds []string
	for _, o := range found {
		lines, kinds = append(lines, o.Problem, "on "+o.Member+", "+o.Fix), append(kinds, string(o.Kind))
	}
	again := "then start again on all nodes"
	if !slices.Contains(kinds, string(nodecheck.K3sKind)) {
		again += "; only if you know that it is safe to go on, add --overrule " + strings.Join(slices.Compact(kinds), ",")
	}
	lines = append(lines, again)
	return refusal{errors.New(strings.Join(lines, "\n"))}
}
