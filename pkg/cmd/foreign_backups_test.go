package cmd

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

// ends runs a command line, checks its exit code and some texts in its output, and returns that.
func ends(t *testing.T, code int, args []string, says ...string) string {
	t.Helper()
	got, stdout, stderr := runIn(t, nil, args...)
	output := stdout + stderr
	if got != code || slices.ContainsFunc(says, func(text string) bool { return !strings.Contains(output, text) }) {
		t.Errorf("%q: code %d, want %d and %q\n%s", args, got, code, says, output)
	}
	return output
}

// hinted returns the arguments of the last command in an output.
func hinted(output string) []string {
	line, _, _ := strings.Cut(output[max(0, strings.LastIndex(output, "kubectl etcd ")):], "\n")
	return shellWords(line)[2:]
}

// namedFile is a file of another tool.
type namedFile struct {
	name    string
	content []byte
}

// folderWith writes files, each an hour after the one before.
func folderWith(t *testing.T, files ...namedFile) string {
	t.Helper()
	dir := t.TempDir()
	for i, f := range files {
		path, written := filepath.Join(dir, f.name), time.Now().Add(time.Duration(i-len(files))*time.Hour)
		if err := os.WriteFile(path, f.content, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, written, written); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestSnapshotsAreFoundByTheirContent(t *testing.T) {
	site, server := startFileSite(t), s3.StartFake(t)
	server.Login(t)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	text, _ := site.backUp(t, nil, "-f", "-")
	var p packer
	encrypt := func(content []byte) []byte {
		return p.through(content, func(w io.Writer) (io.WriteCloser, error) { return age.Encrypt(w, site.identity.Recipient()) })
	}
	plain, log, noise := []byte(text), []byte("saved\n"), make([]byte, 3<<20)
	if _, err := rand.Read(noise); err != nil {
		t.Fatal(err)
	}
	// Each is newer than the snapshots, and is named like one.
	others := []namedFile{{"etcd-certs.tar.gz", p.gzip(p.tar(log))}, {"etcd-failed.db", log}, {"etcd.db.part", plain}, {"etcd-keys.age", encrypt(log)}}
	for tool, form := range map[string]struct {
		older, newest string
		content       []byte
	}{
		"talos":   {"home-2026-01-03T03:15:02Z.snap.zst.age", "home-2026-01-04T03:15:02Z.snap.zst.age", encrypt(p.gzip(plain))},
		"rke":     {"2026-01-03T15:22:30Z_etcd.zip", "2026-01-04T15:22:30Z_etcd.zip", p.zip(noise, plain)},
		"k3s":     {"pre-upgrade-node0-1767000000", "pre-upgrade-node0-1767090000", plain},
		"script":  {"monday", "tuesday", p.gzip(p.tar(log, plain))},
		"no-name": {"monday.age", "tuesday.age", encrypt(plain)},
	} {
		files := slices.Concat([]namedFile{{form.older, form.content}, {form.newest, form.content}}, others)
		bucket, err := store.OpenBucket(t.Context(), server.URL(tool), false)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			if err := bucket.WriteAll(t.Context(), f.name, f.content, nil); err != nil {
				t.Fatal(err)
			}
		}
		if err := bucket.Close(); err != nil || p.err != nil {
			t.Fatal(err, p.err)
		}
		for _, place := range []string{folderWith(t, files...), server.URL(tool)} {
			for _, args := range [][]string{{"verify"}, {"restore", "--latest", "--dry-run", "--out-dir", filepath.Join(t.TempDir(), "out")}} {
				output := ends(t, cli.ExitError, append(args, place, "--identity", site.keyFile), "/"+form.newest, "3 files without a snapshot")
				ends(t, cli.ExitOK, hinted(output), form.newest)
			}
		}
	}
}

func TestFilesThatCannotBeLookedIntoAreNoBackups(t *testing.T) {
	site := startFileSite(t)
	plain, _ := site.backUp(t, nil, "-f", "-")
	encrypted, _ := site.backUp(t, nil, "-f", "-", "--recipient", site.identity.Recipient().String())
	unnamed := namedFile{"dump.age", []byte(encrypted)}
	ends(t, cli.ExitError, []string{"backups", folderWith(t, unnamed)}, "1 file that can't be looked into", "dump.age --identity FILE")
	ends(t, cli.ExitError, []string{"backups", folderWith(t, namedFile{"etcd.db", []byte("Error: timeout\n")})}, "there is no archive")

	dir := folderWith(t, namedFile{"a", []byte(plain)}, namedFile{"home.snap.age", []byte(encrypted)}, unnamed, namedFile{"notes", []byte("x")})
	beside := []string{"home.snap.age", `not listed: 1 file without a snapshot ("notes")`, `1 file that can't be looked into ("dump.age")`}
	ends(t, cli.ExitOK, []string{"backups", dir, "--late-after", "never"}, beside...)
	t.Chdir(dir)
	ends(t, cli.ExitUsage, []string{"restore"}, append(beside, "whole", "--from-file home.snap.age")...)
}

func TestAFolderStandsOnlyForItsOnlySnapshot(t *testing.T) {
	t.Parallel()
	plain, _ := startFileSite(t).backUp(t, nil, "-f", "-")
	packed := namedFile{"newer", new(packer).gzip([]byte(plain))}
	verify := func(files ...namedFile) []string {
		return []string{"verify", folderWith(t, files...), "--scratch-dir", t.TempDir()}
	}
	ends(t, cli.ExitOK, verify(packed, namedFile{"etcd.log", []byte("saved")}), "complete snapshot")
	ends(t, cli.ExitError, verify(namedFile{"older.db", []byte(plain)}, packed), "/newer")
	ends(t, cli.ExitError, verify(packed, namedFile{"newest.db", nil}), `("newest.db")`)
	sealed := namedFile{"newest", []byte("age-encryption.org/v1\n")}
	ends(t, cli.ExitError, verify(packed, sealed), `can't be looked into ("newest")`)
	ends(t, cli.ExitOK, verify(namedFile{"snapshot.db", []byte(plain)}, sealed), "complete snapshot")
}

func TestHintsOfVerifyNameTheArchiveOnce(t *testing.T) {
	t.Parallel()
	archive := t.TempDir()
	startFileSite(t).backUp(t, nil, "--archive", archive, "--archive-name", "a", "--no-encryption", "--scratch-dir", t.TempDir())
	for _, args := range [][]string{{t.TempDir()}, {archive, "--timeline", "20200101T000000Z-00000000"}} {
		_, _, stderr := runIn(t, nil, append([]string{"verify"}, args...)...)
		if strings.Count(stderr, "--archive ") != 1 || !strings.Contains(stderr, "--archive "+args[0]) {
			t.Errorf("%q:\n%s", args, stderr)
		}
	}
}

func TestWhatIsNotRecognisedIsNotKubeadms(t *testing.T) {
	t.Parallel()
	site := startFileSite(t)
	site.setCluster(t, ownUID)
	zipped := func() string {
		plain, _ := site.backUp(t, nil, "-f", "-")
		return writeTemp(t, new(packer).zip([]byte(plain), []byte("{}")))
	}
	out := func() string { return filepath.Join(t.TempDir(), "out") }
	file, archive := zipped(), t.TempDir()
	site.backUp(t, nil, "--archive", archive, "--archive-name", "a", "--no-encryption", "--scratch-dir", t.TempDir())
	for _, output := range []string{
		ends(t, cli.ExitOK, []string{"verify", file, "--scratch-dir", t.TempDir()}, "no sign of kubeadm"),
		ends(t, cli.ExitOK, []string{"verify", archive, "--deep", "--scratch-dir", t.TempDir()}, "no sign of kubeadm"),
		ends(t, cli.ExitOK, []string{"restore", file, "--out-dir", out()}, "distribution is not known", "--bump-revision"),
		ends(t, cli.ExitOK, []string{"restore", archive, "--latest", "--out-dir", out(), "-o", "wide"}, "distribution is not known", "to start "),
		ends(t, cli.ExitOK, []string{"restore", file, "--out-dir", out(), "-o", "json"}, `"unknownDistribution": true`),
		ends(t, cli.ExitGivenUp, []string{"recover", file, "--rebuild", "--ssh", "127.0.0.1"}, "no sign of kubeadm"),
	} {
		if strings.Contains(output, "etc/kubernetes") || strings.Contains(output, "etcd recover") {
			t.Errorf("it has kubeadm's steps:\n%s", output)
		}
	}

	etcdtest.Put(t, site.Open(0).Raw(), "/registry/configmaps/kube-system/kubeadm-config", "k8s:enc:aescbc:v1:key:x")
	file = zipped()
	ends(t, cli.ExitOK, []string{"verify", file, "--scratch-dir", t.TempDir()}, "kubeadm-flags.env")
	ends(t, cli.ExitOK, []string{"restore", file, "--out-dir", out()}, "kubectl etcd recover")
}

func TestAWrongChecksumIsReadOnlyOnRequest(t *testing.T) {
	site := startFileSite(t)
	plain, _ := site.backUp(t, nil, "-f", "-")
	changed := bytes.ReplaceAll([]byte(plain), []byte(plainSecret), []byte(strings.ToUpper(plainSecret)))
	for _, content := range [][]byte{changed, new(packer).gzip(changed)} {
		file := writeTemp(t, content)
		for name, args := range site.snapshotReaders(t, file) {
			if name != "recover" { // it looks for its nodes first
				ends(t, cli.ExitDamaged, append([]string{name}, args...), "use another snapshot", "--overrule wrong-checksum")
			}
		}
		t.Chdir(t.TempDir())
		ends(t, cli.ExitDamaged, []string{"restore", file, "--overrule", "no-checksum"})
		ends(t, cli.ExitOK, hinted(ends(t, cli.ExitDamaged, []string{"restore", file})), "has a wrong sha256, and is read anyway", "1 data directory")
		ends(t, cli.ExitOK, hinted(ends(t, cli.ExitDamaged, []string{"top", file})), "has a wrong sha256")
		ends(t, cli.ExitOK, []string{"top", "unchecked.db"}, "configmaps")
	}

	broken := []byte(plain)
	clear(broken[2*os.Getpagesize() : len(broken)-32]) // all but the meta pages
	file := writeTemp(t, broken)
	if output := ends(t, cli.ExitDamaged, []string{"restore", file, "--out-dir", "other"}); strings.Contains(output, "wrong-checksum") {
		t.Errorf("it offers a way that doesn't work:\n%s", output)
	}
	ends(t, cli.ExitDamaged, []string{"restore", file, "--out-dir", "other", "--overrule", "wrong-checksum"})
}

// One day of incremental snapshots lies after the newest full one. The copy has not kept the files' times.
func TestIncrementalSnapshotsOfGardenerAreNamed(t *testing.T) {
	site, server := startFileSite(t), s3.StartFake(t)
	server.Login(t)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	plain, _ := site.backUp(t, nil, "-f", "-")
	const full, newest = "Full-00000000-00000100-1767090000", "Incr-00000388-00000388-1767176400.gz"
	changes := new(packer).gzip([]byte("[]"))
	files := []namedFile{
		{full, []byte(plain)}, {"Incr-00000051-00000100-1767080000.gz", changes}, {"Full-00000000-00000050-1767000000", []byte(plain)},
	}
	for i := 1; i <= 288; i++ {
		files = append(files, namedFile{fmt.Sprintf("Incr-%08d-%08[1]d-%d.gz", 100+i, 1767090000+300*i), changes})
	}
	dir := folderWith(t, files...)
	if err := os.CopyFS(filepath.Join(server.Dir, server.Bucket, "v2"), os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	const unapplied = "288 incremental snapshots of etcd-backup-restore are not applied (the newest is " + newest
	for _, place := range []string{dir, server.URL("v2")} {
		output := ends(t, cli.ExitError, []string{"restore", place, "--latest", "--out-dir", filepath.Join(t.TempDir(), "out")},
			"/"+full, "289 files with changes that only etcd-backup-restore can apply")
		ends(t, cli.ExitOK, hinted(output), unapplied)
	}
	readers := site.snapshotReaders(t, filepath.Join(dir, full))
	for _, name := range []string{"verify", "export", "at"} {
		ends(t, cli.ExitOK, append([]string{name}, readers[name]...), unapplied)
	}
	ends(t, cli.ExitError, []string{"verify", folderWith(t, files[0], files[3])}, "/"+full, "1 file with changes")
	if output := ends(t, cli.ExitOK, []string{"verify", filepath.Join(folderWith(t, files[:2]...), full)}); strings.Contains(output, "incremental") {
		t.Errorf("it names changes that the snapshot has:\n%s", output)
	}
}

func TestNightlyJobsOfSeveralNodesAreLedToKeepDaily(t *testing.T) {
	site := startFileSite(t)
	site.setCluster(t, ownUID)
	archive := []string{"--archive", t.TempDir(), "--archive-name", "a", "--no-encryption", "--scratch-dir", t.TempDir()}
	for _, place := range [][]string{nil, archive} {
		t.Chdir(t.TempDir())
		var said strings.Builder
		for night := range 8 {
			for node := range 2 {
				etcdtest.Put(t, site.Open(0).Raw(), "/night", rand.Text())
				ahead := time.Duration(night)*25*time.Hour + time.Duration(node)*time.Minute
				ctx := deadline.ShiftClock(t.Context(), ahead)
				s, out, errOut := clitest.NewSession(nil)
				if code := s.Execute(ctx, newRootCommand(s), slices.Concat([]string{"backup", "--keep-last", "4"}, place, site.reach)); code != 0 {
					t.Fatal(out, errOut)
				}
				said.WriteString(out.String())
			}
		}
		if !strings.Contains(said.String(), "note: --keep-last keeps only 2 runs") {
			t.Errorf("with %q:\n%s", place, said.String())
		}
	}
}

func TestRestoreAndExportNameAStateByItsTime(t *testing.T) {
	site := fileSite{Cluster: etcdtest.Start(t, 1, etcdtest.Options{Plain: true})}
	site.reach = []string{"--endpoints", site.Members[0].ClientURL}
	t.Chdir(t.TempDir())
	now := time.Now()
	for _, later := range []time.Duration{-4 * time.Minute, -2 * time.Minute, 0} {
		etcdtest.Put(t, site.Open(0).Raw(), "/registry/leases/kube-system/kube-controller-manager", clitest.LeaseOf(t, now.Add(later)))
	}
	site.backUp(t, nil, "-f", "s.db")
	site.backUp(t, nil, "--archive", "nas", "--archive-name", "a", "--no-encryption", "--scratch-dir", t.TempDir())
	at := now.Add(-time.Minute).UTC().Format(time.RFC3339)
	for _, from := range []string{"--archive nas --latest", "--from-file s.db --at " + at} {
		for _, line := range []string{"restore --dry-run --out-dir", "restore --out-dir", "export -f"} {
			args := func() []string { return strings.Fields(line + " " + rand.Text() + " " + from) }
			if output := ends(t, cli.ExitOK, args(), " 20"); strings.Contains(output, " revision ") {
				t.Errorf("%s %s names a revision:\n%s", line, from, output)
			}
			ends(t, cli.ExitOK, append(args(), "-o", "wide"), " revision ")
		}
	}
	ends(t, cli.ExitOK, strings.Fields("export --from-file s.db -f whole.db"), "snapshot of its last state")
}
