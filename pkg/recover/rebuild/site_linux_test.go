package rebuild

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"io/fs"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// testSite is a machine in a folder. Like kubeadm, its stand-in keeps the files that it finds.
type testSite struct {
	site
	t *testing.T
}

const kubeconfig = "kind: Config\napiVersion: v1\nclusters: [{name: c, cluster: {server: 'https://10.0.0.100:6443'}}]\n"

func newSite(t *testing.T) testSite {
	t.Helper()
	kubelet := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(kubelet.Close)
	s := testSite{site{root: t.TempDir(), kubelet: kubelet.URL}, t}
	s.job = node.Job{Dir: s.at(node.RecoveryDir), Args: []string{s.root}}
	s.run = func(_ context.Context, _ string, args ...string) (string, error) {
		made := map[string][]string{"certs": {"/etc/kubernetes/pki/apiserver.crt"}, "kubeconfig": {AdminFile, kubeletFile}, "kubelet-start": {kubeletCertificate}}
		for _, path := range made[args[2]] {
			if !s.has(path) {
				s.put(path, kubeconfig)
			}
		}
		return "", nil
	}
	s.put(manifestsDir+"/.kubelet-keep", "")
	s.put("/var/lib/etcd/lost+found/x", "")
	return s
}

func (s testSite) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s testSite) put(path, text string) {
	s.t.Helper()
	s.must(errors.Join(os.MkdirAll(filepath.Dir(s.at(path)), 0o700), os.WriteFile(s.at(path), []byte(text), 0o600)))
}

// tree returns all files with their contents, and all folders.
func (s testSite) tree() map[string]string {
	s.t.Helper()
	files := map[string]string{}
	s.must(filepath.WalkDir(s.root, func(path string, _ fs.DirEntry, err error) error {
		text, _ := os.ReadFile(path) // a folder has none
		files[strings.TrimPrefix(path, s.root)] = string(text)
		return err
	}))
	return files
}

func (s testSite) mustFurnish(o order) findings {
	s.t.Helper()
	f, err := s.furnish(s.t.Context(), o)
	if err != nil || f.Obstacles != nil {
		s.t.Fatalf("%v, %v", f.Obstacles, err)
	}
	return f
}

func (s testSite) wantStage(want Stage) {
	s.t.Helper()
	if st, err := s.state(); err != nil || st.stage != want {
		s.t.Fatalf("the stage is %v, want %v: %v", st.stage, want, err)
	}
}

// recoverTo does to the journal and the manifests what a recovery does.
func (s testSite) recoverTo(phase recover.Phase) {
	s.t.Helper()
	journal, err := recover.ReadJournal(s.at(nodecheck.Kubernetes))
	s.must(err)
	journal.State.Plan, journal.State.Phase = &recover.Plan{ID: "x"}, phase
	s.must(node.Save(s.at(journalFile), journal))
	if phase == recover.Done {
		s.must(node.StaticPods{Kubernetes: s.at(nodecheck.Kubernetes)}.Release(parts()...))
	}
}

// After an interruption at any step, nothing can start, and the next command gets as far as on a new machine, even with
// other files.
func TestInterrupted(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it writes and syncs many files")
	first, w := newWorld().mustPlan(t).order, newWorld()
	w.files[encYAML], w.request.Name = "a newer key", "renamed"
	second, clean := w.mustPlan(t).order, newSite(t)
	clean.mustFurnish(*second)
	want := clean.tree()
	if !strings.Contains(want[kubeletFile], "https://10.0.0.2:6443") || want["/etc/kubernetes/recover/etcd.yaml"] != second.Manifests[node.Etcd] {
		t.Errorf("the machine has %q", want)
	}
	journal, err := recover.ReadJournal(clean.at(nodecheck.Kubernetes))
	if err != nil || !journal.State.Bare || journal.Node.Member != "renamed" || journal.Node.APIServer != "10.0.0.2:6443" || journal.Node.DataDir != "/var/lib/etcd" {
		t.Errorf("the journal is %+v: %v", journal, err)
	}
	for done := range len(clean.steps(t.Context(), *first, nil, nil)) + 1 {
		s := newSite(t)
		for _, step := range s.steps(t.Context(), *first, nil, nil)[:done] {
			s.must(step())
		}
		if s.has(AdminFile) {
			s.put(AdminFile, "half a fi")
		}
		s.wantStage(Bare)
		running := s.list(manifestsDir)
		s.mustFurnish(*second)
		got := s.tree()
		for _, path := range slices.Concat(slices.Collect(maps.Keys(got)), slices.Collect(maps.Keys(want))) {
			if path != recordFile && path != journalFile && got[path] != want[path] {
				t.Errorf("after %d steps, %s has %q", done, path, got[path])
			}
		}
		if running = append(running, s.list(manifestsDir)...); running != nil {
			t.Errorf("after %d steps, the kubelet sees %q", done, running)
		}
	}
}

