package recover

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// Look describes what is left of the control plane on one node.
type Look struct {
	Node
	Authority string `json:"authority"` // the SHA-256 of etcd's CA certificate, which the nodes of one cluster share
	Quorum    bool   `json:"quorum"`
	Corrupt   bool   `json:"corrupt,omitempty"` // etcd has a CORRUPT alarm
	Answers   bool   `json:"apiServerAnswers"`
	// Late has "etcd" if Quorum is false only because no answer came in time, and "kube-apiserver" if Answers is.
	Late []string `json:"late,omitempty"`

	Obstacles []nodecheck.Obstacle `json:"obstacles,omitempty"` // those that don't depend on the data or on other nodes

	Members  []string `json:"members,omitempty"`  // the members listed in its data
	Revision int64    `json:"revision,omitempty"` // of its database
	// Lists are the members according to each source on this node, and Addresses all that the node has.
	Lists     []MemberList `json:"memberLists,omitempty"`
	Addresses []string     `json:"addresses,omitempty"`
	// Quota is etcd's quota in bytes. It is 0 if it is not known, and negative if there is none.
	Quota int64 `json:"quota,omitempty"`
	// Term and Index are the end of its write-ahead log. They are read only if there is no quorum.
	Term   uint64 `json:"term,omitempty"`
	Index  uint64 `json:"index,omitempty"`
	Logged int64  `json:"loggedWrites,omitempty"` // committed in that log, and not yet in the database
	Damage string `json:"damage,omitempty"`       // why its data can't be used

	State    State  `json:"recovery,omitzero"`     // in its last recovery
	Undoable string `json:"undoable,omitempty"`    // the ID of the last recovery that changed anything
	Old      int64  `json:"oldRevision,omitempty"` // revision of the data from before that recovery; 0 if there is none
	New      int64  `json:"newRevision,omitempty"` // revision at which that recovery's data began
}

// reaches returns the revision that the node's data has at least, once its log is applied.
func (l Look) reaches() int64 { return l.Revision + l.Logged }

// Look reads what is left on this node. It changes nothing. journal may be nil.
func (n *Node) Look(ctx context.Context, journal *Journal) (Look, error) {
	quorum, etcdErr := n.AskQuorum(ctx)
	apiErr := n.AskAPIServer(ctx)
	l := Look{Node: *n, Quorum: quorum, Answers: apiErr == nil, Obstacles: n.Obstacles()}
	if errors.Is(etcdErr, context.DeadlineExceeded) {
		l.Late = append(l.Late, string(node.Etcd))
	}
	if errors.Is(apiErr, context.DeadlineExceeded) {
		l.Late = append(l.Late, string(node.APIServer))
	}
	authority, err := os.ReadFile(n.EtcdCA())
	if err != nil {
		return l, err
	}
	l.Authority = fmt.Sprintf("%x", sha256.Sum256(bytes.TrimSpace(authority)))
	if journal != nil {
		if l.State = journal.State; l.State.Phase == Done {
			l.New = journal.NewRevision
		}
		var dir string
		l.Undoable, dir = journal.undoable()
		if old, err := snapshot.ReadDataDir(ctx, database(dir)); err == nil && dir != "" && !blank(ctx, database(dir)) {
			l.Old = old.Revision
		}
	}
	data, err := snapshot.ReadDataDir(ctx, database(n.DataDir))
	if l.Lists, l.Addresses = n.lists(ctx, data), nodecheck.OwnAddresses(); err == nil {
		l.Members, l.Revision = memberLabels(ListedByData, l.Lists), data.Revision
	}
	if quota := nodecheck.QuotaOf(n.Runner()); quota.From != "" {
		l.Quota = quota.Limit()
	}
	if !journal.UnderWay() {
		l.Obstacles = append(l.Obstacles, n.outsiders(ctx, data)...)
	}
	if l.Quorum && !journal.UnderWay() {
		l.Obstacles = append(l.Obstacles, n.Own(nodecheck.Lock(ctx, n.Runner())...)...)
	}
	if err == nil && len(l.Members) == 1 && l.Revision < restore.DefaultBump && blank(ctx, database(n.DataDir)) {
		l.Quorum, err = false, errBlank
	}
	if err == nil && !l.Quorum {
		reason, _ := n.AskHealth(ctx, "exclude=NOSPACE&serializable=true") // etcd may be down
		l.Corrupt = bytes.Contains(reason, []byte("CORRUPT"))
		l.Term, l.Index, err = n.damage(ctx)
		l.Logged = n.loggedWrites(ctx, data)
	}
	if err != nil {
		l.Damage = err.Error()
	}
	return l, nil
}

// loggedWrites returns how many revisions the committed part of the log adds to the database. It counts only those that are
// certain, so it is 0 if the data can't be read in time. damage reports data that can't be read at all.
func (n *Node) loggedWrites(ctx context.Context, data *snapshot.DataDir) int64 {
	ctx, cancel := context.WithTimeout(ctx, 3*checkLimit)
	defer cancel()
	p, err := pin(ctx, data.Database)
	if err != nil {
		return 0
	}
	defer p.close()
	revision, err := restore.CommittedRevision(ctx, p.db, data.Applied, n.logOf(n.DataDir), n.DataDir)
	if err != nil {
		return 0
	}
	return max(revision-data.Revision, 0)
}
