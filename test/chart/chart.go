//go:build unix

// Package chart renders the agent's Helm chart with the real helm, for tests.
//
// A function that takes helmArgs passes them to helm template, after values that are enough to render the chart. The
// metrics' label "archive" is then Archive, unless the arguments set archiveName, clusterName, clusterUID or etcd.name.
package chart

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// Archive is the default of the label that the rules and the dashboard select.
const Archive = "kubernetes-0f1e2d3c/main"

const (
	release    = "kubectl-etcd-agent"
	image      = "registry.example.com/kubectl-etcd:test"
	location   = "s3://bucket/etcd"
	recipient  = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"
	clusterUID = "0f1e2d3c-4b5a-6978-8796-a5b4c3d2e1f0"
	signer     = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHsKLqeplhpW+uObz5dvMgjz1OxfM/XXUB+VHtZ6isGN"
	// required are the values without a default.
	required = "{image: '" + image + "', archive: '" + location + "', recipients: [" + recipient + "], clusterUID: " + clusterUID +
		", nodeFiles: {enabled: false}, signKeySecret: sign, trustedWriter: " + signer + "}"
)

// Helm returns the path of helm, and fetches it first if necessary.
func Helm(t testing.TB) string {
	t.Helper()
	dir, err := binaries.Ensure(t.Context(), t.Output(), binaries.Helm)
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "bin", "helm")
}

// Dir returns the folder of the chart.
func Dir(t testing.TB) string {
	t.Helper()
	root, err := binaries.ModuleDir(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(root, "charts", "kubectl-etcd-agent")
}

// Rules returns the alerts as a rule file for Prometheus.
func Rules(t testing.TB, helmArgs ...string) []byte {
	t.Helper()
	manifest := render(t, "", append([]string{"--set=podMonitor.enabled=true,prometheusRule.enabled=true"}, helmArgs...)...)
	rules, err := yaml.JSONToYAML(find[struct{ Spec json.RawMessage }](t, manifest, "PrometheusRule").Spec)
	if err != nil {
		t.Fatal(err)
	}
	return rules
}

// Queries returns the queries of the dashboard's panels, with the variables filled in. Rates are over one minute, and
// need two scrapes.
func Queries(t testing.TB, helmArgs ...string) (queries []string) {
	t.Helper()
	d := dashboardOf(t, helmArgs...)
	variables := []string{"$__rate_interval", "1m"}
	for _, v := range d.Templating.List {
		variables = append(variables, "$"+v.Name, v.Current.Value)
	}
	for _, panel := range d.Panels {
		for _, target := range panel.Targets {
			queries = append(queries, strings.NewReplacer(variables...).Replace(target.Expr))
		}
	}
	if len(queries) == 0 {
		t.Fatal("the dashboard has no queries")
	}
	return queries
}

type dashboard struct {
	UID, Title string
	Panels     []struct{ Targets []struct{ Expr string } }
	Templating struct {
		List []struct {
			Name    string
			Current struct{ Value string }
		}
	}
}

func dashboardOf(t testing.TB, helmArgs ...string) (d dashboard) {
	t.Helper()
	manifest := render(t, "", append([]string{"--set=podMonitor.enabled=true,dashboard.enabled=true"}, helmArgs...)...)
	for _, file := range find[corev1.ConfigMap](t, manifest, "ConfigMap").Data {
		if err := json.Unmarshal([]byte(file), &d); err != nil {
			t.Fatal(err)
		}
	}
	return d
}

// render is template for values that must work.
func render(t testing.TB, values string, helmArgs ...string) []byte {
	t.Helper()
	manifest, err := template(t, values, helmArgs...)
	if err != nil {
		t.Fatal(err)
	}
	return manifest
}

// template runs helm template with the required values, and then those in the YAML of values.
func template(t testing.TB, values string, helmArgs ...string) ([]byte, error) {
	t.Helper()
	args := []string{"template", release, Dir(t), "--namespace=kube-system", "--values", write(t, required), "--values", write(t, values)}
	return helm(t, slices.Concat(args, helmArgs)...)
}

// helm runs helm with a home of its own, and without a cluster unless args has --kubeconfig.
func helm(t testing.TB, args ...string) ([]byte, error) {
	t.Helper()
	c := exec.CommandContext(t.Context(), Helm(t), args...)
	c.Env = []string{"HOME=" + t.TempDir(), "KUBECONFIG=" + write(t, "")}
	var stderr bytes.Buffer
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		return out, fmt.Errorf("helm %s: %w: %s", args[0], err, stderr.String())
	}
	return out, nil
}

// write returns the path of a new file with some content. It is not in t.TempDir, which is named after the test: helm
// splits a path at its commas.
func write(t testing.TB, content string) string {
	t.Helper()
	file, err := os.CreateTemp("", "chart-*.yaml")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.Remove(file.Name()) })
	_, err = file.WriteString(content)
	if err := errors.Join(err, file.Close()); err != nil {
		t.Fatal(err)
	}
	return file.Name()
}

// objects returns the objects of a manifest as JSON, by their kind.
func objects(t testing.TB, manifest []byte) map[string]json.RawMessage {
	t.Helper()
	found := map[string]json.RawMessage{}
	for documents := utilyaml.NewYAMLToJSONDecoder(bytes.NewReader(manifest)); ; {
		var object json.RawMessage
		if err := documents.Decode(&object); errors.Is(err, io.EOF) {
			return found
		} else if err != nil {
			t.Fatal(err)
		}
		var meta metav1.TypeMeta
		if err := yaml.Unmarshal(object, &meta); err != nil || found[meta.Kind] != nil {
			t.Fatalf("a second %q, or no object: %v: %s", meta.Kind, err, object)
		}
		if meta.Kind != "" {
			found[meta.Kind] = object
		}
	}
}

// find returns the object of a kind in a manifest.
func find[T any](t testing.TB, manifest []byte, kind string) (object T) {
	t.Helper()
	if err := json.Unmarshal(objects(t, manifest)[kind], &object); err != nil {
		t.Fatalf("read the %s: %v in:\n%s", kind, err, manifest)
	}
	return object
}
