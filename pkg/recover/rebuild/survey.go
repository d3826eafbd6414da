package rebuild

import (
	"context"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"

	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// Survey is what a machine has, whatever the backup.
type Survey struct {
	Stage Stage
	// Earlier is the plan of the rebuild that has brought the machine to its stage. It is nil if that is [Bare].
	Earlier *Plan

	Now       time.Time // by its clock
	Hostname  string
	Addresses []Address
	// Kubeadm and Kubelet are their versions, if they are known. NoKubeadm says why that of kubeadm is not.
	Kubeadm, Kubelet, NoKubeadm string
	Sockets                     []string // of container runtimes
	Resolved                    bool     // systemd-resolved runs

	ahead time.Duration // of the caller's clock
}

// Address is an IP address of a machine.
type Address struct {
	Prefix    netip.Prefix
	Interface string
	Default   bool // the default route of its family uses it
}

// runtimes are those that kubeadm detects, by their names in a Node's status.
var runtimes = []struct{ name, socket string }{
	{"containerd", "/var/run/containerd/containerd.sock"}, {"cri-o", "/var/run/crio/crio.sock"}, {"docker", "/var/run/cri-dockerd.sock"},
}

// resolvedFile is the file that kubelets use where systemd-resolved runs.
const resolvedFile = "/run/systemd/resolve/resolv.conf"

func (s site) survey(ctx context.Context) (v Survey, err error) {
	st, err := s.state()
	// The job of an interrupted command may be about to make its plan.
	for began := time.Now(); err == nil && st.stage == Bare && st.attempt != nil && s.job.Running() && time.Since(began) < programLimit; {
		if err = deadline.Sleep(ctx, time.Second/4); err == nil {
			st, err = s.state()
		}
	}
	if err != nil {
		return v, err
	}
	if v.Stage = st.stage; v.Stage != Bare {
		v.Earlier = &st.record.Plan
		return v, nil
	}
	if v.Hostname, err = os.Hostname(); err != nil {
		return v, fmt.Errorf("find the machine's name: %w", err)
	}
	if v.Addresses, err = addresses(); err != nil {
		return v, fmt.Errorf("find the machine's addresses: %w", err)
	}
	if v.Kubeadm, err = s.run(ctx, "kubeadm", "version", "-o", "short"); err != nil {
		v.NoKubeadm = err.Error()
	}
	for _, r := range runtimes {
		for _, path := range []string{r.socket, strings.TrimPrefix(r.socket, "/var")} {
			if info, err := os.Stat(s.at(path)); err == nil && info.Mode()&fs.ModeSocket != 0 {
				v.Sockets = append(v.Sockets, "unix://"+path)
				break
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	v.Kubelet, _ = s.run(ctx, "kubelet", "--version") // its service may name a file elsewhere
	v.Resolved, v.Now = s.has(resolvedFile), time.Now()
	return v, nil
}

func addresses() (all []Address, err error) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	v4, _ := utilnet.ResolveBindAddress(net.IPv4zero) // there may be no default route
	v6, _ := utilnet.ResolveBindAddress(net.IPv6unspecified)
	for _, i := range interfaces {
		found, err := i.Addrs()
		if err != nil {
			return nil, err
		}
		for _, address := range found {
			if p, err := netip.ParsePrefix(address.String()); err == nil && p.Addr().IsGlobalUnicast() {
				ip := net.IP(p.Addr().AsSlice())
				all = append(all, Address{Prefix: p, Interface: i.Name, Default: ip.Equal(v4) || ip.Equal(v6)})
			}
		}
	}
	return all, nil
}
