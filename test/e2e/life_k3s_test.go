//go:build e2e && drills && linux

package e2e

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
)

func onK3s() bool { return shared.Kind() == cluster.K3s }

// consent returns the flags that let status start its pods, where it needs some.
func consent() []string {
	if onK3s() {
		return []string{"--yes"}
	}
	return nil
}

// k3sDeeds changes kubeadm's deeds into those of k3s, which has no rebuild.
func k3sDeeds(all []lifeDeed) []lifeDeed {
	own := map[string]func(*life){
		"replace-member": (*life).replaceServer, "renew": (*life).renewServers, "rotate-key": (*life).rotateServersKey, "tune": (*life).tuneServers,
	}
	for i, d := range all {
		if do := own[d.name]; do != nil {
			all[i].do = do
		}
	}
	return slices.DeleteFunc(all, func(d lifeDeed) bool { return d.name == "rebuild" })
}

func (l *life) replaceServer() {
	n := l.anyMachine()
	shell(l.t, n, "systemctl stop k3s && rm -r "+cluster.K3sHome+"/server/db/etcd/member")
	settled(l.t)
	l.run("member replace %s", n.Name)
}

func (l *life) tuneServers() {
	count := 10000 + l.named
	l.run("tune --apply --set snapshot-count=%d", count)
	for _, n := range shared.Nodes() {
		shell(l.t, n, fmt.Sprintf("grep -x 'snapshot-count: %d' %s/server/db/etcd/config", count, cluster.K3sHome))
	}
}

func (l *life) onEachServer(script string) {
	for _, n := range shared.Nodes() {
		if output, exit := l.Shell(l.t.Context(), n.Name, script); exit != 0 {
			l.t.Fatalf("%s fails on %s: %s", script, n.Name, output)
		}
		waitReady(l.t)
	}
}

func (l *life) renewServers() {
	l.onEachServer("systemctl stop k3s && k3s certificate rotate && systemctl start k3s")
}

// rotateServersKey follows k3s's manual, after which the old key is gone.
func (l *life) rotateServersKey() {
	first := shared.Nodes()[0]
	l.keys = append(l.keys, l.newName("key"))
	shell(l.t, first, "k3s secrets-encrypt rotate-keys")
	eventually(l.t, 5*time.Minute, "the Secrets have the new key", func() error {
		status, err := first.Run(l.t.Context(), "k3s secrets-encrypt status")
		if err == nil && !strings.Contains(status, "reencrypt_finished") {
			return errors.New(status)
		}
		return err
	})
	l.onEachServer("systemctl restart k3s")
	l.judge.NoteKeys(l.judged()[0])
}

var makesOlder = regexp.MustCompile(`touch -t \d+( /\S+)+`)

// allowEarlierKeys does what the dry run of a recovery asks for, if the key was rotated since that moment.
func (l *life) allowEarlierKeys(line string) {
	if len(l.keys) == 1 {
		return
	}
	output, _ := l.Program(l.t.Context(), "", strings.Fields(line+" --dry-run --yes"), nil) // the operator's own dry run follows
	if script := makesOlder.FindString(output); script != "" {
		l.onEachServer(script)
	}
}

func createK3sSecret(t *testing.T, name string) {
	t.Helper()
	kubectl(t, "create", "secret", "generic", name, "--from-literal", "word="+name)
	shell(t, shared.Nodes()[0], cluster.K3sEtcdctl+" get /registry/secrets/default/"+name+" | grep -a k8s:enc:aescbc:v1:")
}
