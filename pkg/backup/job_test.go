package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

func TestDefaultName(t *testing.T) {
	for cluster, want := range map[string]string{
		"main":           "etcd-main-20260102T120000Z.db",
		"10.0.0.1:2379":  "etcd-10.0.0.1-2379-20260102T120000Z.db",
		`a/b\c*?"<>|`:    "etcd-a-b-c-------20260102T120000Z.db",
		"[fd00::1]:2379": "etcd--fd00--1--2379-20260102T120000Z.db",
	} {
		if got := defaultName(cluster, time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC), ""); got != want {
			t.Errorf("%s: got %s, want %s", cluster, got, want)
		}
	}
}

// With a kubeconfig, the API server shows the UID where etcd can't.
func TestClusterUIDFromTheAPIServer(t *testing.T) {
	for _, test := range []struct {
		fromAPI        string
		id             Identity
		isMain, passes bool
	}{
		{"own", Identity{Fingerprint: "encrypted"}, true, true},
		{"own", Identity{}, false, true},
		{"other", Identity{}, false, false},
		{"", Identity{}, false, false},
		{"", Identity{}, true, false},
		{"own", Identity{KubeSystemUID: "other"}, true, false},
		{"own", Identity{NoNamespace: true}, true, false},
	} {
		expected := Expected{UID: "own", FromAPI: test.fromAPI, IsMain: test.isMain}
		if err := expected.compare(test.id); (err == nil) != test.passes {
			t.Errorf("%+v: %v", test, err)
		}
	}
}

func TestDoubtfulSnapshotReplacesNoOther(t *testing.T) {
	dir, day := t.TempDir(), 0
	j := FileJob{Keep: store.Keep{Last: 2}}
	job := func(doubtful bool, id Identity) (string, *Pruned) {
		day++
		path := filepath.Join(dir, fmt.Sprintf("etcd-main-2026010%dT120000Z-00000000-r%[1]d.db", day))
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		report := &Report{Path: path, Doubtful: doubtful, Contents: &etcd.Contents{Revision: int64(day)}}
		p := j.prune(report, id, nil)
		if _, err := os.Stat(report.Path); err != nil || p.Err != nil {
			t.Fatal(err, p.Err)
		}
		return report.Path, p
	}
	oldest, _ := job(false, Identity{})
	job(false, Identity{})
	for id, doubtful := range map[Identity]bool{{}: true, {ClusterID: 2}: false, {Revision: 99}: false} {
		if path, p := job(doubtful, id); !strings.HasSuffix(path, "-doubtful.db") || len(p.Deleted) > 0 || p.Warnings == nil {
			t.Errorf("%+v: %s, %+v", id, path, p)
		}
	}
	if p := j.prune(&Report{Path: oldest}, Identity{}, ErrNoMember); len(p.Deleted) > 0 || p.Warnings == nil {
		t.Errorf("of an unknown cluster: %+v", p)
	}
	if _, p := job(false, Identity{}); !slices.Equal(p.Deleted, []string{filepath.Base(oldest)}) || len(p.Notes) != 1 {
		t.Errorf("the next good one: %+v, want only the oldest deleted, and a note about the doubtful ones", p)
	}
}
