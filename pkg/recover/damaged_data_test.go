package recover

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"os"
	"strings"
	"testing"

	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// loseBlock zeroes a block inside a value of v's, as if the member's disk had done that before the snapshot.
func loseBlock(t *testing.T, path string) {
	t.Helper()
	file, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	database := file[:len(file)-sha256.Size]
	for block := 0; block < len(database); block += 4096 {
		if bytes.HasPrefix(database[block:], bytes.Repeat([]byte("v"), 3*4096)) {
			clear(database[block+4096:][:4096])
		}
	}
	sum := sha256.Sum256(database)
	if err := os.WriteFile(path, append(database, sum[:]...), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestDamagedDataIsRecoveredOnlyOnRequest(t *testing.T) {
	n := newPlane(t, 1).nodes[0]
	client := n.open()
	if _, err := client.Put(t.Context(), "large", strings.Repeat("v", 5*4096)); err != nil {
		t.Fatal(err)
	}
	write(t, client, configMaps+"before")
	path := takeSnapshot(t, client)
	loseBlock(t, path)
	for _, allowed := range []bool{false, true} {
		check := func(way string, err error) {
			if errors.Is(err, snapshot.ErrDamaged) == allowed { // later checks may refuse this simulated node
				t.Errorf("%s, with DamagedData %t: %v", way, allowed, err)
			}
		}
		r := Request{Source: source.Spec{Path: path, DamagedData: allowed}, Progress: noteWarnings(new([]string))}
		r.Overruled = nodecheck.Uncertain()
		r.Progress.Step, r.Progress.Detail, r.Progress.Notice = func(string) {}, func(string) {}, func(string) {}
		for way, ready := range map[string]string{"a file that is used as it is": path, "a file that is copied": ""} {
			r.Snapshot = ready
			p := &NodePlan{request: r, given: ready}
			p.request.Node = n.Node
			check(way, p.prepare(t.Context()))
			p.Discard()
		}
		err := r.OpenFile(t.Context())
		if check("a file for other nodes", err); err == nil {
			_ = r.File.Close()
		}
	}
}
