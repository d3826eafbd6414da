package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verify"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

func (o *verifyOptions) runSnapshot(ctx context.Context, options verify.Options) (err error) {
	spec, err := o.FileSpec(o.ArchiveFlags, "", o.file, "")
	if err != nil {
		return err
	}
	read, err := source.Preview(ctx, spec, source.Moment{}, o.scratch)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, read.Close()) }()
	v, err := verify.Snapshot(ctx, o.file, read.File, options)
	if err != nil {
		return err
	}
	word, tone, text := "ok", render.Good, "is a complete snapshot"
	if v.Verdict == verify.Damaged {
		word, tone, text = "damaged", render.Bad, "can be restored, but its member may have lost data; keep an earlier backup"
	}
	err = o.Print(render.Object{Kind: "SnapshotVerification", Name: o.file, Value: v}, func(s *render.Screen) {
		s.Say(2, s.State(word, tone), render.Cell{Text: fmt.Sprintf(": %s %s", v.Path, text), Tone: render.Strong})
		cli.ViewFact(s, "read", "revision %d, %s", v.Revision, etcd.Count(v.Keys, "key"))
		cli.ViewWarnings(s, v.Warnings)
		o.viewRebuild(s, v.Rebuild)
	})
	if err != nil {
		return err
	}
	return exitFor(v.Verdict)
}
