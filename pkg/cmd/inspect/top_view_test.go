package inspect

import (
	"bytes"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/top"
)

// golden compares the default screen with its file.
func golden(t *testing.T, name string, r result) {
	t.Helper()
	clitest.Screen(t, name, func(s *render.Screen) { view(s, fitted(s, r, command.Flags{}), command.Flags{}) })
}

// goldenViews shows an incident. The size of the file is made up, because a real one differs from run to run.
func goldenViews(t *testing.T, name string, c *cluster) {
	t.Helper()
	client, err := etcd.Open(etcd.Endpoint{Name: "a", URL: c.reach()[1]}, etcd.Options{})
	check(t, err)
	defer client.Close()
	m := top.Member{
		Keys: client, Status: etcd.Status{Revision: c.Revision(t), DBSize: 7 << 20, DBSizeInUse: 6 << 20},
		Quota: 8 << 20, Timeout: time.Minute, Progress: func(int64) {},
	}
	by := map[string]top.By{"events": top.ByResource, "huge": top.ByObject, "loop": top.ByClient}[name]
	report, err := top.Live(t.Context(), m, top.Options{By: by, Limit: 6, Prefixes: []string{c.prefix}})
	check(t, err)
	golden(t, "top-"+name, result{"etcd-node1", report})
}

// goldenGrowth shows a period of an archive, as if it was one night.
func goldenGrowth(t *testing.T, dir string, from, to int64) {
	t.Helper()
	spec := source.Spec{Archive: source.Archive{Location: dir}, Scratch: t.TempDir()}
	check(t, source.ReadPeriod(t.Context(), spec, source.AtRevision(from), source.AtRevision(to), func(p *source.Period) error {
		report, err := top.Growth(t.Context(), p, top.Options{By: top.ByResource})
		check(t, err)
		report.Window.Began, report.Window.Ended = clitest.Noon.Add(-12*time.Hour), clitest.Noon
		golden(t, "top-archive", result{"s3://bucket/etcd", report})
		return nil
	}))
}

func TestViewOfPartialHistory(t *testing.T) {
	count := top.Count{Objects: 1_200_000, Bytes: 900 << 20, HistoryBytes: 30 << 20, Writes: 20_000}
	golden(t, "top-partial", result{"etcd-node1", &top.Report{
		Findings: []top.Finding{{Summary: "older history takes about 1 GiB, 52% of the database",
			Remedy: command.Textf("%s", (&top.Report{Window: top.Window{To: 900_000}}).Compact())}},
		Database: &top.Database{Size: 2 << 30, Quota: 2 << 30, Live: 900 << 20, History: 30 << 20, Other: 1100 << 20, Free: 18 << 20},
		Window:   top.Window{From: 880_000, To: 900_000, Unread: 400_000},
		By:       top.ByResource, Total: count,
		Rows: []top.Row{{Group: top.Group{Resource: "clusterephemeralreports.reports.kyverno.io"}, Count: count}},
	}})
}

// newCluster is the report of a cluster that is mostly history, and tiny.
func newCluster() result {
	r := &top.Report{
		Findings: []top.Finding{{
			Summary: "leases take 1.2 MiB, 24% of the database: mostly history of 2100 writes",
			Remedy:  command.Textf("delete the history: %s", command.New(command.Cluster, "compact", "--keep", "1m")),
		}},
		Database: &top.Database{Size: 5 << 20, Quota: 2 << 30, Live: 900 << 10, History: 1500 << 10, Other: 2208 << 10, Free: 512 << 10},
		Window:   top.Window{From: 100, To: 2400, Began: clitest.Noon.Add(-8 * time.Minute), Ended: clitest.Noon},
		By:       top.ByResource,
	}
	for i, name := range strings.Fields("leases pods events clusterroles clusterrolebindings configmaps nodes apiservices flowschemas " +
		"serviceaccounts roles rolebindings daemonsets deployments replicasets") {
		n := int64(i + 1)
		count := top.Count{Objects: 90 / n, Bytes: 270 << 10 / n, HistoryBytes: 950 << 10 / (n * n), Writes: 1400 / (n * n)}
		r.Rows = append(r.Rows, top.Row{Group: top.Group{Resource: name}, Count: count})
		r.Total = top.Count{Objects: r.Total.Objects + count.Objects, Bytes: r.Total.Bytes + count.Bytes,
			HistoryBytes: r.Total.HistoryBytes + count.HistoryBytes, Writes: r.Total.Writes + count.Writes}
	}
	return result{"etcd-node1", r}
}

func TestTopScreens(t *testing.T) {
	r := newCluster()
	golden(t, "top", r)
	r.Database.Quota, r.Database.Full = r.Database.Size, true
	r.Findings[0].Remedy = command.Textf("delete the history: %s", r.Compact())
	golden(t, "top-full", r)
}

func TestNoAdviceWhileThereIsRoom(t *testing.T) {
	for _, test := range []struct {
		database *top.Database
		live     int64
		advises  bool
	}{
		{&top.Database{Size: 5 << 20, Quota: 2 << 30}, 0, false},
		{&top.Database{Size: 3 << 30, Quota: 8 << 30}, 0, false},
		{&top.Database{Size: 4 << 30, Quota: 8 << 30}, 0, true},
		{&top.Database{Size: 5 << 20, Quota: 2 << 30, Full: true}, 0, true},
		{&top.Database{Size: 900 << 20}, 0, false},
		{&top.Database{Size: 1 << 30}, 0, true},
		{nil, 100 << 20, false},
		{nil, 600 << 20, true},
	} {
		r := newCluster()
		r.Database, r.Total.Bytes = test.database, test.live
		var out bytes.Buffer
		screen := render.NewScreen(&out, render.Terminal{})
		view(screen, r, command.Flags{})
		check(t, screen.Flush())
		if strings.Contains(out.String(), "compact --keep") != test.advises || strings.Contains(out.String(), "undelete can't") != test.advises {
			t.Errorf("%+v, %d bytes of live data:\n%s", test.database, test.live, &out)
		}
	}
}

func TestNoRemedyForNothing(t *testing.T) {
	for _, test := range []struct {
		database top.Database
		want     string
	}{
		{top.Database{Size: 1 << 20, Live: 900 << 10}, ""},
		{top.Database{Size: 1 << 30, Live: 1 << 29, History: 1 << 20, Free: 1 << 20}, ""},
		{top.Database{Size: 1 << 30, Quota: 8 << 30, History: 1 << 29, Free: 1 << 29}, ""},
		{top.Database{Size: 1 << 30, Free: 1 << 29}, "kubectl etcd defrag"},
		{top.Database{Size: 1 << 30, History: 1 << 29}, "kubectl etcd compact --until 8"},
		{top.Database{Size: 1 << 30, History: 1 << 29, Full: true}, "kubectl etcd defrag --compact"},
	} {
		var out bytes.Buffer
		screen := render.NewScreen(&out, render.Terminal{})
		screen.Wide = true
		view(screen, result{"a", &top.Report{Database: &test.database, Window: top.Window{From: 1, To: 9}, By: top.ByResource}}, command.Flags{})
		check(t, screen.Flush())
		if got := strings.Join(regexp.MustCompile(`kubectl etcd .*`).FindAllString(out.String(), -1), "; "); got != test.want {
			t.Errorf("%+v: got %q, want %q", test.database, got, test.want)
		}
	}
}
