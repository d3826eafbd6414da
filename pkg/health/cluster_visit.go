package health

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Visit is the result of observing the cluster on one of its nodes.
type Visit struct {
	Login string // as the user has named the node
	Seen  Fact[*Observation]
	Hint  string // the next step if nothing was seen
}

// Name returns the name of the node, or else its login.
func (v Visit) Name() string {
	if seen := v.Seen.Value; seen != nil && seen.Node != nil && len(seen.Node.Pods) > 0 {
		return cmp.Or(seen.Node.Pods[0].Node, seen.Own, v.Login)
	}
	return v.Login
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
