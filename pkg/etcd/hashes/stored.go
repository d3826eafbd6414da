package hashes

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// LittleData is the most that a member hashes unasked. It commits nothing meanwhile, so that must take less than a heartbeat.
const LittleData = 16 << 20

var errNotStored = errors.New("it has no hash until the next compaction; health --deep makes one")

// AskStored returns the hash that each member has made at the last compaction. That needs no reading of its database. The
// members need a Client.
func AskStored(ctx context.Context, members []etcd.Source, limit time.Duration) []Answer {
	answers := make([]Answer, len(members))
	for i, member := range members { // one at a time, in case they have to read after all
		bounded, cancel := context.WithTimeout(ctx, limit)
		answers[i].Member = member.Name
		answers[i].Hash, answers[i].Err = stored(bounded, member.Client)
		cancel()
	}
	return answers
}

// stored returns the hash of a member's last compaction.
//
// etcd keeps that in memory, and answers with it if HashKV names the compaction's revision (HashByRev in mvcc/hash.go).
// Otherwise it reads its database: after a restart, while the compaction runs, and if the one before was interrupted
// (issue 15919). Such a hash has another CompactRevision, so it is never compared with a stored one.
func stored(ctx context.Context, client *etcd.Client) (etcd.Hash, error) {
	revision, err := client.CompactRevision(ctx)
	if err != nil {
		return etcd.Hash{}, err
	}
	if revision == 0 || restartedSinceCompaction(ctx, client) {
		return etcd.Hash{}, errNotStored
	}
	hash, err := client.HashKV(ctx, revision)
	hash.HashRevision = cmp.Or(hash.HashRevision, revision)
	return hash, err
}

// restartedSinceCompaction reports whether a member's metrics show that its process has not compacted yet.
func restartedSinceCompaction(ctx context.Context, client *etcd.Client) bool {
	page, err := client.Page(ctx, "/metrics")
	if err != nil {
		return false
	}
	metrics, _ := page.Metrics() // nil has no values
	last, known := metrics.Value("etcd_debugging_mvcc_db_compaction_last")
	return known && last == 0
}
