//go:build tools && unix

package chart

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/prometheus"
)

// A real Prometheus loads the rules and scrapes three healthy agents.
func TestToolDashboardHasData(t *testing.T) {
	t.Parallel()
	var targets []string
	for node := range 3 {
		agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/plain; version=0.0.4")
			for name, value := range healthy(node, h) {
				_, _ = fmt.Fprintf(w, "kubectl_etcd_%s{archive=\"prod/main\"} %g\n", name, value)
			}
		}))
		t.Cleanup(agent.Close)
		targets = append(targets, agent.Listener.Addr().String())
	}
	server := prometheus.Start(t, prometheus.Options{Targets: targets, Rules: Rules(t, "--set=archiveName=prod")})
	queries := Queries(t, "--set=archiveName=prod")
	end := time.Now().Add(time.Minute)
	for _, query := range queries {
		for ; ; time.Sleep(200 * time.Millisecond) {
			samples, err := server.Query(t.Context(), query)
			if samples > 0 {
				break
			}
			if err != nil || time.Now().After(end) {
				t.Fatalf("%s has no data: %v", query, err)
			}
		}
	}
	if firing, err := server.Firing(t.Context()); len(firing) > 0 || err != nil {
		t.Errorf("Firing = %v, %v, want none", firing, err)
	}
}

func TestToolEachArchiveHasItsOwnDashboard(t *testing.T) {
	t.Parallel()
	one, other := dashboardOf(t), dashboardOf(t, "--set=etcd.name=events")
	if one.UID == other.UID || one.Title == other.Title || len(one.UID) > 40 {
		t.Errorf("%q has the UID %q, and %q has %q", one.Title, one.UID, other.Title, other.UID)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// matches returns the first group of each match, sorted, each once.
func matches(pattern, text string) (found []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, match[1])
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// exported returns the names of all metrics, without their prefix. It reads the source, where each name is followed by
// its help text, because no single state of an agent has all of them.
func exported(t *testing.T) []string {
	t.Helper()
	return matches(`[({]"([a-z_]+)", "[A-Z0-9]`, read(t, "../../pkg/agent/daemon/metrics.go")+read(t, "../../pkg/cmd/backup/metrics.go"))
}

func TestToolOnlyRealMetricsAreUsed(t *testing.T) {
	t.Parallel()
	known := exported(t)
	for _, name := range matches(`kubectl_etcd_(\w+)`, string(Rules(t))+read(t, Dir(t)+"/dashboard.json")) {
		if !slices.Contains(known, name) {
			t.Errorf("no agent exports %s", name)
		}
	}
}

func TestToolPageHasEveryMetricAndAlert(t *testing.T) {
	t.Parallel()
	text := read(t, "../../docs/monitoring.md")
	if got, want := matches("(?m)^\\| `kubectl_etcd_(\\w+)` \\|", text), exported(t); !slices.Equal(got, want) {
		t.Errorf("the page has the metrics\n%v, want\n%v", got, want)
	}
	var alerts []string
	for _, r := range parseRules(t, Rules(t)) {
		alerts = append(alerts, r.Alert)
		if link := r.Annotations["runbook_url"]; !strings.HasSuffix(link, "/docs/monitoring.md#"+strings.ToLower(r.Alert)) {
			t.Errorf("%s links to %q", r.Alert, link)
		}
	}
	slices.Sort(alerts)
	if got := matches(`(?m)^### (Etcd\w+)$`, text); !slices.Equal(got, alerts) {
		t.Errorf("the page has the alerts\n%v, want\n%v", got, alerts)
	}
}
