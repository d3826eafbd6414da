// Package members finds out who the members of a cluster are, from every source that knows.
//
// No source is enough by itself. etcd 3.5.12 stores no name for a member that has joined later
// (etcd-io/etcd#19557), a restore by hand leaves "default" at localhost, and backups and manifests may be older than a
// member. So a recovery collects a [List] from each source, and [Compare] says who is in a list but not in the plan.
package members

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/node"
	"github.com/kubectl-etcd/kubectl-etcd/internal/recover/checks"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Member is a member as one source knows it. It has a name, peer URLs, or both.
type Member struct {
	Name     string   `json:"name,omitempty"`
	PeerURLs []string `json:"peerURLs,omitempty"`
	Learner  bool     `json:"learner,omitempty"`
}

// Hosts returns the hosts of the member's peer URLs.
func (m Member) Hosts() (hosts []string) {
	for _, text := range m.PeerURLs {
		if u, err := url.Parse(text); err == nil && u.Hostname() != "" {
			hosts = append(hosts, u.Hostname())
		}
	}
	return hosts
}

// Label returns the member's name, or else its address. --lost takes both.
func (m Member) Label() string { return cmp.Or(m.Name, cmp.Or(m.Hosts()...)) }

// ByHand reports whether the member has the peer URL that etcdutl gives it by default. That says nothing about a node.
func (m Member) ByHand() bool {
	return len(m.PeerURLs) == 1 && slices.Contains([]string{"localhost", "127.0.0.1", "::1"}, cmp.Or(m.Hosts()...)) && strings.HasSuffix(m.PeerURLs[0], ":2380")
}

func (m Member) at(other Member) bool {
	return slices.ContainsFunc(m.PeerURLs, func(u string) bool { return slices.Contains(other.PeerURLs, u) })
}

func (m Member) named(other Member) bool { return m.Name != "" && m.Name == other.Name }

// Source is where a list is from.
type Source string

// The sources, those that know best first.
const (
	Etcd        Source = "etcd"
	Data        Source = "data"
	Backup      Source = "backup"
	Manifest    Source = "manifest"
	Nodes       Source = "nodes"
	BackupNodes Source = "backup-nodes"
)

func (s Source) isNodes() bool { return s == Nodes || s == BackupNodes }

// List is the members according to one source.
type List struct {
	Source  Source   `json:"source"`
	Members []Member `json:"members"`
	// Binding means that each member must take part in a recovery, or be named as lost. Other lists may be outdated.
	Binding bool `json:"binding,omitempty"`
}

// Of returns the list of a database or of a running etcd.
func Of(source Source, binding bool, listed []etcd.Member) List {
	l := List{Source: source, Binding: binding}
	for _, m := range listed {
		l.Members = append(l.Members, Member{m.Name, m.PeerURLs, m.Learner})
	}
	return l
}

// Stored is [Of] for a database of some version. etcd 3.5.12 stores neither the name nor the promotion of a member that has
// joined, so a learner without a name may have been a voter for years.
func Stored(source Source, binding bool, listed []etcd.Member, version string) List {
	l := Of(source, binding, listed)
	for i, m := range l.Members {
		l.Members[i].Learner = m.Learner && (m.Name != "" || !strings.HasPrefix(version, "3.5."))
	}
	return l
}

// Named returns a list of members whose addresses are not known.
func Named(source Source, binding bool, names []string) List {
	l := List{Source: source, Binding: binding}
	for _, name := range names {
		l.Members = append(l.Members, Member{Name: name})
	}
	return l
}

// Bind returns the lists of a backup as binding, for nodes that know no newer members.
func Bind(lists []List) []List { return bound(lists, Backup) }

func bound(lists []List, source Source) []List {
	lists = slices.Clone(lists)
	for i := range lists {
		lists[i].Binding = lists[i].Binding || lists[i].Source == source
	}
	return lists
}

