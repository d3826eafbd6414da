package health

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/hashes"
)

// Votes returns what the hashes say about each voter that has one, by its source.
func (o *Observation) Votes() map[string]hashes.Result {
	var sources []string
	var ballots []hashes.Ballot
	for _, m := range o.Voters() {
		if hash, asked := o.Hashes[m.Source]; asked && hash.Known() && m.Status != nil {
			sources, ballots = append(sources, m.Source), append(ballots, hashes.Ballot{Hash: hash.Value, Version: m.Status.Version})
		}
	}
	votes := map[string]hashes.Result{}
	for i, result := range hashes.Vote(ballots, len(o.Voters())/2+1) {
		votes[sources[i]] = result
	}
	return votes
}

// OddHashes returns the voters whose hashes are outvoted or disputed, with that as their Agreement.
func (o *Observation) OddHashes() []etcd.MemberView {
	voters, votes := o.Voters(), o.Votes()
	for i, m := range voters {
		voters[i].Agreement = votes[m.Source].Agreement
	}
	return slices.DeleteFunc(voters, func(m etcd.MemberView) bool { return m.Agreement == etcd.Agrees })
}
