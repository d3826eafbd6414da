package agent

import (
	"encoding/base64"
	"os"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

const (
	someWriter   = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHsKLqeplhpW+uObz5dvMgjz1OxfM/XXUB+VHtZ6isGN"
	prodManifest = "manifest --image i --archive s3://bucket/etcd --archive-name prod --recipient "
	prodSignKey  = "sign-key s3://bucket/etcd --archive-name prod"
)

func notedIn(t *testing.T, path string) []store.KeyFileArchive {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return store.KeyFileArchives(text)
}

func TestManifestSignsLikeInstall(t *testing.T) {
	c := newCluster(t)
	c.refuse(prodSignKey, "keygen -f archive-key.txt")
	key := newKeyFile(t, defaultKeyFile)
	line := prodManifest + key.Recipient().String()
	c.refuse(line, "kubectl etcd agent "+prodSignKey)
	if c.succeed(prodSignKey + " --dry-run"); c.secret != nil || notedIn(t, defaultKeyFile) != nil {
		t.Error("a dry run has changed something")
	}
	c.succeed(prodSignKey + " --yes")
	stored := c.secret
	if c.succeed(prodSignKey); c.secret != stored {
		t.Error("a second run has written the Secret again")
	}
	signer, err := store.ParseSigner(stored.Data["sign-key"])
	if err != nil {
		t.Fatal(err)
	}
	manifest, want := c.succeed(line), derivedWriter(key)
	options := agent.Installed{DaemonSet: parseDaemonSet(t, manifest)}.Options()
	if options.SignKey != stored.Name || options.Writer != want || (signing{key: signer}).writer() != want {
		t.Errorf("the agents sign with Secret %q, and name the writer %q", options.SignKey, options.Writer)
	}
	if strings.Contains(manifest, "PRIVATE KEY") || strings.Contains(manifest, base64.StdEncoding.EncodeToString(stored.Data["sign-key"])) {
		t.Errorf("the manifest has a private key:\n%s", manifest)
	}
	if noted := notedIn(t, defaultKeyFile); len(noted) != 1 || noted[0].Location != "s3://bucket/etcd" || noted[0].Writer != want {
		t.Errorf("the key file names %+v", noted)
	}
	c.refuse(line, "is not the public key", "--trusted-writer", someWriter)
}

func TestManifestWithoutTheSecret(t *testing.T) {
	c := newCluster(t)
	line := prodManifest + newIdentity(t).Recipient().String()
	if manifest := c.succeed(line + " --sign=false"); strings.Contains(manifest, "sign-key") {
		t.Errorf("it signs:\n%s", manifest)
	}
	c.refuse(line+" --sign-key-from mine", "--secret mine")
	c.refuse(line+" --sign-key-from mine --sign=false", "can't be combined")
	c.refuse(line+" --sign-key-from mine --trusted-writer nonsense", "takes the public key")
	if got := writerOf(parseDaemonSet(t, c.succeed(line+" --sign-key-from mine", "--trusted-writer", someWriter))); got != someWriter {
		t.Errorf("it names the writer %q", got)
	}
	c.install(agent.Options{SignKey: "mine", Writer: someWriter, Args: strings.Fields("--archive s3://bucket/etcd --archive-name prod")})
	if got := writerOf(parseDaemonSet(t, c.succeed(line))); got != someWriter {
		t.Errorf("over installed agents, it names the writer %q", got)
	}
	c.refuse(line+" --sign=false", "needs a new archive")
}

func TestSignKeyKeepsAnArchivesWriter(t *testing.T) {
	c := newCluster(t)
	writer := c.succeed(prodSignKey + " --random --secret mine --yes -o jsonpath={.writer}")
	c.install(agent.Options{SignKey: "mine", Writer: writer, Args: strings.Fields("--archive s3://bucket/etcd --archive-name prod")})
	newKeyFile(t, defaultKeyFile)
	c.refuse("sign-key s3://bucket/etcd --secret other --yes", "signed with another key")
	c.succeed("sign-key s3://bucket/etcd --yes")
	noted := notedIn(t, defaultKeyFile)
	isNoted := len(noted) == 1 && noted[0].ID.Name == "prod" && noted[0].Writer == writer
	if !isNoted || c.secret.Name != "mine" {
		t.Errorf("the key file names %+v, and the last Secret is %s", noted, c.secret.Name)
	}
}

func TestSigningAnUnsignedArchiveNamesTheCost(t *testing.T) {
	c, key := newCluster(t), newKeyFile(t, defaultKeyFile)
	c.install(agent.Options{Args: strings.Fields("--archive s3://bucket/etcd --archive-name prod")})
	plan := c.succeed(prodSignKey + " --yes")
	if _, _, stderr := c.run(prodManifest + key.Recipient().String()); !strings.Contains(plan, orphansText) || !strings.Contains(stderr, orphansText) {
		t.Errorf("sign-key says:\n%s\nmanifest says:\n%s", plan, stderr)
	}
}

func TestSignKeyScreens(t *testing.T) {
	r := signKeyResult{
		Namespace: "kube-system", Secret: agent.SignSecret(agentName), Creates: true, Writer: someWriter,
		Archive: "s3://backups/etcd", ArchiveName: "prod-0f1e2d3c",
	}
	clitest.Screen(t, "agent-sign-key-plan", func(s *render.Screen) { r.viewPlan(s, []string{defaultKeyFile}, false) })
	clitest.Screen(t, "agent-sign-key", r.view)
}