// Labels returns the sorted labels of a source's members, with the names that the other lists know.
func Labels(source Source, lists []List) (labels []string) {
	for _, l := range lists {
		for _, m := range l.Members {
			if l.Source == source {
				labels = append(labels, complete(m, lists).Label())
			}
		}
	}
	slices.Sort(labels)
	return slices.Compact(labels)
}

// complete gives a nameless member the name that another list has for its address.
func complete(m Member, lists []List) Member {
	for _, l := range lists {
		for _, known := range l.Members {
			if m.Name == "" && known.at(m) {
				m.Name = known.Name
			}
		}
	}
	return m
}

// Other is a member that a source lists, and that is not in the plan.
type Other struct {
	Member
	Sources []Source `json:"sources"`
	Lost    bool     `json:"lost,omitempty"`
	// Binding means that a source which must be believed lists it.
	Binding bool `json:"binding,omitempty"`
	// Moved means that the plan has a member of this name at another address.
	Moved bool  `json:"moved,omitempty"`
	Reply Reply `json:"reply,omitempty"`
}

// Missing reports whether a recovery must not begin without this member, unless it is named as lost.
func (o Other) Missing() bool { return !o.Lost && !o.Moved && (o.Binding || o.Reply == Runs) }

// String returns the member's name and address, as far as they are known.
func (o Other) String() string {
	if hosts := o.Hosts(); o.Name != "" && len(hosts) > 0 {
		return o.Name + " (" + hosts[0] + ")"
	}
	return o.Label()
}

// Compare returns the members that are in a list, but not in the plan. answers are those of their peer URLs, and may be
// nil.
func Compare(lists []List, planned []Member, lost []string, answers Answers) (others []Other) {
	names := slices.Concat(answers.lists(), lists)
	doubted := map[Source]bool{} // a binding list has a member that may be any of these Nodes
	for _, nodes := range []bool{false, true} {
		for _, l := range lists {
			for _, listed := range l.Members {
				if l.Source.isNodes() != nodes {
					break
				}
				m := complete(listed, names)
				if m.ByHand() && slices.ContainsFunc(planned, m.at) {
					continue
				}
				if l.Binding && (m.ByHand() || m.Name == "" && !m.Learner && !slices.ContainsFunc(planned, m.at) && !isLost(m, lost)) {
					doubted[map[Source]Source{Data: Nodes, Etcd: Nodes, Backup: BackupNodes}[l.Source]] = true
				}
				moved := slices.ContainsFunc(planned, func(p Member) bool { return withoutEnding(m, lists).named(withoutEnding(p, lists)) })
				// A Node may have other addresses than its member.
				if m.ByHand() || slices.ContainsFunc(planned, m.at) || moved && (nodes || len(m.PeerURLs) == 0) {
					continue
				}
				// Without a name, it may never have started.
				binding := l.Binding && m.Name != "" && (listed.Name != "" || !m.Learner) || doubted[l.Source]
				others = add(others, Other{Member: m, Sources: []Source{l.Source}, Binding: binding, Moved: moved, Lost: isLost(m, lost)})
			}
		}
	}
	for i, o := range others {
		others[i].Reply = answers.of(o.Member)
	}
	return others
}

func isLost(m Member, lost []string) bool {
	return slices.ContainsFunc(lost, func(name string) bool { return name == m.Name || slices.Contains(m.Hosts(), name) })
}

// add appends a member, or merges it with the one that has its address or its name.
func add(others []Other, o Other) []Other {
	i := slices.IndexFunc(others, func(known Other) bool { return known.at(o.Member) || known.named(o.Member) })
	if i < 0 {
		return append(others, o)
	}
	known := &others[i]
	known.Binding, known.Lost = known.Binding || o.Binding, known.Lost || o.Lost
	known.PeerURLs, known.Sources = union(known.PeerURLs, o.PeerURLs), union(known.Sources, o.Sources)
	return others
}

