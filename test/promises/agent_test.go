package promises

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/client-go/util/cert"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// fromAgent are the flags that read the archive of a release's agent.
const fromAgent = " --archive indexed --identity archive-key.txt --trusted-writer writer.pub"

func TestReleasedAgentArchive(t *testing.T) {
	// The recorded node files have no real keys, so verify finds that they can't rebuild a cluster.
	for release, verifyCode := range map[string]int{"55795600": 0, "0caee533": 3, "14088875": 3, "37285e92": 3} {
		t.Run(release, func(t *testing.T) {
			enterArchives(t, release)
			checkContains(t, run(t, "backups --late-after never -o json --archive indexed"), read(t, "indexed.json"))
			v := decode[timelines](t, runWithCode(t, verifyCode, "verify --late-after never --deep -o json"+fromAgent))[0].Items
			if len(v) != 1 || !v[0].Deep || !v[0].Origin.Proven {
				t.Errorf("verify says %+v", v)
			}
			for _, want := range decode[state](t, read(t, "states.jsonl")) {
				revision := strconv.FormatInt(want.Revision, 10)
				run(t, "export -f "+revision+".db --to-revision "+revision+fromAgent)
				checkDatabase(t, revision+".db", want)
			}
		})
	}
}

// A reader ignores an index that it can't read, so only the segments that it skips show that it has read this one.
func TestReleasedIndex(t *testing.T) {
	for _, release := range []string{"55795600", "0caee533", "14088875", "37285e92"} {
		t.Run(release, func(t *testing.T) {
			enterArchives(t, release)
			archive, contents := openArchive(t, "indexed", agentKeys(t))
			for name, want := range map[string][]int{"settings": {4, 6}, "prices": {5, 7}, "other": nil} {
				var got []int
				for _, s := range archive.MayChange(t.Context(), contents.Timeline, contents.Segments, "/registry/configmaps/shop/"+name) {
					got = append(got, int(s.First))
				}
				if !slices.Equal(got, want) {
					t.Errorf("%s may change in the segments %v, want %v", name, got, want)
				}
			}
		})
	}
}

// Only the editions have the deep verification, and the second range of pruned revisions.
func TestReleasedEditions(t *testing.T) {
	enterArchives(t, "0caee533")
	archive, contents := openArchive(t, "indexed", store.Keys{})
	if v, err := archive.LastVerified(t.Context(), contents.Timeline.ID); err != nil || v == nil || !v.Deep || v.Last != 7 {
		t.Errorf("the last verification is %+v: %v", v, err)
	}
	_, contents = openArchive(t, "pruned", store.Keys{})
	if holes := contents.Pruned; len(holes) != 2 || holes[1].First != 31 || holes[1].Last != 40 || holes[1].At.IsZero() {
		t.Errorf("the pruned revisions are %+v", holes)
	}
	checkContains(t, run(t, "backups --late-after never -o json --archive pruned"), read(t, "pruned.json"))
}

func TestReleasedNodeFiles(t *testing.T) {
	for _, release := range []string{"0caee533", "14088875", "37285e92"} {
		t.Run(release, func(t *testing.T) { checkNodeFiles(t, release) })
	}
}

func checkNodeFiles(t *testing.T, release string) {
	enterArchives(t, release)
	type exported struct {
		Node    string
		LeftOut []nodefiles.Omission
	}
	got := decode[exported](t, run(t, "export -o json --node-files-out files.tar"+fromAgent))[0]
	if want := (exported{"node0", []nodefiles.Omission{{Path: "/srv/k8s/audit.yaml", Why: nodefiles.Missing}}}); !cmp.Equal(got, want) {
		t.Errorf("export says %+v, want %+v", got, want)
	}
	var files []nodefiles.File
	for entries := tar.NewReader(bytes.NewReader(read(t, "files.tar"))); ; {
		header, err := entries.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		data, unread := io.ReadAll(entries)
		if err := errors.Join(err, unread); err != nil {
			t.Fatal(err)
		}
		if header.Typeflag == tar.TypeReg {
			files = append(files, nodefiles.File{Path: "/" + header.Name, Mode: header.FileInfo().Mode(), Data: data})
		}
	}
	if diff := cmp.Diff(decode[[]nodefiles.File](t, read(t, "node-files.json"))[0], files); diff != "" {
		t.Errorf("(-on the node +exported)\n%s", diff)
	}
}

