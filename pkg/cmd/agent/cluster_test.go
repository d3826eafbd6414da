package agent

import (
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

// testCluster is a cluster of kubeadm without kubelets. It stores new Secrets, and remembers what was last written, also in a dry run.
type testCluster struct {
	t       *testing.T
	api     *apiserver.Server
	url     string
	applied *appsv1.DaemonSet
	secret  *corev1.Secret
}

// newCluster also changes into an empty folder, for the key files.
func newCluster(t *testing.T) *testCluster {
	t.Helper()
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	c := &testCluster{t: t, api: clitest.Cluster(t, "kubeadm")}
	c.api.Types = append(c.api.Types, apiserver.Type{APIVersion: "apps/v1", Kind: "DaemonSet", Namespaced: true},
		apiserver.Type{APIVersion: "v1", Kind: "Secret", Namespaced: true}, apiserver.Type{APIVersion: "v1", Kind: "ServiceAccount", Namespaced: true})
	c.api.Add(`{apiVersion: v1, kind: Namespace, metadata: {name: kube-system, uid: ours}}`,
		`{apiVersion: v1, kind: ServiceAccount, metadata: {name: backup, namespace: kube-system}}`)
	for method, name := range map[string]string{"POST": "", "PUT": "/{name}"} {
		c.api.Answer(method+" /apis/apps/v1/namespaces/kube-system/daemonsets"+name, func(r *http.Request) (_ string, err error) {
			c.applied, err = apiserver.Decode[*appsv1.DaemonSet](r)
			return apiserver.Encode(c.applied), err
		})
		c.api.Answer(method+" /api/v1/namespaces/kube-system/secrets"+name, func(r *http.Request) (_ string, err error) {
			c.secret, err = apiserver.Decode[*corev1.Secret](r)
			if !r.URL.Query().Has("dryRun") {
				c.api.Add(apiserver.Encode(c.secret))
			}
			return apiserver.Encode(c.secret), err
		})
	}
	c.url = c.api.Start(t)
	t.Chdir(t.TempDir())
	return c
}

// install adds the DaemonSet of the main etcd's agents.
func (c *testCluster) install(o agent.Options) {
	o.Namespace, o.Name, o.Args = metav1.NamespaceSystem, agentName, append(o.Args, "--archive-etcd", "main")
	c.api.Add(apiserver.Encode(agent.DaemonSet(o)))
}

// run runs a command of "kubectl etcd agent", with more arguments that may contain spaces.
func (c *testCluster) run(line string, more ...string) (code int, stdout, stderr string) {
	s, out, errOut := clitest.NewSession(nil)
	args := slices.Concat([]string{"agent"}, strings.Fields(line), more, []string{"--server", c.url})
	return s.Execute(c.t.Context(), cli.NewRoot(s, NewAgentCommand(s)), args), out.String(), errOut.String()
}

func (c *testCluster) succeed(line string, more ...string) (stdout string) {
	c.t.Helper()
	code, stdout, stderr := c.run(line, more...)
	if code != cli.ExitOK {
		c.t.Fatalf("%s: exit code %d\n%s", line, code, stderr)
	}
	return stdout
}

func (c *testCluster) refuse(line, says string, more ...string) {
	c.t.Helper()
	if code, stdout, stderr := c.run(line, more...); code != cli.ExitUsage || stdout != "" || !strings.Contains(stderr, says) {
		c.t.Errorf("%s: exit code %d, want %q\n%s", line, code, says, stderr)
	}
}

func parseDaemonSet(t *testing.T, manifest string) (set *appsv1.DaemonSet) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(manifest), &set); err != nil {
		t.Fatal(err)
	}
	return set
}

// writerOf returns the public key that agents tell their readers.
func writerOf(set *appsv1.DaemonSet) string {
	return agent.Installed{DaemonSet: set}.Options().Writer
}

// derivedWriter returns the public key that readers derive from a private key, for the archive prod/main.
func derivedWriter(key age.Identity) string {
	return signing{key: store.Signers([]age.Identity{key}, store.ArchiveID{Name: "prod", Etcd: "main"})[0]}.writer()
}

func newKeyFile(t *testing.T, path string) *age.X25519Identity {
	t.Helper()
	key := newIdentity(t)
	if err := os.WriteFile(path, []byte(key.String()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return key
}