func TestStages(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it writes and syncs many files")
	s, w := newSite(t), newWorld()
	o := *w.mustPlan(t).order
	s.mustFurnish(o)
	s.recoverTo(recover.Returned)
	s.mustFurnish(o)
	for _, step := range []struct {
		phase recover.Phase
		stage Stage
	}{{recover.Joined, UnderWay}, {recover.Done, Restored}} {
		s.recoverTo(step.phase)
		s.wantStage(step.stage)
		before := s.tree()
		if f, err := s.furnish(t.Context(), o); err != nil || f.Obstacles == nil || !maps.Equal(before, s.tree()) {
			t.Errorf("it starts over in the phase %s: %v", step.phase, err)
		}
	}
	for _, path := range []string{manifestsDir, "/etc/kubernetes/pki", AdminFile, kubeletFile, "/var/lib/kubelet"} { // as kubeadm reset does
		s.must(os.RemoveAll(s.at(path)))
	}
	s.wantStage(Bare)
	w.files[encYAML] = "another key"
	if f, err := s.furnish(t.Context(), *w.mustPlan(t).order); err != nil || f.Obstacles == nil {
		t.Errorf("it replaces a key that has been in use: %v", err)
	}
	s.mustFurnish(o)
}

func TestObstaclesChangeNothing(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it writes and syncs many files")
	link := func(from, to string) func(testSite) {
		return func(s testSite) {
			s.put("/root/.ssh/x", "")
			s.must(errors.Join(os.MkdirAll(filepath.Dir(s.at(from)), 0o700), os.Symlink(s.at(to), s.at(from))))
		}
	}
	has := func(path string) func(testSite) { return func(s testSite) { s.put(path, "its own") } }
	for says, change := range map[string]func(testSite){
		"it is a control plane node":       has(etcdYAML),
		"the old node didn't have":         has(manifestsDir + "/other.yaml"),
		"etcd's data in /var/lib/etcd":     has("/var/lib/etcd/member/snap/db"),
		"kubelet.conf, so it is or was":    has(kubeletFile),
		"current.pem, so it is or was":     has(kubeletCertificate),
		"enc.yaml differs":                 has(encYAML),
		"ca.key differs":                   has("/etc/kubernetes/pki/ca.key"),
		"/etc/kubernetes/enc is a link":    link("/etc/kubernetes/enc", "/root"),
		"enc.yaml is a link":               link(encYAML, "/root/missing"),
		"/srv/k8s is a link":               link("/srv/k8s", "/root"),
		"/srv is a link":                   link("/srv", "/root/.ssh"),
		"kubernetes/recover is a link":     link(home, "/root"),
		"/etc/kubernetes/pki is a link, o": has("/etc/kubernetes/pki"),
		"needs /etc/localtime":             func(s testSite) { s.must(os.Remove(s.at("/etc/localtime"))) },
	} {
		s, w := newSite(t), newWorld()
		w.addFlag(apiYAML, "--audit-policy-file=/srv/k8s/policy.yaml")
		w.files[apiYAML] += "  volumes: [{name: time, hostPath: {path: /etc/localtime, type: File}}]\n"
		w.files["/srv/k8s/policy.yaml"] = "x"
		s.put("/etc/localtime", "UTC")
		change(s)
		before := s.tree()
		f, err := s.furnish(t.Context(), *w.mustPlan(t).order)
		if err != nil || len(f.Obstacles) == 0 || !strings.Contains(f.Obstacles[0].Problem, says) || !maps.Equal(before, s.tree()) {
			t.Errorf("%s: %+v, %v", says, f.Obstacles, err)
		}
	}
}

