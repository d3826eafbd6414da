package hashes

import (
	"regexp"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Ballot is the hash of one voter, and its version of etcd.
type Ballot struct {
	etcd.Hash
	Version string
}

// Result is what the hashes of the other voters say about one.
type Result struct {
	Agreement etcd.Agreement // it is Agrees also if no other hash can be compared
	Same      int            // voters that have its hash, including itself
}

// Vote returns the result for each ballot. A voter is outvoted if it differs from a hash that quorum voters have.
func Vote(ballots []Ballot, quorum int) []Result {
	results := make([]Result, len(ballots))
	for i, b := range ballots {
		for _, other := range ballots {
			if b.covers(other) && b.Hash.Hash == other.Hash.Hash {
				results[i].Same++
			}
		}
	}
	for i, b := range ballots {
		if results[i].Same >= quorum || !slices.ContainsFunc(ballots, b.differs) {
			continue
		}
		results[i].Agreement = etcd.Disputed
		for j, other := range ballots {
			if b.differs(other) && results[j].Same >= quorum {
				results[i].Agreement = etcd.Outvoted
			}
		}
	}
	return results
}

// covers reports whether two hashes are of the same records.
func (b Ballot) covers(other Ballot) bool {
	return b.HashRevision == other.HashRevision && b.CompactRevision == other.CompactRevision
}

// differs reports whether two hashes prove different data. Minor versions may hash in different ways (etcd issue 18274).
func (b Ballot) differs(other Ballot) bool {
	return b.covers(other) && b.Hash.Hash != other.Hash.Hash && HashAlike(b.Version, other.Version)
}

// HashAlike reports whether two versions of etcd are known to give the same hash for the same data.
func HashAlike(a, b string) bool { return minorVersion.FindString(a) == minorVersion.FindString(b) }

var minorVersion = regexp.MustCompile(`^\d+\.\d+`)
