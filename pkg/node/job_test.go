package node

import (
	"strings"
	"testing"
)

// A job's processes may have been started by release 55795600, from another copy of the program.
func TestProcessesOfAJob(t *testing.T) {
	job := Job{Dir: Home + "/job", Args: []string{"rollout", "work"}}
	for line, want := range map[string]bool{
		"/bin/sh /var/lib/kubectl-etcd/job/launch.sh detached":                    true,
		"/var/lib/kubectl-etcd/0123/kubectl-etcd rollout work":                    true,
		"/bin/sh -c LOOP sh /var/lib/kubectl-etcd/0123/kubectl-etcd rollout work": true,
		"/bin/sh /var/lib/kubectl-etcd/other/launch.sh detached":                  false,
		"/var/lib/kubectl-etcd/0123/kubectl-etcd rollout":                         false,
		"grep rollout work": false,
		"work":              false,
	} {
		if got := job.owns(strings.Fields(line)); got != want {
			t.Errorf("%s: %t", line, got)
		}
	}
}
