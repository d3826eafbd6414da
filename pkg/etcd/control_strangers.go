package etcd

import (
	"errors"
	"slices"
)

// errStranger is the error of a source that [WithoutStrangers] has given up.
var errStranger = errors.New("the etcd there belongs to another cluster")

// WithoutStrangers returns sources in which those of another cluster can't be reached, and their names. A member that has
// lost its data may start as a cluster of its own, and is then lost to the old one. There are no strangers unless most of
// the members that answer are of one cluster.
func WithoutStrangers(sources []Source, overview Overview) (_ []Source, strangers []string) {
	clusterOf, seen, votes := map[string]ID{}, map[[2]ID]bool{}, map[ID]int{}
	for _, view := range overview.Members {
		if s := view.Status; s != nil {
			clusterOf[view.Source] = s.ClusterID
			if member := [2]ID{s.ClusterID, s.MemberID}; !seen[member] { // it may have two endpoints
				seen[member] = true
				votes[s.ClusterID]++
			}
		}
	}
	sources = slices.Clone(sources)
	for cluster, n := range votes {
		for i, source := range sources {
			if own, answered := clusterOf[source.Name]; answered && own != cluster && 2*n > len(seen) {
				sources[i].Reader, sources[i].Client, sources[i].Err = nil, nil, errStranger
				strangers = append(strangers, source.Name)
			}
		}
	}
	return sources, strangers
}
