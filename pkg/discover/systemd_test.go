package discover

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestServices(t *testing.T) {
	needs.Unix(t, "symbolic links")
	root := t.TempDir()
	at := func(name string) string { return filepath.Join(root, name) }
	for name, text := range map[string]string{
		"lib/systemd/system/etcd.service":          "[Service]\nEnvironment=A=unit \"B=two words\"\nEnvironment=NAME=%l\nEnvironmentFile=-/etc/default/%p\nEnvironmentFile=-/missing\nExecStart=/bin/old\n",
		"lib/systemd/system/etcd.service.d/a.conf": "[Service]\nWorkingDirectory=/hidden\n",
		"etc/systemd/system/etcd.service.d/a.conf": "[Service]\r\nExecStart=\r\nExecStart=-/bin/etcd $B \\\r\n# --off \\\r\n  --name=${NAME} '${B}' $$ $UNSET\r\n",
		"etc/systemd/system/etcd.service.d/b.bak":  "[Service]\nExecStart=/bin/wrong\n",
		"etc/default/etcd":                         "A=file\n",
		"lib/systemd/system/etcd@.service":         "[Service]\nExecStart=/bin/etcd --name %i\n",
		"lib/systemd/system/etcd-masked.service":   "[Service]\nExecStart=/bin/etcd\n",
		"lib/systemd/system/other.service":         "[Service]\nExecStart=/bin/other\n",

		"etc/systemd/system/multi-user.target.wants/etcd@events.service": "",
	} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(at(name)), 0o700), os.WriteFile(at(name), []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	err := errors.Join(os.Symlink(os.DevNull, at("etc/systemd/system/etcd-masked.service")),
		os.Symlink(at("lib/systemd/system/etcd.service"), at("etc/systemd/system/etcd2.service")))
	if err != nil {
		t.Fatal(err)
	}
	want := []Unit{{
		Name: "etcd.service", File: "/etc/systemd/system/etcd.service.d/a.conf", Dir: "/", EnvFiles: []string{"/etc/default/etcd"},
		Argv: []string{"/bin/etcd", "two", "words", "--name=a", "two words", "$"}, Env: map[string]string{"A": "file", "B": "two words", "NAME": "a"},
	}, {
		Name: "etcd@events.service", File: "/lib/systemd/system/etcd@.service", Dir: "/", Enabled: true,
		Argv: []string{"/bin/etcd", "--name", "events"}, Env: map[string]string{},
	}}
	if diff := cmp.Diff(want, unitDisk{Host: "a.example", At: at}.Services("etcd")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestVariables(t *testing.T) {
	text := "# A=no\nA=1 \nB = \"x \\\n\\\"y\\\"\"\n;C=no\nC='a\\b'\nD=\nE=a,\\\nb\nF=\"\n--x\n\"\n"
	want := map[string]string{"A": "1", "B": `x "y"`, "C": `a\b`, "D": "", "E": "a,b", "F": "\n--x\n"}
	if diff := cmp.Diff(want, unitVariables([]byte(text))); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
