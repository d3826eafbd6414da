package backup

import (
	"cmp"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// viewBackup shows the result, what the file contains, and the command that restores it.
func viewBackup(s *render.Screen, r saved, next command.Command) {
	where := cmp.Or(r.Path, "standard output")
	what := "snapshot in " + where
	if r.Encrypted {
		what = "encrypted " + what
	}
	viewSaved(s, what, r.Warnings)
	switch {
	case r.Contents == nil:
		cli.ViewFact(s, "checked", "only etcd's checksum, because a stream can't be read back; verify checks the database in it")
	case r.Encrypted:
		cli.ViewFact(s, "checked", "etcd's checksum, and the database in the encrypted file; not that you have the private key")
	}
	cli.ViewFact(s, "size", "%s (%d bytes)", render.Bytes(r.Size), r.Size)
	if c := r.Contents; c != nil {
		cli.ViewFact(s, "revision", "%d (%s)", c.Revision, compacted(c.CompactRevision))
		cli.ViewFact(s, "keys", "%d, in %s", c.Keys, etcd.Count(c.Records, "stored version"))
		cli.ViewFact(s, "hash", "%x (as etcdutl snapshot status prints it)", c.Hash)
		cli.ViewFact(s, "hashKV", "%d (as a member's HashKV answers at that revision)", c.HashKV)
		cli.ViewFact(s, "storage", "%s", cli.Dash(c.StorageVersion))
	}
	if r.SHA256 != "" {
		cli.ViewFact(s, "sha256", "%s", r.SHA256)
	}
	cli.ViewFact(s, "member", "%s (%s) of cluster %s, etcd %s", r.Member, r.MemberID.String(), r.ClusterID.String(), cli.Dash(r.ServerVersion))
	cli.ViewFact(s, "took", "%s; for that long etcd could not reuse freed pages", render.Duration(r.Duration))
	if r.Tries > 1 {
		cli.ViewFact(s, "tries", "%d", r.Tries)
	}
	viewPruned(s, r.Pruned)
	r.Lacks.view(s)
	if r.Path != "" {
		s.Line()
		s.Line(render.Cell{Text: "to restore it: "}, render.Cell{Text: next.String(), Tone: render.Strong})
	}
}

// viewSaved shows the verdict on a backup, and its warnings.
func viewSaved(s *render.Screen, what string, warnings []warning.Warning) {
	verdict := s.State("ok", render.Good)
	if len(warnings) > 0 {
		verdict = s.State("warning", render.Warn)
	}
	s.Say(2, verdict, render.Cell{Text: ": " + what, Tone: render.Strong})
	for _, warning := range warnings {
		cli.ViewFact(s, "warning", "%s", warning)
	}
}

// compacted describes a compact revision. etcd counts from 1, and reports -1 if nothing was ever compacted.
func compacted(revision int64) string {
	if revision <= 0 {
		return "never compacted"
	}
	return fmt.Sprintf("compacted at %d", revision)
}
