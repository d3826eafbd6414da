package backup

import (
	"crypto/ed25519"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// job is a cron job that backs up into a lab's archive, and calls a heartbeat.
type job struct {
	rebuildLab
	server *etcdtest.Server
	line   string
	calls  atomic.Int32
}

func newJob(t *testing.T) *job {
	j := &job{rebuildLab: rebuildLab{t, t.TempDir()}, server: etcdtest.StartServer(t)}
	pager := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { j.calls.Add(1) }))
	t.Cleanup(pager.Close)
	j.line = "backup --archive @/archive --archive-name c --scratch-dir @ --endpoints http://" + j.server.Etcd.Clients[0].Addr().String()
	j.line += " --heartbeat-url " + pager.URL + " "
	return j
}

// backUp runs the job, and checks that it calls the heartbeat exactly if it succeeds.
func (j *job) backUp(flags string, exit int, says ...string) {
	j.t.Helper()
	j.server.Put(j.t, "a", "b")
	before := j.calls.Load()
	j.run(j.line+flags, exit, says...)
	if called := j.calls.Load() > before; called != (exit == 0) {
		j.t.Errorf("%s: exit code %d, and the heartbeat is called: %t", flags, exit, called)
	}
}

// allSay checks the exit code and the verdict of the commands that read the archive.
func (j *job) allSay(exit int, verdict string) {
	j.t.Helper()
	for _, command := range []string{"backups", "verify"} {
		j.run(command+" @/archive -o json", exit, `"verdict": "`+verdict+`"`)
	}
}

func TestAWipeIsReportedUntilItIsAccepted(t *testing.T) {
	j := newJob(t)
	j.backUp("--no-encryption", 0)
	j.allSay(0, "ok")
	j.must(os.RemoveAll(filepath.Join(j.dir, "archive", "c")))
	for range 2 {
		j.backUp("--no-encryption", cli.ExitError, "--accept-loss")
		j.allSay(cli.ExitDamaged, "lost")
	}
	j.run("prune @/archive --accept-loss --dry-run", 0, "the full backup of")
	j.allSay(cli.ExitDamaged, "lost")
	j.run("prune @/archive --accept-loss --yes", 0)
	j.allSay(0, "ok")
	j.backUp("--no-encryption", 0)
}

func TestTheLatestStateCanBeReadAfterAnAcceptedLoss(t *testing.T) {
	j := newJob(t)
	j.backUp("--no-encryption", 0)
	j.backUp("--no-encryption", 0)
	infos, err := filepath.Glob(filepath.Join(j.dir, "archive/c/main/*/base-*.info"))
	j.must(err)
	j.must(os.WriteFile(infos[1], []byte("junk"), 0o600))
	j.run("prune @/archive --accept-loss --yes", 0)
	j.allSay(0, "ok")
	bucket, err := store.OpenBucket(t.Context(), filepath.Join(j.dir, "archive"), false)
	j.must(err)
	defer func() { j.must(bucket.Close()) }()
	a, err := store.NewArchive(bucket, store.ArchiveID{Name: "c", Etcd: "main"}, store.Keys{})
	j.must(err)
	survey, err := a.Survey(t.Context())
	j.must(err)
	if trace, found := survey.Timelines[0].Beyond(); found {
		t.Errorf("--latest would refuse, because %s", trace)
	}
}

func TestAJobWithOtherKeysIsReported(t *testing.T) {
	j := newJob(t)
	one, two := " --recipient "+j.key("one").String(), j.key("two").String()
	j.backUp(one+" --recipient "+two, 0)
	j.backUp("--recipient "+j.key("wrong").String(), cli.ExitError, "nothing is backed up")
	j.allSay(0, "ok")
	j.must(os.RemoveAll(filepath.Join(j.dir, "archive/c/main/records/policy"))) // the newest backup knows the keys too
	j.backUp("--recipient "+j.key("wrong").String(), cli.ExitError, "nothing is backed up")
	j.backUp(one, cli.ExitError, "--drop-recipient "+two[:20])
	j.allSay(cli.ExitFindings, "wrongKeys")
	j.backUp(one+" --drop-recipient "+two[:20], 0)
	j.allSay(0, "ok")
	j.backUp(one+" --recipient "+two, cli.ExitError, "was dropped")
}

func TestCopyWorksBothWaysAfterAWipe(t *testing.T) {
	j := newJob(t)
	key := "--recipient " + j.key("key").String()
	j.backUp(key, 0)
	j.run("copy @/archive @/copy", 0)
	j.must(os.RemoveAll(filepath.Join(j.dir, "archive", "c")))
	j.backUp(key, cli.ExitError)
	j.run("copy @/archive @/copy", 0)
	j.run("copy @/copy @/archive", 0)
	j.allSay(0, "ok")
}

