package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// ConnectToMeasure is [Target.Connect] with ways to measure the network between the nodes: temporary pods if they are
// allowed, and otherwise the agents that run. unasked are the clusters in which such pods could measure more. It may be set
// with an error too, because those pods need other rights.
func (t *Target) ConnectToMeasure(ctx context.Context, allowed bool) (clusters []*connect.Cluster, unasked []discover.Cluster, err error) {
	options, err := t.ConnectOptions()
	if err != nil {
		return nil, nil, err
	}
	options.ReadOnly, options.ReadSettings, options.Measure = true, true, true
	if options.Kubernetes != nil && !t.relay {
		k, err := t.Find(ctx)
		if err != nil {
			return nil, nil, err
		}
		switch nodes := relayNodes(k.Clusters); {
		case len(k.Clusters[0].ClientNodes) > 0: // relays are the only way to it, and connect asks for them
			t.podsAllowed = t.podsAllowed || allowed
			if t.podsAllowed {
				options.Offer = t.offer
			}
		case len(nodes) < 2:
		case !allowed:
			unasked = k.Clusters
		default:
			relayed := options
			relayed.Transport, relayed.Files, relayed.Secret = connect.Relay, connect.Files{}, ""
			clusters, err := t.openAll(ctx, relayed)
			if err == nil || ctx.Err() != nil {
				return clusters, nil, err
			}
			t.Warn(warning.Advisory(warning.Detour, "not every round trip can be measured, because the pods don't start: %v", err))
		}
	}
	clusters, err = t.openAll(ctx, options)
	return clusters, unasked, err
}

// relayNodes returns the nodes of the clusters, or nil unless a relay could run for each of their members.
func relayNodes(clusters []discover.Cluster) (nodes []string) {
	for _, c := range clusters {
		for _, pod := range c.Pods {
			if pod.NodeFiles == nil || !pod.TLS {
				return nil
			}
			nodes = append(nodes, pod.Node)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// findBuilds returns an error if relays would need a build that is missing.
func (t *Target) findBuilds(ctx context.Context, clusters []discover.Cluster) error {
	if t.relayImage != "" {
		return nil
	}
	var pods []discover.Pod
	for _, c := range clusters {
		pods = append(pods, c.Pods...)
	}
	_, err := t.Builds().LoadForPod(ctx, t.NodeProgram(t.Program), pods)
	return err
}

// AskToMeasure asks for the temporary pods of [Target.ConnectToMeasure]. Without a terminal, the answer is no.
func (t *Target) AskToMeasure(ctx context.Context, unasked []discover.Cluster) (bool, error) {
	if len(unasked) == 0 || !t.AtTerminal() || ctx.Err() != nil {
		return false, ctx.Err()
	}
	if err := t.findBuilds(ctx, unasked); err != nil {
		t.Warn(warning.Advisory(warning.Detour, "not every round trip can be measured: %v", err))
		return false, nil
	}
	s := t.accessScreen("measuring every round trip needs temporary pods")
	t.viewRelays(s, "on "+strings.Join(relayNodes(unasked), ", "), t.relayImage)
	s.Fact("keys", "the nodes' own, which stay there; nothing in etcd is changed")
	return t.askForAccess(ctx, s, "Start these pods?")
}
