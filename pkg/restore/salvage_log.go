package restore

import (
	"fmt"
	"math"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"
)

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

// LogEndIn returns the raft term and index of the last entry in the folder of a write-ahead log. Of two members, the
// one with the higher term, or else the higher index, has every committed entry that the other has.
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