// The same signing key says nothing about the recipients.
func TestNothingIsCopiedBackToAWriterWithOtherKeys(t *testing.T) {
	j := newJob(t)
	_, private, err := ed25519.GenerateKey(nil)
	j.must(err)
	block, err := ssh.MarshalPrivateKey(private, "")
	j.must(err)
	j.must(os.WriteFile(filepath.Join(j.dir, "signer"), pem.EncodeToMemory(block), 0o600))
	j.backUp("--sign-key @/signer --recipient "+j.key("key").String(), 0)
	j.run("copy @/archive @/copy", 0)
	j.must(os.RemoveAll(filepath.Join(j.dir, "archive", "c")))
	j.backUp("--sign-key @/signer --recipient "+j.key("wrong").String(), cli.ExitError)
	j.run("copy @/copy @/archive", cli.ExitError, "nothing is copied")
	j.allSay(cli.ExitDamaged, "lost")
}

func TestPruneKeepsToTheRulesOfBackupsThatWereCopiedBack(t *testing.T) {
	j := newJob(t)
	j.backUp("--no-encryption --keep-daily 2 --keep-monthly 12", 0)
	j.run("copy @/archive @/copy", 0)
	j.must(os.RemoveAll(filepath.Join(j.dir, "archive", "c")))
	j.run("copy @/copy @/archive", 0)
	j.run("prune @/archive --keep-daily 2 --yes", cli.ExitUsage, "--keep-monthly 12")
	j.run("prune @/archive --max-size 1GiB --yes", cli.ExitUsage, "which are --keep-daily 2 --keep-monthly 12")
}

func TestPruneRefusesRulesThatKeepLess(t *testing.T) {
	j := newJob(t)
	j.backUp("--no-encryption --keep-last 1 --keep-monthly 12", 0)
	j.run("prune @/archive --keep-last 1 --yes", cli.ExitUsage, "--keep-monthly 12", "--drop-rule keep-monthly")
	j.run("prune @/archive --keep-last 1 --drop-rule monthly --yes", cli.ExitUsage, "is no retention rule")
	j.run("prune @/archive --keep-last 1 --drop-rule keep-monthly --dry-run", 0)
	j.run("prune @/archive --keep-last 1 --yes", cli.ExitUsage)
	j.run("prune @/archive --keep-last 1 --drop-rule keep-monthly --yes", 0)
	j.run("prune @/archive --keep-last 1 --yes", 0)
}

func TestASizeLimitOfPruneLeavesTheWriterAlone(t *testing.T) {
	j := newJob(t)
	j.backUp("--no-encryption --keep-daily 14", 0)
	j.backUp("--no-encryption --keep-daily 14 --max-size 2GiB", cli.ExitError, "--drop-rule max-size")
	j.run("prune @/archive --max-size 1GiB --drop-rule max-size --yes", 0)
	j.backUp("--no-encryption --keep-daily 14", 0)
}

func TestCopyJudgesTheCopy(t *testing.T) {
	j := newJob(t)
	j.backUp("--no-encryption", 0)
	j.backUp("--no-encryption", 0)
	j.run("copy @/archive @/copy", 0, "up to date")
	j.run("copy @/archive @/copy --late-after 1ms", cli.ExitFindings, "late")
	for _, folder := range []string{"archive", "copy"} {
		bases, err := filepath.Glob(filepath.Join(j.dir, folder, "c/main/*/base-*"))
		j.must(err)
		j.must(os.Remove(bases[0]))
		j.must(os.Remove(bases[1]))
	}
	for range 2 {
		j.run("copy @/archive @/copy", cli.ExitDamaged, "lost")
	}
}

func TestARuleThatARestoredClusterCannotDropIsAShortfall(t *testing.T) {
	j := newJob(t)
	restored := etcdtest.StartServer(t)
	for _, server := range []*etcdtest.Server{j.server, restored} {
		server.Put(t, "/registry/namespaces/kube-system", `{"kind":"Namespace","apiVersion":"v1","metadata":{"name":"kube-system","uid":"one"}}`)
	}
	const flags = "--no-encryption --keep-daily 2"
	j.backUp(flags+" --keep-monthly 12", 0)
	j.backUp(flags, 0) // the restored etcd is then behind it
	j.line = strings.Replace(j.line, j.server.Etcd.Clients[0].Addr().String(), restored.Etcd.Clients[0].Addr().String(), 1)
	j.server = restored
	j.backUp(flags, 0, "(fork)")
	j.backUp(flags+" --drop-rule keep-monthly", cli.ExitError, "keeps its keys and rules")
	j.backUp(flags+" --keep-monthly 12 --drop-rule keep-monthly", 0) // the archive's rule has that value already
}
