package rollout

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const hashCheck = "experimental-compact-hash-check-enabled"

func TestUnset(t *testing.T) {
	for text, allowed := range map[string]bool{
		hashCheck: true, "--snapshot-count": true, "client-crl-file": true, "": false, "a=1": false, "set": false, "name": false, "data-dir": false,
		"listen-client-urls": false, metricsFlag: false, "cert-file": false, "peer-trusted-ca-file": false, "client-cert-auth": false,
	} {
		flags := Flags{"set": "1"}
		if err := flags.Unset(text); (err == nil) != allowed || allowed != (len(flags.Removed()) == 1) {
			t.Errorf("%q: %v, %v", text, flags, err)
		}
	}
}

func TestEditRemoves(t *testing.T) {
	for before, want := range map[string]string{
		kubeadmManifest: strings.Replace(kubeadmManifest, "    - \"--snapshot-count=10000\" # as kubeadm has it\n", "", 1),
		"kind: Pod\nspec:\n  containers:\n  - command:\n    - etcd\n    - --snapshot-count\n    - \"5\"\n    - --snapshot-count=6\n    - --b\n": "kind: Pod\nspec:\n  containers:\n  - command:\n    - etcd\n    - --b\n",
		`{"kind": "Pod", "spec": {"containers": [{"command": ["etcd", "--snapshot-count=1"]}]}}`:                                                `{"kind": "Pod", "spec": {"containers": [{"command": ["etcd"]}]}}`,
	} {
		if e, err := edit(before, Flags{"snapshot-count": "", "absent": ""}); err != nil || e.after != want || e.Rewritten || e.Added != nil || e.Removed == nil {
			t.Errorf("%v: %+v", err, e)
		}
	}
}

func TestRunRemoves(t *testing.T) {
	t.Parallel()
	p := newPlane("--heartbeat-interval=600", "--election-timeout=6000", "--a=b")
	before := p.states[1].Manifest
	goal := Flags{heartbeatFlag: "", electionFlag: "", "a": ""}

	p.broken = "node1"
	ctx, r := p.open(t)
	if _, err := r.Run(ctx, goal, time.Minute); !errors.Is(err, ErrRolledBack) || p.states[1].Manifest != before {
		t.Errorf("with a member that doesn't come back: %v", err)
	}

	p.broken = ""
	ctx, r = p.open(t)
	if done, err := r.Run(ctx, goal, time.Minute); err != nil || len(done) != 6 { // the defaults don't fit the old timeouts
		t.Errorf("%d restarts, %v", len(done), err)
	}
	for _, s := range p.states {
		if strings.Contains(s.Manifest, "--") {
			t.Errorf("%s has\n%s", s.Member, s.Manifest)
		}
	}
}

func TestRemovedQuotaNeedsRoom(t *testing.T) {
	large := etcd.Overview{Members: []etcd.MemberView{{Status: &etcd.Status{DBSize: 3 << 30}}}}
	if err := CheckRoom(Flags{quotaFlag: ""}, large); !errors.Is(err, ErrValue) {
		t.Errorf("got %v", err)
	}
}

func TestRemoveFromKubeadm(t *testing.T) {
	for version, args := range map[string]string{
		"v1beta3": "{a: b, " + hashCheck + `: "true"}`, "v1beta4": "[{name: a, value: b}, {name: " + hashCheck + `, value: "true"}]`,
	} {
		client := fake.NewClientset(&corev1.ConfigMap{
			ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: configMap},
			Data:       map[string]string{configKey: "apiVersion: kubeadm.k8s.io/" + version + "\netcd: {local: {extraArgs: " + args + "}}"},
		}).CoreV1()
		saved, err := Saved(t.Context(), client)
		if found := Obsolete(saved); err != nil || len(found) != 1 || found[0].Flag != hashCheck || found[0].In != 7 {
			t.Errorf("%s: %v, %v", version, found, err)
		}
		for _, step := range []struct {
			flag    string
			changes bool
			left    Flags
		}{{hashCheck, true, lasting(saved)}, {hashCheck, false, Flags{"a": "b"}}, {"a", true, nil}, {"a", false, nil}} {
			changed, err := remember(t.Context(), client, Flags{step.flag: ""}, false)
			if left, readErr := Saved(t.Context(), client); err != nil || readErr != nil || changed != step.changes || !maps.Equal(left, step.left) {
				t.Errorf("%s without %s: %t, %v, %v, %v", version, step.flag, changed, left, err, readErr)
			}
		}
	}
}

func TestMetricsURLsKeepTheProbes(t *testing.T) {
	const manifest = `{kind: Pod, spec: {containers: [{command: [etcd, "--listen-metrics-urls=http://127.0.0.1:2381"],
  ports: [{name: probe-port, containerPort: 2381}], livenessProbe: {httpGet: {host: 127.0.0.1, port: probe-port}}}]}}`
	for urls, works := range map[string]bool{
		"http://0.0.0.0:2381": true, "http://127.0.0.1:2381,http://0.0.0.0:9000": true,
		"http://0.0.0.0:9000": false, "https://0.0.0.0:2381": false, "http://[::1]:2381": false,
	} {
		if _, err := edit(manifest, Flags{metricsFlag: urls}); (err == nil) != works || !works && !errors.Is(err, ErrValue) {
			t.Errorf("%s: %v", urls, err)
		}
	}
}

func TestRisks(t *testing.T) {
	_, r := newPlane("--listen-client-urls=https://10.0.0.1:2379", "--client-cert-auth=true", "--trusted-ca-file=/ca", "--enable-pprof=true").open(t)
	for _, test := range []struct {
		goal Flags
		want string // empty if there is no risk
	}{
		{Flags{"unsafe-no-fsync": "true"}, "--unsafe-no-fsync=true as critical"},
		{Flags{"pre-vote": "false"}, "--pre-vote=false as warning"},
		{Flags{"client-cert-auth": "false"}, "the client port has --client-cert-auth=false"},
		{Flags{metricsFlag: "http://0.0.0.0:2381"}, "can read etcd's metrics"},
		{Flags{quotaFlag: "8589934592", heartbeatFlag: "150", electionFlag: "1500", "log-level": "warn"}, ""},
		{Flags{"enable-pprof": "", "unsafe-no-fsync": "false"}, ""},
	} {
		risks := warning.Strings(Risks(r.Nodes, etcd.Overview{}, test.goal))
		if len(risks) != min(len(test.want), 1) || test.want != "" && !slices.ContainsFunc(risks, func(risk string) bool { return strings.Contains(risk, test.want) }) {
			t.Errorf("%v: %q", test.goal, risks)
		}
	}
}
