// Package etcd connects to the members of an etcd cluster, and judges the cluster's state.
//
// There is one [Client] for each member, and not one for the whole cluster: [Observe] asks every member
// separately, with its own timeout, so that a dead member doesn't hide the others. The package doesn't know
// about Kubernetes. An [Endpoint] has a Dial func, which may lead through a tunnel.
package etcd

import (
	"context"
	"fmt"
	"strconv"
	"time"
)

// Reader reads the state of a member. Client does so over gRPC, and Ctl with etcdctl.
type Reader interface {
	Status(ctx context.Context) (Status, error)
	Members(ctx context.Context) ([]Member, error)
	Alarms(ctx context.Context) ([]Alarm, error)
}

// HealthReader is a Reader that can also check whether the member takes part in the quorum. Health does a
// linearizable read. It also returns nil if the user lacks permission for the read, because etcd checks that
// only after consensus.
type HealthReader interface {
	Reader
	Health(ctx context.Context) error
}

// ID is the ID of a member or cluster. As text it is lower-case hex without leading zeros, as in etcdctl.
type ID uint64

func (id ID) String() string { return strconv.FormatUint(uint64(id), 16) }

// MarshalText returns the hex form, so that an ID is a string in JSON.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText parses the hex form.
func (id *ID) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(string(text), 16, 64)
	if err != nil {
		return fmt.Errorf("parse member ID %q: %w", text, err)
	}
	*id = ID(n)
	return nil
}

// Member is an entry of the member list.
type Member struct {
	ID         ID       `json:"id"`
	Name       string   `json:"name"` // empty if the member has never started
	PeerURLs   []string `json:"peerURLs"`
	ClientURLs []string `json:"clientURLs,omitempty"`
	Learner    bool     `json:"learner"`
}

// Status is what a member reports about itself.
type Status struct {
	ClusterID      ID            `json:"clusterID"`
	MemberID       ID            `json:"memberID"`
	Leader         ID            `json:"leader"` // 0 if the member knows no leader
	Learner        bool          `json:"learner"`
	Version        string        `json:"version"`        // for example "3.7.3"
	StorageVersion string        `json:"storageVersion"` // for example "3.7.0"; empty before 3.6
	Revision       int64         `json:"revision"`
	RaftTerm       uint64        `json:"raftTerm"`
	RaftIndex      uint64        `json:"raftIndex"`
	RaftApplied    uint64        `json:"raftApplied"`
	DBSize         int64         `json:"dbSize"`            // bytes
	DBSizeInUse    int64         `json:"dbSizeInUse"`       // bytes
	DBSizeQuota    int64         `json:"dbSizeQuota"`       // bytes; 0 before 3.6
	Errors         []string      `json:"errors,omitempty"`  // as the member reports them
	Latency        time.Duration `json:"latency,omitempty"` // of this call over an open connection; 0 if it was not measured
	At             time.Time     `json:"at"`                // when the answer arrived
}

// Alarm is an active alarm.
type Alarm struct {
	// MemberID is 0 if the alarm is for the whole cluster. etcd raises such a CORRUPT alarm if
	// members differ and it can't find out which one is wrong (server/v3 etcdserver,
	// CompactHashCheck).
	MemberID ID     `json:"memberID"`
	Type     string `json:"type"` // "NOSPACE" or "CORRUPT"
}

// Hash is the result of HashKV.
type Hash struct {
	MemberID        ID     `json:"memberID"`
	Hash            uint32 `json:"hash"`
	HashRevision    int64  `json:"hashRevision"`
	CompactRevision int64  `json:"compactRevision"`
	Revision        int64  `json:"revision"` // the member's current revision
}

// Contents describes a snapshot file. Package restore reads it.
type Contents struct {
	Revision        int64  `json:"revision"`
	CompactRevision int64  `json:"compactRevision"`
	Keys            int64  `json:"keys"`    // live keys at Revision
	Records         int64  `json:"records"` // all revisions of all keys; "total keys" in etcdutl
	Hash            uint32 `json:"hash"`    // of the whole file, the same as in `etcdutl snapshot status`
	HashKV          uint32 `json:"hashKV"`  // at Revision, the same as HashKV of a running member
	StorageVersion  string `json:"storageVersion,omitempty"`
	Kubernetes      bool   `json:"kubernetes"` // it contains objects of Kubernetes
	// Partial means that it has objects of Kubernetes but no namespaces. So it is not from the main
	// cluster, but from a separate one, for example for events.
	Partial bool `json:"partial,omitempty"`
}
