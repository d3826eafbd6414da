//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/lab"
)

// smallQuota lets a drill fill etcd in a moment.
const smallQuota = 8 << 20

// startInLab starts a new cluster in the lab.
func (w *world) startInLab(ctx context.Context) (err error) {
	if w.lab, err = lab.New(w.programs.Programs, w.Layout, w.Etcd); err != nil {
		return err
	}
	w.env = lab.Environment()
	if troubleNamed(w.Trouble).fills || slices.Contains(w.Pasts, "churn") {
		w.quota = smallQuota
	}
	for range w.Members {
		if _, err := w.addNode(); err != nil {
			return err
		}
	}
	founders := w.nodes
	if slices.Contains(w.Pasts, joined) || w.Layout == judge.K3s { // k3s knows no other way
		founders = w.nodes[:1]
	}
	if err := each(founders, func(n *node) error {
		return errors.Join(n.lab.Configure(n.version, w.flags(initialCluster(founders))...), n.SwitchOn(ctx))
	}); err != nil {
		return err
	}
	if err := w.nodes[0].at(ctx, "store the system's objects", w.storeSystem); err != nil {
		return err
	}
	if err := each(w.nodes, func(n *node) error {
		if slices.Contains(founders, n) {
			return w.markControlPlane(ctx, n, n)
		}
		return w.join(ctx, n)
	}); err != nil || w.Layout != judge.Kubespray {
		return err
	}
	// kubespray writes its settings once more, when the cluster runs.
	return each(w.nodes, func(n *node) error { return n.setFlags(initialCluster(w.nodes), "--initial-cluster-state=existing") })
}

// addNode adds a machine that is switched off, and has no manifests.
func (w *world) addNode() (*node, error) {
	n := w.nextNode()
	return n, w.install(n)
}

// nextNode adds a node that has no machine yet.
func (w *world) nextNode() *node {
	older, _, _ := strings.Cut(w.Etcd, "+")
	n := &node{version: w.programs.Versions[older]}
	w.nodes = append(w.nodes, n)
	return n
}

// install puts a new machine with the cluster's keys in a node's place.
func (w *world) install(n *node) error {
	if err := w.unpack(n); err != nil {
		return err
	}
	return n.lab.Furnish()
}

// unpack puts a bare machine in a node's place.
func (w *world) unpack(n *node) error {
	fresh, err := w.lab.NewMachine(slices.Index(w.nodes, n))
	if err == nil {
		*n = node{machine: fresh, name: fresh.Name, lab: fresh, layout: w.Layout, version: n.version}
	}
	return err
}

func initialCluster(nodes []*node) string {
	var members []string
	for _, n := range nodes {
		members = append(members, n.lab.MemberName()+"="+n.lab.PeerURL())
	}
	return "--initial-cluster=" + strings.Join(members, ",")
}

// storeSystem writes a few of the objects that kubeadm init creates.
func (w *world) storeSystem(ctx context.Context, client *clientv3.Client) error {
	const system = "kube-system"
	etcd := "  local:\n    dataDir: /var/lib/etcd\n"
	if w.Layout == judge.Kubespray {
		etcd = "  external:\n    caFile: /etc/ssl/etcd/ssl/ca.pem\n    certFile: /etc/ssl/etcd/ssl/node-node0.pem\n" +
			"    keyFile: /etc/ssl/etcd/ssl/node-node0-key.pem\n    endpoints: [" + w.endpoints()[1] + "]\n"
	}
	config := "apiVersion: kubeadm.k8s.io/v1beta3\nkind: ClusterConfiguration\nclusterName: kubernetes\netcd:\n" + etcd +
		"kubernetesVersion: " + w.lab.Kubernetes + "\n"
	if w.Members > 1 { // kubeadm needs it for a second node; nothing has that address
		config += "controlPlaneEndpoint: 10.9.0.100:6443\n"
	}
	founded := lab.Meta("", system)
	founded.CreationTimestamp.Time = founded.CreationTimestamp.Add(-time.Hour) // a real one is older than what its nodes write later
	for key, object := range map[string]runtime.Object{
		"clusterrolebindings/kubeadm:kubelet-bootstrap": &rbacv1.ClusterRoleBinding{ObjectMeta: lab.Meta("", "kubeadm:kubelet-bootstrap")},
		"configmaps/kube-system/kube-root-ca.crt":       &corev1.ConfigMap{ObjectMeta: lab.Meta(system, "kube-root-ca.crt"), Data: map[string]string{"ca.crt": w.lab.Authority()}},
		"configmaps/kube-system/kubeadm-config":         &corev1.ConfigMap{ObjectMeta: lab.Meta(system, "kubeadm-config"), Data: map[string]string{"ClusterConfiguration": config}},
		"configmaps/kube-system/kubelet-config":         &corev1.ConfigMap{ObjectMeta: lab.Meta(system, "kubelet-config"), Data: map[string]string{"kubelet": lab.KubeletConfig}},
		"deployments/kube-system/coredns":               &appsv1.Deployment{ObjectMeta: lab.Meta(system, "coredns")},
		"namespaces/ci":                                 &corev1.Namespace{ObjectMeta: lab.Meta("", "ci")},
		"namespaces/kube-system":                        &corev1.Namespace{ObjectMeta: founded},
		"namespaces/shop":                               &corev1.Namespace{ObjectMeta: lab.Meta("", "shop")},
	} {
		if w.Layout == judge.K3s && (strings.Contains(key, "kubeadm") || strings.Contains(key, "kubelet")) {
			continue
		}
		if _, err := client.Put(ctx, "/registry/"+key, lab.Encode(object)); err != nil {
			return err
		}
	}
	return nil
}

