package cmd

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
)

// The member that is down may have the only copy of the data.
func TestNoMemberChangesWhileEtcdIsEmpty(t *testing.T) {
	t.Parallel()
	d := newNodeDisk(t, 3)
	d.write("etc/kubernetes/manifests/kube-apiserver.yaml", `apiVersion: v1
kind: Pod
metadata: {name: kube-apiserver, namespace: kube-system}
spec: {containers: [{name: kube-apiserver, command: [kube-apiserver, --etcd-servers, "`+d.cluster.Members[0].ClientURL+`"]}]}`)
	down := d.cluster.Members[2]
	if d.cluster.Leader() == 2 {
		down = d.cluster.Members[1]
	}
	down.Stop()
	for _, test := range []struct {
		line string
		code int
		says string
	}{
		{"member replace DOWN --yes", cli.ExitError, "--overrule empty"},
		{"member replace DOWN --yes --force --overrule split", cli.ExitError, "objects are not in it"},
		{"member remove DOWN --dry-run", cli.ExitError, "objects are not in it"},
		{"member add d --peer-urls https://127.0.0.1:1 --yes", cli.ExitError, "objects are not in it"},
		{"member remove DOWN --overrule all", cli.ExitUsage, "use split or empty"},
		{"member remove DOWN --dry-run --overrule empty", cli.ExitOK, "warning: overruled"},
		{"health --sample 0 --check H02", cli.ExitOK, "fix: look for the data"},
		{"health --sample 0 --check H50 -o wide", cli.ExitOK, "every URL is a member's"},
	} {
		code, out, errOut := d.run(strings.Fields(strings.Replace(test.line, "DOWN", down.Name, 1))...)
		if code != test.code || !strings.Contains(out+errOut, test.says) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", test.line, code, test.code, test.says, out, errOut)
		}
	}
}