func union[T comparable](some, more []T) []T {
	all := slices.Clone(some)
	for _, item := range more {
		if !slices.Contains(all, item) {
			all = append(all, item)
		}
	}
	return all
}

// Missing returns the sorted labels of the members without which a recovery must not begin.
func Missing(others []Other) (labels []string) {
	for _, o := range others {
		if o.Missing() {
			labels = append(labels, o.Label())
		}
	}
	slices.Sort(labels)
	return labels
}

// URLs returns the peer URLs of these members, but not those on one of the planned nodes' own addresses.
func URLs(others []Other, own []string) (urls []string) {
	for _, o := range others {
		for _, text := range o.PeerURLs {
			if u, err := url.Parse(text); err == nil && !slices.Contains(own, u.Hostname()) {
				urls = union(urls, []string{text})
			}
		}
	}
	return urls
}

// Alone returns the members of a new cluster for a node that can't log in to the others: itself, and all that would be
// missing otherwise. Each of them has to take part.
func Alone(ctx context.Context, host node.Host, lists []List, own Member, lost []string) Choice {
	answers := Ask(ctx, host, URLs(Compare(lists, []Member{own}, lost, nil), checks.OwnAddresses())...)
	planned, unknown := choose(lists, own, lost, answers)
	c := Choice{Planned: planned, Others: Compare(lists, planned, lost, answers), Unknown: unknown}
	for _, m := range planned[1:] {
		if _, asked := answers[cmp.Or(m.PeerURLs...)]; asked && answers.of(m) == "" {
			c.Silent = append(c.Silent, m.Name)
		}
	}
	return c
}

// Choice is who takes part in a recovery that one node plans.
type Choice struct {
	Planned []Member
	Others  []Other
	Unknown []string // they would have to take part, but no source has both name and address
	Silent  []string // they are planned, but no machine answers at their addresses
}

func choose(lists []List, own Member, lost []string, answers Answers) (planned []Member, unknown []string) {
	planned = []Member{own}
	others := Compare(lists, planned, lost, answers)
	if slices.ContainsFunc(others, func(o Other) bool { return o.Moved && o.Binding }) {
		// The node has a new address, so its manifest is newer than its data.
		newer := slices.DeleteFunc(slices.Clone(lists), func(l List) bool { return l.Source != Manifest })
		lists = slices.Concat(bound(newer, Manifest), lists)
	}
	for _, o := range others {
		switch {
		case !o.Missing():
		case o.Name == "" || len(o.PeerURLs) == 0:
			unknown = append(unknown, o.Label())
		default:
			planned = append(planned, Member{Name: o.Name, PeerURLs: bestURLs(o, lists, answers)})
		}
	}
	return planned, unknown
}

// bestURLs returns the peer URLs that the best source has for a member. The others may have earlier ones.
func bestURLs(o Other, lists []List, answers Answers) []string {
	for _, l := range slices.Concat(lists, answers.lists()) {
		if i := slices.IndexFunc(l.Members, o.at); i >= 0 && (l.Binding || !o.Binding) && !l.Source.isNodes() {
			return l.Members[i].PeerURLs
		}
	}
	return o.PeerURLs[:1]
}

// LeftRunning finds that a recovery would leave an etcd running, although its member is lost or has moved.
func LeftRunning(o Other) (found checks.Finding, runs bool) {
	at := strings.Join(o.Hosts(), " or ")
	if o.Moved {
		found = checks.Finding{Problem: "an etcd still answers at its earlier address " + at, Fix: "stop the etcd at " + at + ", or switch that machine off"}
	} else {
		found = checks.Finding{Problem: "it is named as lost, but its etcd still answers at " + at, Fix: "stop etcd for good, or switch the machine off; " +
			"to keep that node, leave it out of --lost, and let it take part"}
	}
	return found, o.Reply == Runs && (o.Lost || o.Moved)
}
