package rebuild

import (
	"context"
	"errors"
	"slices"
	"time"

	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Candidate is a set of files that is opened only when its turn comes.
type Candidate struct {
	Node string
	Time time.Time // only for the order
	Name string    // of the object or the tar file
	// Removed and Deleted are those of a [files.Offer].
	Removed time.Time
	Deleted bool
	// Open's errors are those of [files.Offer.Open].
	Open func(context.Context) (*nodefiles.Set, error)
}

// GivenFiles returns the candidate for a tar file.
func GivenFiles(name string, set *nodefiles.Set) []Candidate {
	return []Candidate{{Name: name, Open: func(context.Context) (*nodefiles.Set, error) { return set, nil }}}
}

// StoredFiles returns all sets of all nodes that an archive has. A rebuild also tries the bucket's old versions, but those
// expire, and so don't make an archive complete.
func StoredFiles(ctx context.Context, a *store.Archive) (candidates []Candidate, err error) {
	list, err := nodefiles.List(ctx, a)
	for _, s := range list {
		candidates = append(candidates, Candidate{Node: s.Node, Time: nodefiles.When(s), Name: s.String(), Open: func(ctx context.Context) (*nodefiles.Set, error) {
			return nodefiles.Open(ctx, a, s)
		}})
	}
	return candidates, err
}

func offeredFiles(offers []nodefiles.Offer) (candidates []Candidate) {
	for _, o := range offers {
		candidates = append(candidates, Candidate{
			Node: o.Node, Time: nodefiles.When(o.Stored), Name: o.String(), Removed: o.Removed, Deleted: o.Deleted, Open: o.Open,
		})
	}
	return candidates
}

// inTurn orders candidates as [files.Offers] does.
func inTurn(a, b Candidate) int {
	switch {
	case a.Deleted == b.Deleted:
		return b.Time.Compare(a.Time)
	case a.Deleted:
		return 1
	}
	return -1
}

func (c Candidate) origin() FilesOrigin { return FilesOrigin{c.Node, c.Time, c.Name, c.Removed} }

// open returns a *Rejection if the error is the set's own. After any other, an older set must not be taken in its place.
func (c Candidate) open(ctx context.Context) (*nodefiles.Set, error) {
	set, err := c.Open(ctx)
	switch {
	case errors.Is(err, store.ErrSealed):
		return nil, reject(Sealed, "add a second --identity, with the private key for the node files", "none of your keys opens them")
	case errors.Is(err, nodefiles.ErrOldDenied):
		return nil, reject(Denied, nextVersions, "the store's keys may not read old versions")
	case errors.Is(err, store.ErrDamaged), errors.Is(err, store.ErrOrigin), errors.Is(err, store.ErrNotFound):
		return nil, reject(Damaged, "restore that object from a copy of the store, or "+nextTar, "%v", err)
	}
	return set, err
}

// Inventory describes sets of files, apart from any data.
type Inventory struct {
	Sets  int      `json:"sets"`
	Nodes []string `json:"nodes"`
	// Opened sets were decrypted and read. Of the Sealed ones, only the header and a required signature were checked.
	Opened  int         `json:"opened"`
	Sealed  int         `json:"sealed"`
	Damaged []Rejection `json:"damaged,omitempty"`
}

// InspectFiles opens every set, one at a time.
func InspectFiles(ctx context.Context, candidates []Candidate) (*Inventory, error) {
	all := &Inventory{Sets: len(candidates)}
	for _, c := range candidates {
		all.Nodes = append(all.Nodes, c.Node)
		_, err := c.open(ctx)
		switch rejection, rejected := errors.AsType[*Rejection](err); {
		case err == nil:
			all.Opened++
		case !rejected:
			return nil, err
		case rejection.Reason == Sealed:
			all.Sealed++
		default:
			rejection.Origin = c.origin()
			all.Damaged = append(all.Damaged, *rejection)
		}
	}
	all.Nodes = slices.Compact(slices.Sorted(slices.Values(all.Nodes)))
	return all, nil
}
