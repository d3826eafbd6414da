package health

import (
	"fmt"
	"maps"
	"slices"
)

// Unchecked returns a note for each thing that the rules could not judge, because a request failed.
func Unchecked(o *Observation) (notes []string) {
	if len(o.Visits) > 0 {
		return uncheckedOnNodes(o)
	}
	note := func(what, reason string) {
		if reason != "" {
			notes = append(notes, fmt.Sprintf("not checked: %s (%s)", what, reason))
		}
	}
	for _, m := range o.Members {
		note("the log of "+m.Name, o.Exits[m.Source].Reason)
		note("how long "+m.Name+" has been a learner", o.Running[m.Source].Reason)
		note("whether "+m.Name+" has the same data as the others", o.Hashes[m.Source].Reason)
		if !m.Healthy || o.Node != nil && m.Source == o.Own {
			note("the connections of "+m.Name+" to its peers", o.Links[m.Source].Reason)
		}
		if !o.System.Rancher() && !m.IsProxy() { // they never show a command line
			note("the flags of "+m.Name, o.Flags[m.Source].Reason)
		}
	}
	for _, n := range o.ControlPlane.Value {
		note("why the API server on "+n.Name+" is not ready", n.Refused.Reason)
	}
	notes = append(notes, o.unaskedAPIServers()...)
	note("whether the cluster has started empty", o.Founding.Reason)
	note("whether each control plane node has its member", o.ControlPlane.Reason)
	note("whether the API server's revision fits etcd's", o.Cache.Reason)
	for _, node := range slices.Sorted(maps.Keys(o.Caches)) {
		note("the revision of the API server on "+node, o.Caches[node].Reason)
	}
	if o.Node != nil && o.Node.NoAPIServer {
		note("this node's API server", "it does not run, because its manifest is missing or can't be read")
	}
	if o.Node != nil {
		for _, file := range o.Node.Unread {
			notes = append(notes, "not checked: "+file)
		}
	}
	return notes
}
