package etcdtest_test

import (
	"flag"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

func TestShortStartsNoEtcd(t *testing.T) {
	before := strconv.FormatBool(testing.Short())
	if err := flag.Set("test.short", "true"); err != nil {
		t.Fatal(err)
	}
	defer flag.Set("test.short", before) //nolint:errcheck // it was valid
	for name, start := range map[string]func(*testing.T){
		"Start":       func(t *testing.T) { etcdtest.Start(t, 1, etcdtest.Options{}) },
		"StartServer": func(t *testing.T) { etcdtest.StartServer(t) },
	} {
		t.Run(name, func(t *testing.T) {
			start(t)
			t.Error("the test was not skipped")
		})
	}
	if server, err := etcdtest.Embed(etcdtest.Config(t.TempDir())); err == nil {
		server.Close()
		t.Error("Embed has started an etcd")
	}
}

// -short has two meanings. Most tests are skipped, but journeys and the sweep of nodes run with fewer cases.
func TestShortReachesTheRightTests(t *testing.T) {
	var (
		embeds   = regexp.MustCompile(`\b(embed\.StartEtcd|etcdmain\.Main|etcdserver\.NewServer)\(`)
		mayEmbed = []string{"pkg/etcd/etcdtest/server.go", "test/demo/cluster.go"} // the demo's tests call needs.Etcd
		skips    = regexp.MustCompile(`\b(etcdtest\.Start\w*|StartEtcds?|needs\.(Etcd|Time)|controlplane\.\w+|newWorld)\(`)
		runs     = regexp.MustCompile(`^test/(e2e|sweep)/[^/]*_test\.go$`)
	)
	module, journeys := os.DirFS("../../.."), 0
	check := func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") {
			return err
		}
		text, err := fs.ReadFile(module, name)
		if embeds.Match(text) != slices.Contains(mayEmbed, name) {
			t.Errorf("%s: only %q start an etcd: use etcdtest", name, mayEmbed)
		}
		if runs.MatchString(name) {
			journeys++
			if call := skips.Find(text); call != nil {
				t.Errorf("%s runs with -short, so %s) would skip it", name, call)
			}
		}
		return err
	}
	for _, dir := range []string{"cmd", "pkg", "test"} {
		if err := fs.WalkDir(module, dir, check); err != nil {
			t.Fatal(err)
		}
	}
	if journeys == 0 {
		t.Error("the journeys are not found")
	}
}
