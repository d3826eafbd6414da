package check

import (
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// readKernel leaves out what it can't read. etcd may end at any moment.
func (s *State) readKernel() (k Kernel) {
	pid, peers := s.Process.PID, s.peerURLs()
	k.Proxied = isProxied(environmentIn(s.Manifest), peers) // a new member ends at once if it can't call its peers
	if pid == 0 {
		return k
	}
	text := func(name string) string {
		content, _ := os.ReadFile(name)
		return string(content)
	}
	var db unix.Stat_t
	if unix.Stat(filepath.Join(s.DataDir, "member/snap/db"), &db) == nil {
		k.LockedBy = lockHolder(text("/proc/locks"), fmt.Sprintf("%02x:%02x:%d", unix.Major(db.Dev), unix.Minor(db.Dev), db.Ino), pid)
	}
	var limit unix.Rlimit
	if files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid)); err == nil && unix.Prlimit(pid, unix.RLIMIT_NOFILE, nil, &limit) == nil {
		k.OpenFiles, k.MaxFiles = uint64(len(files)), limit.Cur
	}
	for _, p := range discover.ListProcesses("/proc", "etcd", "k3s") {
		if env := p.Env(); p.PID == pid && len(env) > 0 {
			k.Proxied = isProxied(env, peers)
		}
	}
	if len(peers) > 0 {
		k.Unacknowledged = unacknowledged(text("/proc/net/tcp")+text("/proc/net/tcp6"), peers)
	}
	return k
}

// environmentIn returns the variables of a static pod, or none if its manifest can't be read.
func environmentIn(manifest string) map[string]string {
	env := map[string]string{}
	if pod, err := discover.ReadStaticPod(manifest); err == nil {
		for _, variable := range pod.Spec.Containers[0].Env {
			env[variable.Name] = variable.Value
		}
	}
	return env
}
