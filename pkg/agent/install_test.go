package agent_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/heartbeat"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

const space = "kube-system"

// site is a cluster of two nodes whose pods appear as soon as a DaemonSet does. No node can pull the image "far".
type site struct {
	agent.Installer
	t         *testing.T
	client    *fake.Clientset
	proof     agent.Proof
	files     func(node string) *agent.FilesReport
	heartbeat *heartbeat.State
	copies    atomic.Int32
	outage    atomic.Bool // the writer can't reach the store
	noFolder  atomic.Bool // the nodes lack the archive's folder
}

func newSite(t *testing.T, objects ...runtime.Object) *site {
	s := &site{t: t, client: fake.NewClientset(objects...), proof: agent.Proof{Outcome: agent.Passed}}
	s.Installer = agent.Installer{Client: s.client, Dial: s.dial, Step: func(string) {}, Notice: func(warning.Warning) {}}
	for _, name := range []string{"a", "b"} {
		s.Nodes = append(s.Nodes, agent.Node{Name: name, Ready: true, EtcdReady: true, Shell: s.shell})
	}
	s.client.PrependReactor("create", "*", func(a clienttesting.Action) (bool, runtime.Object, error) {
		create := a.(clienttesting.CreateActionImpl)
		return len(create.CreateOptions.DryRun) > 0, create.Object, nil
	})
	s.client.PrependReactor("list", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
		list := &corev1.PodList{}
		set, err := s.client.Tracker().Get(appsv1.SchemeGroupVersion.WithResource("daemonsets"), space, "agent")
		for _, n := range s.Nodes {
			if err != nil || len(set.(*appsv1.DaemonSet).Spec.Template.Spec.NodeSelector) > 0 {
				break
			}
			pod := podOf(set.(*appsv1.DaemonSet).Spec.Template, space, n.Name, n.Name)
			if pod.Spec.Containers[0].Image == "far" {
				pod.Status.ContainerStatuses[0].State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ErrImagePull"}}
			}
			if s.noFolder.Load() {
				pod.Status.ContainerStatuses[0].State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ContainerCreating"}}
			}
			list.Items = append(list.Items, *pod)
		}
		return true, list, nil
	})
	return s
}

func (s *site) shell(_ context.Context, script string, stdin io.Reader, stdout io.Writer) error {
	switch {
	case strings.Contains(script, "mkdir -p /mnt/etcd"):
		s.noFolder.Store(false)
	case strings.HasPrefix(script, "[ -d /mnt/etcd ]") && s.noFolder.Load():
		_, err := io.WriteString(stdout, "missing\n")
		return err
	}
	if stdin != nil {
		s.copies.Add(1)
	}
	_, err := io.WriteString(stdout, "x86_64\n")
	return err
}

func (s *site) dial(_ context.Context, _, pod string, _ int) (net.Conn, error) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == agent.ProvePath {
			_ = json.NewEncoder(w).Encode(s.proof)
			return
		}
		report := agent.Report{Pod: pod, Node: pod, Ready: true, Writes: pod == "a", Stored: &agent.Stored{}, Base: &agent.Base{Writer: 1}}
		report.Heartbeat = s.heartbeat
		if s.files != nil {
			report.NodeFiles = s.files(pod)
		}
		if report.Writes && s.outage.Load() {
			report.Waiting, report.Problem = 9, "the store doesn't answer"
		}
		_ = json.NewEncoder(w).Encode(report)
	}))
	s.t.Cleanup(server.Close)
	return net.Dial("tcp", server.Listener.Addr().String())
}

func (s *site) install(r agent.Request) (*agent.Result, error) {
	r.Options.Namespace, r.Options.Name = space, "agent"
	installed, err := s.Find(s.t.Context(), space, "agent")
	if err != nil {
		return nil, err
	}
	plan, err := s.Plan(s.t.Context(), r, installed)
	if err != nil {
		return nil, err
	}
	return s.Install(s.t.Context(), plan)
}

func (s *site) objects() []string {
	installed, err := s.Find(s.t.Context(), space, "agent")
	if err != nil {
		s.t.Fatal(err)
	}
	return s.PlanRemoval(installed).Objects
}

// staticProgram returns what loads a file with the header of a static program for x86_64.
func staticProgram(t *testing.T) func(context.Context) (*node.Binary, error) {
	header := make([]byte, 64)
	copy(header, "\x7fELF\x02\x01\x01")
	header[16], header[18], header[20], header[52] = 2, 62, 1, 64
	file := t.TempDir() + "/program"
	if err := os.WriteFile(file, header, 0o600); err != nil {
		t.Fatal(err)
	}
	return func(ctx context.Context) (*node.Binary, error) {
		return node.ProgramFinder{}.LoadForPod(ctx, file, nil)
	}
}

