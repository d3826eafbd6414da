package agent

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

// copiedFor returns a bucket as a copy leaves it that has encrypted and signed an archive for a key.
func copiedFor(t *testing.T, id store.ArchiveID, key *age.X25519Identity) *store.Bucket {
	t.Helper()
	bucket, err := store.OpenBucket(t.Context(), t.TempDir(), true)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { bucket.Close() })
	keys := store.Keys{Recipients: []age.Recipient{key.Recipient()}, Signer: store.Signers([]age.Identity{key}, id)[0]}
	a, err := store.NewArchive(bucket, id, keys)
	if err != nil {
		t.Fatal(err)
	}
	m, empty := store.Mark{Revision: 2, Time: time.Now().Truncate(time.Second), Writer: 1}, sha256.Sum256(nil)
	line, info := store.Timeline{ID: store.NewTimelineID(m.Time, 1)}, store.Info{Last: 2, Floor: 1, Size: 1, SHA256: hex.EncodeToString(empty[:])}
	line.Copied.Recipients, err = store.DigestRecipients(keys.Recipients)
	if err := errors.Join(err, a.OpenTimeline(t.Context(), line)); err != nil {
		t.Fatal(err)
	}
	info.StoredSize, info.StoredSHA256, err = a.PutBase(t.Context(), line.ID, m, func(w io.Writer) error { _, err := w.Write([]byte{0}); return err })
	if err := errors.Join(err, a.CommitBase(t.Context(), line.ID, m, info)); err != nil {
		t.Fatal(err)
	}
	return bucket
}

func TestAgentsLeaveTheirOldKeysBehindWhenTheyMoveIntoACopy(t *testing.T) {
	t.Chdir(t.TempDir())
	old, next, id := newIdentity(t), newIdentity(t), store.ArchiveID{Name: "prod", Etcd: "main"}
	if err := errors.Join(os.WriteFile("new", []byte(next.String()), 0o600), os.WriteFile("old", []byte(old.String()), 0o600)); err != nil {
		t.Fatal(err)
	}
	writerOf := func(key age.Identity) string {
		return store.WriterText(store.Signers([]age.Identity{key}, id)[0].Public().(ed25519.PublicKey))
	}
	bucket, public := copiedFor(t, id, next), next.Recipient().String()
	site := &agentSite{freePort: agent.DefaultPort}
	site.installed.SignKey = &corev1.Secret{}
	site.installed.DaemonSet = agent.DaemonSet(agent.Options{
		SignKey: agent.SignSecret(agentName), Writer: writerOf(old),
		Args: []string{"--archive", "s3://first", "--recipient", old.Recipient().String(), "--keep-all"},
	})
	for flags, refusal := range map[string]string{
		"--identity new --recipient " + public:                "",
		"--identity old --identity new --recipient " + public: "",
		"--identity old":        "was copied for other keys",
		"--recipient " + public: "signed with a key that the agents don't have",
	} {
		s, _, _ := clitest.NewSession(nil)
		o := &installOptions{agentOptions: newAgentOptions(s)}
		if err := errors.Join(o.command().ParseFlags(strings.Fields("--archive s3://second "+flags)), o.settle(site)); err != nil {
			t.Fatal(err)
		}
		var r agent.Request
		r.Store.Bucket = bucket
		err := o.protect(t.Context(), site, id, &r)
		if refusal != "" {
			clitest.CheckUsage(t, flags, err, refusal)
			continue
		}
		signsAnew := r.Options.Writer == writerOf(next) && r.SignKey != nil
		if err != nil || !slices.Equal(o.Recipients, []string{public}) || !signsAnew {
			t.Errorf("%s: the agents get %q and the writer %s: %v", flags, o.Recipients, r.Options.Writer, err)
		}
		if len(o.key.opening) != 1 || o.key.locked || o.signing.orphans {
			t.Errorf("%s: %d key files would name the copy; it needs an old key: %t, %t", flags, len(o.key.opening), o.key.locked, o.signing.orphans)
		}
	}
}

