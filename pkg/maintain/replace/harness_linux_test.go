package replace

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/embed"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/steady"
)

const patience = 30 * time.Second

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, path, text string) {
	t.Helper()
	must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o640)))
}

func noRecovery(string) (bool, error) { return false, nil }

func manifest(name, peer, client, dir string) string {
	return fmt.Sprintf(`apiVersion: v1
kind: Pod
metadata: {name: etcd, namespace: kube-system, labels: {component: etcd, tier: control-plane}}
spec:
  containers:
  - name: etcd
    command:
    - etcd
    - --name=%[1]s
    - --initial-advertise-peer-urls=%[2]s
    - --initial-cluster=%[1]s=%[2]s
    - --advertise-client-urls=%[3]s
    - --data-dir=%[4]s
    volumeMounts: [{name: data, mountPath: %[4]q}]
  volumes: [{name: data, hostPath: {path: %[4]q}}]
`, name, peer, client, dir)
}

// box is a machine with kubeadm's files, and a real etcd in this process.
type box struct {
	*etcdtest.Member
	root   string
	config *embed.Config
	losses []string // a file in each data that the member has lost
}

// world is a cluster of boxes.
type world struct {
	t     *testing.T
	boxes []*box
	etcd  *etcdtest.Cluster
	// point is called wherever a run can be interrupted. An error is that of a broken connection.
	point func(what string) error
}

func newWorld(t *testing.T, members int) *world {
	w := &world{t: t, point: func(string) error { return nil }}
	w.etcd = etcdtest.Start(t, members, etcdtest.Options{Plain: true, Configure: func(config *embed.Config) {
		steady.Leader(config)
		w.boxes = append(w.boxes, &box{root: t.TempDir(), config: config})
	}})
	w.etcd.Fill(10, 10)
	for i, b := range w.boxes {
		b.Member = w.etcd.Members[i]
		write(t, b.manifest(), manifest(b.Name, b.PeerURL, b.ClientURL, b.Dir))
	}
	return w
}

func (b *box) manifest() string { return b.root + "/etc/kubernetes/manifests/etcd.yaml" }

// lose stops a follower.
func (w *world) lose() *box {
	b := w.boxes[w.etcd.Follower()]
	b.Stop()
	b.losses = append(b.losses, fmt.Sprint("loss-", len(b.losses)))
	write(w.t, b.Dir+"/member/"+b.losses[len(b.losses)-1], "")
	return b
}

// serve answers a request, and plays the kubelet meanwhile.
func (w *world) serve(ctx context.Context, b *box, r request) (a answer, failure error) {
	s, err := findSite(b.root, noRecovery)
	must(w.t, err)
	s.second = 2 * time.Millisecond
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		a, failure = s.serve(deadline.With(context.WithoutCancel(ctx), patience), r)
	}()
	for {
		select {
		case <-answered:
			if !exists(b.manifest()) {
				b.Stop()
			}
			return a, failure
		case <-time.After(s.second):
		}
		if r.Op == opStart && b.Server == nil && exists(b.manifest()) {
			b.config.InitialCluster, b.config.ClusterState = s.setting("initial-cluster"), s.setting("initial-cluster-state")
			b.Start()
			select {
			case <-b.Server.Server.ReadyNotify():
			case <-time.After(2 * patience):
				w.t.Fatal("the new member is not ready")
			}
		}
	}
}

func (w *world) machine(b *box) *Machine {
	m := &Machine{Login: "root@" + b.Name}
	m.dial = func(ctx context.Context, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", b.Addr())
	}
	m.send = func(ctx context.Context, sent request) (answer, error) {
		var r request
		text, _ := json.Marshal(sent)
		must(w.t, json.Unmarshal(text, &r))
		a, failure := w.serve(ctx, b, r)
		if r.Op != opLook && r.Op != opCheck {
			if err := w.point("the answer to " + string(r.Op)); err != nil {
				return a, err
			}
		}
		return a, failure
	}
	_, err := m.ask(w.t.Context(), request{Op: opLook})
	must(w.t, err)
	w.t.Cleanup(m.Close)
	return m
}

// plan does what the command does before its question. It reaches all members through their machines.
func (w *world) plan(force bool, names ...string) (*Cluster, Plan) {
	w.t.Helper()
	c := &Cluster{Force: force, Timeout: patience, Progress: func(e Event) {
		if e.Waiting == "" {
			_ = w.point("the step " + string(e.Step.Action))
		}
	}}
	var machines []*Machine
	for _, b := range w.boxes {
		m := w.machine(b)
		machines, c.Sources = append(machines, m), append(c.Sources, m.Source())
	}
	overview := etcd.Observe(w.t.Context(), c.Sources, patience)
	var err error
	c.Machines, err = Match(overview, machines, names)
	must(w.t, err)
	plan, err := c.Plan(w.t.Context(), overview)
	must(w.t, err)
	return c, plan
}

func (w *world) replace(ctx context.Context, force bool, names ...string) error {
	w.t.Helper()
	c, plan := w.plan(force, names...)
	if len(plan.Refusals) > 0 {
		w.t.Fatalf("refused: %v", plan.Refusals)
	}
	report, err := c.Run(ctx, plan)
	if report.Finished != (err == nil) || report.Finished && len(plan.Steps) > 0 && *report.After != plan.After {
		w.t.Errorf("planned %s, and reported %+v: %v", plan.After, report, err)
	}
	return err
}

// wantWhole checks that all are voters with the data, and that no old data is gone or in use.
func (w *world) wantWhole() {
	w.t.Helper()
	for i, b := range w.boxes {
		client := w.etcd.Open(i)
		got, err := client.Raw().Get(w.t.Context(), "/fill/00000009")
		must(w.t, err)
		list, err := client.Members(w.t.Context())
		if err != nil || got.Count != 1 || len(list) != len(w.boxes) || slices.ContainsFunc(list, func(m etcd.Member) bool { return m.Learner }) {
			w.t.Fatalf("%s has %d keys, and the members %v: %v", b.Name, got.Count, list, err)
		}
		for _, loss := range b.losses {
			if kept, _ := filepath.Glob(b.Dir + "/member.before-*/" + loss); len(kept) != 1 {
				w.t.Fatalf("the old data of %s is in %q", b.Name, kept)
			}
		}
	}
}
