package agent

import (
	"os"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// settled returns the options of an install with these flags, over an agent with these arguments.
func settled(t *testing.T, flags string, installed []string) (*installOptions, error) {
	t.Helper()
	s, _, _ := clitest.NewSession(nil)
	o := &installOptions{agentOptions: newAgentOptions(s)}
	if err := o.command().ParseFlags(strings.Fields(flags)); err != nil {
		t.Fatal(err)
	}
	site := &agentSite{freePort: agent.DefaultPort}
	if installed != nil {
		site.installed.DaemonSet = agent.DaemonSet(agent.Options{EnvFrom: "keys", SignKey: "signer", Args: installed})
	}
	return o, o.settle(site)
}

func newIdentity(t *testing.T) *age.X25519Identity {
	t.Helper()
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	return identity
}

func TestInstallKeepsSettings(t *testing.T) {
	t.Chdir(t.TempDir())
	old, other := newIdentity(t).Recipient().String(), newIdentity(t).Recipient().String()
	installed := []string{"--archive", "s3://old/etcd", "--archive-name", "prod", "--every=20m0s", "--recipient", old, "--keep-last", "9", "--keep-within", "72h"}
	for flags, test := range map[string]struct{ has, lacks, secret string }{
		"":                                 {"--archive s3://old/etcd --archive-name prod --every 20m --flush 10s", "--keep-daily", "keys"},
		"--flush 10s":                      {"--archive-etcd main", "--keep-daily", "keys"},
		"--flush 5s":                       {"--recipient " + old + " --keep-last 9 --keep-within 72h", "--flush 10s", "keys"},
		"--keep-daily 3":                   {old + " --keep-last 9 --keep-daily 3 --keep-within 72h", "48h", "keys"},
		"--keep-all":                       {"--keep-all", "--keep-within", "keys"},
		"--recipient " + other:             {old + " --recipient " + other, "--no-encryption", "keys"},
		"--archive s3://new/etcd":          {"s3://new/etcd", "s3://old", "keys"},
		"--archive /mnt/etcd":              {"/mnt/etcd", "s3://old", ""},
		"--no-encryption --archive-name b": {"--no-encryption", old, "keys"},
		"--copy-credentials":               {"s3://old/etcd", other, ""},
		"--service-account me":             {"s3://old/etcd", other, ""},
	} {
		o, err := settled(t, flags, installed)
		if err != nil {
			t.Fatalf("%s: %v", flags, err)
		}
		args := strings.Join(o.args(discover.Cluster{}, o.ArchiveName, "main", ""), " ")
		if !strings.Contains(args, test.has) || strings.Contains(args, test.lacks) || o.envFrom != test.secret || o.signFrom != "signer" || o.key.fresh != nil {
			t.Errorf("%s: %s, with the Secrets %q and %q", flags, args, o.envFrom, o.signFrom)
		}
	}
	_, err := settled(t, "", slices.Concat(installed, []string{"--keep-within", "6m"}))
	clitest.CheckUsage(t, "an unclear rule of the old agent", err, "6m")
}

func TestInstallChoosesTheKey(t *testing.T) {
	t.Chdir(t.TempDir())
	const place = "--archive s3://bucket/etcd "
	first, err := settled(t, place, nil)
	if _, there := os.Stat(defaultKeyFile); err != nil || first.key.fresh == nil || there == nil || strings.Join(first.Keep.Args(), " ") != "--keep-daily 14 --keep-within 48h" {
		t.Fatalf("before the question, the key must be only in memory: %v, %v", err, first.Keep.Args())
	}
	first.key.archive = store.KeyFileArchive{Location: "s3://bucket/etcd"}
	if err := first.key.save(first.Session); err != nil {
		t.Fatal(err)
	}
	if err := (archiveKey{file: defaultKeyFile, fresh: newIdentity(t)}).save(first.Session); err == nil {
		t.Error("a key was overwritten")
	}
	if again, err := settled(t, place, nil); err != nil || again.key.fresh != nil || !slices.Equal(again.Recipients, first.Recipients) {
		t.Errorf("after an interruption it uses %v, want %v: %v", again.Recipients, first.Recipients, err)
	}
	other := "--recipient " + newIdentity(t).Recipient().String()
	if o, err := settled(t, place+other, nil); err != nil || len(o.key.identities) > 0 {
		t.Errorf("it would read back with a key that doesn't fit: %v", err)
	}
	_, err = settled(t, place+other+" --identity "+defaultKeyFile, nil)
	clitest.CheckUsage(t, "a named key that doesn't fit", err, "is not the private key of any recipient")
}

func TestInstallUsage(t *testing.T) {
	t.Chdir(t.TempDir())
	for flags, want := range map[string]string{
		"":                                             "--archive is missing",
		"--archive backups":                            "use an absolute path",
		"--archive /":                                  "use an absolute path",
		"--archive /a --metrics 9979":                  "is not an address with a port",
		"--archive /a --agent-port 70000":              "is not a port",
		"--archive /a --prove-every 1m":                "too short",
		"--archive /a --defrag --schedule never":       "is not a cron schedule",
		"--archive /a --recipient nonsense":            "nonsense",
		"--archive /a --node-files-recipient nonsense": "nonsense",
		"--archive /a --node-files-folder /":           "use an absolute path",
		"--archive /a --node-files-folder /a --store-node-files=false": "can't be combined",
	} {
		_, err := settled(t, flags, nil)
		clitest.CheckUsage(t, flags, err, want)
	}
}

// The location goes into each file that opens the archive, once.
func TestInstallAddsTheLocation(t *testing.T) {
	t.Chdir(t.TempDir())
	fits := newIdentity(t)
	for file, key := range map[string]*age.X25519Identity{"fits": fits, "other": newIdentity(t)} {
		if err := os.WriteFile(file, []byte(key.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range []struct {
		location string
		changes  []string
		entries  int
	}{{"s3://a", []string{"fits"}, 1}, {"s3://a", nil, 1}, {"s3://b", []string{"fits"}, 2}} {
		o, err := settled(t, "--identity other --identity fits --recipient "+fits.Recipient().String()+" --archive "+step.location, nil)
		if err != nil {
			t.Fatal(err)
		}
		o.key.archive = store.KeyFileArchive{Location: step.location}
		planned := o.key.changes()
		err = o.key.save(o.Session)
		if early, _ := os.ReadFile("fits"); step.changes != nil && o.key.archive.In(early) {
			t.Errorf("%s is in the key file before it has a backup", step.location)
		}
		o.key.addLocation(o.Session)
		text, _ := os.ReadFile("fits")
		if err != nil || !slices.Equal(planned, step.changes) || len(store.KeyFileArchives(text)) != step.entries || !o.key.archive.In(text) {
			t.Errorf("%+v: planned %q, %v:\n%s", step, planned, err, text)
		}
	}
}
