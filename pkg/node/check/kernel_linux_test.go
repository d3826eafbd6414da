package check

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

func TestWhoHasLockedTheDatabase(t *testing.T) {
	var s State
	s.DataDir = t.TempDir()
	made := os.MkdirAll(filepath.Join(s.DataDir, "member/snap"), 0o700)
	db, err := os.Create(filepath.Join(s.DataDir, "member/snap/db"))
	if err := errors.Join(made, err, unix.Flock(int(db.Fd()), unix.LOCK_EX)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	s.Process.PID = os.Getpid()
	if k := s.readKernel(); k.LockedBy != 0 || k.OpenFiles == 0 || k.OpenFiles >= k.MaxFiles {
		t.Errorf("as etcd itself: %+v", k)
	}
	const locks = "1: FLOCK  ADVISORY  WRITE 66 fe:00:99 0 EOF\n1: -> FLOCK  ADVISORY  WRITE 67 fe:00:99 0 EOF\n2: FLOCK  ADVISORY  WRITE 5 fe:00:9 0 EOF"
	if got := lockHolder(locks, "fe:00:99", 67); got != 66 {
		t.Errorf("the holder is %d", got)
	}
}

func TestUnacknowledged(t *testing.T) {
	peers := []*url.URL{{Host: "10.9.0.12:2380"}, {Host: "[fd00::2]:2380"}}
	for remote, host := range map[string]string{
		"0C00090A": "10.9.0.12", "0000000000000000FFFF00000C00090A": "10.9.0.12", "000000FD000000000000000002000000": "fd00::2", "0D00090A": "",
	} {
		for socket, stuck := range map[[4]int]bool{
			{40000, 2380, 1484, 8}: true, {2380, 40000, 1484, 3}: true, {40000, 6443, 1484, 8}: false, {40000, 2380, 90, 8}: false, {40000, 2380, 1484, 1}: false,
		} {
			line := fmt.Sprintf("  sl  local_address\n   7: 0A00090A:%04X %s:%04X 01 %08X:00000000 01:00000E12 %08X     0 0\n",
				socket[0], remote, socket[1], socket[2], socket[3])
			if got := unacknowledged(line, peers); slices.Equal(got, []string{host}) != (stuck && host != "") || host == "" && got != nil {
				t.Errorf("%q: got %q", line, got)
			}
		}
	}
}

func TestAProxyIsSeenIfEtcdHasJustEnded(t *testing.T) {
	var s State
	s.Manifest, s.Process.PID = filepath.Join(t.TempDir(), "etcd.yaml"), 1<<30
	s.Peers = []discover.Peer{{Name: "node1", URLs: []string{"https://10.9.0.11:2380"}}, {Name: "node2", URLs: []string{"https://10.9.0.12:2380"}}}
	const manifest = `{apiVersion: v1, kind: Pod, spec: {containers: [{name: etcd, env: [{name: HTTPS_PROXY, value: "http://proxy:3128"}]}]}}`
	if err := os.WriteFile(s.Manifest, []byte(manifest), 0o600); err != nil {
		t.Fatal(err)
	}
	if !s.readKernel().Proxied {
		t.Error("the proxy in the manifest is not seen")
	}
}

func TestIsProxied(t *testing.T) {
	for except, want := range map[string]bool{"localhost": true, "10.0.0.0/8": false} {
		if isProxied(map[string]string{"https_proxy": "http://proxy:3128", "NO_PROXY": except}, []*url.URL{{Scheme: "https", Host: "10.9.0.12:2380"}}) != want {
			t.Errorf("with NO_PROXY=%s, want %t", except, want)
		}
	}
}
