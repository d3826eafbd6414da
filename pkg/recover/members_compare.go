package recover

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// This part of the package finds out who the members of a cluster are, from every source that knows.
//
// No source is enough by itself. etcd 3.5.12 stores no name for a member that has joined later
// (etcd-io/etcd#19557), a restore by hand leaves "default" at localhost, and backups and manifests may be older than a
// member. So a recovery collects a [MemberList] from each source, and [compareMembers] says who is in a list but not in the plan.

// ListedMember is a member as one source knows it. It has a name, peer URLs, or both.
type ListedMember struct {
	Name     string   `json:"name,omitempty"`
	PeerURLs []string `json:"peerURLs,omitempty"`
	Learner  bool     `json:"learner,omitempty"`
}

// Hosts returns the hosts of the member's peer URLs.
func (m ListedMember) Hosts() (hosts []string) {
	for _, text := range m.PeerURLs {
		if u, err := url.Parse(text); err == nil && u.Hostname() != "" {
			hosts = append(hosts, u.Hostname())
		}
	}
	return hosts
}

// Label returns the member's name, or else its address. --lost takes both.
func (m ListedMember) Label() string { return cmp.Or(m.Name, cmp.Or(m.Hosts()...)) }

// ByHand reports whether the member has the peer URL that etcdutl gives it by default. That says nothing about a node.
func (m ListedMember) ByHand() bool {
	return len(m.PeerURLs) == 1 && slices.Contains([]string{"localhost", "127.0.0.1", "::1"}, cmp.Or(m.Hosts()...)) && strings.HasSuffix(m.PeerURLs[0], ":2380")
}

func (m ListedMember) at(other ListedMember) bool {
	return slices.ContainsFunc(m.PeerURLs, func(u string) bool { return slices.Contains(other.PeerURLs, u) })
}

func (m ListedMember) named(other ListedMember) bool { return m.Name != "" && m.Name == other.Name }

// ListSource is where a list is from.
type ListSource string

// The sources, those that know best first.
const (
	ListedByEtcd        ListSource = "etcd"
	ListedByData        ListSource = "data"
	ListedByBackup      ListSource = "backup"
	ListedByManifest    ListSource = "manifest"
	ListedByNodes       ListSource = "nodes"
	ListedByBackupNodes ListSource = "backup-nodes"
)

func (s ListSource) isNodes() bool { return s == ListedByNodes || s == ListedByBackupNodes }

// MemberList is the members according to one source.
type MemberList struct {
	Source  ListSource     `json:"source"`
	Members []ListedMember `json:"members"`
	// Binding means that each member must take part in a recovery, or be named as lost. Other lists may be outdated.
	Binding bool `json:"binding,omitempty"`
}

// ListOf returns the list of a database or of a running etcd.
func ListOf(source ListSource, binding bool, listed []etcd.Member) MemberList {
	l := MemberList{Source: source, Binding: binding}
	for _, m := range listed {
		l.Members = append(l.Members, ListedMember{m.Name, m.PeerURLs, m.Learner})
	}
	return l
}

// storedMembers is [ListOf] for a database of some version. etcd 3.5.12 stores neither the name nor the promotion of a member that has
// joined, so a learner without a name may have been a voter for years.
func storedMembers(source ListSource, binding bool, listed []etcd.Member, version string) MemberList {
	l := ListOf(source, binding, listed)
	for i, m := range l.Members {
		l.Members[i].Learner = m.Learner && (m.Name != "" || !strings.HasPrefix(version, "3.5."))
	}
	return l
}

// bindMembers returns the lists of a backup as binding, for nodes that know no newer members.
func bindMembers(lists []MemberList) []MemberList { return bound(lists, ListedByBackup) }

func bound(lists []MemberList, source ListSource) []MemberList {
	lists = slices.Clone(lists)
	for i := range lists {
		lists[i].Binding = lists[i].Binding || lists[i].Source == source
	}
	return lists
}

// memberLabels returns the sorted labels of a source's members, with the names that the other lists know.
func memberLabels(source ListSource, lists []MemberList) (labels []string) {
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
func complete(m ListedMember, lists []MemberList) ListedMember {
	for _, l := range lists {
		for _, known := range l.Members {
			if m.Name == "" && known.at(m) {
				m.Name = known.Name
			}
		}
	}
	return m
}

// OtherMember is a member that a source lists, and that is not in the plan.
type OtherMember struct {
	ListedMember
	Sources []ListSource `json:"sources"`
	Lost    bool         `json:"lost,omitempty"`
	// Binding means that a source which must be believed lists it.
	Binding bool `json:"binding,omitempty"`
	// Moved means that the plan has a member of this name at another address.
	Moved bool      `json:"moved,omitempty"`
	Reply PeerReply `json:"reply,omitempty"`
}

// Missing reports whether a recovery must not begin without this member, unless it is named as lost.
func (o OtherMember) Missing() bool { return !o.Lost && !o.Moved && (o.Binding || o.Reply == PeerRuns) }

// String returns the member's name and address, as far as they are known.
func (o OtherMember) String() string {
	if hosts := o.Hosts(); o.Name != "" && len(hosts) > 0 {
		return o.Name + " (" + hosts[0] + ")"
	}
	return o.Label()
}

// compareMembers returns the members that are in a list, but not in the plan. answers are those of their peer URLs, and may be
// nil.
func compareMembers(lists []MemberList, planned []ListedMember, lost []string, answers PeerAnswers) (others []OtherMember) {
	names := slices.Concat(answers.lists(), lists)
	doubted := map[ListSource]bool{} // a binding list has a member that may be any of these Nodes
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
					doubted[map[ListSource]ListSource{ListedByData: ListedByNodes, ListedByEtcd: ListedByNodes, ListedByBackup: ListedByBackupNodes}[l.Source]] = true
				}
				moved := slices.ContainsFunc(planned, func(p ListedMember) bool { return withoutEnding(m, lists).named(withoutEnding(p, lists)) })
				// A Node may have other addresses than its member.
				if m.ByHand() || slices.ContainsFunc(planned, m.at) || moved && (nodes || len(m.PeerURLs) == 0) {
					continue
				}
				// Without a name, it may never have started.
				binding := l.Binding && m.Name != "" && (listed.Name != "" || !m.Learner) || doubted[l.Source]
				others = add(others, OtherMember{ListedMember: m, Sources: []ListSource{l.Source}, Binding: binding, Moved: moved, Lost: isLost(m, lost)})
			}
		}
	}
	for i, o := range others {
		others[i].Reply = answers.of(o.ListedMember)
	}
	return others
}

