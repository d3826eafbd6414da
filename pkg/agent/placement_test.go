package agent

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

func TestEndpoints(t *testing.T) {
	for _, test := range []struct {
		listens, want string // the members' --listen-client-urls, with spaces between them
		own           bool
	}{
		{"https://127.0.0.1:2379,https://10.0.0.1:2379 https://10.0.0.2:2379,https://127.0.0.1:2379", "https://127.0.0.1:2379", true},
		{"https://[::1]:2379,https://[fd00::1]:2379", "https://[::1]:2379", true},
		{"https://[::1]:2379 https://127.0.0.1:2379", "https://localhost:2379", true},
		{"https://0.0.0.0:2479 https://[::]:2479 https://127.0.0.1:2479", "https://127.0.0.1:2479", true},
		{"unixs://etcd:0,http://127.0.0.2:2379", "http://127.0.0.2:2379", true},
		{"unknown", "https://localhost:2379", true},
		{"https://127.0.0.1:2379,https://10.0.0.1:2379 https://[fd00::2]:2379", "https://10.0.0.1:2379,https://[fd00::2]:2379", false},
		{"https://127.0.0.1:2379 https://127.0.0.1:2479,https://10.0.0.2:2479", "https://127.0.0.1:2379,https://10.0.0.2:2479", false},
	} {
		var members []discover.Pod
		for urls := range strings.FieldsSeq(test.listens) {
			members = append(members, discover.Pod{TLS: true, ClientPort: 2379, Settings: discover.Settings{"listen-client-urls": {Value: urls}}})
		}
		if got, own := MemberEndpoints(members); got != test.want || own != test.own {
			t.Errorf("%s: got %s, %t", test.listens, got, own)
		}
	}
}

// placementNode returns a node that is ready, from NAME=ROLE,ROLE.
func placementNode(text string) corev1.Node {
	name, list, _ := strings.Cut(text, "=")
	n := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}
	for role := range strings.SplitSeq(list, ",") {
		metav1.SetMetaDataLabel(&n.ObjectMeta, "node-role.kubernetes.io/"+role, "")
	}
	n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	return n
}

func selects(a *corev1.Affinity, n corev1.Node) bool {
	return slices.ContainsFunc(a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms, func(term corev1.NodeSelectorTerm) bool {
		return metav1.HasLabel(n.ObjectMeta, term.MatchExpressions[0].Key) && !slices.ContainsFunc(term.MatchFields, func(r corev1.NodeSelectorRequirement) bool {
			return slices.Contains(r.Values, n.Name) != (r.Operator == corev1.NodeSelectorOpIn)
		})
	})
}

