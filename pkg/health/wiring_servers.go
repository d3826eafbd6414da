package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

func judgeEtcdServers(f *Facts, _ Limits, o *outcome) {
	well := 0
	for _, server := range f.apiServers(o) {
		places := f.places(server)
		if len(places) == 0 {
			o.unknown(server.name(), "it was given no URL of this etcd")
		} else if f.judgePlaces(server, places, o) {
			well++
			f.showReach(server, places, o)
		}
	}
	if well > 0 {
		o.ok("%s: every URL is a member's", etcd.Count(well, "API server"))
	}
}

// judgePlaces reports whether there is a voting member at each URL. It adds the other URLs to o.
func (f *Facts) judgePlaces(server APIServer, places []place, o *outcome) bool {
	well := true
	for _, p := range places {
		switch {
		case p.why != "":
			o.unknown(server.name()+", "+p.url, p.why)
		case p.member == nil:
			o.critical("%s is given %s, and no member of this etcd is there", server.name(), p.url)
			o.adviseSummary(advice.DropServer(server.name(), p.url, f.replacement(places)))
		case p.member.View.Member.Learner:
			o.critical("%s is given %s, which is learner %s: a learner refuses its requests", server.name(), p.url, p.member.Name())
			o.fixSummary("promote it: %s; if it must stay a learner, remove %s from --etcd-servers of %s", command.New(command.Cluster, "member", "promote", p.member.View.Argument()), p.url, server.name())
		default:
			continue
		}
		well = false
	}
	return well
}

// replacement names the voters' URLs if none of an API server's own URLs leads to a member, because it needs
// at least one.
func (f *Facts) replacement(places []place) []string {
	var urls []string
	for _, m := range f.voters() {
		urls = append(urls, m.View.Member.ClientURLs...)
	}
	if countMembers(places) > 0 {
		return nil
	}
	return urls
}

// showReach adds evidence on what the choice of URLs means. All choices are valid.
func (f *Facts) showReach(server APIServer, places []place, o *outcome) {
	voters := len(f.voters())
	switch named := countMembers(places); {
	case allLocal(places):
		o.shows("the API server on node %s fails with its member", server.Node)
	case named == voters && voters == 1:
		o.shows("%s has the only member", server.name())
	case named == voters:
		o.shows("%s has all %d members: requests go to them in turn, and each through a follower costs one more round trip (+1 RTT)", server.name(), voters)
	default:
		o.info("%s uses only %d of %d members: if they fail, it fails too", server.name(), named, voters)
	}
}

func countMembers(places []place) int {
	names := map[string]bool{}
	for _, p := range places {
		if p.member != nil {
			names[p.member.View.Member.ID.String()] = true
		}
	}
	return len(names)
}

func allLocal(places []place) bool {
	return !slices.ContainsFunc(places, func(p place) bool { return !p.local })
}

func judgeOverrides(f *Facts, limits Limits, o *outcome) {
	servers := f.apiServers(o)
	if len(servers) == 0 {
		return
	}
	apart := map[string]bool{}
	for _, server := range servers {
		judgeSpelling(server, o)
		for _, resource := range sortedKeys(server.EtcdOverrides) {
			apart[resource] = true
			judgeApart(server, resource, o)
		}
	}
	for _, p := range f.Kubernetes.Podless {
		if p.Missing {
			o.critical("%s", p)
			o.fix("%s", p.Fix())
		} else {
			o.info("%s, so it was not checked", p)
		}
	}
	if !slices.ContainsFunc(servers, hasEventsApart) {
		f.adviseEvents(limits, o)
	}
	if len(apart) == 0 {
		o.ok("all resources are in one etcd")
		return
	}
	o.ok("resources in an etcd of their own: %s", strings.Join(sortedKeys(apart), ", "))
	o.shows("each etcd needs its own quorum, quota and backups; choose one with --etcd NAME")
}

func hasEventsApart(s APIServer) bool { return len(s.overridden("events")) > 0 }

func judgeSpelling(server APIServer, o *outcome) {
	value := server.Flags["etcd-servers-overrides"]
	right, problem := respellOverrides(value)
	if problem == "" {
		return
	}
	o.critical("%s can't start with --etcd-servers-overrides=%s: %s", server.name(), value, problem)
	if right != "" {
		o.advise(advice.WriteOverrides(server.name(), right))
	}
}

