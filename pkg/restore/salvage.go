package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-semver/semver"
	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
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
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

var (
	// ErrRunning means that an etcd has the data directory open.
	ErrRunning = errors.New("an etcd runs on this data directory")
	// ErrNoLog means that the write-ahead log can't be read, or doesn't continue from the database.
	ErrNoLog = errors.New("the write-ahead log of this data directory can't be used")
	// ErrDatabase comes with snapshot.ErrDamaged if it is the database of a data directory that is damaged.
	ErrDatabase = errors.New("nothing could be saved from its database")
)

// Salvaged describes what Salvage found in a data directory.
type Salvaged struct {
	Database int64 `json:"databaseRevision"` // the last revision in the database itself
	Revision int64 `json:"revision"`         // after applying the log
	Entries  int   `json:"entries"`          // applied entries of the log
	// Beyond counts the applied entries that this member did not yet know to be committed. Other
	// members may have acknowledged some of them; others may never have been committed.
	Beyond int `json:"beyondCommit"`
	// Left counts the entries that were not applied because they are after the wanted revision.
	Left int `json:"left,omitempty"`
	// Loss says which writes could not be saved, and Doubt which values may be damaged. Both are usually empty.
	Loss  string `json:"loss,omitempty"`
	Doubt string `json:"doubt,omitempty"`
}

// Warnings returns those of Loss and Doubt that are not empty.
func (s *Salvaged) Warnings() []string {
	return slices.DeleteFunc([]string{s.Loss, s.Doubt}, func(text string) bool { return text == "" })
}

// Salvage writes a snapshot of a data directory into a new file: its database, with its write-ahead
// log applied as etcd does it, up to a revision, or to the end if revision is 0. It doesn't change
// the directory, and no etcd may run on it.
//
// It applies the whole log, because HardState.Commit lags behind what was acknowledged (etcd
// --force-new-cluster stops there and loses writes). It needs as much memory as the log since the
// last raft snapshot. If it fails, it leaves no file.
func Salvage(ctx context.Context, dataDir string, revision int64, path string) (*Salvaged, error) {
	return SalvageWithLog(ctx, dataDir, "", revision, path)
}

// SalvageWithLog is [Salvage] for a member whose log is in logDir, as with etcd's --wal-dir. Empty means the usual place.
func SalvageWithLog(ctx context.Context, dataDir, logDir string, revision int64, path string) (*Salvaged, error) {
	database := filepath.Join(snapshot.MemberDir(dataDir), "snap", "db")
	if err := checkStopped(ctx, database); err != nil {
		return nil, fmt.Errorf("salvage %s: %w", dataDir, err)
	}
	var s *Salvaged
	err := NewFile(path, func(file *os.File) (err error) {
		doubts, err := copyChecked(ctx, database, file)
		if err != nil {
			return err
		}
		if s, err = applyLog(ctx, dataDir, cmp.Or(logDir, usualLogDir(dataDir)), revision, path); err != nil {
			return err
		}
		if s.Doubt != "" {
			doubts = append(doubts, s.Doubt)
		}
		s.Doubt = strings.Join(doubts, "; ")
		if revision != 0 && s.Revision > revision {
			if err := s.rewind(ctx, file, revision); err != nil {
				return err
			}
		}
		return snapshot.Seal(ctx, file)
	})
	if err != nil {
		return nil, fmt.Errorf("salvage %s: %w", dataDir, err)
	}
	return s, nil
}

func usualLogDir(dataDir string) string { return filepath.Join(snapshot.MemberDir(dataDir), "wal") }

// copyChecked copies a database, and checks the copy, so that bbolt may open it.
func copyChecked(ctx context.Context, database string, to *os.File) (warnings []string, err error) {
	if err := copyFile(ctx, database, to); err != nil {
		return nil, err
	}
	info, err := to.Stat()
	if err != nil {
		return nil, err
	}
	if warnings, err = snapshot.Check(ctx, to, info.Size()); err != nil {
		return nil, damagedDatabase(err)
	}
	return warnings, nil
}

// damagedDatabase adds ErrDatabase to an error that is about a database's content.
func damagedDatabase(err error) error {
	if errors.Is(err, snapshot.ErrDamaged) {
		return fmt.Errorf("%w: %w", ErrDatabase, err)
	}
	return err
}

// survive turns a panic into an error of this kind. etcd's code panics if it can't decode something. Defer it.
func survive(err *error, kind error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("%w: etcd's own code fails on it: %v", kind, cause)
	}
}