func TestARecorderMayEndOnlyIfItsChangesAreKnownToBeStored(t *testing.T) {
	s := newSite(t)
	if _, err := s.install(agent.Request{Options: agent.Options{Image: "near"}}); err != nil {
		t.Fatal(err)
	}
	installed, err := s.Find(t.Context(), space, "agent")
	if err != nil {
		t.Fatal(err)
	}
	recorder := agent.Installed{Recorder: agent.NewRecorder(agent.Options{Namespace: space, Name: "agent"})}
	recorder.Recorder.Deployment.Spec.Selector = installed.DaemonSet.Spec.Selector // the site has only these pods
	if err := s.CheckUploaded(t.Context(), recorder); err != nil {
		t.Errorf("while the store works: %v", err)
	}
	s.outage.Store(true)
	if err := s.CheckUploaded(t.Context(), recorder); !errors.Is(err, agent.ErrWaiting) {
		t.Errorf("during an outage: %v", err)
	}
	s.Dial = func(context.Context, string, string, int) (net.Conn, error) { return nil, context.DeadlineExceeded }
	if err := s.CheckUploaded(t.Context(), recorder); !errors.Is(err, agent.ErrWaiting) {
		t.Errorf("if the agent doesn't answer in time: %v", err)
	}
}

func TestWaitingChangesAreNamed(t *testing.T) {
	s := newSite(t)
	if _, err := s.install(agent.Request{Options: agent.Options{Image: "near"}}); err != nil {
		t.Fatal(err)
	}
	installed, err := s.Find(t.Context(), space, "agent")
	if warnings := s.WaitingChanges(t.Context(), installed); err != nil || len(warnings) > 0 {
		t.Fatalf("while the store works: %v, %v", warnings, err)
	}
	s.outage.Store(true)
	if warnings := s.WaitingChanges(t.Context(), installed); len(warnings) != 1 || !strings.Contains(warnings[0].String(), "agent on a has changes") {
		t.Errorf("during an outage: %v", warnings)
	}
	s.Dial = func(context.Context, string, string, int) (net.Conn, error) { return nil, context.DeadlineExceeded }
	warnings := s.WaitingChanges(t.Context(), installed)
	if len(warnings) == 0 || !strings.Contains(warnings[0].String(), "not known whether the agent on a has changes") {
		t.Errorf("if no agent answers in time: %v", warnings)
	}
}

func TestSigningKeyIsCreatedKeptAndRemoved(t *testing.T) {
	s := newSite(t)
	options := agent.Options{Image: "near", SignKey: agent.SignSecret("agent"), Writer: "ssh-ed25519 A"}
	for _, key := range [][]byte{[]byte("key"), nil} {
		if _, err := s.install(agent.Request{Options: options, SignKey: key}); err != nil {
			t.Fatal(err)
		}
	}
	installed, err := s.Find(t.Context(), space, "agent")
	if err != nil || installed.SignKey == nil || string(installed.SignKey.Data["sign-key"]) != "key" {
		t.Fatalf("the Secret is %v: %v", installed.SignKey, err)
	}
	if got := installed.Options(); got.SignKey != options.SignKey || got.Writer != options.Writer {
		t.Errorf("the agents sign with %q as %q", got.SignKey, got.Writer)
	}
	if _, err := s.Uninstall(t.Context(), installed); err != nil || len(s.objects()) > 0 {
		t.Errorf("%v are left: %v", s.objects(), err)
	}
}

func TestImageThatCannotBePulled(t *testing.T) {
	s := newSite(t)
	request := agent.Request{Options: agent.Options{Image: "far"}, Load: staticProgram(t), EtcdImage: "etcd"}
	if _, err := s.install(request); !errors.Is(err, agent.ErrNotStarted) || s.copies.Load() > 0 {
		t.Fatalf("the user's own image: %d copies, %v", s.copies.Load(), err)
	}
	request.CopyIfNotPulled = true
	result, err := s.install(request)
	if err != nil || result.Plan.Image != "etcd" || s.copies.Load() != 2 {
		t.Fatalf("the release's image: %d copies, %v", s.copies.Load(), err)
	}
}

// Only a backup that was read back counts as installed.
func TestInstallAwaitsTheProof(t *testing.T) {
	s := newSite(t)
	request := agent.Request{Options: agent.Options{Image: "near"}}
	s.proof = agent.Proof{Outcome: agent.Failed, Reason: "a wrong byte"}
	if _, err := s.install(request); !errors.Is(err, agent.ErrNotReadBack) {
		t.Fatalf("after a failed proof: %v", err)
	}
	s.proof = agent.Proof{Outcome: agent.Skipped, Reason: "no room"}
	if result, err := s.install(request); err != nil || len(result.Missing) != 1 {
		t.Fatalf("after a skipped proof: %+v, %v", result, err)
	}
	s.proof = agent.Proof{Outcome: agent.Passed}
	if result, err := s.install(request); err != nil || len(result.Missing) > 0 {
		t.Fatalf("after a proof: %+v, %v", result, err)
	}
}