func TestAnotherArchiveGetsOnlyTheNamedKeys(t *testing.T) {
	keys := map[string]string{}
	var pairs []string
	for _, name := range []string{"OLD", "RESERVE", "NEW", "FILES", "OTHER"} {
		keys[name] = newIdentity(t).Recipient().String()
		pairs = append(pairs, name, keys[name])
	}
	spell := strings.NewReplacer(pairs...).Replace
	installed := "--archive s3://first/etcd --archive-name prod --recipient OLD --recipient RESERVE --keep-all " +
		"--store-node-files=true --node-files-recipient FILES"
	c := newCluster(t)
	c.install(agent.Options{Args: strings.Fields(spell(installed))})
	const moved = "--archive s3://second/etcd "
	for _, test := range []struct{ flags, archive, files, dropped, refusal string }{
		{flags: moved, archive: "OLD RESERVE", files: "FILES"},
		{flags: moved + "--recipient NEW --node-files-recipient OTHER", archive: "NEW", files: "OTHER", dropped: "OLD RESERVE FILES"},
		{flags: moved + "--recipient NEW --recipient RESERVE --node-files-recipient FILES", archive: "NEW RESERVE", files: "FILES", dropped: "OLD"},
		{flags: moved + "--recipient NEW --store-node-files=false", archive: "NEW", dropped: "OLD RESERVE FILES"},
		{flags: moved + "--recipient NEW", refusal: "--node-files-recipient is missing"},
		{flags: moved + "--node-files-recipient OTHER", refusal: " --recipient is missing"},
		{
			flags:   "--archive s3://first/etcd --archive-name b --recipient NEW --node-files-recipient FILES",
			archive: "NEW", files: "FILES", dropped: "OLD RESERVE",
		},
		{flags: "--archive s3://first/etcd/?region=eu-west-1 --recipient NEW", archive: "OLD RESERVE NEW", files: "FILES"},
	} {
		flags := " --image i --sign=false --service-account backup " + spell(test.flags)
		for _, line := range []string{"manifest" + flags, "install --skip-store-check --dry-run" + flags} {
			if strings.HasPrefix(line, "manifest") && !strings.Contains(line, " --recipient") {
				c.refuse(line, "--recipient is required")
				continue
			}
			c.applied = nil
			code, stdout, stderr := c.run(line)
			if test.refusal != "" || code != cli.ExitOK {
				if test.refusal == "" || code != cli.ExitUsage || !strings.Contains(stderr, test.refusal) {
					t.Errorf("%s: exit code %d\n%s", line, code, stderr)
				}
				continue
			}
			set := c.applied
			if set == nil {
				set = parseDaemonSet(t, stdout)
			}
			archive, files := agent.Flags(set.Spec.Template.Spec, "--recipient"), agent.Flags(set.Spec.Template.Spec, "--node-files-recipient")
			if strings.Join(archive, " ") != spell(test.archive) || strings.Join(files, " ") != spell(test.files) {
				t.Errorf("%s: the archive is for %q, and the node files are for %q", line, archive, files)
			}
			for name, key := range keys {
				if strings.Contains(stderr, key+"; to keep that key") != strings.Contains(test.dropped, name) {
					t.Errorf("%s: about %s, it says:\n%s", line, name, stderr)
				}
			}
		}
	}
}

// Whoever has a dropped key can read the old signing key in the old backups.
func TestNewRecipientsGetANewSigningKey(t *testing.T) {
	c := newCluster(t)
	old, next := newKeyFile(t, "old"), newKeyFile(t, "new")
	c.succeed("install s3://first/etcd --archive-name prod --identity old --image i --service-account backup --dry-run")
	c.api.Add(apiserver.Encode(c.applied))
	c.api.Add(apiserver.Encode(c.secret))
	move := " --archive s3://second/etcd --archive-name prod --image i --service-account backup --recipient " + next.Recipient().String()

	c.refuse("install --dry-run"+move, "the agents need a new signing key")
	c.succeed("install --dry-run --identity new" + move)
	if got := writerOf(c.applied); got != derivedWriter(next) || got == derivedWriter(old) {
		t.Errorf("install signs with %s", got)
	}

	c.refuse("manifest"+move, "kubectl etcd agent sign-key s3://second/etcd --archive-name prod --identity FILE")
	_, _, stderr := c.run("manifest --sign-key-from " + agent.SignSecret(agentName) + move)
	if !strings.Contains(stderr, "has the old signing key") {
		t.Errorf("with the old Secret, it says:\n%s", stderr)
	}
	secret := c.succeed("sign-key s3://second/etcd --identity new --yes -o jsonpath={.secret}")
	set := parseDaemonSet(t, c.succeed("manifest --sign-key-from "+secret+move))
	if secret == agent.SignSecret(agentName) || writerOf(set) != derivedWriter(next) {
		t.Errorf("the manifest signs with %s in Secret %s", writerOf(set), secret)
	}
}
