package restore

import (
	"bufio"
	"context"
	"crypto/ed25519"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/spf13/cobra"
	"golang.org/x/crypto/ssh"

	backupcmd "github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild/fittingtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

// attackedSite is a cluster with a signed archive in a bucket with versions. The archive has a backup, and the files of node0.
type attackedSite struct {
	t             *testing.T
	server        *s3.Server
	versions      *s3.Versions
	etcd          *etcdtest.Server
	cluster       *fittingtest.Cluster
	key           *age.X25519Identity
	signer        ed25519.PrivateKey
	dir, location string
	scratch       string // the writer's
	wiped         bool
}

const (
	planRebuild = "recover --rebuild --ssh new --dry-run --identity DIR/key --archive @"
	oldVersion  = "an old version in the bucket"
)

func newAttackedSite(t *testing.T) *attackedSite {
	t.Setenv("KUBECONFIG", needs.Missing(t))
	s := &attackedSite{t: t, dir: t.TempDir(), scratch: t.TempDir(), etcd: etcdtest.StartServer(t), cluster: fittingtest.New(t)}
	s.server, s.versions = s3.StartVersioned(t, time.Now().Add(-20*time.Hour).Truncate(time.Second))
	s.server.Login(t)
	s.location = s.server.Endpoint + "/" + s.server.Bucket + "/etcd"
	var err error
	s.key, err = age.GenerateX25519Identity()
	s.must(err)
	_, s.signer, err = ed25519.GenerateKey(nil)
	s.must(err)
	block, err := ssh.MarshalPrivateKey(s.signer, "")
	s.must(err)
	s.must(os.WriteFile(filepath.Join(s.dir, "key"), []byte(s.key.String()), 0o600))
	s.must(os.WriteFile(filepath.Join(s.dir, "signer"), pem.EncodeToMemory(block), 0o600))
	s.cluster.Files["manifests/etcd.yaml"] = fittingtest.Manifest("etcd", "3.6.4", "--name=node0", "--data-dir=/var/lib/etcd",
		"--initial-advertise-peer-urls=https://10.0.0.1:2380", "--listen-peer-urls=https://10.0.0.1:2380", "--listen-client-urls=https://127.0.0.1:2379")
	for key, value := range s.cluster.Data {
		s.etcd.Put(t, key, value)
	}
	s.backUp(true)
	s.storeFiles("node0", s.cluster, s.signer)
	return s
}

func (s *attackedSite) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// bareMachine has no objection to any plan.
func bareMachine(context.Context) (*rebuild.Machine, error) {
	answer := func(_ context.Context, _ string, in io.Reader, out io.Writer) error {
		mark, err := bufio.NewReader(in).ReadString(' ')
		if err == nil {
			_, err = fmt.Fprintln(out, mark+"{}")
		}
		return err
	}
	return &rebuild.Machine{Target: node.Target{Name: "new", Shell: answer}, Survey: rebuild.Survey{
		Hostname: "new", Addresses: []rebuild.Address{{Prefix: netip.MustParsePrefix("10.0.0.2/24"), Interface: "eth0", Default: true}},
		Kubeadm: "v1.37.2", Kubelet: "v1.37.2", Sockets: []string{"unix:///run/containerd/containerd.sock"},
	}}, nil
}

// recoverOnBareMachine is [NewRecoverCommand] for --rebuild, without SSH.
func recoverOnBareMachine(s *cli.Session) *cobra.Command {
	o := &recoverOptions{Session: s, source: restoreOptions{Target: cli.NewTarget(s), now: time.Now}}
	c := &cobra.Command{Use: "recover", Args: oneBackup}
	c.RunE = cli.Run(o.complete, func(ctx context.Context) error { return o.rebuildOn(ctx, bareMachine) })
	o.addFlags(c)
	o.source.addSource(c.Flags())
	o.rebuild.add(c.Flags())
	o.addRunFlags(c)
	return c
}

// run returns both outputs of a command at the store's time. @ stands for the location, and DIR for the site's folder.
func (s *attackedSite) run(line string, exit int, says ...string) string {
	s.t.Helper()
	session, out, errOut := clitest.NewSession(nil)
	root := cli.NewRoot(session, recoverOnBareMachine(session), NewExportCommand(session),
		backupcmd.NewBackupCommand(session), backupcmd.NewVerifyCommand(session))
	ctx := deadline.ShiftClock(s.t.Context(), time.Until(s.versions.Pass(0)))
	code := session.Execute(ctx, root, strings.Fields(strings.NewReplacer("@", s.location, "DIR", s.dir).Replace(line)))
	said := errOut.String() + out.String()
	s.t.Logf("$ %s\n%s", line, said)
	if code != exit {
		s.t.Errorf("%s: exit code %d, want %d", line, code, exit)
	}
	for _, text := range says {
		if unwanted, negated := strings.CutPrefix(text, "NOT "); strings.Contains(said, unwanted) == negated {
			s.t.Errorf("%s: want %q", line, text)
		}
	}
	return said
}

// backUp stores a new state a minute later, and returns how a plan in JSON names it.
func (s *attackedSite) backUp(signed bool) string {
	s.t.Helper()
	s.versions.Pass(time.Minute)
	put, err := s.etcd.Client.Put(s.t.Context(), "a", "b")
	s.must(err)
	line := "backup --archive @ --archive-name c --recipient " + s.key.Recipient().String() + " --endpoints http://" + s.etcd.Etcd.Clients[0].Addr().String()
	line += " --scratch-dir " + s.scratch
	if signed {
		line += " --sign-key DIR/signer"
	}
	if s.wiped {
		s.run(line, cli.ExitError, "the backup is stored, but")
	} else {
		s.run(line, 0)
	}
	return fmt.Sprintf(`"revision": %d`, put.Header.Revision)
}

func (s *attackedSite) storeFiles(node string, c *fittingtest.Cluster, signer ed25519.PrivateKey) {
	s.t.Helper()
	bucket, err := store.OpenBucket(s.t.Context(), s.location, true)
	s.must(err)
	a, err := store.NewArchive(bucket, store.ArchiveID{Name: "c", Etcd: "main"}, store.Keys{Signer: signer})
	s.must(err)
	writer := nodefiles.Writer{Archive: a, Recipients: []age.Recipient{s.key.Recipient()}}
	_, _, err = writer.Put(s.t.Context(), c.Set(node, s.versions.Pass(time.Minute)))
	s.must(errors.Join(err, bucket.Close()))
}

// wipe is [s3.Versions.Wipe] two hours later. It returns when that was.
func (s *attackedSite) wipe(content []byte) string {
	at := s.versions.Pass(2 * time.Hour)
	s.versions.Wipe(s.t, s.server.Bucket, content)
	s.wiped = true
	return at.UTC().Format(time.RFC3339)
}

// asOfNow returns the option for the bucket as it is.
func (s *attackedSite) asOfNow() string {
	return "?as-of=" + s.versions.Pass(time.Second).UTC().Format(time.RFC3339)
}

var printedCommand = regexp.MustCompile(`kubectl etcd (.*)`)

// firstCommand returns the first command in an output, which must be a rebuild.
func (s *attackedSite) firstCommand(said string) string {
	s.t.Helper()
	found := printedCommand.FindStringSubmatch(said)
	if found == nil || !strings.Contains(found[1], "--rebuild") {
		s.t.Fatalf("want a rebuild as the next step in:\n%s", said)
	}
	return strings.ReplaceAll(found[1], "'", "")
}

func (s *attackedSite) export(exit int, says ...string) {
	s.t.Helper()
	s.run("export --archive @ --identity DIR/key --node-files-out "+filepath.Join(s.t.TempDir(), "files.tar"), exit, says...)
}

func TestRebuildTakesDeletedNodeFiles(t *testing.T) {
	s := newAttackedSite(t)
	s.run(planRebuild, 0, "those of node0", "NOT "+oldVersion, "they had not reached the archive")

	s.storeFiles("unsigned", s.cluster, nil)
	deleted := s.wipe(nil)
	newest := s.backUp(true)
	s.run(planRebuild, 0, "those of node0", oldVersion+"; deleted or overwritten at "+deleted, "it is not signed")
	s.run(planRebuild+" -o json", 0, newest, `"removed": "`+deleted)
	s.export(cli.ExitError, "the files of node0", oldVersion, "it is not signed")
	s.run("verify @ --deep --late-after never --identity DIR/key --scratch-dir DIR -o json", cli.ExitDamaged, `"possible": false`, `"verdict": "lost"`)

	s.versions.Deny("versions")
	s.run(planRebuild, cli.ExitGivenUp, "may have old versions", "s3:ListBucketVersions", "--node-files FILE")
	s.export(cli.ExitError, "has no node files", "s3:ListBucketVersions")
	s.versions.Deny("versionId")
	s.run(planRebuild, cli.ExitGivenUp, "s3:GetObjectVersion")
	s.versions.Deny()

	s.storeFiles("foreign", fittingtest.New(t), s.signer)
	s.run(planRebuild, 0, "those of node0", oldVersion)

	between := s.asOfNow()
	s.storeFiles("node1", s.cluster, s.signer)
	s.versions.Deny("versions")
	s.run(planRebuild, 0, "those of node1", "NOT "+oldVersion)
	s.export(0, "the files of node1", "NOT "+oldVersion)
	s.versions.Deny()

	s.wipe(nil)
	s.run(planRebuild+between, 0, "those of node0", oldVersion) // the files of node1 were stored later
}

func TestRebuildTakesOverwrittenNodeFiles(t *testing.T) {
	s := newAttackedSite(t)
	s.storeFiles("node1", s.cluster, s.signer)
	bucket, err := store.OpenBucket(t.Context(), s.location, true)
	s.must(err)
	defer func() { s.must(bucket.Close()) }()
	a, err := store.NewArchive(bucket, store.ArchiveID{Name: "c", Etcd: "main"}, store.Keys{})
	s.must(err)
	stored, err := nodefiles.List(t.Context(), a)
	s.must(err)
	newest := "c/main/" + stored[0].String()

	s.versions.Pass(time.Minute)
	s.must(bucket.WriteAll(t.Context(), newest, []byte("garbage"), nil))
	s.run(planRebuild, 0, "those of node1", oldVersion, "NOT could not be opened")
	s.export(0, "the files of node1", oldVersion)
	s.versions.Deny("versionId")
	s.run(planRebuild, 0, "those of node0", "s3:GetObjectVersion")
	s.versions.Deny()

	s.versions.Pass(time.Minute)
	s.must(bucket.Delete(t.Context(), newest)) // its owner may have done that on purpose
	s.run(planRebuild, 0, "those of node0", "NOT "+oldVersion)
	s.export(0, "the files of node0", "NOT "+oldVersion)
}

func TestRebuildAfterEverythingWasOverwritten(t *testing.T) {
	s := newAttackedSite(t)
	s.storeFiles("node1", s.cluster, s.signer)
	s.wipe([]byte("garbage"))
	newest := s.backUp(true)
	s.run(planRebuild+" -o json", 0, newest, `"node": "node1"`, `"removed"`, "NOT could not be opened")
	s.export(0, "the files of node1", oldVersion)
	s.run("verify @ --deep --late-after never --identity DIR/key --scratch-dir DIR -o json", cli.ExitDamaged, `"possible": false`)
}

func TestRebuildFromABucketWithoutData(t *testing.T) {
	s := newAttackedSite(t)
	newest := s.backUp(true)
	for _, attack := range []struct {
		content []byte
		exit    int
	}{{[]byte("garbage"), cli.ExitDamaged}, {nil, cli.ExitError}} {
		s.wipe(attack.content)
		way := s.firstCommand(s.run(planRebuild+" --latest", attack.exit, "the bucket has their old versions", "NOT see what is damaged"))
		s.run(way, 0, "those of node0", "NOT not reached the archive", "NOT later state")
		s.run(way+" -o json", 0, newest)
	}
}

func TestRebuildAsOfNamesTheLaterState(t *testing.T) {
	s := newAttackedSite(t)
	before := s.asOfNow()
	s.run(planRebuild+before, 0, "NOT later state")
	s.wipe(nil)
	newest := s.backUp(true)
	for _, line := range []string{planRebuild + before, strings.Replace(planRebuild, "--archive ", "", 1) + before + " --to-revision 8"} {
		way := s.firstCommand(s.run(line, 0, "The bucket now has a later state, of ", "NOT not reached the archive"))
		s.run(way+" -o json", 0, newest, "NOT laterState", `"removed"`)
	}
	s.run(planRebuild+before+" -o json", 0, `"laterState": {`, newest)

	s.wipe(nil)
	s.backUp(false) // that needs only the keys to the bucket
	s.run(planRebuild+before, 0, "NOT later state", "NOT not reached the archive")
}

func TestLatestRefusesAfterTheNewestBackupWasDeleted(t *testing.T) {
	s := newAttackedSite(t)
	bucket, err := store.OpenBucket(t.Context(), s.location, true)
	s.must(err)
	defer func() { s.must(bucket.Close()) }()
	newest := s.backUp(true)
	s.run(planRebuild+" --latest -o json", 0, newest)

	a, err := store.NewArchive(bucket, store.ArchiveID{Name: "c", Etcd: "main"}, store.Keys{})
	s.must(err)
	survey, err := a.Survey(t.Context())
	s.must(err)
	id := survey.Timelines[0].Timeline.ID
	objects, err := filepath.Glob(filepath.Join(s.server.Dir, s.server.Bucket, "etcd/c/main", string(id), "base-*"))
	s.must(err)
	s.versions.Pass(time.Minute)
	for _, object := range objects[len(objects)-2:] {
		s.must(bucket.Delete(t.Context(), "c/main/"+string(id)+"/"+filepath.Base(object)))
	}
	s.run(planRebuild+" --latest", cli.ExitDamaged, "--to-revision")
}

// The writer may not list the versions, and has no copy of the inventory. A reader who may list them still finds the wipe.
func TestAWipeThatTheWriterCannotSee(t *testing.T) {
	s := newAttackedSite(t)
	s.wipe(nil)
	s.versions.Deny("versions")
	s.wiped = false
	s.scratch = t.TempDir()
	s.backUp(true)
	s.versions.Deny()
	s.run("verify @ --late-after never -o json", cli.ExitDamaged, `"verdict": "lost"`)
}
