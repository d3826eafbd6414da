//go:build unix

package cluster

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"k8s.io/client-go/tools/clientcmd"
)

// Kubeconfig returns the path of an administrator's kubeconfig that works on this machine. It uses
// the load balancer in front of the API servers.
func (c *Cluster) Kubeconfig() string { return filepath.Join(c.dir, "kubeconfig") }

// labKubeconfig is a copy of the first node's admin.conf, which outlives that node.
func (c *Cluster) labKubeconfig() string { return filepath.Join(c.dir, "kubeconfig-lab") }

// adminKubeconfig returns the path of an administrator's kubeconfig on the nodes.
func (c *Cluster) adminKubeconfig() string {
	if c.Kind() == K3s {
		return k3sKubeconfig
	}
	return "/etc/kubernetes/admin.conf"
}

// Certs returns a folder with ca.crt, client.crt and client.key for etcd, which are those of
// kubeadm's health-check client.
func (c *Cluster) Certs() string { return filepath.Join(c.dir, "certs") }

// writeAccess writes what Kubeconfig and Certs point to.
func (c *Cluster) writeAccess() error {
	if err := c.writeKubeconfig(); err != nil {
		return fmt.Errorf("write kubeconfig: %w", err)
	}
	if err := c.writeCerts(); err != nil {
		return fmt.Errorf("write etcd certificates: %w", err)
	}
	return nil
}

func (c *Cluster) writeKubeconfig() error {
	config, err := clientcmd.LoadFromFile(c.nodes[0].Path(c.adminKubeconfig()))
	if err != nil {
		return err
	}
	for _, cluster := range config.Clusters {
		cluster.Server = "https://" + endpoint // k3s writes its loopback address
	}
	if err := clientcmd.WriteToFile(*config, c.labKubeconfig()); err != nil {
		return err
	}
	for _, cluster := range config.Clusters {
		cluster.Server = "https://" + c.state.loopback()
	}
	return clientcmd.WriteToFile(*config, c.Kubeconfig()) // mode 0600
}

func (c *Cluster) writeCerts() error {
	if err := os.MkdirAll(c.Certs(), 0o700); err != nil {
		return err
	}
	pki, names := c.etcdClient()
	for i, to := range []string{"ca.crt", "client.crt", "client.key"} {
		raw, err := os.ReadFile(c.nodes[0].Path(filepath.Join(pki, names[i])))
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(c.Certs(), to), raw, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// etcdClient returns the first node's folder with a client certificate for etcd, and the names of the CA, the certificate
// and its key.
func (c *Cluster) etcdClient() (string, [3]string) {
	if c.Kind() == K3s {
		return k3sEtcdTLS, [3]string{"server-ca.crt", "client.crt", "client.key"}
	}
	if admin := "admin-" + c.nodes[0].Name; c.Kind() == External {
		return etcdCertDir, [3]string{"ca.pem", admin + ".pem", admin + "-key.pem"}
	}
	return "/etc/kubernetes/pki/etcd", [3]string{"ca.crt", "healthcheck-client.crt", "healthcheck-client.key"}
}

// startBalancer starts the load balancer, unless it runs. It runs in the lab's network, but its
// loopback listener is opened here, in the machine's network, and passed on.
func (c *Cluster) startBalancer(ctx context.Context) error {
	pids, err := c.balancers()
	if err != nil {
		return fmt.Errorf("start load balancer: %w", err)
	}
	if len(pids) > 0 {
		return nil
	}
	program, err := c.buildHelper(ctx, "apibalancer")
	if err != nil {
		return err
	}
	if err := c.launchBalancer(ctx, program); err != nil {
		return fmt.Errorf("start load balancer: %w", err)
	}
	return nil
}

// balancers returns the process of this cluster's load balancer, if it runs.
func (c *Cluster) balancers() ([]int, error) {
	pids, err := networkProcesses(c.lab())
	return slices.DeleteFunc(pids, func(pid int) bool { return programName(pid) != "apibalancer" }), err
}

// buildHelper builds a program of test/cluster/cmd that runs in the lab. A machine without Go has
// them in the folder $KUBECTL_ETCD_HELPERS.
func (c *Cluster) buildHelper(ctx context.Context, name string) (string, error) {
	if dir := os.Getenv("KUBECTL_ETCD_HELPERS"); dir != "" {
		return filepath.Join(dir, name), nil
	}
	program := filepath.Join(c.dir, name)
	build := exec.CommandContext(ctx, "go", "build", "-o", program, "github.com/kubectl-etcd/kubectl-etcd/test/cluster/cmd/"+name)
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=")
	if _, err := output(build); err != nil {
		return "", fmt.Errorf("build %s: %w", name, err)
	}
	return program, nil
}

func (c *Cluster) launchBalancer(ctx context.Context, program string) error {
	listener, err := net.Listen("tcp", c.state.loopback())
	if err != nil {
		return err
	}
	defer listener.Close() //nolint:errcheck // the balancer has its own copy
	inherited, err := listener.(*net.TCPListener).File()
	if err != nil {
		return err
	}
	defer inherited.Close() //nolint:errcheck // the balancer has its own copy
	log, err := os.OpenFile(filepath.Join(c.dir, "apibalancer.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close() //nolint:errcheck // nothing is written here: the balancer has its own copy

	addresses := endpoint
	if c.state.Hidden {
		addresses += "," + serviceIP + ":443"
	}
	args := []string{"--fork", "nsenter", "--net=" + c.lab(), program, addresses}
	for _, n := range c.nodes {
		args = append(args, net.JoinHostPort(n.IP, "6443"))
	}
	cmd := exec.CommandContext(ctx, "setsid", args...)
	cmd.ExtraFiles = []*os.File{inherited} // descriptor 3
	cmd.Stdout, cmd.Stderr = log, log
	return cmd.Run()
}