// The key file alone leads to its newest archive. The other tests show that its key opens that.
func TestReleasedKeyFile(t *testing.T) {
	for _, release := range []string{"0caee533", "14088875", "37285e92"} {
		t.Run(release, func(t *testing.T) { checkKeyFile(t, release) })
	}
}

func checkKeyFile(t *testing.T, release string) {
	enterArchives(t, release)
	noted := store.KeyFileArchives(read(t, "archive-key.txt"))
	if len(noted) != 2 {
		t.Fatalf("the key file names %+v", noted)
	}
	if authorities, err := cert.ParseCertsPEM(noted[1].CA); err != nil || len(authorities) != 1 || authorities[0].Subject.CommonName != "store CA" {
		t.Errorf("the store's CA is %q: %v", noted[1].CA, err)
	}
	id, cluster := store.ArchiveID{Name: "test", Etcd: "main"}, "00000000-0000-4000-8000-000000000001"
	want := []store.KeyFileArchive{
		{Location: "/mnt/backups", ID: id, Cluster: cluster},
		{Location: "https://s3.example.com/backups/etcd", ID: id, Cluster: cluster, CA: noted[1].CA},
	}
	if release == "37285e92" { // the first that names the writer
		want[0].Writer = string(read(t, "writer.pub"))
		want[1].Writer = want[0].Writer
	}
	if diff := cmp.Diff(want, noted); diff != "" {
		t.Errorf("(-written +read)\n%s", diff)
	}
	// Every location is listed, so a copy names the folder that has the archive here.
	indexed, err := filepath.Abs("indexed")
	if err != nil {
		t.Fatal(err)
	}
	moved := filepath.Join(t.TempDir(), "archive-key.txt")
	text := strings.NewReplacer(want[0].Location, indexed, want[1].Location, indexed).Replace(string(read(t, "archive-key.txt")))
	if err := os.WriteFile(moved, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	found, err := source.FindArchive(t.Context(), source.Spec{Archive: source.Archive{Identities: []string{moved}}})
	if err != nil || found.Location != indexed || found.Name != id.Name || found.Etcd != id.Etcd {
		t.Errorf("it finds %s/%s in %s: %v", found.Name, found.Etcd, found.Location, err)
	}
}

func TestReleasedEncryptedSnapshot(t *testing.T) {
	for _, release := range []string{"14088875", "37285e92"} {
		t.Run(release, func(t *testing.T) { checkEncryptedSnapshot(t, release) })
	}
}

func checkEncryptedSnapshot(t *testing.T, release string) {
	enterArchives(t, release)
	if uid := backup.ClusterOfAgeFile(bytes.NewReader(read(t, "snapshot.db.age"))); uid != "00000000-0000-4000-8000-000000000001" {
		t.Errorf("the header names the cluster %q", uid)
	}
	run(t, "restore snapshot.db.age --identity archive-key.txt --out-dir restored")
	databases, err := filepath.Glob("restored/*/member/snap/db")
	if err != nil || len(databases) != 1 {
		t.Fatalf("the databases are %v: %v", databases, err)
	}
	states := decode[state](t, read(t, "states.jsonl"))
	checkDatabase(t, databases[0], states[len(states)-1])
}

func agentKeys(t *testing.T) store.Keys {
	t.Helper()
	identities, unread := store.ReadIdentities([]string{"archive-key.txt"}, nil)
	trusted, err := store.ParseWriters([]string{"writer.pub"})
	if err := errors.Join(unread, err); err != nil {
		t.Fatal(err)
	}
	return store.Keys{Identities: identities, Trusted: trusted}
}

// openArchive returns the archive in a folder, and the contents of its only timeline.
func openArchive(t *testing.T, folder string, keys store.Keys) (*store.Archive, *store.Contents) {
	t.Helper()
	bucket, err := store.OpenBucket(t.Context(), folder, false)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bucket.Close() })
	archive, err := store.NewArchive(bucket, store.ArchiveID{Name: "test", Etcd: "main"}, keys)
	if err != nil {
		t.Fatal(err)
	}
	all, err := archive.Timelines(t.Context())
	if err != nil || len(all) != 1 {
		t.Fatalf("the timelines are %v: %v", all, err)
	}
	contents, err := archive.Contents(t.Context(), all[0])
	if err != nil {
		t.Fatal(err)
	}
	return archive, contents
}
