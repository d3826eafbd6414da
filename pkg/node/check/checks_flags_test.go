package check

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

func TestOnlyFlagsThatEtcdStillRejectsAreAnObstacle(t *testing.T) {
	const (
		manifest = `{apiVersion: v1, kind: Pod, metadata: {name: etcd, namespace: kube-system, labels: {component: etcd, tier: control-plane}},
spec: {containers: [{name: etcd, command: [etcd, --name=n, "--listen-client-urls=https://127.0.0.1:2379", "--listen-metrics-urls=http://127.0.0.1:%d"]}]}}`
		unknown = "flag provided but not defined: -enable-v1\n"
		invalid = `{"level":"warn","msg":"failed to verify flags","error":"--election-timeout[100ms] should be at least as 5 times"}` + "\n"
		damaged = `{"level":"fatal","msg":"failed to open database","error":"invalid database"}` + "\n"
		listens = `{"level":"info","msg":"now serving peer/client/metrics","local-member-id":"a1"}` + "\n"
	)
	for name, test := range map[string]struct {
		runs    []string // the logs, a minute apart
		edited  int      // the minute in which the manifest was written; the first log is from minute 1
		metrics int
		want    string
	}{
		"an unknown flag":      {[]string{unknown}, 0, 2381, "-enable-v1"},
		"an invalid value":     {[]string{invalid}, 0, 2381, "--election-timeout"},
		"it has just begun":    {[]string{unknown, ""}, 0, 2381, "-enable-v1"},
		"one port for two":     {nil, 0, 2379, "both have 127.0.0.1:2379"},
		"no log":               {nil, 0, 2381, ""},
		"only the data":        {[]string{damaged}, 0, 2381, ""},
		"corrected just now":   {[]string{unknown}, 2, 2381, ""},
		"corrected, and quiet": {[]string{unknown, ""}, 2, 2381, ""},
		"corrected, and runs":  {[]string{unknown, listens}, 0, 2381, ""},
		"corrected, and fails": {[]string{unknown, damaged}, 0, 2381, ""},
	} {
		root := t.TempDir()
		write := func(file, text string, minute int) {
			file, at := filepath.Join(root, file), time.Date(2026, 1, 2, 3, minute, 0, 0, time.UTC)
			if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600), os.Chtimes(file, at, at)); err != nil {
				t.Fatal(err)
			}
		}
		write("etc/hostname", "n", 0)
		write("etc/kubernetes/manifests/etcd.yaml", fmt.Sprintf(manifest, test.metrics), test.edited)
		for i, log := range test.runs {
			write(fmt.Sprintf("var/log/pods/kube-system_etcd-n_1/etcd/%d.log", i), log, i+1)
		}
		found := flagsForRecovery(root, node.StaticPods{Kubernetes: filepath.Join(root, "etc/kubernetes")})
		if len(found) > 0 != (test.want != "") || len(found) > 0 && !strings.Contains(found[0].Problem, test.want) {
			t.Errorf("%s: got %q, want %q", name, found, test.want)
		}
	}
}