// respellOverrides returns the reason if kube-apiserver refuses value (EtcdOptions.Validate; the flag
// is a list with commas), and the correct spelling if it can be guessed.
func respellOverrides(value string) (right, problem string) {
	if value == "" {
		return "", ""
	}
	var overrides []string
	for part := range strings.SplitSeq(value, ",") {
		part = strings.TrimSpace(part)
		resource, urls, isOverride := strings.Cut(part, "#")
		switch {
		case isOverride && strings.Count(resource, "/") == 1 && urls != "" && !strings.Contains(urls, "#"):
			overrides = append(overrides, part)
		case !isOverride && len(overrides) > 0 && strings.Contains(part, "://"):
			problem = "servers are separated by semicolons, commas separate resources"
			overrides[len(overrides)-1] += ";" + part
		default:
			return "", fmt.Sprintf("%q is not group/resource#URL;URL", part)
		}
	}
	return strings.Join(overrides, ","), problem
}

// judgeApart checks whether the override of a resource leads to a separate etcd.
func judgeApart(server APIServer, resource string, o *outcome) {
	rest := parseEtcdAddresses(server.EtcdServers)
	for _, a := range parseEtcdAddresses(server.EtcdOverrides[resource]) {
		if slices.Contains(rest, a) {
			o.info("%s: the override of %s leads to the etcd of all others, and does nothing", server.name(), resource)
			return
		}
	}
	o.shows("%s has %s at %s", server.name(), resource, strings.Join(server.EtcdOverrides[resource], " "))
}

// adviseEvents suggests a separate etcd for events if there are very many.
func (f *Facts) adviseEvents(limits Limits, o *outcome) {
	k := f.Kubernetes
	switch {
	case !k.Counts.Known():
		o.unknown("keys of events", k.Counts.Reason)
		return
	case !k.Nodes.Known():
		o.unknown("number of nodes", k.Nodes.Reason)
		return
	}
	share, total := eventsShare(k.Counts.Value)
	if share >= limits.at("events-share") && float64(k.Nodes.Value) >= limits.at("events-nodes") {
		o.info("events are %.0f%% of %d keys on %s", share*100, total, etcd.Count(k.Nodes.Value, "node"))
		o.fix("nothing to do; if etcd is slow, give events an etcd of their own: --etcd-servers-overrides=/events#URL;URL")
		return
	}
	o.shows("events are %.0f%% of %d keys, on %s", share*100, total, etcd.Count(k.Nodes.Value, "node"))
}

// eventsShare returns the share of events among all keys, and the number of keys.
func eventsShare(counts map[string]int64) (share float64, total int64) {
	for _, n := range counts {
		total += max(n, 0)
	}
	if total == 0 {
		return 0, 0
	}
	return float64(max(counts["events"], 0)) / float64(total), total
}

func judgeServersAgree(f *Facts, _ Limits, o *outcome) {
	servers := f.apiServers(o)
	if len(servers) == 0 {
		return
	}
	if f.Kubernetes.OnNode && len(servers) == 1 {
		o.unknown("", "only this node's API server is seen")
		return
	}
	if !f.System.Rancher() { // it gives a server with a member other URLs than one without
		f.compareReach(servers, o)
	}
	for _, aspect := range []struct {
		what string
		of   func(APIServer) string
	}{
		{"--etcd-servers-overrides", describeOverrides},
		{"--etcd-prefix", func(s APIServer) string { return "/" + strings.Trim(s.EtcdPrefix, "/") }},
		{"--encryption-provider-config", func(s APIServer) string { return cmp.Or(s.encryptionFile(), "none") }},
		{"--etcd-compaction-interval", describeInterval},
	} {
		groups := map[string][]string{}
		for _, server := range servers {
			groups[aspect.of(server)] = append(groups[aspect.of(server)], server.name())
		}
		demandOne(o, aspect.what, groups)
	}
	o.ok("%s: what they say of etcd is the same", etcd.Count(len(servers), "API server"))
}

// demandOne adds a problem if there is more than one group.
func demandOne(o *outcome, what string, groups map[string][]string) {
	if len(groups) > 1 {
		o.critical("the API servers differ in %s", what)
		if odd := outvoted(groups); odd != "" {
			o.adviseSummary(advice.EditAPIServer(matchOthers(odd, what, groups)))
		}
		showEach(o, what, groups)
	}
}

