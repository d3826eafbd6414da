//go:build linux

package judge

import (
	"strings"
	"time"
)

// HashWait is the longest that a starting etcd waits for one peer's hash: 5 s and two election timeouts of k3s or kubespray.
// It opens its peer port before that, and serves it afterwards (server/v3 embed, StartEtcd).
const HashWait = 15 * time.Second

// asksForHashes reports whether a log ends within etcd's initial corruption check.
func asksForHashes(log string) bool {
	return strings.LastIndex(log, "starting initial corruption check") >
		max(strings.LastIndex(log, "initial corruption checking passed"), strings.LastIndex(log, "checkInitialHashKV failed"))
}

// mutualWait returns how long etcds that are starting at once may wait for each other. That ends by itself.
func mutualWait(nodes []Node) time.Duration {
	starting := 0
	for _, n := range nodes {
		if n.Log != nil && asksForHashes(n.Log()) {
			starting++
		}
	}
	return time.Duration(max(starting-1, 0)) * HashWait
}
