package property

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"filippo.io/age"
	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// check restores every revision whose state is known, and compares it.
func (r *run) check() {
	a := r.archive(store.Keys{Identities: []age.Identity{r.identity}})
	timelines, err := a.Timelines(r.t.Context())
	if err != nil || len(timelines) == 0 {
		r.t.Fatalf("timelines %v, %v", timelines, err)
	}
	restored := map[int]bool{}
	for _, t := range timelines {
		c, err := a.Contents(r.t.Context(), t)
		if err != nil {
			r.t.Fatal(err)
		}
		v, err := restore.Verify(r.t.Context(), a, c, restore.VerifyOptions{Deep: true, ScratchDir: r.dir})
		if err != nil || len(v.Faults) > 0 {
			r.t.Errorf("timeline %s does not verify: %+v, %v", t.ID, v.Faults, err)
		}
		for i, truth := range r.truths {
			if r.checkOne(a, c, truth) {
				restored[i] = true
			}
		}
	}
	for i, truth := range r.truths {
		if truth.required && !restored[i] {
			r.t.Errorf("revision %d can't be restored, although the writer was running", truth.revision)
		}
	}
	r.t.Logf("%d moments, %d restored and compared, %d with the server's hash, %d timelines", len(r.truths), len(restored), r.proven, len(timelines))
}

// checkOne reports whether a timeline has the revision. If it has, the restored data must be right.
func (r *run) checkOne(a *store.Archive, c *store.Contents, want truth) bool {
	plan, err := archive.Plan(r.t.Context(), a, c, archive.When{Revision: segment.Revision(want.revision)})
	if errors.Is(err, store.ErrNoBase) || errors.Is(err, store.ErrGap) {
		return false
	}
	if err != nil {
		r.t.Fatal(err)
	}
	path := filepath.Join(r.dir, "moment.db")
	file, err := os.Create(path)
	if err != nil {
		r.t.Fatal(err)
	}
	defer os.Remove(path) //nolint:errcheck // it is in the test's temporary folder
	defer file.Close()    //nolint:errcheck // it is read by its name as well
	state, err := restore.Fetch(r.t.Context(), a, plan, file, func() {})
	if err != nil {
		r.t.Errorf("revision %d from base %d with %d segments: %v", want.revision, plan.Chain.Base.Info.Last, len(plan.Chain.Segments), err)
		return true
	}
	defer state.File.Overlay().Close() //nolint:errcheck // a scratch file
	if r.random.IntN(16) == 0 {        // a data directory takes much longer
		r.compareRestored(state, want)
	}
	if _, err := state.File.Unseal(); err != nil {
		r.t.Fatal(err)
	}
	r.compare(file, state.Moment, want)
	return true
}

// compareRestored compares a data directory that has none of the history.
func (r *run) compareRestored(state *restore.Advanced, want truth) {
	dir := filepath.Join(r.dir, "restored")
	defer os.RemoveAll(dir) //nolint:errcheck // it is in the test's temporary folder
	file := *state.File
	file.Alarms = []etcd.Alarm{{Type: "NOSPACE"}} // then even a little history is left out
	plan, err := restore.NewPlan(&file, restore.Options{OutDir: dir, Bump: 1, Members: []restore.Target{{Name: "m", PeerURLs: []string{"http://127.0.0.1:1"}}}})
	if err == nil {
		_, err = restore.Run(r.t.Context(), plan, nil)
	}
	if err != nil {
		r.t.Fatalf("revision %d: %v", want.revision, err)
	}
	r.compareKeys(filepath.Join(dir, "m", "member", "snap", "db"), state.Moment, want)
}

func (r *run) compare(file *os.File, moment *restore.Moment, want truth) {
	if !want.hash.IsZero() {
		sealed, err := snapshot.OpenSealed(r.t.Context(), file)
		if err != nil {
			r.t.Fatal(err)
		}
		switch proof, err := restore.Prove(r.t.Context(), sealed, []segment.Hash{want.hash}, 1); {
		case err != nil:
			r.t.Errorf("revision %d (base %d): %v", want.revision, moment.Base, err)
		case proof.Proven:
			r.proven++
		}
	}
	r.compareKeys(file.Name(), moment, want)
}

func (r *run) compareKeys(path string, moment *restore.Moment, want truth) {
	keys, leases, err := read(path)
	if err != nil {
		r.t.Errorf("revision %d: %v", want.revision, err)
		return
	}
	for key, state := range want.keys {
		if keys[key] != state {
			r.t.Errorf("revision %d (base %d): %s is %.80v, and was %.80v", want.revision, moment.Base, key, keys[key], state)
		}
	}
	for key := range keys {
		if _, there := want.keys[key]; !there {
			r.t.Errorf("revision %d (base %d): %s is there, and was not", want.revision, moment.Base, key)
		}
	}
	r.compareLeases(leases, moment, want)
}

// compareLeases checks that the lease of each key has the TTL that was granted. It may have a
// stand-in only if it had ended before it could be read or before the base was taken.
func (r *run) compareLeases(leases map[int64]int64, moment *restore.Moment, want truth) {
	for key, state := range want.keys {
		if state.lease == 0 {
			continue
		}
		ttl, there := leases[state.lease]
		standIn := slices.Contains(moment.StandIns, segment.LeaseID(state.lease))
		switch {
		case !there:
			r.t.Errorf("revision %d: the lease of %s is missing: it would stay for ever", want.revision, key)
		case standIn && !r.ended[state.lease]:
			r.t.Errorf("revision %d (base %d): the lease of %s lives, and has a stand-in", want.revision, moment.Base, key)
		case !standIn && ttl != r.granted[state.lease]:
			r.t.Errorf("revision %d: the lease of %s has a TTL of %d, and was granted %d", want.revision, key, ttl, r.granted[state.lease])
		}
	}
}

// read checks a database, and returns its live keys and its leases. It uses bbolt, not our own reader.
func read(path string) (map[string]keyState, map[int64]int64, error) {
	db, err := bolt.Open(path, 0o400, &bolt.Options{ReadOnly: true, PreLoadFreelist: true})
	if err != nil {
		return nil, nil, err
	}
	defer db.Close() //nolint:errcheck // only read
	keys, leases := map[string]keyState{}, map[int64]int64{}
	err = db.View(func(tx *bolt.Tx) error {
		var faults []error
		for err := range tx.Check() {
			faults = append(faults, err)
		}
		if len(faults) > 0 {
			return errors.Join(faults...)
		}
		err := tx.Bucket([]byte("key")).ForEach(func(k, v []byte) error {
			var kv mvccpb.KeyValue
			if err := proto.Unmarshal(v, &kv); err != nil {
				return err
			}
			if len(k) == 18 || len(v) == 0 { // a tombstone, or the record of a raised revision
				delete(keys, string(kv.Key))
				return nil
			}
			if got := int64(binary.BigEndian.Uint64(k)); got != kv.ModRevision {
				return fmt.Errorf("the record of revision %d says that it is of %d", got, kv.ModRevision)
			}
			keys[string(kv.Key)] = keyState{string(kv.Value), kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease}
			return nil
		})
		if err != nil {
			return err
		}
		return tx.Bucket([]byte("lease")).ForEach(func(k, v []byte) error {
			var lease leasepb.Lease
			if err := proto.Unmarshal(v, &lease); err != nil {
				return err
			}
			leases[lease.ID] = lease.TTL
			return nil
		})
	})
	return keys, leases, err
}
