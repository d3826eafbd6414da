package rebuild

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/util/cert"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// chooseIdentity chooses the node's name, address and container runtime.
func (p *Plan) chooseIdentity(m Survey, o *old, r Request) error {
	port := cmp.Or(o.setting(node.APIServer, "secure-port"), "6443")
	host, endpointPort, err := net.SplitHostPort(cmp.Or(o.Endpoint, o.publishedEndpoint()))
	if err != nil { // it has no port
		host, endpointPort = strings.Trim(o.Endpoint, "[]"), port
	}
	virtual, holder := o.virtualAddress(host)
	address, err := chooseAddress(m, o, r.Address, cmp.Or(virtual, host))
	if err != nil {
		return err
	}
	p.Address, p.Interface = address.Prefix.Addr().String(), address.Interface
	p.APIServer = net.JoinHostPort(p.Address, port)
	if host == "" {
		host = cmp.Or(o.address, address.Prefix.Addr()).String()
	}
	p.Endpoint = Endpoint{Address: net.JoinHostPort(host, endpointPort), Configured: o.Endpoint != ""}
	if net.ParseIP(host) != nil && (o.hadHost(host) || !p.Endpoint.Configured) && !slices.ContainsFunc(m.Addresses, func(a Address) bool { return a.Prefix.Addr().String() == host }) {
		p.Endpoint.OldAddress = host
	}
	if host != p.Address && virtual != p.Address {
		p.Endpoint.Virtual, p.Endpoint.HeldBy = virtual, holder
	}
	if err := p.chooseName(m, o, r.Name); err != nil {
		return err
	}
	return p.chooseSocket(m, o, r.Socket)
}

// publishedEndpoint returns where cluster-info sends workers, or "" if the old API server didn't accept that host. After an
// earlier rebuild, that is still the first node's address.
func (o *old) publishedEndpoint() string {
	if input.CheckYAML([]byte(o.ClusterInfo)) != nil {
		return ""
	}
	config, err := input.Kubeconfig([]byte(o.ClusterInfo))
	serving, missing := cert.ParseCertsPEM(o.files[path.Join(o.CertificatesDir, "apiserver.crt")].Data)
	if err != nil || missing != nil {
		return ""
	}
	for _, cluster := range config.Clusters { // kubeadm writes one
		if u, err := url.Parse(cluster.Server); err == nil && u.Port() != "" && !local(u.Hostname()) && serving[0].VerifyHostname(u.Hostname()) == nil {
			return u.Host
		}
	}
	return ""
}

// chooseAddress prefers what workers are known to reach. endpoint may be a virtual address, which is no node's own.
func chooseAddress(m Survey, o *old, given, endpoint string) (Address, error) {
	var texts []string
	usable := slices.DeleteFunc(slices.Clone(m.Addresses), func(a Address) bool { return o.address.IsValid() && a.Prefix.Addr().Is4() != o.address.Is4() })
	for _, a := range usable {
		texts = append(texts, a.Prefix.Addr().String())
	}
	if texts == nil {
		return Address{}, refuse("give it one: the cluster's Services have that family", "the machine has no address of the same IP family as the old node's %s", o.address)
	}
	if given != "" {
		wanted, _ := netip.ParseAddr(given) // one that is not valid is not found
		if i := slices.Index(texts, wanted.Unmap().String()); i >= 0 {
			return usable[i], nil
		}
		return Address{}, choose(ChooseAddress, "%q is not among the machine's addresses for this cluster: %s", given, strings.Join(texts, ", "))
	}
	for _, fits := range []func(Address) bool{
		func(a Address) bool { return a.Prefix.Addr() == o.address },
		func(a Address) bool { return o.hadHost(a.Prefix.Addr().String()) },
		func(a Address) bool { return a.Prefix.Addr().String() != endpoint && a.Prefix.Contains(o.address) },
		func(a Address) bool { return a.Prefix.Addr().String() != endpoint && a.Default },
		func(a Address) bool {
			return len(usable) == 1 || len(usable) == 2 && slices.Contains(texts, endpoint) && a.Prefix.Addr().String() != endpoint
		},
	} {
		if i := slices.IndexFunc(usable, fits); i >= 0 {
			return usable[i], nil
		}
	}
	return Address{}, choose(ChooseAddress, "it is not clear at which of the machine's addresses the other nodes reach it: %s", strings.Join(texts, ", "))
}

func (p *Plan) chooseName(m Survey, o *old, given string) error {
	p.Node = cmp.Or(given, strings.ToLower(strings.TrimSpace(m.Hostname))) // as the kubelet does
	if len(validation.IsDNS1123Subdomain(p.Node)) > 0 || len(validation.IsValidLabelValue(p.Node)) > 0 {
		return choose(ChooseName, "%q can't be the name of a node", p.Node)
	}
	before := o.node(p.Node)
	if p.Replaces = before != nil; !p.Replaces || o.isMember(p.Node) {
		return nil
	}
	for _, had := range before.Status.Addresses { // a worker may have been reset for this
		if had.Type == corev1.NodeInternalIP && slices.ContainsFunc(m.Addresses, func(a Address) bool { return a.Prefix.Addr().String() == had.Address }) {
			return nil
		}
	}
	return choose(ChooseName, "the cluster has a worker named %s at another address, whose pods this machine would take over", p.Node)
}

var socketURL = regexp.MustCompile(`^unix:///[\w./@-]+$`)

func (p *Plan) chooseSocket(m Survey, o *old, given string) error {
	switch {
	case given != "":
		if p.Socket = "unix://" + strings.TrimPrefix(given, "unix://"); !socketURL.MatchString(p.Socket) {
			return choose(ChooseSocket, "%q is not the path of a socket", given)
		}
		return nil
	case len(m.Sockets) == 0: // kubeadm takes containerd's
		p.warn(warning.Next, "no container runtime was found on the machine; start it, or name its socket with --cri-socket")
		return nil
	case len(m.Sockets) == 1:
		p.Socket = m.Sockets[0]
		return nil
	}
	before := cmp.Or(o.node(o.name), &corev1.Node{}).Status.NodeInfo.ContainerRuntimeVersion
	for _, r := range runtimes {
		i := slices.IndexFunc(m.Sockets, func(socket string) bool { return strings.HasSuffix(socket, strings.TrimPrefix(r.socket, "/var")) })
		if i >= 0 && strings.HasPrefix(before, r.name+"://") {
			p.Socket = m.Sockets[i]
			return nil
		}
	}
	return choose(ChooseSocket, "the machine has several container runtimes: %s", strings.Join(m.Sockets, ", "))
}
