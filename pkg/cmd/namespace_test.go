package cmd

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

// A user who restores "-n shop" wants that namespace back, and would get everything. A namespace
// set by the kubeconfig's context doesn't count as -n.
func TestWholeClusterOnly(t *testing.T) {
	config := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(config, []byte("{apiVersion: v1, kind: Config, current-context: a, contexts: [{name: a, context: {cluster: a, namespace: shop}}], clusters: [{name: a, cluster: {server: 'https://127.0.0.1:1'}}]}"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("KUBECONFIG", config)
	for line, way := range map[string]string{
		"restore": "--archive LOCATION",
		"restore --archive /no/where --latest --out-dir x":            "--archive /no/where",
		"export --archive /no/where --identity key.txt --latest -f x": "--archive /no/where --identity key.txt",
	} {
		code, _, stderr := upkeep(t.Context(), line, []string{"-n", "shop"})
		if code != cli.ExitUsage || !strings.Contains(stderr, "acts on the whole cluster, not on namespace shop") || !strings.Contains(stderr, "kubectl etcd tail "+way+" --deletes -n shop") {
			t.Errorf("%s -n shop: code %d\n%s", line, code, stderr)
		}
		if _, _, stderr := upkeep(t.Context(), line, nil); strings.Contains(stderr, "shop") {
			t.Errorf("%s in a context with a namespace: %s", line, stderr)
		}
	}
}

// A single namespace can't be recovered either.
func TestRecoverRefusesNamespace(t *testing.T) {
	for _, line := range []string{"recover snapshot.db --on-node --dry-run -n shop", "recover undo --on-node --dry-run -n shop"} {
		if code, _, stderr := upkeep(t.Context(), line, nil); code != cli.ExitUsage || !strings.Contains(stderr, "recover acts on the whole cluster, not on namespace shop") {
			t.Errorf("%s: code %d\n%s", line, code, stderr)
		}
	}
}

// Tail shows the objects of the namespace that is asked for, live and out of an archive, and
// doesn't search that namespace for etcd.
func TestTailOfANamespace(t *testing.T) {
	t.Parallel()
	cluster, reach := clitest.StartEtcds(t, etcdtest.Options{})
	client, archive := cluster.Open(0).Raw(), t.TempDir()
	run := func(line, begun, end string) string {
		ctx, cancel := context.WithTimeout(t.Context(), commandLimit)
		defer cancel()
		s, out, errOut := clitest.NewSession(nil)
		see := func(to *bytes.Buffer) writerFunc {
			return func(p []byte) (int, error) {
				if bytes.Contains(p, []byte(begun)) {
					other, shop := clientv3.OpPut("/registry/configmaps/other/in-other", "x"), clientv3.OpPut("/registry/configmaps/shop/in-shop", "x")
					if _, err := client.Txn(t.Context()).Then(other, shop).Commit(); err != nil { // one revision, so one segment has both
						t.Error(err)
					}
				}
				if bytes.Contains(p, []byte(end)) {
					cancel()
				}
				return to.Write(p)
			}
		}
		s.Out, s.ErrOut = see(out), see(errOut)
		if code := s.Execute(ctx, newRootCommand(s), append(strings.Fields(line), reach...)); code != cli.ExitInterrupted {
			t.Fatalf("%s: code %d\n%s%s", line, code, out, errOut)
		}
		if *s.Kube.Namespace != "" || strings.Contains(strings.Join(s.HintFlags.Cluster, " "), "shop") {
			t.Errorf("%s: etcd is looked for in %q, %q", line, *s.Kube.Namespace, s.HintFlags.Cluster)
		}
		return out.String()
	}
	if live := run("tail -n shop", "until Ctrl-C", "in-shop"); strings.Contains(live, "in-other") {
		t.Errorf("live:\n%s", live)
	}
	run("backup --follow --flush 1s --keep-all --archive-name test --no-encryption --archive "+archive, " base ", " segment ")
	code, captured, stderr := upkeep(t.Context(), "tail -n shop --archive "+archive, nil)
	if code != cli.ExitOK || !strings.Contains(captured, "in-shop") || strings.Contains(captured, "in-other") {
		t.Errorf("captured: code %d\n%s%s", code, captured, stderr)
	}
}
