package health

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// Visit is the result of observing the cluster on one of its nodes.
type Visit struct {
	Login string // as the user has named the node
	Seen  Fact[*Observation]
	Hint  string // the next step if nothing was seen
	// NoEtcd means that the node has answered, and has no manifest or service for etcd. NoData means that it has no data either.
	NoEtcd, NoData bool
}

// Name returns the name of the node, or else its login.
func (v Visit) Name() string {
	if seen := v.Seen.Value; seen != nil && seen.Node != nil && len(seen.Node.Pods) > 0 {
		return cmp.Or(seen.Node.Pods[0].Node, seen.Own, v.Login)
	}
	return v.Login
}

// answered reports whether the node was checked.
func (v Visit) answered() bool { return v.Seen.Value != nil || v.NoEtcd }

// isOf reports whether the node is the machine of a member. Without an observation, only the login tells.
func (v Visit) isOf(m etcd.MemberView, machine string) bool {
	var peers []string
	if m.Member != nil {
		peers = m.Member.PeerURLs
	}
	if seen := v.Seen.Value; seen != nil {
		if seen.Own == m.Name || seen.Node == nil {
			return seen.Own == m.Name
		}
		own := seen.Node.Pods[0].PeerURLs
		return len(own) > 0 && slices.Equal(own, peers) || nodecheck.Label(etcd.Member{PeerURLs: own}, nil) == m.Name
	}
	host := v.Login[strings.LastIndex(v.Login, "@")+1:]
	address := distro.Machine{URL: cmp.Or(peers...)}.Address()
	return host == machine || strings.HasPrefix(host, machine+".") || host == address
}

// WidestFirst orders the observations of several nodes by how much of the cluster they show.
func WidestFirst(a, b *Observation) int { return slices.Compare(b.width(), a.width()) }

func (o *Observation) width() []int {
	answering := slices.DeleteFunc(slices.Clone(o.Members), func(m etcd.MemberView) bool { return m.Status == nil })
	apiServers := 1
	if o.Node != nil && o.Node.LocalCluster.APIServer == nil { // the checks of stored objects need its flags
		apiServers = 0
	}
	return []int{o.Tally.Healthy, len(answering), len(o.Members), apiServers}
}

// On says on which nodes a text was found, which may call each "this node".
func On(nodes []string, text string) string {
	return "on " + strings.Join(nodes, " and ") + ": " + text
}

// Said collects the texts of several nodes.
type Said struct {
	texts []string
	nodes [][]string // for each text
}

// Add adds the texts of a node.
func (s *Said) Add(node string, texts ...string) {
	for _, text := range texts {
		if at := slices.Index(s.texts, text); at < 0 {
			s.texts, s.nodes = append(s.texts, text), append(s.nodes, []string{node})
		} else if !slices.Contains(s.nodes[at], node) {
			s.nodes[at] = append(s.nodes[at], node)
		}
	}
}

// Lines returns each text once, with its nodes.
func (s *Said) Lines() (lines []string) {
	for i, text := range s.texts {
		lines = append(lines, On(s.nodes[i], text))
	}
	return lines
}
