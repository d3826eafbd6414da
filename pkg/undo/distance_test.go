package undo_test

import (
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/undotest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
)

// roundTrip passes only on the clock of package synctest, so the time of a call shows its round trips in a row exactly.
const roundTrip = time.Hour

type cost struct{ trips, requests, bytes int }

// farMember is a real member that is a round trip away. Its requests are sent from outside the bubble, one at a time.
type farMember struct {
	etcd.Keys
	t    *testing.T
	send chan func(context.Context)
	done chan struct{}
	cost cost
}

func (m *farMember) ask(requests int, do func(context.Context)) {
	time.Sleep(time.Duration(requests) * roundTrip)
	m.send <- func(ctx context.Context) {
		m.cost.requests += requests
		do(ctx)
	}
	<-m.done
}

func (m *farMember) count(batches ...etcd.Batch) {
	for _, batch := range batches {
		for _, r := range batch.Records {
			m.cost.bytes += len(r.Key) + len(r.Value)
		}
	}
}

func (m *farMember) Get(_ context.Context, r etcd.Range) (batch etcd.Batch, err error) {
	m.ask(1, func(ctx context.Context) {
		batch, err = m.Keys.Get(ctx, r)
		m.count(batch)
	})
	return batch, err
}

func (m *farMember) GetMany(_ context.Context, ranges []etcd.Range) (batches []etcd.Batch, err error) {
	m.ask(1, func(ctx context.Context) {
		batches, err = m.Keys.GetMany(ctx, ranges)
		m.count(batches...)
	})
	return batches, err
}

func (m *farMember) Bounds(context.Context) (floor, head int64, err error) {
	m.ask(1, func(ctx context.Context) { floor, head, err = m.Keys.Bounds(ctx) })
	return floor, head, err
}

type farEtcd struct {
	past.Live
	member *farMember
}

// Changes costs a watch, after a read of its start and, for one key, of its end.
func (f farEtcd) Changes(_ context.Context, key string, from, to int64) iter.Seq2[past.Change, error] {
	requests := 3
	if strings.HasSuffix(key, "/") {
		requests = 2
	}
	return func(yield func(past.Change, error) bool) {
		var changes []past.Change
		f.member.ask(requests, func(ctx context.Context) {
			for change, err := range (past.Live{Client: f.member.Keys}).Changes(ctx, key, from, to) {
				if err != nil {
					f.member.t.Error(err)
				}
				changes = append(changes, change)
				f.member.cost.bytes += len(change.Key) + len(change.Value)
			}
		})
		for _, change := range changes {
			if !yield(change, nil) {
				return
			}
		}
	}
}

// measure returns what use costs.
func measure(t *testing.T, client etcd.Keys, use func(context.Context, writer.Etcd) error) cost {
	t.Helper()
	m := &farMember{Keys: client, t: t, send: make(chan func(context.Context)), done: make(chan struct{})}
	defer close(m.send)
	go func() {
		for request := range m.send {
			request(t.Context())
			m.done <- struct{}{}
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		if err := use(t.Context(), farEtcd{past.Live{Client: m}, m}); err != nil {
			t.Error(err)
		}
		m.cost.trips = int(time.Since(began) / roundTrip)
	})
	t.Logf("%+v", m.cost)
	return m.cost
}

// busyCluster has many namespaces whose objects change, and the namespace shop.
type busyCluster struct {
	*testing.T
	client *etcd.Client
	random *rand.Rand
	clock  time.Time
	head   int64
}

const busyObjects = 12_000

func (c *busyCluster) do(ops ...clientv3.Op) {
	for chunk := range slices.Chunk(ops, etcd.MostOperations) {
		answer, err := c.client.Raw().Txn(c.Context()).Then(chunk...).Commit()
		if err != nil {
			c.Fatal(err)
		}
		c.head = answer.Header.Revision
	}
}

// putObject writes "configmaps/shop/a", with more fields of its metadata and of itself.
func putObject(path, metadata, fields string) clientv3.Op {
	value := fmt.Sprintf(`{"apiVersion":"v1","kind":"Thing","metadata":{"uid":%q,"labels":{"app":"web"}%s}%s}`, path, metadata, fields)
	return clientv3.OpPut("/registry/"+path, value)
}

func busyPath(i int) string {
	return fmt.Sprintf("%s/team-%d/item-%d", []string{"configmaps", "secrets"}[i%2], i/100, i)
}

func (c *busyCluster) putItem(i int) clientv3.Op {
	return putObject(busyPath(i), "", fmt.Sprintf(`,"data":{"n":"%01000d"}`, c.head))
}

func (c *busyCluster) tick() {
	c.clock = c.clock.Add(time.Second)
	c.do(clientv3.OpPut("/registry/leases/kube-system/kube-scheduler", fmt.Sprintf(
		`{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{},"spec":{"renewTime":%q}}`, c.clock.Format(time.RFC3339))))
}

