//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/lab"
)

// realQuota leaves room for what a real cluster stores.
const realQuota = 24 << 20

// realNode is a [machine] of test/cluster.
type realNode struct{ *cluster.Node }

func (n realNode) PID() int {
	root, err := n.Root()
	if err != nil {
		return 0
	}
	pid, _ := strconv.Atoi(strings.Split(root, "/")[2]) // it is /proc/PID/root
	return pid
}

func (n realNode) SwitchOn(ctx context.Context) error { return n.Start(ctx, cluster.Machine) }

func (n realNode) SwitchOff(ctx context.Context) error { return n.Stop(ctx, cluster.Machine) }

func (n realNode) Shell(ctx context.Context, script string) *exec.Cmd {
	cmd, err := n.Command(ctx, "sh", "-c", script)
	if err != nil {
		return &exec.Cmd{Err: err}
	}
	return cmd
}

// Filter sets a firewall that lasts until the node is switched off.
func (n realNode) Filter(arriving, leaving string) error {
	return lab.LoadFirewall(n.PID(), arriving, leaving)
}

// clusterName is that of the real cluster. The next drill removes what a killed one has left.
func clusterName() string { return "drill" + os.Getenv("E2E_CLUSTER") }

// startReal starts a real cluster. The operator gets its kubeconfig, and nothing else.
func (w *world) startReal(ctx context.Context) error {
	if err := cluster.Remove(ctx, clusterName()); err != nil {
		return err
	}
	c, err := cluster.Up(ctx, cluster.Options{Name: clusterName(), Nodes: w.Members, Log: w.out})
	if err != nil {
		return err
	}
	w.env = []string{"PATH=/usr/bin:/bin", "HOME=" + c.Dir(), "KUBECONFIG=" + c.Kubeconfig(), "AWS_EC2_METADATA_DISABLED=true"}
	for _, n := range c.Nodes() {
		w.nodes = append(w.nodes, &node{machine: realNode{n}, name: n.Name, layout: w.Layout, realAddress: n.IP})
	}
	if w.quota = realQuota; troubleNamed(w.Trouble).fills {
		return w.setQuota(ctx, realQuota)
	}
	return nil
}

// awaitReady waits until the kubelets and API servers of a real cluster have noticed that etcd is back.
func (w *world) awaitReady(ctx context.Context) error {
	if w.lab != nil {
		return nil
	}
	c, err := cluster.Open(clusterName())
	if err != nil {
		return fmt.Errorf("open the cluster: %w", err)
	}
	return c.WaitReady(ctx)
}
