package rebuild

import (
	"maps"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// virtualAddress returns the address of the endpoint's host, if a static pod of the old node has held it, and the name of
// that manifest. For a host name, that is the only such address.
func (o *old) virtualAddress(host string) (address, manifest string) {
	holders := map[netip.Addr]string{}
	for _, name := range slices.Sorted(maps.Keys(o.files)) {
		if path.Dir(name) != manifestsDir || strings.HasPrefix(path.Base(name), ".") {
			continue
		}
		pod, err := discover.ParseStaticPod(string(o.files[name].Data))
		if err != nil { // the kubelet has passed over it too
			continue
		}
		for _, text := range append(kubeVIPAddresses(pod), o.keepalivedAddresses(pod)...) {
			if held, err := netip.ParseAddr(text); err == nil {
				holders[held] = path.Base(name)
			}
		}
	}
	wanted, isName := netip.ParseAddr(host)
	for held, name := range holders {
		if held == wanted || isName != nil && len(holders) == 1 {
			return held.String(), name
		}
	}
	return "", ""
}

// kubeVIPAddresses returns those that kube-vip announces by ARP (its pkg/kubevip/config_envvar.go). With BGP, it would not
// help to give one to the machine.
func kubeVIPAddresses(pod *corev1.Pod) (addresses []string) {
	for _, c := range pod.Spec.Containers {
		env := map[string]string{}
		for _, v := range c.Env {
			env[v.Name] = v.Value
		}
		if strings.EqualFold(env["vip_arp"], "true") {
			addresses = append(addresses, strings.Split(env["address"]+","+env["vip_address"], ",")...)
		}
	}
	return addresses
}

var (
	virtualBlock = regexp.MustCompile(`virtual_ipaddress\s*\{([^}]*)`)
	firstAddress = regexp.MustCompile(`(?m)^\s*([[:xdigit:].:]+)`)
)

// keepalivedAddresses returns those in a keepalived.conf that a pod uses.
func (o *old) keepalivedAddresses(pod *corev1.Pod) (addresses []string) {
	for _, name := range o.usedBy(pod) {
		for _, block := range virtualBlock.FindAllSubmatch(o.files[name].Data, -1) {
			for _, line := range firstAddress.FindAllSubmatch(block[1], -1) {
				addresses = append(addresses, string(line[1]))
			}
		}
	}
	return addresses
}