// New agents beside a Deployment would prune its archive by other rules.
func TestAnAgentThatIsADeploymentIsRefused(t *testing.T) {
	for label, want := range map[string]error{"kubectl-etcd-agent": agent.ErrDeployment, "another-program": nil} {
		meta := metav1.ObjectMeta{Namespace: space, Name: "agent", Labels: map[string]string{"app.kubernetes.io/name": label}}
		s := newSite(t, &appsv1.Deployment{ObjectMeta: meta})
		if _, err := s.install(agent.Request{Options: agent.Options{Image: "near"}}); !errors.Is(err, want) {
			t.Errorf("beside a Deployment of %s: %v", label, err)
		}
	}
}

func TestNodeThatIsNotReady(t *testing.T) {
	s := newSite(t)
	s.Nodes[1].Ready = false
	result, err := s.install(agent.Request{Load: staticProgram(t)})
	if err != nil || s.copies.Load() != 1 || len(result.Missing) != 1 || !strings.Contains(result.Missing[0], "node b ") {
		t.Fatalf("%d copies, %+v, %v", s.copies.Load(), result, err)
	}
	s.Nodes[0].EtcdReady = false
	if _, err := s.install(agent.Request{}); !errors.Is(err, agent.ErrNoNode) {
		t.Error(err)
	}
}

func TestInstallWaitsForTheNodeFiles(t *testing.T) {
	s := newSite(t)
	var asked atomic.Int32
	problem := ""
	s.files = func(node string) *agent.FilesReport {
		if node == "b" && asked.Add(1) < 5 { // it is asked three times before the wait for the files
			return &agent.FilesReport{Waiting: "it is starting"}
		}
		return &agent.FilesReport{Current: true, Problem: map[string]string{"b": problem}[node]}
	}
	request := agent.Request{Options: agent.Options{Image: "near", NodeFiles: agent.FileMounts()}}
	if result, err := s.install(request); err != nil || len(result.Missing) > 0 || !slices.Equal(result.Backup.NodeFiles.Stored, []string{"a", "b"}) {
		t.Fatalf("%+v, %v", result, err)
	}
	problem = "sa.key is missing"
	if result, err := s.install(request); err != nil || !slices.Equal(result.Missing, []string{"the node files of b are incomplete: sa.key is missing"}) {
		t.Fatalf("%+v, %v", result, err)
	}
}

func TestUninstallRemovesOnlyItsOwn(t *testing.T) {
	s := newSite(t)
	request := agent.Request{Options: agent.Options{Image: "near"}, Store: agent.Store{Credentials: map[string]string{"A": "b"}}, DefragSchedule: "@daily"}
	if _, err := s.install(request); err != nil || len(s.objects()) != 3 {
		t.Fatalf("there are %v: %v", s.objects(), err)
	}
	installed, err := s.Find(t.Context(), space, "agent")
	if err != nil {
		t.Fatal(err)
	}
	if left, err := s.Uninstall(t.Context(), installed); err != nil || len(left)+len(s.objects()) > 0 {
		t.Fatalf("%v are left: %v", s.objects(), err)
	}

	s = newSite(t, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: space, Name: "agent-store"}})
	if _, err := s.install(request); err == nil || !strings.Contains(err.Error(), "was not made by this program") || len(s.objects()) > 0 {
		t.Errorf("beside the user's Secret: %v, %v", s.objects(), err)
	}
}

// A node that can't be reached keeps its copy of the program, and doesn't keep the agents installed.
func TestUninstallSaysWhatIsLeft(t *testing.T) {
	s := newSite(t)
	if _, err := s.install(agent.Request{Load: staticProgram(t)}); err != nil {
		t.Fatal(err)
	}
	s.Nodes[1].Shell = func(context.Context, string, io.Reader, io.Writer) error { return errors.New("no image") }
	installed, err := s.Find(t.Context(), space, "agent")
	if err != nil {
		t.Fatal(err)
	}
	if left, err := s.Uninstall(t.Context(), installed); err != nil || len(s.objects()) > 0 || len(left) != 1 || !strings.Contains(left[0], "from b: no image") {
		t.Errorf("%v and %v are left: %v", s.objects(), left, err)
	}
}