// The record of an attempt outlasts kubeadm reset and kubeadm join.
func TestWorkerAfterAnAttempt(t *testing.T) {
	t.Parallel()
	s, o := newSite(t), *newWorld().mustPlan(t).order
	s.mustFurnish(o)
	s.put(kubeletFile, "client-certificate: "+kubeletCertificate)
	before := s.tree()
	f, err := s.furnish(t.Context(), o)
	if err != nil || len(f.Obstacles) == 0 || !strings.Contains(f.Obstacles[0].Problem, "is or was a node") || !maps.Equal(before, s.tree()) {
		t.Errorf("%+v, %v", f.Obstacles, err)
	}
}

func TestAdviceForOtherCertificatesDir(t *testing.T) {
	t.Parallel()
	s, w := newSite(t), newWorld()
	w.cluster.CertificatesDir, w.files["/srv/pki/ca.crt"] = "/srv/pki", "a CA"
	s.put("/srv/pki/apiserver.crt", "its own")
	if f := s.checkDisk(*w.mustPlan(t).order, state{}); len(f.Obstacles) != 1 || !strings.HasSuffix(f.Obstacles[0].Fix, "kubeadm reset --cert-dir /srv/pki") {
		t.Errorf("%+v", f.Obstacles)
	}
}

func TestAdviceForKubeletThatExits(t *testing.T) {
	found := explainKubelet([]nodecheck.Obstacle{{Kind: nodecheck.SpaceKind, Fix: "free some"}, {Kind: nodecheck.KubeletKind, Fix: "start it"}})
	if found[0].Fix != "free some" || !strings.HasSuffix(found[1].Fix, "journalctl -u kubelet") {
		t.Errorf("%+v", found)
	}
}

// What kubeadm reset leaves, and the old node's load balancer, are no obstacles.
func TestLeftovers(t *testing.T) {
	t.Parallel()
	s, w := newSite(t), newWorld()
	const notes, balancer = "/etc/kubernetes/kubeadm-init.yaml", manifestsDir + "/kube-vip.yaml"
	w.files[notes], w.files[balancer] = "another node's", pod("kube-vip", "")
	s.put(notes, "its own")
	s.put(balancer, pod("kube-vip", "", "--interface=new"))
	s.put(encYAML, w.files[encYAML])
	if f := s.mustFurnish(*w.mustPlan(t).order); !slices.Equal(f.Kept, []string{notes}) || s.tree()[notes] != "its own" {
		t.Errorf("it keeps %q", f.Kept)
	}
}

