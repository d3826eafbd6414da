// Package judge knows the truth about a cluster in a drill, and has the rules that the program must keep.
//
// It uses etcd's client and the nodes' files, and none of the product's packages. No rule knows a particular fault.
package judge

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// State is what the judge has seen at one moment. Each list has sentences.
type State struct {
	Down   []string // why there is not exactly one cluster that takes writes from an API server
	Unwell []string // what else is wrong with its members
	Untidy []string // where members differ from their manifests, although they work
	Lost   []string // the keys of confirmed writes that no member with a quorum has

	Members []Member // as a member with a quorum lists them
	// Marks are values that change only if somebody changes the cluster. Those that can't be read are missing.
	Marks map[string]string

	apiServers map[string]apiServer // by node
}

// apiServer is what a node's files say about its API server.
type apiServer struct {
	wanted bool  // it has a manifest
	misled int64 // grows whenever it finds etcd empty
}

// Member is an entry in etcd's member list.
type Member struct {
	ID      uint64
	Name    string
	PeerURL string
	Learner bool
	Node    string // on which it answers, or ""
}

// Trouble returns the first reason why the cluster is not well, or "".
func (s State) Trouble() string {
	all := slices.Concat(s.Down, s.Unwell)
	if len(s.Lost) > 0 {
		all = append(all, "confirmed writes are missing")
	}
	return first(all)
}

// Well reports whether all members are voters of one cluster that has every confirmed write, whether a write through any of
// them can be read at all others, and whether their API servers have the cluster's keys and certificates that are accepted.
func (s State) Well() bool { return s.Trouble() == "" }

// Fingerprint is the same for two states if nothing has changed between them.
func (s State) Fingerprint() string { return fmt.Sprint(s.Marks, s.Well()) }

// changedSince returns the marks that both states have, with different values.
func (s State) changedSince(before State) (changed []string) {
	for _, name := range slices.Sorted(maps.Keys(s.Marks)) {
		if old, known := before.Marks[name]; known && old != s.Marks[name] && s.Marks[name] != byKubernetes {
			changed = append(changed, name)
		}
	}
	return changed
}

const (
	// compactionKey is where an API server notes a revision before it compacts, every five minutes (k8s.io/apiserver, etcd3/compact.go).
	compactionKey = "compact_rev_key"
	// byKubernetes is the mark of something that no command has changed last.
	byKubernetes = "by Kubernetes"
)

// compactionMark returns the mark of a compacted revision. noted has the compactionKey, if that exists.
func compactionMark(revision int64, noted []*mvccpb.KeyValue) string {
	for _, kv := range noted {
		if own, err := strconv.ParseInt(string(kv.Value), 10, 64); err == nil && revision <= own {
			return byKubernetes
		}
	}
	return fmt.Sprint(revision)
}

func first(texts []string) string {
	if len(texts) == 0 {
		return ""
	}
	return texts[0]
}

// view is what was found on a node that is switched on.
type view struct {
	node    string
	peerURL string   // in etcd's settings
	absent  []string // the static pods without a manifest, and what a service is told not to run
	marks   map[string]string
	api     apiServer
	foreign []string // the cluster's keys that it lacks, or has replaced

	// The rest is known only if its etcd answers.
	id       uint64
	members  []Member
	writeErr error
	apiErr   error    // of a request with the API server's certificate
	reads    []string // the nodes whose test writes it has
	missing  []string // confirmed writes
}

func (v view) writes() bool { return v.id != 0 && v.writeErr == nil }

// assess draws the conclusions from what was found on all nodes.
func assess(views []view) State {
	s := State{Marks: map[string]string{}, apiServers: map[string]apiServer{}}
	var writers []view
	why := "no member answers"
	for _, v := range views {
		s.apiServers[v.node] = v.api
		for name, value := range v.marks {
			s.Marks[name+" of "+v.node] = value
		}
		if v.writes() {
			writers = append(writers, v)
		} else if v.id != 0 {
			why = fmt.Sprintf("no member takes a write (%v)", v.writeErr)
		}
	}
	if len(writers) == 0 {
		s.Down = []string{why}
		return s
	}
	s.Members, s.Lost = slices.Clone(writers[0].members), slices.Clone(writers[0].missing)
	for _, a := range writers {
		s.Lost = slices.DeleteFunc(s.Lost, func(key string) bool { return !slices.Contains(a.missing, key) })
		for _, b := range writers {
			if !slices.Contains(b.reads, a.node) {
				s.Down = append(s.Down, fmt.Sprintf("a write through %s can't be read at %s", a.node, b.node))
			}
		}
	}
	if !slices.ContainsFunc(writers, func(v view) bool { return v.apiErr == nil }) {
		s.Down = append(s.Down, "no API server can use etcd")
	}
	for i := range s.Members {
		s.assessMember(&s.Members[i], views)
	}
	for _, v := range views {
		if v.id != 0 && !slices.ContainsFunc(s.Members, func(m Member) bool { return m.Node == v.node }) {
			s.Unwell = append(s.Unwell, v.node+" runs an etcd that is no member")
		}
	}
	return s
}

func (s *State) assessMember(m *Member, views []view) {
	var v view
	if at := slices.IndexFunc(views, func(v view) bool { return v.id == m.ID }); at >= 0 {
		v, m.Node = views[at], views[at].node
	}
	switch {
	case m.Learner:
		s.Unwell = append(s.Unwell, "a learner is left")
	case v.id == 0:
		s.Unwell = append(s.Unwell, "the voter at "+m.PeerURL+" doesn't answer")
	case v.writeErr != nil:
		s.Unwell = append(s.Unwell, fmt.Sprintf("%s takes no write (%v)", v.node, v.writeErr))
	case v.apiErr != nil:
		s.Unwell = append(s.Unwell, "the API server of "+v.node+" can't use etcd")
	case len(v.absent) > 0:
		s.Unwell = append(s.Unwell, v.node+" has no manifest for "+strings.Join(v.absent, ", "))
	case len(v.foreign) > 0:
		s.Unwell = append(s.Unwell, v.node+" doesn't have the cluster's "+v.foreign[0])
	case len(v.missing) > len(s.Lost):
		s.Unwell = append(s.Unwell, v.node+" lacks confirmed writes")
	case v.peerURL != m.PeerURL:
		s.Untidy = append(s.Untidy, fmt.Sprintf("%s is listed at %s, and its manifest says %s", v.node, m.PeerURL, v.peerURL))
	}
}
