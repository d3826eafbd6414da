package recover

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
	"github.com/kubectl-etcd/kubectl-etcd/test/stored"
)

// After a power cut, a database lacks the last writes, and its log has them.
func TestTheLogCountsAgainstAnArchive(t *testing.T) {
	for logged, want := range map[int64]sourceKind{0: archiveState, 4: archiveState, 5: nodeData} {
		nodes := twoNodes(50, 40)
		nodes[0].Logged = logged
		if got, err := chooseData(nodes, archiveOnly, archiveAt(10, 55)); got != want || err != nil {
			t.Errorf("with %d writes in the log: %v, want %v: %v", logged, got, want, err)
		}
	}
}

func TestPlanningCompare(t *testing.T) {
	needs.Unix(t, "the owners of folders")
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	lost := time.Now().Add(-time.Hour) // the survivor has revision 20
	write := func(dir, cluster string, revision int64, after time.Duration) string {
		keys := store.Keys{Recipients: []age.Recipient{key.Recipient()}}
		return stored.Archive{Name: cluster, Cluster: cluster, Revision: revision, Time: lost.Add(after), Keys: keys}.Write(t, dir)
	}
	older, newer, newest := write(t.TempDir(), "prod", 20, 0), write(t.TempDir(), "prod", 30, time.Minute), write(t.TempDir(), "prod", 40, time.Minute)
	foreign, earlier := write(t.TempDir(), "test", 900, time.Minute), write(t.TempDir(), "prod", 900, -time.Hour)
	shared, away := write(write(t.TempDir(), "prod", 30, time.Minute), "test", 900, time.Minute), filepath.Join(t.TempDir(), "unmounted")
	for name, test := range map[string]struct {
		variable, noted, agent string
		noKey, noData, unread  bool
		want                   int64 // the archive's revision, if it is taken
		unused                 string
	}{
		"no archive":                      {},
		"an older one needs no key":       {variable: older, noKey: true},
		"the variable's":                  {variable: newer, want: 30},
		"the key file's":                  {noted: newer, want: 30},
		"the agent's":                     {agent: newer, want: 30},
		"the newest of three":             {variable: older, noted: newest, agent: newer, want: 40},
		"its key is missing":              {agent: newer, noKey: true, unused: "has newer data, up to revision 30"},
		"it can't be read":                {agent: away, unused: "can't be read"},
		"only one of two can be read":     {agent: away, variable: newer, want: 30, unused: "can't be read"},
		"another cluster's":               {variable: foreign},
		"a location of two clusters":      {variable: shared, want: 30},
		"a restore lowered the revision":  {variable: earlier, unused: "it is not known whether"},
		"no node has data":                {variable: older, noData: true, want: 20},
		"no node knows the cluster":       {variable: shared, noData: true, unused: "which cluster's archive"},
		"the agent can't be decrypted":    {unread: true, unused: "can't decrypt"},
		"the key file stands in for that": {unread: true, noted: older},
	} {
		spec := source.Spec{Archive: source.Archive{Location: test.variable, Default: true}, WritesBack: true, Agent: &source.Agent{}}
		if file := filepath.Join(t.TempDir(), "key"); !test.noKey {
			spec.Archive.Identities = []string{file}
			if err := os.WriteFile(file, []byte(key.String()+"\n# archive: "+test.noted+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		left := survivingData{Member: "a", Revision: 20, Trail: Trail{Cluster: "prod", Time: lost, Unread: test.unread}}
		if test.noData {
			left = survivingData{}
		}
		if test.agent != "" {
			set := agent.DaemonSet(agent.Options{Args: []string{"--archive", test.agent, "--archive-name", "prod", "--archive-etcd", "main"}})
			left.Trail.Writers = []trailWriter{{Template: set.Spec.Template}}
		}
		c := compareArchives(t.Context(), spec, left)
		var got int64
		if c.Newer != nil {
			got = int64(c.Archive.Plan.Revision)
			_ = c.Newer.Close()
		}
		unused := errors.Join(c.Unused...)
		if got != test.want || (unused == nil) != (test.unused == "") {
			t.Errorf("%s: revision %d, want %d: %v", name, got, test.want, unused)
		} else if unused != nil && !strings.Contains(unused.Error(), test.unused) {
			t.Errorf("%s: %v", name, unused)
		}
	}
}
