//go:build unix

package cmd

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

// versionedSite has an archive in a bucket with versions. Its last backup is three hours old, and the store's clock is a
// minute past that.
type versionedSite struct {
	t                  *testing.T
	server             *s3.Server
	versions           *s3.Versions
	location, key, dir string
	backUp             string
	etcd               *clientv3.Client
	env                map[string]string
}

func newVersionedSite(t *testing.T) versionedSite {
	t.Setenv("KUBECONFIG", needs.Missing(t))
	s := versionedSite{t: t, dir: t.TempDir(), env: map[string]string{}}
	s.server, s.versions = s3.StartVersioned(t, time.Now().Add(-6*time.Hour).Truncate(time.Second))
	s.server.Login(t)
	s.location, s.key = s.server.Endpoint+"/archive/etcd", filepath.Join(s.dir, "key.txt")
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	public, _, _ := strings.Cut(s.run("keygen -f "+s.key+" -o jsonpath={.recipient}", 0), "\n")
	s.backUp = "backup --archive-name c --recipient " + public + " --endpoints " + cluster.Members[0].ClientURL + " --archive "
	s.etcd = cluster.Open(0).Raw()
	for range 3 {
		etcdtest.Put(t, s.etcd, "a", "b")
		ctx := deadline.ShiftClock(t.Context(), time.Until(s.versions.Pass(time.Hour)))
		if code, out, errOut := upkeep(ctx, s.backUp+s.location, nil); code != 0 {
			t.Fatalf("exit code %d:\n%s%s", code, errOut, out)
		}
	}
	s.versions.Pass(time.Minute)
	return s
}

// run returns both outputs of a command, in which @ stands for the location.
func (s versionedSite) run(line string, exit int, says ...string) string {
	s.t.Helper()
	session, out, errOut := clitest.NewSession(s.env)
	code := session.Execute(s.t.Context(), newRootCommand(session), strings.Fields(strings.ReplaceAll(line, "@", s.location)))
	said := out.String() + "\n" + errOut.String()
	if code != exit || slices.ContainsFunc(says, func(text string) bool { return !strings.Contains(said, text) }) {
		s.t.Errorf("%s: exit code %d, want %d and %q:\n%s", line, code, exit, says, said)
	}
	return said
}

var commandBeforeLoss = regexp.MustCompile(`the bucket as it was(?: before)?:\s+kubectl etcd ([^;\n]*)`)

// follow runs a command that fails because of a loss, and returns the command that it prints.
func (s versionedSite) follow(line string, exit int, began time.Time) string {
	s.t.Helper()
	said := s.run(line, exit, "deleted or overwritten from "+began.UTC().Format(time.RFC3339)+" on, and the bucket has their old versions")
	found := commandBeforeLoss.FindStringSubmatch(said)
	if found == nil || strings.Contains(said, "take a first backup there") {
		s.t.Fatalf("%s has no way out:\n%s", line, said)
	}
	return strings.ReplaceAll(found[1], "'", "")
}