const etcdURLs = "the URLs of this etcd"

// matchOthers returns the change that makes all API servers equal, if only the server
// odd differs.
func matchOthers(odd, what string, groups map[string][]string) string {
	var common string
	for value, names := range groups {
		if len(names) > 1 {
			common = value
		}
	}
	other := groups[common][0]
	switch encryption := what == "--encryption-provider-config"; {
	case encryption && common == "none": // without the flag, odd could no longer read what it has encrypted
		return fmt.Sprintf("copy the encryption file from the node of %s to the other nodes, and add the same %s and its volume there", odd, what)
	case encryption:
		return fmt.Sprintf("on the node of %s, add the keys from the node of %s to %s, mount that file, and set %s=%[3]s", odd, other, common, what)
	case what == etcdURLs:
		return fmt.Sprintf("on the node of %s, write --etcd-servers and --etcd-servers-overrides as on the node of %s (%s)", odd, other, common)
	case common == "none":
		return fmt.Sprintf("on the node of %s, remove %s", odd, what)
	case what == "--etcd-servers-overrides":
		return fmt.Sprintf("on the node of %s, write %s as on the node of %s", odd, what, other)
	}
	return fmt.Sprintf("on the node of %s, set %s=%s", odd, what, common)
}

// compareReach checks that all API servers use the same kind of members: each its local member, all
// members, or the same ones. Their URLs may differ. If the URLs are equal, it needs to know nothing
// else.
func (f *Facts) compareReach(servers []APIServer, o *outcome) {
	urls, kinds := map[string]bool{}, map[string][]string{}
	unclear := map[string]string{}
	for _, server := range servers {
		places := f.places(server)
		urls[describePlaces(places)] = true
		kind, why := f.kindOf(places)
		if why != "" {
			unclear[server.name()] = why
			continue
		}
		kinds[kind] = append(kinds[kind], server.name())
	}
	if len(urls) == 1 {
		return
	}
	for _, name := range sortedKeys(unclear) {
		o.unknown(name, unclear[name])
	}
	demandOne(o, etcdURLs, kinds)
}

// kindOf describes which members the URLs lead to. For loopback addresses, the members don't have to be
// known.
func (f *Facts) kindOf(places []place) (kind, why string) {
	voters := len(f.voters())
	switch {
	case len(places) == 0:
		return "none", ""
	case voters > 0 && countMembers(places) == voters:
		return "every member", ""
	case allLocal(places):
		return "its own node's member", ""
	}
	for _, p := range places {
		if p.why != "" && !p.local {
			return "", p.url + ": " + p.why
		}
	}
	return describePlaces(places), ""
}

func describePlaces(places []place) string {
	urls := make([]string, len(places))
	for i, p := range places {
		urls[i] = p.url
	}
	return describeURLs(urls)
}

// describeURLs returns a text that is equal for URLs of the same servers.
func describeURLs(urls []string) string {
	texts := []string{}
	for _, a := range parseEtcdAddresses(urls) {
		texts = append(texts, a.host+" port "+a.port)
	}
	slices.Sort(texts)
	return strings.Join(slices.Compact(texts), ", ")
}

// describeOverrides returns a text that is equal for equal overrides. If each API server uses an etcd
// on its own node, the overrides count as equal.
func describeOverrides(s APIServer) string {
	texts := []string{}
	for _, resource := range sortedKeys(s.EtcdOverrides) {
		text := describeURLs(s.EtcdOverrides[resource])
		if own := parseEtcdAddresses(s.EtcdOverrides[resource]); len(own) == 1 && s.isOwn(own[0]) {
			text = "its own node port " + own[0].port
		}
		texts = append(texts, resource+" at "+text)
	}
	return cmp.Or(strings.Join(texts, "; "), "none")
}

// describeInterval returns the compaction interval, or kube-apiserver's default (storagebackend
// DefaultCompactInterval).
func describeInterval(s APIServer) string {
	text := cmp.Or(s.Flags["etcd-compaction-interval"], "5m")
	if d, err := time.ParseDuration(text); err == nil {
		return d.String()
	}
	return text
}