// The members are on a and b.
func TestNodesWithAMemberAreSelected(t *testing.T) {
	for _, test := range []struct{ distro, nodes, later, only, want string }{
		{"kubeadm", "a=control-plane b=control-plane", "c=control-plane w=worker", "", "a b c"},
		{"kubeadm", "a=master b=master", "c=control-plane", "", "a b c"},
		{"kubeadm", "a=etcd b=control-plane x=control-plane y=master", "c=etcd", "", "a b c"},
		{"kubeadm", "a=etcd b=master x=master", "c=master", "b", "b"},
		{"rke2", "a=etcd b=etcd,control-plane x=control-plane", "c=etcd y=control-plane", "", "a b c"},
		{"k3s", "a=etcd b=etcd,control-plane x=control-plane", "c=etcd y=control-plane", "", "a b c"},
		{"rke2", "a=control-plane b=etcd x=control-plane", "", "", "a b"},
	} {
		var nodes []corev1.Node
		for text := range strings.FieldsSeq(test.nodes) {
			nodes = append(nodes, placementNode(text))
		}
		affinity := choose(discover.Cluster{Distro: test.distro, Pods: []discover.Pod{{Node: "a"}, {Node: "b"}}}, nodes).Affinity(test.only)
		var got []string
		for text := range strings.FieldsSeq(test.nodes + " " + test.later) {
			if n := placementNode(text); selects(affinity, n) {
				got = append(got, n.Name)
			}
		}
		if strings.Join(got, " ") != test.want {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}

func TestNodeThatIsDownStaysSelected(t *testing.T) {
	down := placementNode("b=control-plane")
	down.Status.Conditions[0].Status = corev1.ConditionUnknown
	if n := choose(discover.Cluster{Pods: []discover.Pod{{Node: "a"}}}, []corev1.Node{placementNode("a=control-plane"), down}); len(n.Except) > 0 {
		t.Errorf("it leaves out %v", n.Except)
	}
}

func TestReplacedNodesOfRKE2(t *testing.T) {
	for kind, want := range map[string]bool{"RKE2ControlPlane": true, "RKEControlPlane": false, "": false} {
		a := placementNode("a=etcd")
		a.Annotations = map[string]string{"cluster.x-k8s.io/cluster-name": "prod", "cluster.x-k8s.io/owner-kind": kind}
		c := discover.Cluster{Distro: "rke2", Owner: discover.Owner{Managed: true}, Pods: []discover.Pod{{Node: "a"}}}
		if got := choose(c, []corev1.Node{a}).Replaced; got != want {
			t.Errorf("%q: got %t", kind, got)
		}
	}
}

// No member of this etcd is on a node.
func TestAgentsOfAnExternalEtcdRunBesideTheAPIServers(t *testing.T) {
	files := &discover.NodeFiles{CA: "/ca", Cert: "/cert", Key: "/key"}
	c := discover.Cluster{Distro: "external", Pods: []discover.Pod{{}}, ClientNodes: []discover.Pod{{Node: "a", NodeFiles: files}, {Node: "b"}}}
	n := choose(c, []corev1.Node{placementNode("a=control-plane"), placementNode("b=control-plane"), placementNode("x=control-plane")})
	if !slices.Equal(n.Except, []string{"b", "x"}) || n.EtcdRole || !n.OtherOwner {
		t.Errorf("got %+v", n)
	}
}

func TestCertificate(t *testing.T) {
	for _, test := range []struct{ distro, certs, only, want, unlike string }{
		{"kubeadm", "a=/x/c b=/y/c", "b", "/x/c", ""},
		{"kubespray", "a=/s/node-a.pem b=/s/node-a.pem", "", "/s/node-a.pem", ""},
		{"kubespray", "a=/s/node-a.pem", "", "/s/node-a.pem", ""},
		{"kubespray", "node=/s/node-node.pem e=/s/node-e.pem", "", "/s/node-{node}.pem", ""},
		{"kubespray", "a.example=/s/node-a.pem b.example=/s/node-b.pem", "", "/s/node-a.pem", ""},
		{"external", "a=/s/a.crt b=/s/b.crt c=/s/third.crt", "", "/s/{node}.crt", "c"},
		{"k3s", "a=/data/c b=/var/c c=/var/c", "", "/var/c", "a"},
		{"k3s", "a=/data/c b=/var/c c=/var/c", "a", "/data/c", ""},
		{"k3s", "a= b=/var/c", "", "/var/c", "a"},
	} {
		c := discover.Cluster{Distro: test.distro}
		for text := range strings.FieldsSeq(test.certs) {
			name, cert, _ := strings.Cut(text, "=")
			host := discover.Pod{Node: name}
			if cert != "" {
				host.NodeFiles = &discover.NodeFiles{CA: "/s/ca.pem", Cert: cert, Key: cert + ".key"}
			}
			c.Pods, c.ClientNodes = append(c.Pods, host), append(c.ClientNodes, host)
		}
		files, unlike := SharedCertificate(c, test.only)
		if files.CA != "/s/ca.pem" || files.Cert != test.want || strings.Join(unlike, " ") != test.unlike {
			t.Errorf("%+v: got %+v, without %v", test, *files, unlike)
		}
	}
}
