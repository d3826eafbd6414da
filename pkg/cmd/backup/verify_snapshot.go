package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verify"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// checkedSnapshot is the result for a snapshot or a data directory.
type checkedSnapshot struct {
	verify.SnapshotResult
	record
}

func (o *verifyOptions) runSnapshot(ctx context.Context, options verify.Options) error {
	spec, err := o.FileSpec(o.ArchiveFlags, "", o.file, "")
	if err != nil {
		return err
	}
	spec.DamagedData = true // the verdict reports it
	o.Stepf("checking the snapshot")
	read, err := source.Preview(ctx, spec, source.Moment{}, o.scratch)
	if err != nil {
		return err
	}
	o.record.EtcdVersion = read.File.Version
	v, err := verify.Snapshot(ctx, o.file, read, options)
	if err := errors.Join(err, read.Close()); err != nil {
		return err
	}
	o.Heed(v.Warnings...)
	o.record.Compared.Compared = v.Compared
	end := o.conclude(ctx, v.Verdict, nil)
	result := checkedSnapshot{v, o.record}
	err = o.Print(render.Object{Kind: "SnapshotVerification", Name: o.file, Value: result}, func(s *render.Screen) { result.view(s, o.HintFlags) })
	return cmp.Or(err, end)
}

// view ends with the verdict, unless the data is in order and a rebuild needs a look.
func (c checkedSnapshot) view(s *render.Screen, flags command.Flags) {
	if s.Wide {
		s.Fact("read", fmt.Sprintf("revision %d, %s", c.Revision, etcd.Count(c.Keys, "key")))
	}
	code := c.record.Verdict
	switch code {
	case verdict.Damaged:
		viewRebuild(s, c.Rebuild, code, flags)
		s.Result(render.Bad, "damaged", "the member of "+c.Path+" may have lost data; keep an earlier backup")
		cli.ViewWarnings(s, c.Warnings)
	case verdict.Failed:
		viewRebuild(s, c.Rebuild, code, flags)
		s.Result(render.Bad, "failed", "only a part of "+c.Path+" can be restored")
		cli.ViewWarnings(s, c.Warnings)
	default:
		what := " is a complete snapshot, with "
		if !c.record.Compared.Checksums {
			what = " has no checksum, but can be restored, with "
		}
		s.Result(render.Good, okOr("intact", code), c.Path+what+s.Count(c.Keys, "key"))
		cli.ViewWarnings(s, c.Warnings)
		viewRebuild(s, c.Rebuild, code, flags)
	}
}