// churn changes objects, some in each revision, and deletes one in a hundred.
func (c *busyCluster) churn(revisions, each int) {
	for revision := range revisions {
		var ops []clientv3.Op
		for i := range each {
			item := (c.random.IntN(busyObjects/each))*each + i
			ops = append(ops, c.putItem(item))
			if c.random.IntN(100) == 0 {
				ops[i] = clientv3.OpDelete("/registry/" + busyPath(item))
			}
		}
		if c.do(ops...); revision%100 == 0 {
			c.tick()
		}
	}
}

// newBusyCluster returns the cluster, and the paths of what is in shop.
func newBusyCluster(t *testing.T) (c *busyCluster, shop []string) {
	client := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Open(0)
	c = &busyCluster{T: t, client: client, random: rand.New(rand.NewPCG(1, 2)), clock: time.Now().UTC().Add(-time.Hour)}
	ops := []clientv3.Op{putObject("namespaces/kube-system", "", ""), putObject("namespaces/shop", "", "")}
	for i := range busyObjects {
		ops = append(ops, c.putItem(i))
		if i%100 == 0 {
			ops = append(ops, putObject(fmt.Sprint("namespaces/team-", i/100), "", ""))
		}
	}
	for i := range 20 {
		volume := fmt.Sprint("volume-", i)
		ops = append(ops, putObject("persistentvolumes/"+volume, "", ""))
		for _, resource := range []string{"configmaps", "secrets", "deployments", "services/specs", "persistentvolumeclaims"} {
			shop = append(shop, fmt.Sprintf("%s/shop/item-%d", resource, i))
			ops = append(ops, putObject(shop[len(shop)-1], "", fmt.Sprintf(`,"spec":{"volumeName":%q}`, volume)))
		}
	}
	c.do(ops...)
	c.tick()
	if err := client.Compact(t.Context(), c.head, true); err != nil {
		t.Fatal(err)
	}
	return c, shop
}

// plan returns the cost of a dry run that brings back at least some objects.
func (c *busyCluster) plan(selection undo.Selection, least int) cost {
	c.Helper()
	return measure(c.T, c.client, func(ctx context.Context, live writer.Etcd) error {
		options := undotest.Options(live, selection)
		options.DryRun = true
		plan, err := undo.Prepare(ctx, options)
		if err != nil {
			return err
		}
		if len(plan.Objects) < least {
			c.Errorf("%d objects come back, want at least %d", len(plan.Objects), least)
		}
		return plan.Close()
	})
}

func (c *busyCluster) diff(namespace string, at source.Moment, least int) cost {
	c.Helper()
	return measure(c.T, c.client, func(ctx context.Context, live writer.Etcd) error {
		found, err := undo.CompareAll(ctx, undotest.Options(live, undo.Selection{}).Env, "/registry/", namespace, at)
		if err == nil && len(found.Differences) < least {
			c.Errorf("%d objects differ, want at least %d", len(found.Differences), least)
		}
		return err
	})
}

// A command takes 18 more round trips than are counted here, to connect and to compare etcd with the API server. A plan takes
// up to three more if etcd changes meanwhile.
func TestCostsFromFarAway(t *testing.T) {
	t.Parallel()
	c, inShop := newBusyCluster(t)
	first := c.head + 1
	c.churn(2500, 1)
	whole, wholeAt := c.head, c.clock
	c.tick()
	c.do(putObject("namespaces/shop", `,"deletionTimestamp":"2026-01-01T00:00:00Z"`, ""))
	for _, path := range append(inShop, "namespaces/shop") {
		c.do(clientv3.OpDelete("/registry/" + path))
	}
	c.churn(2500, 4)

	shop := planner.NewTarget("/registry", "", registry.Object{Resource: "namespaces", Name: "shop"})
	if got := c.plan(undo.Selection{Target: shop}, len(inShop)+1); got.trips > 19 {
		t.Errorf("a namespace: %+v", got)
	}

	period := undotest.All()
	period.Since.Moment = source.AtRevision(first)
	labeled := planner.NewTarget("/registry", "", registry.Object{Resource: "configmaps"})
	labeled.Selector.Labels = labels.SelectorFromSet(labels.Set{"app": "web"})
	since, byLabel := c.plan(period, len(inShop)+50), c.plan(undo.Selection{Target: labeled}, 25)
	mostBytes := since.bytes * 103 / 100 // a label also lists its type's keys, to name the deletions that began before the history
	dearer := byLabel.trips > since.trips+1 || byLabel.requests > since.requests || byLabel.bytes > mostBytes
	if since.trips > 14 || dearer {
		t.Errorf("a period: %+v, a label: %+v", since, byLabel)
	}

	if got := c.diff("", source.AtRevision(whole), 5000); got.trips > 6 {
		t.Errorf("all differences: %+v", got)
	}
	if got := c.diff("shop", source.AtRevision(whole), len(inShop)+1); got.trips > 2 || got.bytes > 20_000 {
		t.Errorf("the differences of a namespace: %+v", got)
	}
	at, err := source.ParseMoment(wholeAt.Format(time.RFC3339), c.clock)
	if err != nil {
		t.Fatal(err)
	}
	if got := c.diff("shop", at, len(inShop)+1); got.trips > 8 {
		t.Errorf("the same at a time: %+v", got)
	}
}
