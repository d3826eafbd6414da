package cmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestAtUsage(t *testing.T) {
	for args, want := range map[string]string{
		"at":                                  "an argument is missing",
		"at -- kubectl get pods":              "the time is missing: put it before --",
		"at 1h kubectl get pods -A -o wide":   "hint: run this: kubectl etcd at 1h -- kubectl get pods -A -o wide\n",
		"at 1h kubectl get pods":              "-- is missing between the time and the command\nhint: run this: kubectl etcd at 1h -- kubectl get pods\n",
		"at 1h --serve -- kubectl":            "--serve runs no command: leave out kubectl",
		"at 1h --from-file a --archive b":     "--from-file and --archive can't be combined",
		"at --from-file a kubectl get pods":   "hint: run this: kubectl etcd at --from-file a -- kubectl get pods\n",
		"at yesterday --from-file a":          `"yesterday" is neither a revision nor an earlier time`,
		"at --from-file a --serve -- kubectl": "hint: run this: kubectl etcd at --from-file a --serve\n",
		"at yesterday":                        `"yesterday" is neither a revision nor an earlier time`,
		"at 2999-01-01T00:00:00Z":             `"2999-01-01T00:00:00Z" is neither a revision nor an earlier time`,
		"at -1h --endpoints ftp://a -- x":     "neither http nor https", // the time was accepted
	} {
		if code, _, stderr := upkeep(t.Context(), args, nil); code != cli.ExitUsage || !strings.Contains(stderr, want) {
			t.Errorf("%s: code %d, %q; want %q", args, code, stderr, want)
		}
	}
}

// listPods is the argument that makes the test's program a small kubectl. The real one is tested in pkg/past/serve.
const listPods = "list-pods"

func TestMain(m *testing.M) {
	if len(os.Args) != 3 || os.Args[1] != listPods {
		needs.OwnHome(m)
	} else if err := printPods(os.Args[2] == "all"); err != nil {
		log.Fatal(err)
	}
}

// printPods prints the pods of all namespaces, or of the one that $KUBECONFIG names.
func printPods(all bool) error {
	kubeconfig := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(&clientcmd.ClientConfigLoadingRules{ExplicitPath: os.Getenv("KUBECONFIG")}, &clientcmd.ConfigOverrides{})
	config, err := kubeconfig.ClientConfig()
	if err != nil {
		return err
	}
	namespace, _, err := kubeconfig.Namespace()
	if err != nil {
		return err
	}
	if all {
		namespace = metav1.NamespaceAll
	}
	pods, err := coreclient.NewForConfigOrDie(config).Pods(namespace).List(context.Background(), metav1.ListOptions{})
	if err != nil {
		return err
	}
	for _, pod := range pods.Items {
		_, _ = fmt.Fprintln(os.Stdout, "pod/"+pod.Name)
	}
	return nil
}

