package rebuild

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Plan is what a rebuild is going to do. Only the one from [PlanMachine] can be carried out.
type Plan struct {
	Node      string `json:"node"`
	Address   string `json:"address"`
	Interface string `json:"interface"` // that has the address
	APIServer string `json:"apiServer"` // its address with the port
	// Replaces means that the backup has a Node of this name, which the machine takes over.
	Replaces bool `json:"replaces,omitempty"`

	Backup    string      `json:"request"` // a digest that recognizes the request's backup
	Revision  int64       `json:"revision"`
	Version   string      `json:"kubernetesVersion"`
	NodeFiles FilesOrigin `json:"nodeFiles"`
	Endpoint  Endpoint    `json:"endpoint"`
	// Later is set if the bucket is read as it was, and has a later state now.
	Later *source.PresentState `json:"laterState,omitempty"`
	// OldNodes are the other Nodes of the old control plane. They count as lost.
	OldNodes []string `json:"oldNodes,omitempty"`

	// Files are those of the backup that are written, and Kept those in whose place the machine has its own. LeftOut
	// are outside /etc/kubernetes, and not written.
	Files   []string `json:"files"`
	Kept    []string `json:"kept,omitempty"`
	LeftOut []string `json:"leftOut,omitempty"`
	// StaticPods are the names of the old node's other manifests. They are written to [ReviewDir], and not started.
	StaticPods []string `json:"staticPods,omitempty"`
	// JoinFiles are those that another control plane node needs, and that kubeadm doesn't copy.
	JoinFiles []string `json:"joinFiles,omitempty"`
	// EncryptsByHand means that only the manifest has the encryption config, so a node that joins would lack it.
	EncryptsByHand bool `json:"encryptsByHand,omitempty"`

	Images       []string          `json:"images"`
	Socket       string            `json:"criSocket,omitempty"`
	KubeletFlags []string          `json:"kubeletFlags,omitempty"`
	Warnings     []warning.Warning `json:"warnings,omitempty"`

	order          *order
	encryptedPods  bool
	knowsExtraArgs bool
}

// KnowsExtraArgs reports whether the node files show the old node's KUBELET_EXTRA_ARGS.
func (p *Plan) KnowsExtraArgs() bool { return p.knowsExtraArgs }

// Endpoint is where workers and kubeconfigs look for the API server.
type Endpoint struct {
	Address string `json:"address"` // with the port
	// Configured means that the cluster has a controlPlaneEndpoint. Without one, no other control plane node can join.
	Configured bool `json:"configured"`
	// OldAddress is set if it is the address of an old node, and not the machine's own.
	OldAddress string `json:"oldAddress,omitempty"`
	// Virtual is its IP address if the static pod HeldBy has held that, such as kube-vip.
	Virtual string `json:"virtualAddress,omitempty"`
	HeldBy  string `json:"heldBy,omitempty"`
}

// order is a plan as the machine gets it.
type order struct {
	Record     record
	Files      []file
	Manifests  map[node.Part]string
	Config     string     // kubeadm's
	Folders    []string   // that the pods mount, and that the kubelet doesn't create
	Required   []string   // files that the machine must have by itself
	ForKubelet []argument // the same for the kubelet, with the settings that name them

	DataDir, LogDir string
	Size            int64 // of the snapshot
	Ports           []int
	Members         []recover.ListedMember // the old ones
	CA, EtcdCA      []byte                 // only their certificates
}

// withoutContents returns what is enough to check an order.
func (o order) withoutContents() order {
	o.Files, o.Manifests, o.Config = slices.Clone(o.Files), nil, ""
	for i, f := range o.Files {
		o.Files[i] = f.withoutContents()
	}
	return o
}

// keep notes the files that the machine keeps.
func (p *Plan) keep(paths []string) {
	p.Kept, p.Files = paths, slices.DeleteFunc(slices.Clone(p.Files), func(path string) bool { return slices.Contains(paths, path) })
	p.order.Record.Plan.Kept, p.order.Record.Plan.Files = p.Kept, p.Files
}

// continues reports whether a request means the rebuild of this plan.
func (p *Plan) continues(r Request) bool {
	address, _ := netip.ParseAddr(cmp.Or(r.Address, p.Address)) // one that is not valid differs
	return digest([]byte(r.backup)) == p.Backup && cmp.Or(r.Name, p.Node) == p.Node && address.Unmap().String() == p.Address
}

func (p *Plan) warn(reason warning.Reason, format string, values ...any) {
	p.Warnings = append(p.Warnings, warning.Advisory(reason, format, values...))
}

// old is the control plane of the backup.
type old struct {
	*FitCluster

	files   map[string]file
	pods    map[node.Part]*corev1.Pod
	name    string     // of the node whose files these are
	address netip.Addr // of its API server
	members []recover.ListedMember
}

func (o *old) setting(part node.Part, flag string) string {
	return discover.StaticSetting(o.pods[part], flag).Value
}

func (o *old) node(name string) *corev1.Node {
	if i := slices.IndexFunc(o.Nodes, func(n corev1.Node) bool { return n.Name == name }); i >= 0 {
		return &o.Nodes[i]
	}
	return nil
}

func (o *old) isMember(name string) bool {
	return slices.ContainsFunc(o.members, func(m recover.ListedMember) bool { return m.Name == name })
}

// hadHost reports whether a host was one of the old control plane's nodes.
func (o *old) hadHost(host string) bool {
	return host == o.address.String() || slices.ContainsFunc(o.members, func(m recover.ListedMember) bool {
		return m.Name == host || slices.Contains(m.Hosts(),
			host)
	})
}

