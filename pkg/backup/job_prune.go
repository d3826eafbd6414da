package backup

import (
	"context"
	"errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Pruned is what the rules have deleted after one backup.
type Pruned struct {
	Deleted []string `json:"deleted"` // files, or objects of the archive
	Bytes   int64    `json:"bytes"`
	Notes   []string `json:"notes,omitempty"`

	InArchive bool              `json:"-"`
	Warnings  []warning.Warning `json:"-"` // belong to the backup's verdict
	Err       error             `json:"-"` // why not all old backups were deleted
}

const mayLackData = "this snapshot may lack data that the older ones have"

// skip records why the rules were not applied.
func (p *Pruned) skip(reason string) {
	p.Warnings = append(p.Warnings, warning.Shortfall("the --keep rules were not applied, because %s", reason))
}

// hold records that the archive's record has held back the rules, or only the size limit.
func (p *Pruned) hold(held *store.HeldError) {
	if held.Hold == store.SizeLimit {
		p.Warnings = append(p.Warnings, warning.Shortfall("the size limit was not applied, because %s", held))
		return
	}
	p.skip(held.Error())
}

// prune applies the rules after a snapshot. id is the etcd that its name says, unless unknown is set.
func (j FileJob) prune(report *Report, id Identity, unknown error) *Pruned {
	if j.Keep.IsZero() {
		return nil
	}
	p := &Pruned{Deleted: []string{}}
	switch {
	case !j.namesFile():
		p.skip("they delete only files that backup has named itself; leave out the file's name, and run backup in the folder for the snapshots")
	case unknown != nil:
		p.skip("it is not known which cluster this is: " + etcd.Shorten(unknown))
	case report.Doubtful || report.ClusterID != id.ClusterID || report.Contents.Revision < id.Revision:
		p.skip(mayLackData)
		report.Path, p.Err = setAside(report.Path)
	default:
		result, err := pruneSeries(report.Path, j.Keep)
		p.Deleted, p.Bytes = append(p.Deleted, result.Deleted...), result.Bytes
		if err != nil {
			p.Err = command.WithHint(err, "allow this user to delete the files in this folder; the next backup tries again")
		}
		if result.Note != "" {
			p.Notes = append(p.Notes, result.Note)
		}
		if len(result.Later) > 0 {
			p.Notes = append(p.Notes, "not counted or deleted, because the revision or the time is after this backup's: "+store.FirstOf(result.Later))
		}
		if len(result.Others) > 0 {
			p.Notes = append(p.Notes, "never deleted (doubtful, without a --keep rule, from before a restore, or of another cluster): "+store.FirstOf(result.Others))
		}
	}
	return p
}

// TakeBaseAndPrune is [TakeBase], and then applies the rules. Pruned is nil without rules. options.OnNotice must be set.
func TakeBaseAndPrune(ctx context.Context, options ArchiveOptions, rules store.Keep) (*BaseNotice, *Pruned, error) {
	if rules.IsZero() {
		notice, err := TakeBase(ctx, options)
		return notice, nil, err
	}
	p := &Pruned{Deleted: []string{}, InArchive: true}
	show, keepAll, doubtful := options.OnNotice, false, false
	options.OnNotice = func(n Notice) {
		keepAll = keepAll || n.KeepAll
		doubtful = doubtful || n.Base != nil && n.Base.Doubtful
		show(n)
	}
	options.AfterBase = func(ctx context.Context) error {
		switch {
		case doubtful:
			p.skip(mayLackData)
		case keepAll: // the rules themselves say so
			p.Warnings = append(p.Warnings,
				warning.Advisory(warning.Postponed, "the --keep rules were not applied, because this cluster was restored in the last hour, or may be a restored copy"))
		default:
			p.Err = new(store.RepeatedPruner).Prune(ctx, options.Archive.Own(), rules, options.Now(), p.addTimeline)
			if held, ok := errors.AsType[*store.HeldError](p.Err); ok {
				p.Err = nil
				p.hold(held)
			}
		}
		return nil
	}
	notice, err := TakeBase(ctx, options)
	return notice, p, err
}

func (p *Pruned) addTimeline(t *store.Pruning) {
	p.Deleted, p.Bytes, p.Warnings = append(p.Deleted, t.Names...), p.Bytes+t.Bytes, append(p.Warnings, t.Warnings...)
	if t.Note != "" {
		p.Notes = append(p.Notes, t.Note)
	}
	for _, line := range t.LeftAlone() {
		p.Notes = append(p.Notes, "not counted or deleted: "+line)
	}
}
