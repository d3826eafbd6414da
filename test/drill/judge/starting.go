//go:build linux

package judge

import (
	"fmt"
	"os"
	"regexp"
	"time"
)

// hashWait is the longest that a starting etcd waits for one peer's hash: 5 s and two election timeouts of k3s or kubespray.
// It opens its peer port before that, and serves it afterwards (server/v3 embed, StartEtcd).
const hashWait = 15 * time.Second

// unserved matches a line of /proc/net/tcp for a listener on port 2380 with connections that it has not accepted.
var unserved = regexp.MustCompile(`:094C 0+:0000 0A [0-9A-F]+:0*[1-9A-F]`)

// mutualWait returns how long etcds that are starting at once may wait for each other. That ends by itself.
func mutualWait(nodes []Node) time.Duration {
	starting := 0
	for _, n := range nodes {
		for _, table := range []string{"tcp", "tcp6"} {
			if sockets, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/%s", n.PID, table)); err == nil && unserved.Match(sockets) {
				starting++
				break
			}
		}
	}
	return time.Duration(max(starting-1, 0)) * hashWait
}