func readOld(b *Backup) (*old, error) {
	o := &old{FitCluster: b.Fit.Cluster, files: map[string]file{}}
	for _, f := range b.Fit.Files.Files {
		if !path.IsAbs(f.Path) || path.Clean(f.Path) != f.Path {
			return nil, refuse(editFiles, "the node files have the path %q, which leaves its folder", f.Path)
		}
		o.files[f.Path] = newFile(f.Path, f.Mode, f.Data)
	}
	var err error
	if o.pods, err = o.parseManifests(); err != nil {
		return nil, err
	}
	o.name = o.setting(node.Etcd, "name")
	own := recover.ListedMember{Name: o.name, PeerURLs: input.List(o.setting(node.Etcd, "initial-advertise-peer-urls"), ",")}
	for _, host := range append([]string{o.setting(node.APIServer, "advertise-address")}, own.Hosts()...) {
		address, _ := netip.ParseAddr(host) // it may be a name
		o.address = cmp.Or(o.address, address)
	}
	o.members = append(slices.Clone(b.Members), own)
	like, _ := url.Parse(cmp.Or(own.PeerURLs...))
	for _, n := range discover.HasControlPlaneRole(o.Nodes) {
		m := recover.ListedMember{Name: n.Name}
		for _, address := range n.Status.Addresses {
			if address.Type == corev1.NodeInternalIP && like != nil {
				m.PeerURLs = append(m.PeerURLs, like.Scheme+"://"+net.JoinHostPort(address.Address, like.Port()))
			}
		}
		o.members = append(o.members, m)
	}
	o.members = mergeMembers(o.members)
	return o, nil
}

// mergeMembers returns each name once, with all its addresses. Members without a name stay as they are.
func mergeMembers(all []recover.ListedMember) (merged []recover.ListedMember) {
	for _, m := range all {
		switch i := slices.IndexFunc(merged, func(known recover.ListedMember) bool { return known.Name == m.Name }); {
		case m.ByHand():
		case i < 0 || m.Name == "":
			merged = append(merged, m)
		default:
			merged[i].PeerURLs = unique(slices.Concat(merged[i].PeerURLs, m.PeerURLs))
		}
	}
	return merged
}

// unique returns each item once, in the same order.
func unique(items []string) (once []string) {
	for _, item := range items {
		if !slices.Contains(once, item) {
			once = append(once, item)
		}
	}
	return once
}

// clockLimit is how long before its making kubeadm lets a certificate be valid.
const clockLimit = 5 * time.Minute

// newPlan plans the rebuild of a machine. It does no I/O. The error is a [*Refusal].
func newPlan(m Survey, b *Backup, r Request) (*Plan, error) {
	o, err := readOld(b)
	if err != nil {
		return nil, err
	}
	p := &Plan{Backup: digest([]byte(r.backup)), Revision: b.Revision, Version: o.Version, NodeFiles: *b.Fit.Chosen, order: &order{}}
	for _, caveat := range b.Fit.Caveats {
		p.warn(warning.Cost, "%s", caveat)
	}
	if err := checkVersions(m, o.Version); err != nil {
		return nil, err
	}
	if m.ahead.Abs() > clockLimit {
		p.warn(warning.Cost, "the machine's "+
			"clock differs from this computer's by %s; if it is wrong, set it first, or its new certificates won't be valid", m.ahead.Abs().Round(time.Minute))
	}
	if shown := b.Deleting[:min(len(b.Deleting), 10)]; len(shown) > 0 {
		names := strings.Join(shown, ", ")
		if more := len(b.Deleting) - len(shown); more > 0 {
			names += fmt.Sprintf(" and %d more", more)
		}
		p.warn(warning.Cost, "in this backup, Kubernetes is deleting %s, and will go on; to prevent that, rebuild from an earlier state", names)
	}
	if err := p.chooseIdentity(m, o, r); err != nil {
		return nil, err
	}
	for _, n := range o.Nodes {
		if o.isMember(n.Name) && n.Name != p.Node {
			p.OldNodes = append(p.OldNodes, n.Name)
		}
	}
	if err := p.rewriteManifests(o, b.Size); err != nil {
		return nil, err
	}
	if err := p.chooseFiles(o); err != nil {
		return nil, err
	}
	if err := p.configure(m, o); err != nil {
		return nil, err
	}
	p.order.Size, p.order.Members, p.order.Ports = b.Size, o.members, append(p.order.Ports, r.Port)
	shown := *p
	shown.order = nil
	p.order.Record.Plan = shown
	return p, nil
}

var minorVersion = regexp.MustCompile(`\bv?1\.(\d+)\.\d`)

// minor returns the minor version of Kubernetes in a text, or 0.
func minor(text string) (version int) {
	if found := minorVersion.FindStringSubmatch(text); found != nil {
		version, _ = strconv.Atoi(found[1]) // too many digits are no version
	}
	return version
}

// checkVersions follows Kubernetes' version skew policy.
func checkVersions(m Survey, version string) error {
	install := fmt.Sprintf("on the machine, install version %s of the kubelet and kubeadm", version)
	switch want, kubelet := minor(version), minor(m.Kubelet); {
	case m.NoKubeadm != "":
		return refuse(install, "the machine can't run kubeadm: %s", m.NoKubeadm)
	case want == 0: // the plan has a caveat
	case minor(m.Kubeadm) != want:
		return refuse(install, "the backup is of Kubernetes %s, and the machine has version %s of kubeadm", version, m.Kubeadm)
	case kubelet > want, kubelet != 0 && kubelet < want-3:
		return refuse(install, "the machine has the kubelet %s, and the backup is of Kubernetes %s", strings.TrimPrefix(m.Kubelet, "Kubernetes "), version)
	}
	return nil
}
