package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// pruned is what the rules have deleted after one backup.
type pruned struct {
	Deleted []string `json:"deleted"` // files, or objects of the archive
	Bytes   int64    `json:"bytes"`
	Notes   []string `json:"notes,omitempty"`

	inArchive bool
	warnings  []warning.Warning // belong to the backup's verdict
	err       error
}

const mayLackData = "this snapshot may lack data that the older ones have"

// skip records why the rules were not applied.
func (p *pruned) skip(format string, values ...any) {
	p.warnings = append(p.warnings, warning.Shortfall("the --keep rules were not applied, because %s", fmt.Sprintf(format, values...)))
}

// finishPruning returns the warnings for the verdict on a backup. It prints them too, because a job's standard output is
// often discarded. p is nil without rules.
func (o *Options) finishPruning(p *pruned) (warnings []warning.Warning, err error) {
	if p == nil {
		return nil, nil
	}
	if !o.toStdout() { // or else the verdict is there too
		for _, w := range p.warnings {
			o.Warn(w)
		}
	}
	if p.err == nil {
		return p.warnings, nil
	}
	cause := p.err
	if errors.As(cause, new(*cli.UsageError)) { // its exit code would say that nothing was done
		cause = errors.New(cause.Error())
		if hinted, ok := errors.AsType[*cli.HintedError](p.err); ok {
			cause = cli.WithHints(cause, hinted.Hints...)
		}
	}
	return append(p.warnings, warning.Shortfall("not all old backups were deleted")), fmt.Errorf("the backup is saved, but old ones can't be deleted: %w", cause)
}

// pruneFiles applies the rules after a snapshot. id is the etcd that its name says, unless unknown is set.
func (o *Options) pruneFiles(report *backup.Report, id backup.Identity, unknown error) *pruned {
	if o.Keep.Rules.IsZero() {
		return nil
	}
	p := &pruned{Deleted: []string{}}
	switch {
	case o.file != "":
		p.skip("they delete only files that backup has named itself; leave out the file's name, and run backup in the folder for the snapshots")
	case unknown != nil:
		p.skip("it is not known which cluster this is: %s", etcd.Shorten(unknown))
	case report.Doubtful || report.ClusterID != id.ClusterID || report.Contents.Revision < id.Revision:
		p.skip(mayLackData)
		report.Path, p.err = backup.SetAside(report.Path)
	default:
		result, err := backup.PruneSeries(report.Path, o.Keep.Rules)
		p.Deleted, p.Bytes = append(p.Deleted, result.Deleted...), result.Bytes
		if err != nil {
			p.err = cli.WithHint(err, "allow this user to delete the files in this folder; the next backup tries again")
		}
		if len(result.Later) > 0 {
			p.Notes = append(p.Notes, "not counted or deleted, because the revision or the time is after this backup's: "+firstOf(result.Later))
		}
		if len(result.Others) > 0 {
			p.Notes = append(p.Notes, "never deleted (doubtful, without a --keep rule, from before a restore, or of another cluster): "+firstOf(result.Others))
		}
	}
	return p
}

func firstOf(names []string) string {
	if len(names) == 1 {
		return names[0]
	}
	return fmt.Sprintf("%s and %d more", names[0], len(names)-1)
}

// pruneAfterBase makes options apply the rules after its one base. The result is filled in then; it is nil without rules.
func (o *Options) pruneAfterBase(options *backup.ArchiveOptions) *pruned {
	if o.Keep.Rules.IsZero() {
		return nil
	}
	p := &pruned{Deleted: []string{}, inArchive: true}
	show, keepAll, doubtful := options.OnNotice, false, false
	options.OnNotice = func(n backup.Notice) {
		keepAll, doubtful = keepAll || n.KeepAll, doubtful || n.Base != nil && n.Base.Doubtful
		show(n)
	}
	options.AfterBase = func(ctx context.Context) error {
		if doubtful {
			p.skip(mayLackData)
			return nil
		}
		if keepAll { // the rules themselves say so
			p.warnings = append(p.warnings,
				warning.Advisory("the --keep rules were not applied, because this cluster was restored in the last hour, or may be a restored copy"))
			return nil
		}
		p.err = withDamageHint(o.Keep.apply(ctx, options.Archive.Own(), o.Now(), func(t *store.Pruning) {
			p.Deleted, p.Bytes, p.warnings = append(p.Deleted, t.Names...), p.Bytes+t.Bytes, append(p.warnings, t.Warnings...)
			for _, line := range leftAlone(t) {
				p.Notes = append(p.Notes, "not counted or deleted: "+line)
			}
		}))
		return nil
	}
	return p
}

func (p *pruned) view(s *render.Screen) {
	switch {
	case p == nil:
		return
	case len(p.Deleted) > 0 && !p.inArchive:
		cli.ViewFact(s, "deleted", "%s, %s", firstOf(p.Deleted), render.Bytes(p.Bytes))
	case len(p.Deleted) > 0:
		cli.ViewFact(s, "deleted", "%s, %s", etcd.Count(len(p.Deleted), "object"), render.Bytes(p.Bytes))
	case !p.inArchive || p.err != nil || len(p.warnings) > 0:
		cli.ViewFact(s, "deleted", "nothing")
	default:
		cli.ViewFact(s, "deleted", "nothing; in an archive, the last day always stays")
	}
	for _, note := range p.Notes {
		cli.ViewFact(s, "note", "%s", note)
	}
}
