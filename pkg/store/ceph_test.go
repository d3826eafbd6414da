//go:build stores && unix

package store

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
	"github.com/kubectl-etcd/kubectl-etcd/test/process"
)

// cephConfig describes a cluster on loopback, with one monitor and one OSD that keeps its data in memory.
const cephConfig = `[global]
fsid = 0f1e2d3c-4b5a-4978-8796-a5b4c3d2e1f0
mon host = [v2:%[1]s]
run dir = %[2]s
crash dir = %[2]s
mon data = %[2]s/mon
osd data = %[2]s
rgw data = %[2]s
plugin dir = %[3]s/ceph
erasure code dir = %[3]s/ceph/erasure-code
osd class dir = %[3]s/rados-classes
auth cluster required = none
auth service required = none
auth client required = none
ms mon client mode = crc
admin socket = ""
log file = /dev/null
mon cluster log to file = false
mon data avail crit = 0
osd objectstore = memstore
osd pool default size = 1
osd pool default pg num = 1
osd crush chooseleaf type = 0
[osd]
public addr = 127.0.0.1
cluster addr = 127.0.0.1
`

// TestContractOfCeph runs Debian's radosgw on a real Ceph cluster. The bucket has object lock.
func TestContractOfCeph(t *testing.T) {
	contractOfProgram(t, binaries.Ceph, true, func(bin, address, secret string) *exec.Cmd {
		ceph := newCeph(t, filepath.Dir(bin))
		ceph.run(t, "ceph-mon", "--id=a", "--mkfs", "--public-addrv=[v2:"+ceph.monitor+"]")
		process.Start(t, ceph.command(t.Context(), "ceph-mon", "--id=a", "-f"))
		ceph.run(t, "ceph", "osd", "create")
		ceph.run(t, "ceph-osd", "--id=0", "--mkfs")
		process.Start(t, ceph.command(t.Context(), "ceph-osd", "--id=0", "-f"))
		ceph.run(t, "radosgw-admin", "user", "create", "--uid=test", "--display-name=test", "--access-key=test", "--secret="+secret)
		return ceph.command(t.Context(), "radosgw", "-f", "--rgw-frontends=beast endpoint="+address)
	})
}

type cephCluster struct{ programs, config, monitor string }

func newCeph(t *testing.T, programs string) cephCluster {
	t.Helper()
	libraries, err := filepath.Glob(filepath.Join(programs, "usr/lib/*-linux-gnu"))
	if err != nil || len(libraries) != 1 {
		t.Fatalf("Ceph's libraries are in %q: %v", libraries, err)
	}
	dir := t.TempDir()
	c := cephCluster{programs: programs, config: filepath.Join(dir, "ceph.conf"), monitor: process.FreeAddress(t)}
	if err := os.WriteFile(c.config, fmt.Appendf(nil, cephConfig, c.monitor, dir, libraries[0]), 0o600); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c cephCluster) command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(c.programs, "usr/bin", name), args...)
	cmd.Env = []string{binaries.Libraries(c.programs), "CEPH_CONF=" + c.config, "PYTHONPATH=" + filepath.Join(c.programs, "usr/lib/python3/dist-packages")}
	return cmd
}

func (c cephCluster) run(t *testing.T, name string, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if out, err := c.command(ctx, name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", name, err, out)
	}
}
