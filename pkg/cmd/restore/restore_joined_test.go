package restore

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

func TestStepsStopNodesThatJoinedLater(t *testing.T) {
	planned := []restore.Target{{Name: "a", PeerURLs: []string{"https://10.0.0.1:2380"}}}
	node := func(name, address string) corev1.Node {
		return corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: corev1.NodeStatus{Addresses: []corev1.NodeAddress{{Address: address}}}}
	}
	if got := otherNodes(planned, []corev1.Node{node("a", "10.7.0.1"), node("b", "10.7.0.2")}); got != nil {
		t.Errorf("in another cluster: %q", got)
	}
	members := []etcd.Member{
		{PeerURLs: planned[0].PeerURLs}, {Name: "b", PeerURLs: []string{"https://10.0.0.2:2380"}}, {PeerURLs: []string{"https://10.0.0.3:2380"}},
	}
	if got := otherMembers(planned, members); !slices.Equal(got, []string{"10.0.0.3", "b"}) {
		t.Errorf("by a member's data: %q", got)
	}
	joined := otherNodes(planned, []corev1.Node{node("a", "10.0.0.1"), node("b", "10.0.0.2")})
	for _, step := range restore.NextSteps(&restore.Plan{Members: planned, Build: planned}, restore.StepOptions{}, joined...) {
		stops := step.ID == "stop" || step.ID == "stopped"
		if slices.Contains(step.On, "b") != stops || stops && !strings.Contains(step.Where, "every control-plane node") {
			t.Errorf("%s is on %q (%s)", step.ID, step.On, step.Where)
		}
	}
}

func TestTheKubeconfigShowsNodesThatJoinedLater(t *testing.T) {
	const node, controlPlane = `{apiVersion: v1, kind: Node, metadata: {name: `, `labels: {node-role.kubernetes.io/control-plane: ""}`
	api := apiserver.New(node+`a, `+controlPlane+`}, status: {addresses: [{address: 192.0.2.1}]}}`, node+`b, `+controlPlane+`}}`, node+`worker}}`)
	s, _, _ := clitest.NewSession(nil)
	*s.Kube.KubeConfig, *s.Kube.APIServer = os.DevNull, api.Start(t)
	format, err := render.ParseFormat("json")
	if err != nil {
		t.Fatal(err)
	}
	s.Format = format
	planned := []restore.Target{{Name: "a", PeerURLs: []string{"https://192.0.2.1:2380"}}}
	o := &restoreOptions{Target: cli.NewTarget(s)}
	if got := o.joinedSince(t.Context(), &restore.Plan{Members: planned, Build: planned}, &restore.StepOptions{}); !slices.Equal(got, []string{"b"}) {
		t.Errorf("got %q", got)
	}
}

func TestDryRunOfAnArchiveRefusesLikeTheRealRun(t *testing.T) {
	t.Parallel()
	c, reach := clitest.StartEtcds(t, etcdtest.Options{})
	dir := t.TempDir()
	etcdtest.Put(t, c.Open(0).Raw(), "a", "b")
	if code, _, stderr := upkeep(t.Context(), "backup --no-encryption --archive-name c --archive "+dir+"/archive", reach); code != cli.ExitOK {
		t.Fatal(stderr)
	}
	if err := os.MkdirAll(filepath.Join(dir, "used", c.Members[0].Name, "member"), 0o700); err != nil {
		t.Fatal(err)
	}
	restore := "restore --latest --archive " + dir + "/archive "
	for _, flags := range []string{"--member nosuch --data-dir DIR/new", "--target-version 3.1 --out-dir DIR/new", "--out-dir DIR/used"} {
		line := restore + strings.ReplaceAll(flags, "DIR", dir)
		want, _, _ := upkeep(t.Context(), line, nil)
		if got, stdout, stderr := upkeep(t.Context(), line+" --dry-run", nil); got != want || want == cli.ExitOK {
			t.Errorf("%s: exit code %d, and %d without --dry-run\n%s%s", flags, got, want, stdout, stderr)
		}
	}
	code, stdout, stderr := upkeep(t.Context(), restore+"--dry-run --out-dir "+dir+"/new", nil)
	if left, _ := os.ReadDir(dir); code != cli.ExitOK || len(left) != 2 || !strings.Contains(stdout, "members") {
		t.Errorf("exit code %d, with %v\n%s%s", code, left, stdout, stderr)
	}
}
