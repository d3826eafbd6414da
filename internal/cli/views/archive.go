package views

import (
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Origin shows who wrote a backup.
func Origin(s *render.Screen, o store.Origin) {
	if !o.Proven {
		Fact(s, "origin", "not checked; --trusted-writer KEY accepts only backups signed with that key")
		return
	}
	Fact(s, "origin", "written by %s", strings.Join(o.Writers, " or "))
}

// Proof shows how a restored state compares with the members' hash.
func Proof(s *render.Screen, p *restore.Proof, revision segment.Revision) {
	switch {
	case p.Revision == 0:
		Fact(s, "proof", "no hash to compare with: %s. All revisions are there, and all checksums are correct", p.Reason)
		return
	case p.Proven:
		Fact(s, "proof", "HashKV %d at revision %d, the same as on %d of %d members of the source", p.Hash, p.Revision, len(p.Members), p.Voters)
	default:
		Fact(s, "proof", "HashKV %d at revision %d, but %s", p.Hash, p.Revision, p.Reason)
	}
	if revision > p.Revision {
		Fact(s, "", "from there to %d no revision is missing, and all checksums are correct", revision)
	}
}
