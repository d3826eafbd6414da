package cmd

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

// recordAndReplay runs health, and checks that its recording gives the same. It returns the recording and the output.
func recordAndReplay(t *testing.T, want int, args ...string) (recorded, output string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "r.json")
	code, stdout, stderr := runIn(t, nil, append([]string{"health", "--record", file, "-o", "json", "--sample", "0"}, args...)...)
	text, err := os.ReadFile(file)
	if code != want || err != nil {
		t.Fatalf("%q: code %d, %v\n%s%s", args, code, err, stdout, stderr)
	}
	again, replayed, said := runIn(t, nil, "health", "--replay", file, "-o", "json")
	_, failed, _ := strings.Cut(stderr, "error: ")
	if diff := cmp.Diff(planted.ReplaceAllString(stdout, "[hidden]"), replayed); again != code || diff != "" || !strings.HasSuffix(said, failed) {
		t.Errorf("%q: the replay has code %d (-live +replayed):\n%s\n%s\n%s", args, again, diff, stderr, said)
	}
	if strings.Contains(string(text), `"MemberName"`) != strings.Contains(said, `" ("this node"); `) {
		t.Errorf("%q: a replay must name the node if, and only if, it was recorded on one: %s", args, said)
	}
	if found := planted.FindAllString(string(text), -1); found != nil || strings.Contains(string(text), "PRIVATE KEY") {
		t.Errorf("%q: the recording has a key or %q", args, found)
	}
	return string(text), stdout + stderr
}

var planted = regexp.MustCompile(`planted-\w+`)

func TestRecordAndReplay(t *testing.T) {
	d := newNodeDisk(t, 1)
	client := d.cluster.Open(0).Raw()
	etcdtest.Put(t, client, "/registry/secrets/a/b", `{"kind":"Secret","apiVersion":"v1","stringData":{"a":"planted-value"}}`)
	etcdtest.Put(t, client, "/registry/configmaps/a/broken", "k8s\x00\xff planted-damaged")
	const manifest = "etc/kubernetes/manifests/etcd.yaml"
	text, err := os.ReadFile(filepath.Join(d.root, manifest))
	if err != nil {
		t.Fatal(err)
	}
	d.write(manifest, strings.Replace(string(text), "command: [etcd,",
		"env: [{name: ETCD_ROOT_PASSWORD, value: planted-root}, {name: ETCD_DISCOVERY_TOKEN, value: planted-variable}]\n    command: "+
			`[etcd, --initial-cluster-token=planted-flag, "--discovery-proxy=https://u:planted-url@127.0.0.1:1",`, 1))
	d.issue(pki+"/server", certs.Leaf{})
	onNode := []string{"--on-node", "--node-root", d.root, "--timeout", "30s"}

	if _, out := recordAndReplay(t, cli.ExitFindings, append(onNode, "--deep")...); !strings.Contains(out, "/registry/configmaps/a/broken can't be decoded") {
		t.Errorf("the damaged object is not named: %s", out)
	}
	recordAndReplay(t, cli.ExitOK, append(onNode, "--check", "H20,H30", "--set", "fsync-p99=1ns", "--fail-on", "never")...)

	d.cluster.Members[0].Stop()
	t.Setenv("SOME_TOKEN", "planted-own")
	d.write("var/log/pods/kube-system_etcd-a_1/etcd/0.log",
		"invalid value planted-flag or planted-variable or planted-own or planted-login; ETCD_ROOT_PASSWORD=planted-root\n")
	recorded, out := recordAndReplay(t, cli.ExitFindings, "--on-node", "--node-root", d.root, "--etcd-user", "root:planted-login")
	if !strings.Contains(recorded, "invalid value [hidden] or") {
		t.Errorf("the log was not read: %s", out)
	}
	t.Run("changed", func(t *testing.T) { replayChanged(t, recorded) })
}

// replayChanged takes away each object and list in turn, and then adds an escape sequence to each sentence.
func replayChanged(t *testing.T, recorded string) {
	file := filepath.Join(t.TempDir(), "r.json")
	replay := func(text string) string {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		code, stdout, stderr := runIn(t, nil, "health", "--replay", file, "-o", "wide")
		if stdout == "" && (code != cli.ExitError || !strings.Contains(stderr, "error: replay ")) {
			t.Errorf("code %d: %s", code, stderr)
		}
		return stdout + stderr
	}
	for _, at := range regexp.MustCompile(`": [\[{]`).FindAllStringIndex(recorded, -1) {
		replay(recorded[:at[0]] + `": null, "Gone` + recorded[at[0]:])
	}
	out := replay(regexp.MustCompile(`("(Text|Error|Reason|Summary|Name|Words|Program)": ")`).ReplaceAllString(recorded, `$1\u001b[2J\u009b\rescaped`))
	if strings.ContainsAny(out, "\x1b\u009b\r") || !strings.Contains(out, "escaped") {
		t.Errorf("%q", out)
	}
}

func TestRecordWithoutEtcd(t *testing.T) {
	t.Setenv("KUBECONFIG", os.DevNull)
	recordAndReplay(t, 6, "--server", "https://127.0.0.1:1", "--token", "planted-token")
	recordAndReplay(t, cli.ExitFindings, "--endpoints", "http://127.0.0.1:1")
	recordAndReplay(t, cli.ExitNotFound, "--on-node", "--node-root", t.TempDir())
}

func TestRecordRefuses(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("kept", []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"--record kept --on-node --node-root .": "kept: file already exists", "--record no/r --on-node --node-root .": "--record FILE",
		"--replay kept": "replay kept: it is not a recording", "--replay none": "replay none: ", "--replay .": "replay .: ",
		"--replay kept --record new": "--record can't be used here",
	} {
		if code, _, stderr := upkeep(t.Context(), "health "+line, nil); code == cli.ExitOK || !strings.Contains(stderr, want) {
			t.Errorf("%s: code %d, %s", line, code, stderr)
		}
	}
	if left, _ := os.ReadDir("."); len(left) != 1 {
		t.Errorf("%v are left", left)
	}
}
