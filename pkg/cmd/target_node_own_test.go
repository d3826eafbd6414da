package cmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
)

// The disk of dead member a is mounted on b's node: b answers where a would.
func TestNodeRootOfAnotherMember(t *testing.T) {
	t.Parallel()
	d := newNodeDisk(t, 3)
	a, b := d.cluster.Members[0], d.cluster.Members[1]
	manifest := "etc/kubernetes/manifests/etcd.yaml"
	content, err := os.ReadFile(filepath.Join(d.root, manifest))
	if err != nil {
		t.Fatal(err)
	}
	d.write(manifest, strings.ReplaceAll(string(content), "--listen-client-urls="+a.ClientURL, "--listen-client-urls="+b.ClientURL))
	a.Stop()
	d.wantRows("another answers", map[string]bool{"a": false, "b": true, "c": true},
		b.Addr()+" is member b, not this disk's a", "its data is in "+d.root+"/var/lib/etcd",
		b.Addr()+" is asked on the machine that this runs on")

	file := filepath.Join(t.TempDir(), "a.db")
	code, out, errOut := d.run("backup", "-f", file, "--from", "a")
	if code != cli.ExitError && code != cli.ExitUsage {
		t.Errorf("a snapshot of the dead member: exit code %d, %s%s", code, out, errOut)
	}
	if _, err := os.Stat(file); err == nil {
		t.Error("there is a snapshot of the dead member")
	}
	b.Stop()
	d.wantRows("one is left", map[string]bool{"a": false, "b": false, "c": true},
		b.Addr()+" is asked on the machine that this runs on")
	d.cluster.Members[2].Stop()
	d.wantRows("none answers", map[string]bool{"a": false, "b": false, "c": false},
		b.Addr()+" is asked on the machine that this runs on")
}

// A damaged database may be why etcd does not run.
func TestDamagedDatabaseOnNode(t *testing.T) {
	d := newNodeDisk(t, 1)
	d.cluster.Members[0].Stop()
	database := filepath.Join(d.root, "var/lib/etcd/member/snap/db")
	if err := os.Truncate(database, 8192); err != nil {
		t.Fatal(err)
	}
	d.wantRows("cut off", map[string]bool{"a": false}, "this node's data can't be read: read database "+database, "cut off")
}
