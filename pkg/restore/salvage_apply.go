package restore

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/coreos/go-semver/semver"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/pkg/v3/wait"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3alarm"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.etcd.io/etcd/server/v3/etcdserver/cindex"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// applier applies log entries to a database with etcd's own code, without a server.
type applier struct {
	backend backend.Backend
	cluster *membership.RaftCluster
	index   cindex.ConsistentIndexer
	kv      mvcc.WatchableKV
	lessor  lease.Lessor
	apply   apply.UberApplier
	entry   uint64 // the index of the entry that is being applied, or 0
}

func newApplier(path string) (*applier, error) {
	log := zap.NewNop().WithOptions(zap.WithFatalHook(zapcore.WriteThenPanic)) // instead of ending the process
	a := &applier{index: cindex.NewConsistentIndex(nil)}
	config := backend.DefaultBackendConfig(log)
	config.Path, config.UnsafeNoFsync, config.BatchInterval = path, true, time.Hour
	config.Hooks = storage.NewBackendHooks(log, a.index)
	a.backend = backend.New(config)
	a.index.SetBackend(a.backend)
	cluster := membership.NewCluster(log)
	cluster.SetBackend(schema.NewMembershipBackend(log, a.backend))
	cluster.Recover(func(*zap.Logger, *semver.Version) {})
	a.cluster = cluster
	a.lessor = lease.NewLessor(log, a.backend, cluster, lease.LessorConfig{MinLeaseTTL: int64(math.Ceil(1.5))})
	// No one logs in here, but the auth store needs a token provider.
	tokens, err := auth.NewTokenProvider(log, "simple", func(uint64) <-chan struct{} { c := make(chan struct{}); close(c); return c }, time.Minute)
	if err != nil {
		return nil, err
	}
	a.kv = mvcc.New(log, a.backend, a.lessor, mvcc.StoreConfig{})
	users := auth.NewAuthStore(log, schema.NewAuthBackend(log, a.backend), tokens, 4)
	alarms, err := v3alarm.NewAlarmStore(log, schema.NewAlarmBackend(log, a.backend))
	if err != nil {
		return nil, err
	}
	a.apply = apply.NewUberApplier(apply.ApplierOptions{
		Logger: log, KV: a.kv, AlarmStore: alarms, AuthStore: users, Lessor: a.lessor, Cluster: cluster,
		RaftStatus: noRaft{}, SnapshotServer: noRaft{}, ConsistentIndex: a.index, TxnModeWriteWithSharedBuffer: true,
		Backend: a.backend, QuotaBackendBytesCfg: -1, WarningApplyDuration: time.Hour,
	})
	a.backend.SetTxPostLockInsideApplyHook(func() {
		if index, term := a.index.ConsistentApplyingIndex(); index > a.index.UnsafeConsistentIndex() {
			a.index.SetConsistentIndex(index, term)
		}
	})
	return a, nil
}

func (a *applier) close() error {
	a.kv.Close() //nolint:errcheck // etcd's implementation returns no error
	a.lessor.Stop()
	a.backend.ForceCommit()
	return a.backend.Close()
}

// noRaft replaces the raft state that etcd's applier expects.
type noRaft struct{}

func (noRaft) MemberID() types.ID     { return 1 }
func (noRaft) Leader() types.ID       { return 0 }
func (noRaft) CommittedIndex() uint64 { return 0 }
func (noRaft) AppliedIndex() uint64   { return 0 }
func (noRaft) Term() uint64           { return 1 }
func (noRaft) ForceSnapshot()         {}

// applyLog applies the log entries that the database doesn't have yet.
func applyLog(ctx context.Context, dataDir, logDir string, until int64, path string) (_ *Salvaged, err error) {
	var a *applier
	defer func() { // etcd's code panics if it can't decode something
		switch cause := recover(); {
		case cause == nil:
		case a != nil && a.entry > 0:
			err = fmt.Errorf("%w: its entry %d can't be applied, and may be from a newer etcd: %v", ErrNoLog, a.entry, cause)
		default:
			err = damagedDatabase(fmt.Errorf("%w: etcd's own code fails on it: %v", snapshot.ErrDamaged, cause))
		}
	}()
	a, err = newApplier(path)
	if err != nil {
		return nil, err
	}
	s, err := a.applyLog(ctx, dataDir, logDir, until)
	return s, errors.Join(err, a.close()) // not deferred: after a panic, it could wait for a lock for ever
}