func TestSurvivors(t *testing.T) {
	t.Parallel()
	ours, theirs := certs.NewAuthority("ours"), certs.NewAuthority("theirs")
	issued := ours.Issue(certs.Leaf{Names: []string{"kubernetes", "127.0.0.1"}})
	pair, err := tls.X509KeyPair(issued.CertPEM, issued.KeyPEM)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("X-Etcd-Cluster-ID", "1") }))
	server.TLS, server.Config.ErrorLog = &tls.Config{Certificates: []tls.Certificate{pair}}, log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	o := order{Members: []recover.ListedMember{{Name: "old", PeerURLs: []string{server.URL}}}}
	o.Record.Plan.Endpoint.Address = server.Listener.Addr().String()
	for _, test := range []struct {
		etcdCA, ca []byte
		says       string
	}{{ours.CertPEM, theirs.CertPEM, "its etcd still answers"}, {theirs.CertPEM, ours.CertPEM, "an API server of this cluster"}} {
		o.EtcdCA, o.CA = test.etcdCA, test.ca
		if found := survivors(t.Context(), o); len(found) != 1 || !strings.Contains(found[0].Problem, test.says) {
			t.Errorf("%s: %+v", test.says, found)
		}
	}
	o.CA = theirs.CertPEM
	if found := survivors(t.Context(), o); found != nil {
		t.Errorf("another cluster at an old address is in the way: %+v", found)
	}
	o.Record.Plan.Address, o.Ports = "127.0.0.1", []int{server.Listener.Addr().(*net.TCPAddr).Port}
	if f, err := newSite(t).check(t.Context(), o); err != nil || len(f.Obstacles) != 1 || !strings.Contains(f.Obstacles[0].Problem, "another program has TCP port") {
		t.Errorf("%+v, %v", f, err)
	}
}

// A node that has joined under an old name is not to be deleted.
func TestRemaining(t *testing.T) {
	r := &record{Began: time.Now(), Plan: Plan{Node: "new", OldNodes: []string{"a", "b", "deleted"}}}
	reporting := func(name string, after time.Duration) corev1.Node {
		n := oldNode(name, "")
		n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastHeartbeatTime: metav1.NewTime(r.Began.Add(after))}}
		return n
	}
	nodes := []corev1.Node{reporting("new", time.Hour), reporting("a", -time.Hour), reporting("b", time.Hour)}
	for count, want := range map[int]bool{2: false, 3: true} {
		if old, joined := remaining(r, nodes[:count]); !slices.Equal(old, []string{"a"}) || joined != want {
			t.Errorf("%d nodes: %q, %v", count, old, joined)
		}
	}
}

func TestOlderKubeadmFindsItsSocket(t *testing.T) {
	t.Parallel()
	patches := make(chan string, 2)
	api := apiserver.New()
	api.Answer("/", func(r *http.Request) (string, error) {
		patch, err := io.ReadAll(r.Body)
		patches <- r.URL.Path + " " + string(patch)
		return "{}", err
	})
	server := httptest.NewTLSServer(api)
	defer server.Close()
	s := newSite(t)
	s.put(recordFile, "")
	s.put(AdminFile, "kind: Config\napiVersion: v1\nclusters: [{name: c, cluster: {insecure-skip-tls-verify: true}}]\n"+
		"contexts: [{name: c, context: {cluster: c, user: u}}]\nusers: [{name: u, user: {token: t}}]\ncurrent-context: c\n")
	for _, version := range []string{"v1.34.0", "v1.33.4"} {
		s.must(s.settle(t.Context(), &record{Plan: Plan{Node: "new", Version: version, APIServer: server.Listener.Addr().String(), Socket: "unix:///run/a.sock"}}))
	}
	if len(patches) != 1 || <-patches != `/api/v1/nodes/new {"metadata":{"annotations":{"kubeadm.alpha.kubernetes.io/cri-socket":"unix:///run/a.sock"}}}` {
		t.Error("only the older version's Node must get the socket")
	}
}

func TestTheKubeletsFilesAreRequired(t *testing.T) {
	w, s := newWorld(), newSite(t)
	w.files["/etc/kubernetes/kubelet.d/a.conf"] = "is written"
	w.cluster.Kubelet += "tlsCertFile: /srv/tls.crt\n"
	w.replace(flagsFile, "--max-pods 50", "--root-dir=/data --config-dir=/etc/kubernetes/kubelet.d/ --image-credential-provider-bin-dir=/opt/login")
	o := *w.mustPlan(t).order
	for _, path := range []string{"/srv/tls.crt", "/opt/login"} {
		if found := s.checkDisk(o, state{stage: Bare}).Obstacles; len(found) == 0 || !strings.Contains(found[0].Problem, path) {
			t.Errorf("without %s: %v", path, found)
		}
		s.put(path, "")
	}
	s.mustFurnish(o)
}
