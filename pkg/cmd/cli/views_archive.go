package cli

import (
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// ViewOrigin shows who wrote a backup.
func ViewOrigin(s *render.Screen, o store.Origin) {
	if !o.Proven {
		ViewFact(s, "origin", "not checked; --trusted-writer KEY accepts only backups signed with that key")
		return
	}
	ViewFact(s, "origin", "written by %s", strings.Join(o.Writers, " or "))
}

// ViewProof shows how a restored state compares with the members' hash.
func ViewProof(s *render.Screen, p *restore.Proof, revision segment.Revision) {
	switch {
	case p.Revision == 0:
		ViewFact(s, "proof", "no hash to compare with: %s. All revisions are there, and all checksums are correct", p.Reason)
		return
	case p.Proven:
		ViewFact(s, "proof", "HashKV %d at revision %d, the same as on %d of %d members of the source", p.Hash, p.Revision, len(p.Members), p.Voters)
	default:
		ViewFact(s, "proof", "HashKV %d at revision %d, but %s", p.Hash, p.Revision, p.Reason)
	}
	if revision > p.Revision {
		ViewFact(s, "", "from there to %d no revision is missing, and all checksums are correct", revision)
	}
}
