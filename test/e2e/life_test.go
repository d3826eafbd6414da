//go:build e2e && drills && linux

package e2e

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
	drill "github.com/kubectl-etcd/kubectl-etcd/test/drill/operator"
)

var (
	lifeSeeds = flag.Uint64("seeds", 1, "how many lives to run")
	lifeFrom  = flag.Uint64("from", 0, "the first seed (default a random one)")
	lifeDeeds = flag.String("deeds", "", "do these deeds, separated by commas, in place of the seed's")
	lifeKind  = flag.String("kind", string(cluster.Kubeadm), "kubeadm or k3s")
)

// TestLife does ordinary things in a row to one cluster, which has the agent and a writer. It expects no message: the
// drills' judge watches each command, and their operator follows the advice.
func TestLife(t *testing.T) {
	from, kind := cmp.Or(*lifeFrom, 1000+rand.Uint64N(1e9)), cluster.Kind(*lifeKind)
	if kind != cluster.Kubeadm && kind != cluster.K3s {
		t.Fatalf("the kind is %q; choose %s or %s", kind, cluster.Kubeadm, cluster.K3s)
	}
	for seed := from; seed < from+*lifeSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			story, err := chooseDeeds(seed, kind, *lifeDeeds)
			must(t, err)
			t.Logf("to repeat this: make life KIND=%s SEED=%d DEEDS=%s", kind, seed, deedNames(story))
			l := beginLife(t, seed, kind)
			for i, d := range story {
				t.Logf("deed %d of %d: %s", i+1, len(story), d.name)
				d.do(l)
				l.review()
				t.Logf("passed: %s", d.name)
			}
			if onK3s() {
				l.run("verify --deep --identity archive-key.txt --yes")
			} else {
				l.laptop.wantRebuildPossible()
			}
		})
	}
}

// life is one cluster, and what is known to be true of it.
type life struct {
	t        *testing.T
	random   *rand.Rand
	laptop   *operator
	judge    *judge.Judge
	operator *drill.Operator

	workers []*cluster.Node
	leaving []*cluster.Node // the endpoint no longer leads to them
	gone    []*cluster.Node
	named   int      // machines, keys and marks so far
	keys    []string // that decrypt Secrets; the first encrypts
	marks   []string // the Secrets that must exist
	undone  []string // the marks before the last recovery
	moments []lifeMoment
	printed string // by the last command
}

// lifeMoment is a time that the archive has.
type lifeMoment struct {
	at    time.Time
	marks []string
}

func beginLife(t *testing.T, seed uint64, kind cluster.Kind) *life {
	useOwnCluster(t, cluster.Options{Name: sharedOptions().Name + "-life", Kind: kind, Nodes: 3, Encrypted: true, Log: os.Stderr})
	l := &life{t: t, random: rand.New(rand.NewPCG(seed, 1)), keys: []string{"key1"}}
	l.laptop = &operator{t: t, store: startLabStore(t), dir: t.TempDir()}
	l.judge = judge.New(l.judged)
	l.judge.NoteKeys(l.judged()[0])
	l.operator = &drill.Operator{Site: l, Referee: l.judge, Console: true, SSH: true, Scratch: t.TempDir() + "/scratch"}
	l.laptop.install("")
	l.keepWriting()
	l.review()
	return l
}

// keepWriting changes an object twice a second, whenever the cluster lets it.
func (l *life) keepWriting() {
	client, err := shared.Client()
	must(l.t, err)
	kubectl(l.t, "create", "configmap", "writer")
	var writing sync.WaitGroup
	writing.Go(func() {
		for ctx := l.t.Context(); ctx.Err() == nil; time.Sleep(time.Second / 2) {
			object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "writer"}, Data: map[string]string{"at": time.Now().String()}}
			_, _ = client.CoreV1().ConfigMaps("default").Update(ctx, object, metav1.UpdateOptions{}) // many deeds interrupt it
		}
	})
	l.t.Cleanup(writing.Wait)
}

func (l *life) newName(kind string) string {
	l.named++
	return fmt.Sprintf("%s%02d", kind, l.named)
}

// review checks that the advice leads to a cluster that is well and backed up, and that status is true.
func (l *life) review() {
	t := l.t
	l.operator.Home = shared.Nodes()[0].Name
	l.Settle(t.Context())
	must(t, l.operator.Repair(t.Context(), "", consent, func(c judge.Command) bool { return l.judge.Last().Well() && c.Exit == 0 }))
	waitReady(t)
	var machines, shown []string
	for _, n := range shared.Nodes() {
		machines = append(machines, n.Name)
	}
	var list statusList
	l.laptop.run("status -o json --timeout "+execTimeout+" "+strings.Join(consent(), " ")).decode(t, &list)
	status := list.Items[0]
	for _, m := range status.Members {
		shown = append(shown, m.Node)
	}
	l.wantSame("the machines in status", shown, machines)
	if status.Verdict.Healthy != len(machines) || len(l.judge.Last().Members) != len(machines) {
		t.Fatalf("there are %d machines, the judge sees %v, and status says %+v", len(machines), l.judge.Last().Members, status.Verdict)
	}
	l.wantSame("the control plane's Nodes", l.list("nodes", "-l", "node-role.kubernetes.io/control-plane"), machines)
	for _, n := range l.workers {
		machines = append(machines, n.Name)
	}
	l.wantSame("the Nodes", l.list("nodes"), machines)
	l.wantSame("the Secrets", l.list("secrets"), l.marks)
	l.awaitBackup()
	l.mark()
}

// awaitBackup gives the agents time to start and to take over, and then follows their advice. A new machine needs that.
func (l *life) awaitBackup() {
	for began := time.Now(); l.laptop.run("agent status").code != 0; time.Sleep(3 * time.Second) {
		if time.Since(began) > time.Minute {
			l.run("agent status")
			break
		}
	}
	l.laptop.awaitState(5*time.Minute, "ok")
}

func (l *life) list(what ...string) []string {
	return strings.Fields(kubectl(l.t, append([]string{"get", "-o", "jsonpath={.items[*].metadata.name}"}, what...)...))
}

func (l *life) wantSame(what string, got, want []string) {
	l.t.Helper()
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		l.t.Fatalf("%s are %q, and should be %q", what, got, want)
	}
}

// mark makes the present differ from all other moments, and waits until it is backed up.
func (l *life) mark() {
	name := l.newName("mark")
	if onK3s() {
		createK3sSecret(l.t, name)
	} else {
		createSecret(l.t, name, l.keys[0])
	}
	l.marks = append(slices.Clone(l.marks), name)
	const margin = 3 * time.Second // the agent dates a change when it sees it
	l.laptop.awaitStored(revisionOf(l.t, "secret", name))
	time.Sleep(margin)
	l.moments = append(l.moments, lifeMoment{time.Now(), l.marks})
	time.Sleep(margin)
	ctx, cancel := context.WithTimeout(l.t.Context(), time.Minute)
	defer cancel()
	client, err := l.judged()[0].Client(ctx)
	must(l.t, err)
	defer client.Close()
	object := `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"` + name + `","namespace":"default"}}`
	revision, err := l.judge.Put(ctx, client, judge.Prefix+"default/"+name, object)
	must(l.t, err)
	l.laptop.awaitStored(revision)
}
