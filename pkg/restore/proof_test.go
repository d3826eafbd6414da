package restore

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

func TestNoMoreMembersAgreeThanThereAre(t *testing.T) {
	for atBase := 1; atBase <= 7; atBase++ {
		var hashes []segment.Hash
		for agree := 1; agree <= 7; agree++ {
			hashes = append(hashes, segment.Hash{Member: segment.ID(agree), Revision: 9, Hash: 1})
			proof := (&Proof{Voters: atBase}).by(hashes)
			if len(proof.Members) != agree || proof.Voters < agree || proof.Voters < atBase || proof.Proven != (2*agree > atBase) {
				t.Errorf("the base has %d members, and %d agree later: %+v", atBase, agree, proof)
			}
		}
	}
}
