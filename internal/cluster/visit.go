package cluster

import (
	"cmp"
)

// Visit is the result of observing the cluster on one of its nodes.
type Visit struct {
	Login string // as the user has named the node
	Seen  Fact[*Observation]
	// Hint is the next step if the node has answered, but could observe nothing.
	Hint string
}

// Name returns the name of the node, or else its login.
func (v Visit) Name() string {
	if seen := v.Seen.Value; seen != nil && seen.Node != nil && len(seen.Node.Pods) > 0 {
		return cmp.Or(seen.Node.Pods[0].Node, seen.Own, v.Login)
	}
	return v.Login
}
