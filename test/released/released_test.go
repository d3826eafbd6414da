//go:build older && linux

// Package released gives the programs of released commits what today's code writes. It builds them from the git history.
package released

import (
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// programOf builds the program of a commit.
func programOf(t *testing.T, commit string) string {
	t.Helper()
	if err := exec.CommandContext(t.Context(), "git", "cat-file", "-e", commit).Run(); err != nil {
		t.Skipf("this checkout lacks the commit %s, so it was NOT tested: %v", commit, err)
	}
	dir := t.TempDir()
	const script = `git -C ../.. archive "$1" | tar -x -C "$2" && go build -C "$2" -trimpath -buildvcs=false -o program ./cmd/kubectl-etcd`
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", script, "sh", commit, dir).CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", commit, err, out)
	}
	return filepath.Join(dir, "program")
}

// The releases read and prune an archive with node files, and leave those as they are.
func TestReleasesLeaveNodeFiles(t *testing.T) {
	// Of an expired timeline, 3f9c6bb keeps the last day.
	for commit, basesLeft := range map[string]int{"3f9c6bb": 2, "55795600": 0, "0caee533": 0, "HEAD": 0} {
		t.Run(commit, func(t *testing.T) {
			program, dir := programOf(t, commit), t.TempDir()
			run := func(line string) {
				t.Helper()
				cmd := exec.CommandContext(t.Context(), program, strings.Fields(line)...)
				cmd.Dir, cmd.Env = dir, []string{"HOME=" + dir, "KUBECONFIG=" + filepath.Join(dir, "none")}
				out, err := cmd.CombinedOutput()
				if t.Logf("%s\n%s", line, out); err != nil {
					t.Fatal(err)
				}
			}
			must(t, os.CopyFS(dir, os.DirFS("../promises/testdata/3f9c6bb/archives")))
			archiveWithFiles(t, filepath.Join(dir, "encrypted"))
			retired := map[string]string{"HEAD": " --late-after never"}[commit] // the releases call no backup late
			run("backups --archive encrypted" + retired)
			run("verify --deep --archive encrypted --identity archive-key.txt" + retired)
			run("export --latest -f snapshot.db --archive encrypted --identity archive-key.txt")

			aged := filepath.Join(dir, "aged")
			expired, all := addTimelines(t, archiveWithFiles(t, aged), aged), filepath.Join(aged, "test/main")
			before := filesBelow(t, filepath.Join(all, "nodes"))
			run("prune --archive aged --keep-last 1 --yes")
			bases, _ := filepath.Glob(filepath.Join(all, expired, "*.info"))
			if left := filesBelow(t, filepath.Join(all, expired)); len(bases) != basesLeft || basesLeft == 0 && len(left) > 0 {
				t.Errorf("the expired timeline has %d bases and %d objects", len(bases), len(left))
			}
			if after := filesBelow(t, filepath.Join(all, "nodes")); len(before) != 2 || !maps.Equal(before, after) {
				t.Errorf("%d objects of nodes became %d, or have changed", len(before), len(after))
			}
		})
	}
}

// archiveWithFiles adds two versions of a node's files, both a year old, to the archive in a folder.
func archiveWithFiles(t *testing.T, folder string) *store.Archive {
	t.Helper()
	bucket, err := store.OpenBucket(t.Context(), folder, true)
	must(t, err)
	t.Cleanup(func() { _ = bucket.Close() })
	a, err := store.NewArchive(bucket, store.ArchiveID{Name: "test", Etcd: "main"}, store.Keys{})
	must(t, err)
	key, err := age.GenerateX25519Identity()
	must(t, err)
	w, then := &nodefiles.Writer{Archive: a, Recipients: []age.Recipient{key.Recipient()}}, time.Now().AddDate(-1, 0, 0)
	for version := range byte(2) {
		stored, _, err := w.Put(t.Context(), &nodefiles.Set{Node: "node0", Time: then, Files: []nodefiles.File{{Path: "/etc/kubernetes/pki/ca.key", Data: []byte{version}}}})
		must(t, err)
		must(t, os.Chtimes(filepath.Join(folder, "test/main", stored.String()), then, then))
	}
	return a
}

// addTimelines adds two timelines, each with the bases of five days, and returns the older.
func addTimelines(t *testing.T, a *store.Archive, folder string) string {
	t.Helper()
	var timeline store.Timeline
	for day := range 10 {
		at := time.Now().UTC().AddDate(0, 0, day-10)
		if day%5 == 0 {
			timeline = store.Timeline{
				ID: store.NewTimelineID(at, 1), Opened: at, Reason: []store.Reason{store.First, store.Gap}[day/5],
				Parent: timeline.ID, After: segment.Revision(day), Identity: store.Identity{Cluster: "1"},
			}
			must(t, a.OpenTimeline(t.Context(), timeline))
		}
		mark := store.Mark{Revision: segment.Revision(day + 1), Time: at, Writer: 1}
		size, sum, err := a.PutBase(t.Context(), timeline.ID, mark, func(w io.Writer) error { _, err := fmt.Fprint(w, day); return err })
		must(t, err)
		must(t, a.CommitBase(t.Context(), timeline.ID, mark, store.Info{Last: mark.Revision, Floor: mark.Revision, Identity: timeline.Identity, StoredSize: size, StoredSHA256: sum}))
		for name := range filesBelow(t, filepath.Join(folder, "test/main", string(timeline.ID))) {
			if info, err := os.Stat(name); err == nil && time.Since(info.ModTime()) < 12*time.Hour {
				must(t, os.Chtimes(name, at, at))
			}
		}
	}
	return string(timeline.Parent)
}

// filesBelow returns the contents of a folder's files by path; none if it doesn't exist.
func filesBelow(t *testing.T, folder string) map[string]string {
	t.Helper()
	files := map[string]string{}
	must(t, filepath.WalkDir(folder, func(name string, entry fs.DirEntry, _ error) error {
		if entry == nil || entry.IsDir() {
			return nil
		}
		content, err := os.ReadFile(name)
		files[name] = string(content)
		return err
	}))
	return files
}
