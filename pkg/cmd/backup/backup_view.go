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

// viewBackup shows the result. -o wide adds what the file contains, and the command that restores it.
func viewBackup(s *render.Screen, r saved, next command.Command) {
	what, keys := "snapshot in "+cmp.Or(r.Path, "standard output"), ""
	if r.Encrypted {
		what = "encrypted " + what
	}
	if r.Contents != nil {
		keys = ", " + s.Count(int64(r.Contents.Keys), "key")
	}
	if s.Wide {
		s.Header()
		viewContents(s, r)
		r.Lacks.viewCommand(s)
		s.Gap()
	}
	what += ": " + render.Bytes(r.Size) + keys
	if name := s.Named(); name != "" {
		what += " of " + name
	}
	viewVerdict(s, what+", in "+render.Duration(r.Duration), r.Warnings)
	if !r.Encrypted {
		s.Note(unencrypted, render.Plain)
	} else {
		s.Note("Only the private key opens it; that you have it was not checked.", render.Plain)
	}
	if r.Contents == nil {
		s.Note("Checked: only etcd's checksum, because a stream can't be read back.", render.Plain)
	}
	viewPruned(s, r.Pruned)
	r.Lacks.view(s)
	if r.Path != "" && s.Wide {
		s.Next("Next", "to restore it: "+next.String())
	}
}

const unencrypted = "It is not encrypted, and contains every Secret."

// viewContents shows what a snapshot contains, and where it is from.
func viewContents(s *render.Screen, r saved) {
	if r.Encrypted && r.Contents != nil {
		s.Fact("checked", "etcd's checksum, and the database in the encrypted file; not that you have the private key")
	}
	s.Fact("size", fmt.Sprintf("%s (%d bytes)", render.Bytes(r.Size), r.Size))
	if c := r.Contents; c != nil {
		s.Fact("revision", fmt.Sprintf("%d (%s)", c.Revision, compacted(c.CompactRevision)))
		s.Fact("keys", fmt.Sprintf("%d, in %s", c.Keys, etcd.Count(c.Records, "stored version")))
		s.Fact("hash", fmt.Sprintf("%x (as etcdutl snapshot status prints it)", c.Hash))
		s.Fact("hashKV", fmt.Sprintf("%d (as a member's HashKV answers at that revision)", c.HashKV))
		s.Fact("storage", cli.Dash(c.StorageVersion))
	}
	if r.SHA256 != "" {
		s.Fact("sha256", r.SHA256)
	}
	s.Fact("member", fmt.Sprintf("%s (%s) of cluster %s, etcd %s", r.Member, r.MemberID, r.ClusterID, cli.Dash(r.ServerVersion)))
	s.Fact("took", render.Duration(r.Duration)+"; for that long etcd could not reuse freed pages")
	if r.Tries > 1 {
		s.Fact("tries", fmt.Sprint(r.Tries))
	}
}

// viewBase shows the result of one backup into an archive.
func viewBase(s *render.Screen, location string, b savedBase) {
	took := b.Info.Finished.Sub(b.Info.Started)
	s.Header(location)
	viewRecorded(s, b.Info.Recorded)
	if s.Wide && b.Info.Recorded == nil {
		s.Fact("revision", fmt.Sprintf("%d; every one from %d on can be restored", b.Info.Last, max(b.Info.Floor, 1)))
		s.Fact("leases", fmt.Sprint(b.Info.Leases))
		s.Fact("member", b.Info.Member+", etcd "+cli.Dash(b.Info.ServerVersion))
		s.Fact("timeline", string(b.Timeline))
		b.Lacks.viewCommand(s)
		s.Gap()
	}
	text := fmt.Sprintf("full backup: %s, stored as %s, %s", render.Bytes(b.Info.Size), render.Bytes(b.Info.StoredSize), s.Count(int64(b.Info.Keys), "key"))
	viewVerdict(s, text+", in "+render.Duration(took), b.Warnings)
	if b.plain {
		s.Note(unencrypted, render.Plain)
	}
	viewPruned(s, b.Pruned)
	b.Lacks.view(s)
}

// viewVerdict shows the verdict on a backup, and its warnings.
func viewVerdict(s *render.Screen, text string, warnings []warning.Warning) {
	if len(warnings) == 0 {
		s.Result(render.Good, "ok", text)
		return
	}
	s.Result(render.Warn, "warning", text)
	cli.ViewWarnings(s, warnings)
}

// compacted describes a compact revision. etcd counts from 1, and reports -1 if nothing was ever compacted.
func compacted(revision int64) string {
	if revision <= 0 {
		return "never compacted"
	}
	return fmt.Sprintf("compacted at %d", revision)
}