// rewind removes what the database itself has after a revision.
func (s *Salvaged) rewind(ctx context.Context, file *os.File, revision int64) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}
	d, err := snapshot.OpenDatabase(ctx, file, info.Size())
	if err != nil {
		return err
	}
	floor := max(d.CompactRevision, 1)
	if revision < floor {
		return fmt.Errorf("%w: revision %d is before %d, the first in the database", ErrNotCaptured, revision, floor)
	}
	m := &Moment{Revision: revision, Base: s.Revision}
	s.Revision = revision
	return m.write(ctx, file, floor, nil)
}

// checkStopped returns ErrRunning if an etcd has locked the database.
func checkStopped(ctx context.Context, database string) error {
	if _, err := snapshot.ReadDataDir(ctx, database); err != nil { // checks the pages that bbolt reads below
		return damagedDatabase(err)
	}
	db, err := bolt.Open(database, 0o400, &bolt.Options{ReadOnly: true, Timeout: 200 * time.Millisecond})
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return ErrRunning
	case err != nil:
		return fmt.Errorf("%w: its database: %w", snapshot.ErrDamaged, err)
	}
	return db.Close()
}

// raftLog is the end of a write-ahead log.
type raftLog struct {
	member  types.ID // that wrote it
	hard    *raftpb.HardState
	entries []*raftpb.Entry
	end     uint64 // its last index
}

// readLog returns the log from the last raft snapshot that the database includes.
func readLog(dir string, index uint64) (_ *raftLog, err error) {
	defer survive(&err, ErrNoLog)
	log := zap.NewNop()
	snapshots, err := wal.ValidSnapshotEntries(log, dir)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoLog, err)
	}
	var from *walpb.Snapshot
	for _, s := range snapshots {
		if s.GetIndex() <= index && (from == nil || s.GetIndex() > from.GetIndex()) {
			from = s
		}
	}
	if from == nil {
		return nil, fmt.Errorf("%w: the database has applied raft index %d, and the log begins after it", ErrNoLog, index)
	}
	w, err := wal.OpenForRead(log, dir, from)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoLog, err)
	}
	metadata, hard, entries, err := w.ReadAll() // this also closes the files of a log opened for reading
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoLog, err)
	}
	var writer etcdserverpb.Metadata
	if err := proto.Unmarshal(metadata, &writer); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoLog, err)
	}
	return &raftLog{types.ID(writer.GetNodeID()), hard, entries, from.GetIndex() + uint64(len(entries))}, nil
}

// LogEnd returns the raft term and index of the last entry in a data directory's write-ahead log. Of two members, the
// one with the higher term, or else the higher index, has every committed entry that the other has.
func LogEnd(dataDir string) (term, index uint64, err error) {
	return LogEndIn(filepath.Join(dataDir, "member", "wal"))
}

// LogEndIn is [LogEnd] for the folder of the log.
func LogEndIn(dir string) (term, index uint64, err error) {
	log, err := readLog(dir, math.MaxUint64)
	if err != nil {
		return 0, 0, err
	}
	if len(log.entries) == 0 { // the log ends with a raft snapshot
		snapshots, err := wal.ValidSnapshotEntries(zap.NewNop(), dir)
		for _, s := range snapshots {
			term, index = s.GetTerm(), s.GetIndex()
		}
		return term, index, err
	}
	last := log.entries[len(log.entries)-1]
	return last.GetTerm(), last.GetIndex(), nil
}

// applier applies log entries to a database with etcd's own code, without a server.
type applier struct {
	backend backend.Backend
	cluster *membership.RaftCluster
	index   cindex.ConsistentIndexer
	kv      mvcc.WatchableKV
	lessor  lease.Lessor
	apply   apply.UberApplier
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
	defer survive(&err, damagedDatabase(snapshot.ErrDamaged))
	a, err := newApplier(path)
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
		if entry.GetIndex() <= applied || entry.GetType() != raftpb.EntryNormal || len(entry.Data) == 0 {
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
	apply.Apply(zap.NewNop(), entry, a.apply, wait.New(), membership.ApplyBoth)
	if a.index.ConsistentIndex() < entry.GetIndex() {
		a.index.SetConsistentIndex(entry.GetIndex(), entry.GetTerm())
	}
}

// mayWrite reports whether an entry may create a revision.
func mayWrite(entry *raftpb.Entry) bool {
	var r etcdserverpb.InternalRaftRequest
	if proto.Unmarshal(entry.Data, &r) != nil {
		return true
	}
	return r.Put != nil || r.DeleteRange != nil || r.Txn != nil || r.LeaseRevoke != nil
}
