//go:build unix

package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// state is written before any part of the cluster is created, so that a cluster can be removed
// after a crash at any point. Everything else (namespaces, control groups, processes) is found
// through names and inodes that follow from it.
type state struct {
	Name  string `json:"name"`
	Kind  Kind   `json:"kind,omitempty"`
	Nodes int    `json:"nodes"`
	// Version is that of Kubernetes, with its patch level.
	Version string `json:"version,omitempty"`
	// InMemory means that the members' data directories are on tmpfs.
	InMemory bool `json:"inMemory,omitempty"`
	// Added has the names of the machines that came after those nodes.
	Added []string `json:"added,omitempty"`
	// Roles has the machines that are not control plane nodes.
	Roles map[string]role `json:"roles,omitempty"`
	// Encrypted means that the API servers encrypt Secrets.
	Encrypted bool `json:"encrypted,omitempty"`
	Hidden    bool `json:"hidden,omitempty"`
	// Events means that every node has a second etcd for events.
	Events bool `json:"events,omitempty"`
	// Slot is unique among the clusters of the cache. It determines the port on loopback.
	Slot int `json:"slot"`
	// Boot is the kernel's boot ID. After a reboot no part of the cluster runs any more.
	Boot string `json:"boot"`
	// Complete means that Up has finished.
	Complete bool `json:"complete"`
}

const (
	slots     = 250
	firstPort = 16443
)

var nameRule = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,28}[a-z0-9])?$`)

func checkName(name string) error {
	if !nameRule.MatchString(name) {
		return fmt.Errorf("name cluster %q: want 1 to 30 of a-z, 0-9 and -", name)
	}
	return nil
}

const (
	// subnet is the /24 of every cluster's bridge. It exists only in the cluster's own network
	// namespaces, and is in the certificates, which all copies of a cluster share.
	subnet = "10.250.0"

	gateway  = subnet + ".1" // the lab's own address, and that of the load balancer
	endpoint = gateway + ":6443"
)

func nodeIP(i int) string { return subnet + "." + strconv.Itoa(10+i) }

// loopback returns the address of the load balancer on this machine.
func (s state) loopback() string {
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(firstPort+s.Slot))
}

func clustersDir() (string, error) {
	cache, err := binaries.CacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "clusters")
	return dir, os.MkdirAll(dir, 0o700)
}

func readState(dir string) (state, error) {
	var s state
	raw, err := os.ReadFile(filepath.Join(dir, "state.json"))
	if err != nil {
		return s, err
	}
	if err := json.Unmarshal(raw, &s); err != nil {
		return s, fmt.Errorf("read %s: %w", filepath.Join(dir, "state.json"), err)
	}
	return s, nil
}

// writeState writes the state atomically.
func writeState(dir string, s state) error {
	raw, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return fmt.Errorf("encode state of cluster %s: %w", s.Name, err)
	}
	temp := filepath.Join(dir, "state.json.tmp")
	if err := os.WriteFile(temp, raw, 0o600); err != nil {
		return fmt.Errorf("write state of cluster %s: %w", s.Name, err)
	}
	return os.Rename(temp, filepath.Join(dir, "state.json"))
}

// claimSlot records s with a free slot. It starts the search at a slot that depends on the name, so
// that a cluster usually gets the same port again. The caller must hold the lock for all clusters.
func claimSlot(clusters string, s state) (state, error) {
	taken, err := takenSlots(clusters, s.Name)
	if err != nil {
		return s, err
	}
	first := slotOf(s.Name)
	for i := range slots {
		s.Slot = 1 + (first+i)%slots
		if taken[s.Slot] || !free(s.loopback()) {
			continue
		}
		dir := filepath.Join(clusters, s.Name)
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return s, fmt.Errorf("create %s: %w", dir, err)
		}
		return s, writeState(dir, s)
	}
	return s, fmt.Errorf("start cluster %s: all %d slots are taken", s.Name, slots)
}

// slotOf hashes name (FNV-1a) into [0, slots).
func slotOf(name string) int {
	h := uint32(2166136261)
	for _, b := range []byte(name) {
		h = (h ^ uint32(b)) * 16777619
	}
	return int(h % slots)
}

func takenSlots(clusters, except string) (map[int]bool, error) {
	entries, err := os.ReadDir(clusters)
	if err != nil {
		return nil, fmt.Errorf("list clusters: %w", err)
	}
	taken := map[int]bool{}
	for _, e := range entries {
		if !e.IsDir() || e.Name() == except {
			continue
		}
		s, err := readState(filepath.Join(clusters, e.Name()))
		if errors.Is(err, fs.ErrNotExist) {
			continue // it is being removed, or was never started
		}
		if err != nil {
			return nil, err
		}
		taken[s.Slot] = true
	}
	return taken, nil
}

func free(address string) bool {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return false
	}
	return l.Close() == nil
}
