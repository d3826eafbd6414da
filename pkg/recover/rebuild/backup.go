package rebuild

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// Backup is a state to restore, with the node files that fit it.
type Backup struct {
	Fit      *Fit
	Revision int64
	Size     int64                  // about that of its database
	Members  []recover.ListedMember // as far as they are known without its Nodes
	Deleting []string               // as in [recover.Review]
}

// readSnapshot chooses the files for a snapshot from [source.ForNode]. If none fits, the error has a [*Rejection].
func readSnapshot(ctx context.Context, from *source.Restorable, candidates []Candidate, now time.Time) (*Backup, error) {
	file, size, done, err := from.File.Reader()
	if err != nil {
		return nil, err
	}
	defer done()
	data, err := past.OpenDatabase(ctx, file, size)
	if err != nil {
		return nil, err
	}
	b := &Backup{Revision: cmp.Or(from.Revision, from.File.Contents.Revision), Size: size, Members: recover.ListOf(recover.ListedByBackup, true,
		from.File.Members).Members}
	return b, b.choose(ctx, data, candidates, now)
}

// readArchive is [readSnapshot] for a state of an archive. Without candidates, it takes those of the archive and of the bucket's
// old versions.
func readArchive(ctx context.Context, from *source.Plan, scratch string, candidates []Candidate, now time.Time) (*Backup, error) {
	if candidates != nil {
		return fitArchive(ctx, from, scratch, candidates, now)
	}
	offers, err := nodefiles.ListOffers(ctx, from.Archive)
	if err != nil {
		return nil, err
	}
	b, err := fitArchive(ctx, from, scratch, offeredFiles(offers.All), now)
	if rejection, ok := errors.AsType[*Rejection](err); ok && rejection.Reason != Unsupported {
		rejection.Unlisted = offers.Unlisted
	}
	return b, err
}

// fitArchive chooses among the candidates. The data is kept in scratch meanwhile, encrypted.
func fitArchive(ctx context.Context, from *source.Plan, scratch string, candidates []Candidate, now time.Time) (_ *Backup, err error) {
	if len(candidates) == 0 { // there is no need to download anything
		return nil, fmt.Errorf("%w: %w", recover.ErrRefused, new(Fit).Err())
	}
	if scratch, err = source.ScratchDir(scratch); err != nil {
		return nil, err
	}
	var data *past.Records
	err = from.WithBase(ctx, func() (err error) {
		data, err = past.OpenArchive(ctx, from.Archive, from.ReadPlan, scratch)
		return err
	})
	if err != nil {
		return nil, err
	}
	defer data.Close() //nolint:errcheck // only read
	b := &Backup{Revision: int64(from.Revision), Size: from.Chain.Base.Info.Size}
	return b, b.choose(ctx, data, candidates, now)
}

// systemOfArchive returns k3s or RKE2 if an archive is from one of them. It gives up after some seconds.
func systemOfArchive(ctx context.Context, from *source.Plan, scratch string) distro.System {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	scratch, err := source.ScratchDir(scratch)
	if err != nil {
		return distro.System{}
	}
	data, err := past.OpenArchive(ctx, from.Archive, from.ReadPlan, scratch)
	if err != nil {
		return distro.System{}
	}
	defer data.Close() //nolint:errcheck // only read
	return distro.ByKey(func(key string) bool {
		kv, _ := past.Get(ctx, data, key, 0) // then it is not known
		return kv != nil
	})
}

// SystemOf returns the distribution that a snapshot is from, if it shows one.
func SystemOf(ctx context.Context, file *snapshot.File) distro.System {
	return restore.OriginOfFile(ctx, file).System
}

func (b *Backup) choose(ctx context.Context, data past.Source, candidates []Candidate, now time.Time) (err error) {
	data = CandidateAt(data, b.Revision) // a snapshot or a base may go on after the moment to restore
	if b.Fit, err = ChooseFiles(ctx, data, candidates, now); err != nil {
		return err
	}
	if err := b.Fit.Err(); err != nil {
		return fmt.Errorf("%w: %w", recover.ErrRefused, err)
	}
	deleting, err := nodecheck.Deleting(ctx, data, b.Fit.Cluster.Prefix)
	if err != nil {
		return err
	}
	b.Deleting = slices.Sorted(maps.Keys(deleting))
	pods := b.Fit.Cluster.Prefix + "pods/kube-system/etcd" // etcd may use other addresses than its Nodes have
	for kv, err := range data.Range(ctx, past.Span{From: pods + "-", End: pods + "."}, 0) {
		if err != nil {
			return err
		}
		if seat, ok := restore.DecodePod(kv.Value); ok {
			b.Members = append(b.Members, recover.ListedMember{Name: seat.Name, PeerURLs: seat.PeerURLs})
		}
	}
	return nil
}
