//go:build release

package release

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// chartFile is the chart's name in dist.
var chartFile = "kubectl-etcd-agent-" + strings.TrimPrefix(version, "v") + ".tgz"

func readDist(t *testing.T, name string) []byte {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(dist, name))
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// The released chart has the release's version, and needs no value for the image.
func TestChart(t *testing.T) {
	helm, chart := filepath.Join(root, "bin/tools/helm"), filepath.Join(dist, chartFile)
	env := []string{"KUBECONFIG=" + filepath.Join(t.TempDir(), "none")}
	var about struct{ Version, AppVersion string }
	if err := yaml.Unmarshal([]byte(command(t, env, helm, "show", "chart", chart)), &about); err != nil {
		t.Fatal(err)
	}
	if "v"+about.Version != version || about.AppVersion != version {
		t.Errorf("the chart says %+v, want %s", about, version)
	}
	want := strings.TrimSpace(string(readDist(t, "image.txt")))
	manifest := command(t, env, helm, "template", "backup", chart,
		"--set=archive=s3://bucket/etcd,noEncryption=true,sign=false,clusterUID=0f1e2d3c-4b5a-6978-8796-a5b4c3d2e1f0,defrag.enabled=true")
	if !strings.HasPrefix(want, image+"@sha256:") || strings.Count(manifest, `image: "`+want+`"`) != 2 {
		t.Errorf("want the image %s in the DaemonSet and the CronJob:\n%s", want, manifest)
	}
}

func TestChartIsReproducible(t *testing.T) {
	epoch := os.Getenv("SOURCE_DATE_EPOCH")
	if epoch == "" {
		epoch = strings.TrimSpace(command(t, nil, "git", "log", "-1", "--format=%ct"))
	}
	relay := strings.TrimSpace(string(readDist(t, "image.txt")))
	again, err := os.ReadFile(strings.TrimSpace(command(t, []string{"SOURCE_DATE_EPOCH=" + epoch}, "./chart.sh", version, relay, t.TempDir())))
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(again, readDist(t, chartFile)) {
		t.Error("the chart differs when it is packaged again")
	}
}