func (a *applier) applyLog(ctx context.Context, dataDir, logDir string, until int64) (*Salvaged, error) {
	s := &Salvaged{Database: a.kv.Rev()}
	if s.Revision = s.Database; until != 0 && until < s.Database {
		return s, nil // the log has only later revisions
	}
	applied := a.index.ConsistentIndex()
	log, err := readLog(logDir, applied)
	if err != nil {
		return nil, err
	}
	if log.end > applied && !a.knows(log.member) {
		s.Doubt = fmt.Sprintf("the log in %s may belong to another cluster: the database doesn't know its member %s", logDir, log.member)
		if logDir != usualLogDir(dataDir) { // in that place, it may also be the log of a member that had just joined
			return nil, fmt.Errorf("%w: %s", ErrNoLog, s.Doubt)
		}
	}
	loss, err := logLoss(dataDir, logDir, applied, log.end)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoLog, err)
	}
	for _, entry := range log.entries {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if entry.GetIndex() <= applied || !isRequest(entry) {
			continue
		}
		if s.Left > 0 || until != 0 && a.kv.Rev() >= until && mayWrite(entry) {
			s.Left++
			continue
		}
		a.applyEntry(entry)
		s.Entries++
		if entry.GetIndex() > log.hard.GetCommit() {
			s.Beyond++
		}
	}
	s.Revision = a.kv.Rev()
	if until != 0 && s.Revision != until {
		return nil, fmt.Errorf("%w: the log goes to revision %d", ErrNotCaptured, s.Revision)
	}
	if loss != "" && until == 0 {
		s.Loss = fmt.Sprintf("everything up to revision %d was saved, but not the writes after it: the write-ahead log %s; another member may have them", s.Revision, loss)
	}
	return s, nil
}

// knows reports whether the database lists a member, once did, or has no list.
func (a *applier) knows(member types.ID) bool {
	return len(a.cluster.Members()) == 0 || a.cluster.Member(member) != nil || a.cluster.IsIDRemoved(member)
}

func (a *applier) applyEntry(entry *raftpb.Entry) {
	a.index.SetConsistentApplyingIndex(entry.GetIndex(), entry.GetTerm())
	a.entry = entry.GetIndex()
	apply.Apply(zap.NewNop(), entry, a.apply, wait.New(), membership.ApplyBoth)
	a.entry = 0
	if a.index.ConsistentIndex() < entry.GetIndex() {
		a.index.SetConsistentIndex(entry.GetIndex(), entry.GetTerm())
	}
}

// isRequest reports whether an entry is a request of the v3 API. Each start of etcd 3.5 adds one of the old API, which
// changes no key, and which the applier of 3.7.3 can't decode. Only those have a field 2: the Method of a Request, or the V2
// of an InternalRaftRequest (api/etcdserverpb of 3.5).
func isRequest(entry *raftpb.Entry) bool {
	if entry.GetType() != raftpb.EntryNormal || len(entry.Data) == 0 {
		return false
	}
	for rest := entry.Data; len(rest) > 0; {
		number, _, size := protowire.ConsumeField(rest)
		if size < 0 { // the applier reports it
			return true
		}
		if number == 2 {
			return false
		}
		rest = rest[size:]
	}
	return true
}

// mayWrite reports whether an entry may create a revision.
func mayWrite(entry *raftpb.Entry) bool {
	var r etcdserverpb.InternalRaftRequest
	if proto.Unmarshal(entry.Data, &r) != nil {
		return true
	}
	return r.Put != nil || r.DeleteRange != nil || r.Txn != nil || r.LeaseRevoke != nil
}
