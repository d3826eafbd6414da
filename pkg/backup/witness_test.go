package backup

import (
	"context"
	"errors"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
	"google.golang.org/grpc"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/hashes"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// court is three members with more than a little data, which note what they are asked for.
type court struct {
	*etcdtest.Cluster
	mu        sync.Mutex
	hashes    int
	snapshots []string     // the members' names
	second    func() error // is called before the second snapshot; it may be nil
}

func startCourt(t *testing.T) *court {
	c := &court{}
	c.Cluster = etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: func(config *embed.Config) {
		unary := func(ctx context.Context, request any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			if path.Base(info.FullMethod) == "HashKV" {
				c.mu.Lock()
				c.hashes++
				c.mu.Unlock()
			}
			return handle(ctx, request)
		}
		stream := func(server any, call grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
			if path.Base(info.FullMethod) == "Snapshot" {
				if err := c.noteSnapshot(config.Name); err != nil {
					return err
				}
			}
			return handle(server, call)
		}
		config.GRPCAdditionalServerOptions = []grpc.ServerOption{grpc.ChainUnaryInterceptor(unary), grpc.ChainStreamInterceptor(stream)}
	}})
	c.Fill(hashes.LittleData>>20+1, 1<<20)
	return c
}

func (c *court) noteSnapshot(member string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.snapshots = append(c.snapshots, member)
	if len(c.snapshots) == 2 && c.second != nil {
		return c.second()
	}
	return nil
}

// firstBase follows into a new archive until that has a sound base, and nothing else that looks like one. It returns the
// member that gave it, and what all were asked for.
func (c *court) firstBase(t *testing.T, second func() error) (member string, hashes int, snapshots []string) {
	t.Helper()
	c.mu.Lock()
	c.hashes, c.snapshots, c.second = 0, nil, second
	c.mu.Unlock()
	bucket, err := store.OpenBucket(t.Context(), t.TempDir(), true)
	if err != nil {
		t.Fatal(err)
	}
	defer bucket.Close()
	archive, err := store.NewArchive(bucket, store.ArchiveID{Name: "c", Etcd: "main"}, store.Keys{})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var last Notice
	err = Follow(ctx, ArchiveOptions{
		Archive: archive, Sources: c.Sources(), Every: time.Hour, Flush: time.Hour, ScratchDir: t.TempDir(), Random: rand.Uint32,
		Snapshot: Options{Timeout: time.Minute},
		OnNotice: func(n Notice) {
			if n.Base != nil || n.NoBase {
				last = n
				stop()
			}
		},
	})
	if last.Base == nil || last.Base.Doubtful {
		t.Fatalf("no sound base: %+v, %v, %v", last.Base, last.Err, err)
	}
	contents, err := archive.Contents(t.Context(), store.Timeline{ID: last.Base.Timeline})
	if err != nil {
		t.Fatal(err)
	}
	if len(contents.Bases) != 1 || len(contents.Uncommitted) > 0 {
		t.Errorf("the archive has %d bases, and the remains %q", len(contents.Bases), contents.Uncommitted)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return strings.TrimPrefix(last.Base.Info.Member, "etcd-"), c.hashes, c.snapshots
}

func TestNoMemberHashesForABaseInTheBackground(t *testing.T) {
	t.Parallel()
	c := startCourt(t)
	leader, client := c.Members[c.Leader()].Name, c.Open(c.Leader())
	for name, meanwhile := range map[string]func(revision int64) error{
		"nothing": func(int64) error { return nil },
		"a write": func(int64) error {
			_, err := client.Raw().Put(t.Context(), "a", "later")
			return err
		},
		"a compaction": func(revision int64) error { return client.Compact(t.Context(), revision-1, true) },
	} {
		for _, value := range []string{"1", "2", "3"} {
			etcdtest.Put(t, client.Raw(), "a", value)
		}
		status, err := client.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		_, hashes, snapshots := c.firstBase(t, func() error {
			err := meanwhile(status.Revision)
			for _, m := range c.Clients() {
				err = errors.Join(err, m.Health(t.Context())) // it has applied that
			}
			return err
		})
		byFollowers := len(slices.Compact(slices.Clone(snapshots))) == 2 && !slices.Contains(snapshots, leader)
		if hashes > 0 || !byFollowers {
			t.Errorf("with %s between the snapshots: %d hashes, and snapshots of %q, where %s leads", name, hashes, snapshots, leader)
		}
	}
}

func TestWitnessesConfirmNoDamage(t *testing.T) {
	t.Parallel()
	c := startCourt(t)
	leader := c.Leader()
	client := c.Open(leader).Raw()
	etcdtest.Put(t, client, "old", "before the compaction")
	if err := c.Open(leader).Compact(t.Context(), hashes.LittleData>>20+3, true); err != nil {
		t.Fatal(err)
	}
	etcdtest.Put(t, client, "new", "a value that is replaced")
	etcdtest.Put(t, client, "new", "the last value of all")
	for _, good := range []string{"before the compaction", "a value that is replaced", "the last value of all"} {
		for _, odd := range slices.Delete(slices.Clone(c.Members), leader, leader+1) { // one gives the base, and one is its witness
			c.Damage(odd, good, strings.ToUpper(good))
			if member, hashes, _ := c.firstBase(t, nil); member == odd.Name || hashes == 0 {
				t.Errorf("%q is damaged in %s: the base is of %s, after %d hashes", good, odd.Name, member, hashes)
			}
			c.Damage(odd, strings.ToUpper(good), good)
		}
	}
}

func TestMembersHashIfAWitnessFails(t *testing.T) {
	t.Parallel()
	member, hashes, snapshots := startCourt(t).firstBase(t, func() error { return errors.New("no snapshot today") })
	if hashes == 0 || member != snapshots[0] {
		t.Errorf("the base is of %s, after %d hashes and snapshots of %q", member, hashes, snapshots)
	}
}

func TestWitnessesMakeAMajority(t *testing.T) {
	t.Parallel()
	members := func(size int64, ids ...etcd.ID) (all []candidate) {
		for _, id := range ids {
			all = append(all, candidate{status: etcd.Status{MemberID: id, DBSize: size, DBSizeInUse: size}})
		}
		return all
	}
	const large = hashes.LittleData + 1
	disputed, twoOfFive := members(large, 1, 2, 3), members(large, 1, 2)
	disputed[2].agreement = etcd.Disputed
	twoOfFive[0].Others = func(context.Context) []etcd.Source { return make([]etcd.Source, 3) }
	for name, test := range map[string]struct {
		candidates []candidate
		want       []etcd.ID
	}{
		"one":           {members(large, 1), nil},
		"two":           {members(large, 1, 2), []etcd.ID{2}},
		"three":         {members(large, 1, 2, 3), []etcd.ID{2}},
		"five":          {members(large, 1, 2, 3, 4, 5), []etcd.ID{2, 3}},
		"two addresses": {members(large, 1, 1, 2), []etcd.ID{2}},
		"two of five":   {twoOfFive, nil},
		"disputed":      {disputed, nil},
		"little data":   {members(hashes.LittleData, 1, 2, 3), nil},
		"no room":       {members(1<<60, 1, 2, 3), nil},
	} {
		var got []etcd.ID
		a := witnessed(t.Context(), test.candidates, Options{witnessed: true, scratchDir: t.TempDir()})
		if a != nil {
			for _, w := range a.witnesses {
				got = append(got, w.status.MemberID)
			}
		}
		if !slices.Equal(got, test.want) || (a == nil) != (test.want == nil) {
			t.Errorf("%s: the witnesses are %v, want %v", name, got, test.want)
		}
	}
}