func TestAgentStaysWithItsFolder(t *testing.T) {
	s := newSite(t, agent.DaemonSet(agent.Options{Namespace: space, Name: "agent", Folder: "/mnt/etcd", Node: "b"}))
	request := agent.Request{Options: agent.Options{Image: "near", Folder: "/mnt/etcd"}}
	if result, err := s.install(request); err != nil || !slices.Equal(result.Plan.Nodes, []string{"b"}) {
		t.Fatalf("%+v, %v", result, err)
	}
	s.Nodes[1].Ready = false
	if _, err := s.install(request); !errors.Is(err, agent.ErrFolderNode) {
		t.Error(err)
	}
}

// A folder that the agent has used, and that is gone, is on a share that is not mounted.
func TestOnlyANewFolderIsCreated(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out a limit")
	for _, test := range []struct {
		name, node string
		used       bool
	}{{"new", "", false}, {"new, on one node", "a", false}, {"used", "", true}, {"used, on one node", "a", true}} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			options := agent.Options{Namespace: space, Name: "agent", Image: "near", Folder: "/mnt/etcd", Node: test.node}
			s := newSite(t)
			if test.used {
				s = newSite(t, agent.DaemonSet(options))
			}
			s.noFolder.Store(true)
			_, err := s.install(agent.Request{Options: options})
			if test.used != s.noFolder.Load() || test.used != (err != nil) || err != nil && !strings.Contains(err.Error(), "mount the storage") {
				t.Errorf("the folder is missing: %t, %v", s.noFolder.Load(), err)
			}
		})
	}
}

func TestArchiveOfAnotherCluster(t *testing.T) {
	bucket, err := store.OpenBucket(t.Context(), t.TempDir(), false)
	if err != nil {
		t.Fatal(err)
	}
	archive, err := store.NewArchive(bucket, store.ArchiveID{Name: "prod", Etcd: "main"}, store.Keys{})
	if err != nil {
		t.Fatal(err)
	}
	if err := archive.OpenTimeline(t.Context(), store.Timeline{ID: store.NewTimelineID(time.Now(), 1), Identity: store.Identity{KubeSystemUID: "other"}}); err != nil {
		t.Fatal(err)
	}
	s := newSite(t)
	if _, err := s.install(agent.Request{Options: agent.Options{Image: "near", Args: []string{"--cluster-uid", "own"}}, Archive: archive}); !errors.Is(err, store.ErrOtherCluster) || len(s.objects()) > 0 {
		t.Errorf("there are %v: %v", s.objects(), err)
	}
}

func TestHelmOwnsItsAgent(t *testing.T) {
	set := agent.DaemonSet(agent.Options{Namespace: space, Name: "agent"})
	set.Labels["app.kubernetes.io/managed-by"] = "Helm"
	if _, err := newSite(t, set).install(agent.Request{}); !errors.Is(err, agent.ErrHelm) {
		t.Error(err)
	}
}

func TestKeysThatExpire(t *testing.T) {
	env := map[string]string{"AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b", "AWS_SESSION_TOKEN": "c"}
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: space, Name: "keys"}, Data: map[string][]byte{}}
	for name, value := range env {
		t.Setenv(name, value)
		secret.Data[name] = []byte(value)
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	location, err := store.ParseLocation("http://127.0.0.1:1/bucket")
	if err != nil {
		t.Fatal(err)
	}
	for _, from := range []string{"", "keys"} {
		_, err := newSite(t, secret).TryStore(t.Context(), agent.StoreRequest{Location: location, Options: agent.Options{Namespace: space, EnvFrom: from}})
		if !errors.Is(err, agent.ErrExpiringKeys) {
			t.Errorf("from %q: %v", from, err)
		}
	}
}

func TestIsService(t *testing.T) {
	client := fake.NewClientset(&corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "storage", Name: "minio"}}).CoreV1()
	for endpoint, want := range map[string]bool{
		"http://minio.storage:9000": true, "any.where.svc": true, "https://s3.rook.svc.cluster.local": true,
		"http://minio:9000": false, "nas.lan": false, "https://s3.example.com": false, "http://10.0.0.5": false, "": false,
	} {
		host := agent.StoreHost(store.Location{}, map[string]string{"AWS_ENDPOINT_URL": endpoint})
		if got, err := agent.IsService(t.Context(), client, host, space); got != want || err != nil {
			t.Errorf("%s: %t, %v", endpoint, got, err)
		}
	}
}

func TestUsersSecretIsNotTakenForTheSigningKey(t *testing.T) {
	s := newSite(t, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: space, Name: agent.SignSecret("agent")}})
	if installed, err := s.Find(t.Context(), space, "agent"); err != nil || installed.SignKey != nil || !installed.UsersSignKey {
		t.Errorf("got %+v: %v", installed, err)
	}
}