func TestErrorsLeadToTheBucketAsItWas(t *testing.T) {
	s := newVersionedSite(t)
	began, identity := s.versions.Pass(0), " --identity "+s.key
	asItWas := "reading the bucket as it was at " + began.Add(-time.Second).UTC().Format(time.RFC3339)
	for _, attack := range []struct {
		content []byte
		exit    int
	}{{[]byte("garbage"), cli.ExitDamaged}, {nil, cli.ExitError}} {
		s.versions.Wipe(t, s.server.Bucket, attack.content)
		s.versions.Pass(time.Minute)
		for _, line := range []string{
			"backups @", "backups --archive=@", "verify @ --deep --scratch-dir " + t.TempDir() + identity, "verify --archive @/c/main",
			"export --archive @ --latest -f " + filepath.Join(t.TempDir(), "out.db") + identity,
			"restore @ --latest --out-dir " + filepath.Join(t.TempDir(), "out") + identity,
		} {
			way := s.follow(line, attack.exit, began)
			_, before := s.versions.Counts()
			s.run(way, 0, asItWas)
			if _, after := s.versions.Counts(); after != before {
				t.Errorf("%s has written to the bucket", way)
			}
		}
		s.env[cli.ArchiveEnv] = s.location
		s.run(s.follow("backups", attack.exit, began), 0, asItWas)
		delete(s.env, cli.ArchiveEnv)
	}
	s.run(s.follow("prune @ --keep-last 1", cli.ExitError, began), 0, asItWas)
	s.run(s.follow("backups @?as-of=1m", cli.ExitError, began), 0, asItWas)
	s.run(s.follow("backups @?as-of=2d", cli.ExitError, began), 0, asItWas)
	if said := s.run("backups @-typo", cli.ExitError, "correct the location"); strings.Contains(said, "old versions") {
		t.Errorf("for a wrong location:\n%s", said)
	}

	s.versions.Deny("versions")
	s.run("backups @", cli.ExitError, "may have old versions", "s3:ListBucketVersions")
	s.versions.Deny()

	s.versions.Pass(time.Hour) // a writer begins the archive again
	if _, err := s.etcd.Compact(t.Context(), 4, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	s.run(s.backUp+"@", cli.ExitError, "the backup is stored, but")
	s.run(s.follow("export --archive @ --to-revision 2 -f "+filepath.Join(t.TempDir(), "out.db")+identity, cli.ExitError, began), 0, asItWas)
}

func TestCommandsOnABucketAsItWas(t *testing.T) {
	s := newVersionedSite(t)
	at := s.versions.Pass(0)
	s.versions.Pass(time.Hour)
	s.versions.Wipe(t, s.server.Bucket, nil)
	stamp := at.UTC().Format(time.RFC3339)
	past := "@?as-of=" + stamp
	s.run("backups "+past, 0, "as it was at "+stamp, "as-of="+stamp, "ok: can be restored")
	s.run("verify "+past, 0, "is complete")
	s.run("backups "+past+" --late-after 1h", cli.ExitFindings, "late: the newest backup is from 3h")
	s.run("backups @?as-of="+at.In(time.FixedZone("", 7200)).Format(time.RFC3339), 0, "as it was at "+stamp)
	if said := s.run("backups @?as-of=150m", 0, "kubectl etcd verify --archive '"+s.location+"?as-of=20"); strings.Contains(said, "150m") {
		t.Errorf("an age is passed on:\n%s", said)
	}
	s.env[cli.ArchiveEnv] = s.location + "?as-of=150m"
	s.run("backups", 0, "as it was at 20")
	delete(s.env, cli.ArchiveEnv)

	requests, _ := s.versions.Counts()
	for _, line := range []string{
		s.backUp + past, s.backUp + past + " --follow", "prune --keep-last 1 " + past, "index --identity " + s.key + " --archive " + past,
		"agent manifest --image i --no-encryption " + past, "copy --dry-run " + s.dir + " " + past,
	} {
		s.run(line, cli.ExitUsage, "a bucket as it was can only be read")
	}
	for line, says := range map[string]string{
		"copy gs://b?as-of=1h @": "gcloud storage",
		"backups @?as-of=":       "one time in the past", "backups @?as-of=17": "as-of=14:03", "backups @?as-of=2999-01-01T00:00:00Z": "in the future",
		"backups gs://b?as-of=1h": "gcloud storage", "backups azblob://b?as-of=1h": "az storage", "backups " + s.dir + "?as-of=1h": "snapshot of the folder",
	} {
		s.run(line, cli.ExitUsage, says)
	}
	if after, _ := s.versions.Counts(); after != requests {
		t.Errorf("refusals have taken %d requests", after-requests)
	}
	s.run("backups @-typo?as-of=1h", cli.ExitError, "another time in as-of")
	s.run("backups "+s3WithoutVersions(t)+"?as-of=1h", cli.ExitError, "keeps no versions", "leave out as-of")
}

// The copy of a bucket as it was is an ordinary archive, also in the same bucket, and for a new key.
func TestCopyOfABucketAsItWas(t *testing.T) {
	s := newVersionedSite(t)
	began, newKey := s.versions.Pass(0), filepath.Join(s.dir, "new.txt")
	public, _, _ := strings.Cut(s.run("keygen -f "+newKey+" -o jsonpath={.recipient}", 0), "\n")
	s.versions.Wipe(t, s.server.Bucket, []byte("garbage"))
	s.versions.Pass(time.Minute)
	s.versions.Wipe(t, s.server.Bucket, nil)
	for _, c := range []struct{ to, flags, key string }{
		{filepath.Join(s.dir, "copy"), "", s.key},
		{s.server.Endpoint + "/archive/new", " --identity " + s.key + " --recipient " + public + " --scratch-dir " + t.TempDir(), newKey},
	} {
		s.run(s.follow("copy @ "+c.to+c.flags, cli.ExitError, began), 0)
		s.run("verify --deep --late-after never "+c.to+" --identity "+c.key+" --scratch-dir "+t.TempDir(), 0, "3 full backups")
		s.run("export --latest -o wide --archive "+c.to+" --identity "+c.key+" -f "+filepath.Join(t.TempDir(), "out.db"), 0, "revision 4")
	}
}

// Each reader names the old versions of a wiped bucket, and the command that it prints shows what the archive had.
func TestEveryReaderOfAWipedBucket(t *testing.T) {
	t.Setenv("KUBECONFIG", needs.Missing(t))
	s := versionedSite{t: t, dir: t.TempDir()}
	s.server, s.versions = s3.StartVersioned(t, time.Time{})
	s.server.Login(t)
	s.location = s.server.Endpoint + "/archive/etcd"
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	raw, direct := cluster.Open(0).Raw(), " --endpoints "+cluster.Members[0].ClientURL
	for _, name := range []string{metav1.NamespaceSystem, metav1.NamespaceDefault} {
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(name)}}
		etcdtest.Put(t, raw, "/registry/namespaces/"+name, string(registrytest.Stored(t, namespace)))
	}
	paint := func(name, color string) {
		meta := metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name, UID: types.UID(name)}
		stored := registrytest.Stored(t, &corev1.ConfigMap{ObjectMeta: meta, Data: map[string]string{"color": color}})
		etcdtest.Put(t, raw, "/registry/configmaps/default/"+name, string(stored))
	}
	paint("settings", "green")
	paint("lost", "blue")

	ctx, stop := context.WithTimeout(t.Context(), commandLimit)
	var following sync.WaitGroup
	defer following.Wait()
	defer stop()
	following.Go(func() {
		upkeep(ctx, "backup --follow --flush 1s --keep-all --no-encryption --archive-name c --archive "+s.location+direct, nil)
	})
	await := func(line, shows string) {
		for {
			code, out, errOut := upkeep(ctx, line+" --archive "+s.location, nil)
			if code == 0 && strings.Contains(out, shows) {
				return
			}
			if deadline.Sleep(ctx, 100*time.Millisecond) != nil {
				t.Fatalf("%s: exit code %d:\n%s%s", line, code, errOut, out)
			}
		}
	}
	await("backups", "can be restored")
	paint("settings", "red")
	deleted, err := raw.Delete(ctx, "/registry/configmaps/default/lost")
	if err != nil {
		t.Fatal(err)
	}
	await("tail --deletes", "lost")
	stop()
	following.Wait()
	if _, err := raw.Compact(t.Context(), deleted.Header.Revision); err != nil {
		t.Fatal(err)
	}

	whole := s.versions.Wipe(t, s.server.Bucket, []byte("garbage"))
	s.versions.Wipe(t, s.server.Bucket, nil)
	before := fmt.Sprint("rev:", deleted.Header.Revision-2)
	for line, shows := range map[string]string{
		"backups --archive @":        "can be restored",
		"verify --archive @ --deep":  "is complete, decrypted and read",
		"tail --archive @ --deletes": "lost",
		"top --archive @":            "configmaps",
		"export --archive @ --latest -o wide -f " + filepath.Join(s.dir, "out.db"):      fmt.Sprint("revision ", deleted.Header.Revision),
		"restore --archive @ --latest -o wide --out-dir " + filepath.Join(s.dir, "out"): fmt.Sprint("revision ", deleted.Header.Revision),
		"history cm/settings -n default --archive @" + direct:                           "green → red",
		"diff --archive @ --at " + before + direct:                                      "settings",
		"undelete cm/lost -n default --dry-run --archive @" + direct:                    "lost",
		"at " + before + " --archive @ -- true":                                         "as it was at",
	} {
		found := commandBeforeLoss.FindStringSubmatch(s.run(line, cli.ExitError, "the bucket has their old versions"))
		if found != nil {
			s.run(strings.ReplaceAll(found[1], "'", ""), 0, shows, "reading the bucket as it was at "+whole.Format(time.RFC3339))
		} else {
			t.Errorf("%s has no way out", line)
		}
	}
}

func s3WithoutVersions(t *testing.T) string {
	server := s3.StartFake(t)
	server.Login(t)
	return server.Endpoint + "/" + server.Bucket
}
