//go:build unix

package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// serviceIP is the address of the Service "kubernetes". There is no kube-proxy, so the load balancer listens there.
const serviceIP = "10.96.0.1"

// hideControlPlane makes the cluster look like one of EKS: it shows only its workers, and their pods reach the API server and the lab.
// A kubelet registers its node only when it starts, and it runs static pods without one.
func (c *Cluster) hideControlPlane(ctx context.Context) error {
	routes := "ip addr add " + serviceIP + "/32 dev br0\n"
	for _, n := range c.having(worker) {
		routes += n.routeToPods() + "\n"
	}
	if err := c.inLab(ctx, routes); err != nil {
		return err
	}
	if err := killAll(ctx, c.balancers); err != nil {
		return err
	}
	c.state.Hidden = true
	if err := c.startBalancer(ctx); err != nil {
		return err
	}
	var names []string
	for _, n := range c.nodes {
		names = append(names, n.Name)
	}
	return eventually(ctx, leverTimeout, time.Second, "the control plane is hidden", func() (bool, error) {
		_, err := c.nodes[0].Run(ctx, fmt.Sprintf(`
			kubectl delete node --ignore-not-found %s
			kubectl delete pods -n kube-system -l tier=control-plane --force --grace-period=0
			kubectl label nodes --all --overwrite eks.amazonaws.com/nodegroup=workers`, strings.Join(names, " ")))
		return err == nil, err
	})
}