func (w *world) markControlPlane(ctx context.Context, n, through *node) error {
	if w.Layout == judge.K3s { // which labels its own Node
		return nil
	}
	object := lab.NodeObject(n.name, n.lab.Address)
	object.Labels[lab.ControlPlaneLabel] = ""
	return through.at(ctx, "label the Node", func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.Put(ctx, "/registry/minions/"+n.name, lab.Encode(object))
		return err
	})
}

// sponsor returns a running node other than n.
func (w *world) sponsor(n *node) *node {
	for _, m := range w.judge.Last().Members {
		if m.Node != "" && m.Node != n.name && !m.Learner {
			return w.node(m.Node)
		}
	}
	return w.nodes[0]
}

func (w *world) node(name string) *node {
	return w.nodes[slices.IndexFunc(w.nodes, func(n *node) bool { return n.name == name })]
}

// addLearner adds a node's member, unless the list has it. It returns its ID, and the flags with which it starts.
func (w *world) addLearner(ctx context.Context, n *node) (id uint64, flags []string, err error) {
	own := func(m *etcdserverpb.Member) bool { return m.PeerURLs[0] == n.lab.PeerURL() }
	err = w.sponsor(n).at(ctx, "add a learner", func(ctx context.Context, client *clientv3.Client) error {
		list, err := client.MemberList(ctx)
		if err != nil {
			return err
		}
		members := list.Members
		if !slices.ContainsFunc(members, own) {
			added, err := client.MemberAddAsLearner(ctx, []string{n.lab.PeerURL()})
			if err != nil {
				return err
			}
			members = added.Members
		}
		var all []string
		for _, m := range members {
			if own(m) {
				id, m.Name = m.ID, n.lab.MemberName()
			}
			all = append(all, m.Name+"="+m.PeerURLs[0])
		}
		flags = w.flags("--initial-cluster="+strings.Join(all, ","), "--initial-cluster-state=existing")
		return nil
	})
	return id, flags, err
}

// joinK3s starts a new server, which becomes a learner and a voter by itself.
func (w *world) joinK3s(ctx context.Context, n *node) error {
	if err := errors.Join(n.lab.Configure(n.version, w.flags(initialCluster([]*node{w.sponsor(n)}))...), n.SwitchOn(ctx)); err != nil {
		return err
	}
	return retry(ctx, "join "+n.name, func(ctx context.Context) error { return n.run(ctx, "systemctl start k3s") })
}

// join does what kubeadm join does on a new machine, or what the layout has in its place.
func (w *world) join(ctx context.Context, n *node) error {
	if w.Layout == judge.K3s {
		return w.joinK3s(ctx, n)
	}
	id, flags, err := w.addLearner(ctx, n)
	if err != nil {
		return err
	}
	if err := errors.Join(n.lab.Configure(n.version, flags...), n.SwitchOn(ctx)); err != nil {
		return err
	}
	if err := w.sponsor(n).at(ctx, "promote "+n.name, func(ctx context.Context, client *clientv3.Client) error {
		list, err := client.MemberList(ctx)
		if err == nil && slices.ContainsFunc(list.Members, func(m *etcdserverpb.Member) bool { return m.ID == id && m.IsLearner }) {
			_, err = client.MemberPromote(ctx, id)
		}
		return err
	}); err != nil {
		return err
	}
	return w.markControlPlane(ctx, n, n)
}

// upgrade brings fewer than half of the members to the newer version, if the drill has two.
func (w *world) upgrade(ctx context.Context) error {
	_, newer, mixed := strings.Cut(w.Etcd, "+")
	if !mixed {
		return nil
	}
	w.say("upgrade %d of the members to %s", w.Members/2, newer)
	for _, i := range w.random.Perm(w.Members)[:w.Members/2] {
		n := w.nodes[i]
		n.version = w.programs.Versions[newer]
		if err := n.edit(ctx, func() error { return n.lab.SetVersion(n.version) }); err != nil {
			return err
		}
		if err := w.awaitWell(ctx); err != nil {
			return fmt.Errorf("upgrade %s: %w", n.name, err)
		}
	}
	return nil
}
