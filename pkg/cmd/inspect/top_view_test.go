package inspect

import (
	"bytes"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/top"
)

// golden compares a view at 80 columns with its file.
func golden(t *testing.T, name string, r result) {
	t.Helper()
	var out bytes.Buffer
	screen := render.NewScreen(&out, render.Terminal{TTY: true, Width: 80, Unicode: true})
	view(screen, r, command.Flags{})
	check(t, screen.Flush())
	for line := range strings.Lines(out.String()) {
		if ansi.StringWidth(strings.TrimSuffix(line, "\n")) > 80 {
			t.Errorf("%s: too wide: %s", name, line)
		}
	}
	clitest.Golden(t, name+"-80.txt", out.String())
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
	golden(t, name, result{"etcd-node1", report})
}

// goldenGrowth shows a period of an archive, as if it was one night.
func goldenGrowth(t *testing.T, dir string, from, to int64) {
	t.Helper()
	spec := source.Spec{Archive: source.Archive{Location: dir}, Scratch: t.TempDir()}
	check(t, source.ReadPeriod(t.Context(), spec, source.AtRevision(from), source.AtRevision(to), func(p *source.Period) error {
		report, err := top.Growth(t.Context(), p, top.Options{By: top.ByResource})
		check(t, err)
		report.Window.Began, report.Window.Ended = clitest.Noon.Add(-12*time.Hour), clitest.Noon
		golden(t, "archive", result{"s3://bucket/etcd", report})
		return nil
	}))
}

func TestViewOfPartialHistory(t *testing.T) {
	count := top.Count{Objects: 1_200_000, Bytes: 900 << 20, HistoryBytes: 30 << 20, Writes: 20_000}
	golden(t, "partial", result{"etcd-node1", &top.Report{
		Findings: []top.Finding{{Summary: "older history takes about 1 GiB, 52% of the database", Remedy: command.Textf("compact")}},
		Database: &top.Database{Size: 2 << 30, Quota: 2 << 30, Live: 900 << 20, History: 30 << 20, Other: 1100 << 20, Free: 18 << 20},
		Window:   top.Window{From: 880_000, To: 900_000, Unread: 400_000, Unseen: 12},
		By:       top.ByResource, Total: count,
		Rows: []top.Row{{Group: top.Group{Resource: "clusterephemeralreports.reports.kyverno.io"}, Count: count}},
	}})
}

func TestNoRemedyForNothing(t *testing.T) {
	for _, test := range []struct {
		database top.Database
		want     string
	}{
		{top.Database{Size: 1 << 20, Live: 900 << 10}, ""},
		{top.Database{Size: 1 << 30, Live: 1 << 29, History: 1 << 20, Free: 1 << 20}, ""},
		{top.Database{Size: 1 << 30, Free: 1 << 29}, "kubectl etcd defrag"},
		{top.Database{Size: 1 << 30, History: 1 << 29}, "kubectl etcd compact --until 8"},
		{top.Database{Size: 1 << 30, History: 1 << 29, Full: true}, "kubectl etcd defrag --compact"},
	} {
		var out bytes.Buffer
		screen := render.NewScreen(&out, render.Terminal{})
		view(screen, result{"a", &top.Report{Database: &test.database, Window: top.Window{From: 1, To: 9}, By: top.ByResource}}, command.Flags{})
		check(t, screen.Flush())
		if got := strings.Join(regexp.MustCompile(`kubectl etcd .*`).FindAllString(out.String(), -1), "; "); got != test.want {
			t.Errorf("%+v: got %q, want %q", test.database, got, test.want)
		}
	}
}