func isLost(m ListedMember, lost []string) bool {
	return slices.ContainsFunc(lost, func(name string) bool { return name == m.Name || slices.Contains(m.Hosts(), name) })
}

// add appends a member, or merges it with the one that has its address or its name.
func add(others []OtherMember, o OtherMember) []OtherMember {
	i := slices.IndexFunc(others, func(known OtherMember) bool { return known.at(o.ListedMember) || known.named(o.ListedMember) })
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

// missingMembers returns the sorted labels of the members without which a recovery must not begin.
func missingMembers(others []OtherMember) (labels []string) {
	for _, o := range others {
		if o.Missing() {
			labels = append(labels, o.Label())
		}
	}
	slices.Sort(labels)
	return labels
}

// PeerURLs returns the peer URLs of these members, but not those on one of the planned nodes' own addresses.
func PeerURLs(others []OtherMember, own []string) (urls []string) {
	for _, o := range others {
		for _, text := range o.PeerURLs {
			if u, err := url.Parse(text); err == nil && !slices.Contains(own, u.Hostname()) {
				urls = union(urls, []string{text})
			}
		}
	}
	return urls
}

// memberAlone returns the members of a new cluster for a node that can't log in to the others: itself, and all that would be
// missing otherwise. Each of them has to take part.
func memberAlone(ctx context.Context, host node.Host, lists []MemberList, own ListedMember, lost []string) memberChoice {
	answers := askPeers(ctx, host, PeerURLs(compareMembers(lists, []ListedMember{own}, lost, nil), nodecheck.OwnAddresses())...)
	planned, unknown := choose(lists, own, lost, answers)
	c := memberChoice{Planned: planned, Others: compareMembers(lists, planned, lost, answers), Unknown: unknown}
	for _, m := range planned[1:] {
		if _, asked := answers[cmp.Or(m.PeerURLs...)]; asked && answers.of(m) == "" {
			c.Silent = append(c.Silent, m.Name)
		}
	}
	return c
}

// memberChoice is who takes part in a recovery that one node plans.
type memberChoice struct {
	Planned []ListedMember
	Others  []OtherMember
	Unknown []string // they would have to take part, but no source has both name and address
	Silent  []string // they are planned, but no machine answers at their addresses
}

func choose(lists []MemberList, own ListedMember, lost []string, answers PeerAnswers) (planned []ListedMember, unknown []string) {
	planned = []ListedMember{own}
	others := compareMembers(lists, planned, lost, answers)
	if slices.ContainsFunc(others, func(o OtherMember) bool { return o.Moved && o.Binding }) {
		// The node has a new address, so its manifest is newer than its data.
		newer := slices.DeleteFunc(slices.Clone(lists), func(l MemberList) bool { return l.Source != ListedByManifest })
		lists = slices.Concat(bound(newer, ListedByManifest), lists)
	}
	for _, o := range others {
		switch {
		case !o.Missing():
		case o.Name == "" || len(o.PeerURLs) == 0:
			unknown = append(unknown, o.Label())
		default:
			planned = append(planned, ListedMember{Name: o.Name, PeerURLs: bestURLs(o, lists, answers)})
		}
	}
	return planned, unknown
}

// bestURLs returns the peer URLs that the best source has for a member. The others may have earlier ones.
func bestURLs(o OtherMember, lists []MemberList, answers PeerAnswers) []string {
	for _, l := range slices.Concat(lists, answers.lists()) {
		if i := slices.IndexFunc(l.Members, o.at); i >= 0 && (l.Binding || !o.Binding) && !l.Source.isNodes() {
			return l.Members[i].PeerURLs
		}
	}
	return o.PeerURLs[:1]
}

// leftRunning finds that a recovery would leave an etcd running, although its member is lost or has moved.
func leftRunning(o OtherMember) (found nodecheck.Obstacle, runs bool) {
	at := strings.Join(o.Hosts(), " or ")
	found = nodecheck.Obstacle{Kind: nodecheck.LostKind, Member: o.Label()}
	if o.Moved {
		found.Problem, found.Fix = "an etcd still answers at its earlier address "+at, "stop the etcd at "+at+", or switch that machine off"
	} else {
		found.Problem = "it is named as lost, but its etcd still answers at " + at
		found.Fix = "stop etcd for good, or switch the machine off; to keep that node, leave it out of --lost, and let it take part"
	}
	return found, o.Reply == PeerRuns && (o.Lost || o.Moved)
}