// History that etcd no longer has comes from the archive.
func TestAt(t *testing.T) {
	needs.Unix(t, "sh")
	t.Parallel()
	cluster, reach := clitest.StartEtcds(t, etcdtest.Options{})
	client := cluster.Open(cluster.Leader()).Raw()
	pod := func(name string) int64 {
		t.Helper()
		stored := registrytest.Stored(t, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "shop"}})
		written, err := client.Put(t.Context(), "/registry/pods/shop/"+name, string(stored))
		if err != nil {
			t.Fatal(err)
		}
		return written.Header.Revision
	}
	first := pod("a")
	second := pod("b")
	at := func(environment map[string]string, revision int64, flags []string, args ...string) (int, string, string) {
		s, out, errOut := clitest.NewSession(environment)
		line := slices.Concat([]string{"at", fmt.Sprint(revision)}, flags, []string{"--"}, args)
		code := s.Execute(t.Context(), newRootCommand(s), line)
		return code, out.String(), errOut.String()
	}
	get := []string{os.Args[0], listPods, "all"}
	if code, out, stderr := at(nil, first, reach, get...); code != cli.ExitOK || out != "pod/a\n" {
		t.Errorf("code %d, %q, %s", code, out, stderr)
	}
	inShop, shown, _ := clitest.NewSession(nil) // where kubectl looks, not where etcd is
	line := slices.Concat([]string{"at", fmt.Sprint(first), "-n", "shop"}, reach, []string{"--", os.Args[0], listPods, "current"})
	if code := inShop.Execute(t.Context(), newRootCommand(inShop), line); code != cli.ExitOK || shown.String() != "pod/a\n" || *inShop.Kube.Namespace != "" {
		t.Errorf("with -n: code %d, %q, etcd is looked for in %q", code, shown, *inShop.Kube.Namespace)
	}
	if code, _, stderr := at(nil, first, reach, "sh", "-c", "exit 7"); code != 7 || withoutStep(stderr) != "" {
		t.Errorf("code %d, %q; want 7", code, stderr)
	}
	if _, _, stderr := at(nil, first, reach, "rollout", "status"); !strings.Contains(stderr, " -- kubectl rollout status") {
		t.Errorf("without the word kubectl: %q", stderr)
	}

	ctx, interrupt := context.WithTimeout(t.Context(), commandLimit)
	defer interrupt()
	s, _, errOut := clitest.NewSession(nil)
	printed, out := io.Pipe()
	s.Out = out
	code := make(chan int, 1)
	go func() {
		code <- s.Execute(ctx, newRootCommand(s), append([]string{"at", fmt.Sprint(first), "--serve"}, reach...))
		out.Close()
	}()
	kubeconfig, err := bufio.NewReader(printed).ReadString('\n')
	if err != nil {
		t.Fatalf("no kubeconfig: code %d, %s", <-code, errOut)
	}
	kubeconfig = strings.TrimSpace(kubeconfig)
	if _, err := os.Stat(kubeconfig); err != nil {
		t.Error(err)
	}
	interrupt()
	if code := <-code; code != cli.ExitInterrupted || withoutStep(errOut.String()) != "" {
		t.Errorf("code %d, %s", code, errOut)
	}
	if _, err := os.Stat(filepath.Dir(kubeconfig)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the kubeconfig's folder is still there: %v", err)
	}

	ctx, interrupt = context.WithTimeout(t.Context(), commandLimit)
	defer interrupt()
	s, asJSON, errOut := clitest.NewSession(nil)
	s.Out = writerFunc(func(p []byte) (int, error) { interrupt(); return asJSON.Write(p) })
	s.Execute(ctx, newRootCommand(s), append([]string{"at", fmt.Sprint(first), "--serve", "-o", "json"}, reach...))
	if !strings.Contains(asJSON.String(), `"kubeconfig": "`) {
		t.Errorf("-o json: %s%s", asJSON, errOut)
	}

	file := filepath.Join(t.TempDir(), "snapshot.db")
	if code, _, stderr := upkeep(t.Context(), "backup -f "+file, reach); code != cli.ExitOK {
		t.Fatal(stderr)
	}
	if code, out, stderr := at(nil, first, []string{"--from-file", file}, get...); code != cli.ExitOK || out != "pod/a\n" {
		t.Errorf("code %d, %q, %s", code, out, stderr)
	}
	archive := t.TempDir()
	if code, _, stderr := upkeep(t.Context(), "backup --no-encryption --archive "+archive+" --archive-name test", reach); code != cli.ExitOK {
		t.Fatal(stderr)
	}
	third := pod("c")
	if _, err := client.Compact(t.Context(), third, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	if code, out, stderr := at(nil, second, reach, get...); code != cli.ExitError || out != "" || !strings.Contains(stderr, "an archive reaches further back") {
		t.Errorf("code %d, %q, %s", code, out, stderr)
	}
	if code, out, stderr := at(map[string]string{cli.ArchiveEnv: archive}, second, reach, get...); code != cli.ExitOK || out != "pod/a\npod/b\n" {
		t.Errorf("code %d, %q, %s", code, out, stderr)
	}
	if code, out, stderr := at(nil, second, []string{"--archive", archive}, get...); code != cli.ExitOK || out != "pod/a\npod/b\n" {
		t.Errorf("code %d, %q, %s", code, out, stderr)
	}
	for flag, backup := range map[string]string{"--from-file": file, "--archive": archive} {
		if code, out, stderr := runIn(t, nil, append([]string{"at", flag, backup, "--"}, get...)...); code != cli.ExitOK || out != "pod/a\npod/b\n" {
			t.Errorf("%s without a time: code %d, %q, %s", flag, code, out, stderr)
		}
	}
}

// withoutStep removes the line that a pipe gets if the machine is slow.
func withoutStep(stderr string) string {
	return strings.TrimPrefix(stderr, "reading the earlier state\n")
}
