package maintain

import (
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// add plans to add a member.
func (p *memberPlanner) add(member NewMember) {
	if there := p.waiting(member); there != nil {
		switch {
		case !p.stranded(member):
			p.plan.Existing = there
		case p.noQuorum: // neither starting it nor a change of the list is a way out
			p.plan.Refusals = []Refusal{{
				"quorum is lost, and " + member.Name + " can't join, because the others are listed at loopback addresses",
				command.Textf("get the way out, as root on the node of a member that has data: %s", command.New(command.Nothing, "status", "--on-node")),
			}}
		default:
			p.unreachable(member)
		}
		return
	}
	p.collides(member)
	p.spareForAdd()
	p.unreachable(member)
	p.checkURLs(member.PeerURLs)
	if member.Voter {
		p.after(1, 0, 0) // it counts toward the quorum even before it runs
		if left := p.plan.After; left.CanLose < 0 {
			p.refuse(command.Textf("let it join as a learner, which is safe, and promote it later: %s", rerun.Without("--voter")), "until %s runs there would be no quorum: %s", member.Name, left)
		}
		p.warn("%s counts for the quorum at once, even before it runs; it is safer to add it as a learner: %s", member.Name, rerun.Without("--voter"))
		p.warnOfNumber()
	} else {
		p.after(0, 0, 1)
		if voters := p.plan.After.Voters + 1; voters%2 == 0 {
			p.warn("after its promotion there are %d voters, which are no safer than %d", voters, voters-1)
		}
	}
	p.plan.Steps = append(p.plan.Steps, MemberStep{Action: ActionAdd, Member: member.Name, PeerURLs: member.PeerURLs, Learner: !member.Voter})
}

// waitsAs reports whether a listed member was added with the peer URLs of m, and never started. It may be a voter or a
// learner: either only has to be started.
func (m NewMember) waitsAs(listed *etcd.Member) bool {
	return listed.Name == "" && slices.Equal(sorted(listed.PeerURLs), sorted(m.PeerURLs))
}

// waiting returns the member that was already added with these peer URLs and never started; nil if
// there is none.
func (p *memberPlanner) waiting(member NewMember) *etcd.Member {
	for _, view := range p.list {
		if member.waitsAs(view.Member) {
			there := *view.Member
			there.Name = member.Name // the name that it will have
			return &there
		}
	}
	return nil
}

func sorted(texts []string) []string { return slices.Sorted(slices.Values(texts)) }

// collides refuses a name or a peer URL that another member has, and a second learner.
func (p *memberPlanner) collides(member NewMember) {
	for _, view := range p.list {
		if view.Member.Name == member.Name {
			p.refuse(command.Textf("choose another name; or, if that member is lost, replace it: %s", command.New(command.Cluster, "member", "replace", view.Argument())), "member %s already exists", member.Name)
		}
		for _, peer := range member.PeerURLs {
			if slices.Contains(view.Member.PeerURLs, peer) {
				p.refuse(command.Textf("if that member is lost, remove it first: %s", command.New(command.Cluster, "member", "remove", view.Argument())), "%s is the peer URL of %s", peer, listName(view))
			}
		}
		if view.Member.Learner && !member.Voter {
			instead := command.Textf("promote it first: %s", command.New(command.Cluster, "member", "promote", view.Argument()))
			if !view.Healthy {
				instead = command.Textf("it isn't seen to run, so remove it first: %s; or start it, and then %s", removeCommand(view), instead)
			}
			p.refuse(instead, "%s is a learner: etcd has one at a time (its --max-learners is 1)", listName(view))
		}
	}
}

// isLocal reports whether a URL leads to the machine that it is used on.
func isLocal(text string) bool {
	u, err := url.Parse(text)
	if err != nil {
		return false
	}
	ip := net.ParseIP(u.Hostname())
	return u.Hostname() == "localhost" || ip.IsLoopback() || ip.IsUnspecified()
}

func anyRemote(urls []string) bool {
	return slices.ContainsFunc(urls, func(u string) bool { return !isLocal(u) })
}

// unreachable refuses to add another machine to a member that serves clients on the network, and is listed at a loopback
// address. etcdutl's defaults leave it so, and the new member would never start.
func (p *memberPlanner) unreachable(member NewMember) {
	for _, view := range p.list {
		if m := view.Member; anyRemote(member.PeerURLs) && atLoopback(m) {
			p.refuse(command.Textf("get the command that corrects it, as root on its node: %s; or correct it: etcdctl member update %s --peer-urls=URL",
				command.New(command.Nothing, "status", "--on-node"), m.ID), "%s is listed at %s, where %s can't reach it", listName(view), m.PeerURLs[0], member.Name)
		}
	}
}

// stranded reports whether a member that is listed already can't start, because all that have started are unreachable.
// One that answers is enough for it (server/etcdserver, GetClusterFromRemotePeers).
func (p *memberPlanner) stranded(member NewMember) bool {
	return anyRemote(member.PeerURLs) && slices.ContainsFunc(p.list, func(v etcd.MemberView) bool { return atLoopback(v.Member) }) &&
		!slices.ContainsFunc(p.list, func(v etcd.MemberView) bool { return v.Member.Name != "" && !atLoopback(v.Member) })
}

// atLoopback reports whether a member serves clients on the network, and is listed only at a loopback address.
func atLoopback(m *etcd.Member) bool {
	return anyRemote(m.ClientURLs) && len(m.PeerURLs) > 0 && !anyRemote(m.PeerURLs)
}

// onOneMachine reports whether all members are known to have only loopback addresses.
func (p *memberPlanner) onOneMachine() bool {
	return !slices.ContainsFunc(p.list, func(v etcd.MemberView) bool {
		return len(v.Member.PeerURLs) == 0 || anyRemote(v.Member.PeerURLs) || anyRemote(v.Member.ClientURLs)
	})
}

// checkURLs refuses peer URLs that etcd accepts, but at which the member can't be reached, or gets all data unencrypted.
func (p *memberPlanner) checkURLs(peers []string) {
	another := rerun.Set("--peer-urls", rerun.PeerURL)
	apart := slices.ContainsFunc(p.list, func(v etcd.MemberView) bool { return anyRemote(v.Member.PeerURLs) })
	for _, text := range peers {
		u, err := url.Parse(text)
		if err != nil {
			continue
		}
		switch {
		case apart && !anyRemote(peers):
			p.refuse(command.Textf("use the new machine's address: %s", another), "the other members can't reach %s from their machines", text)
		case isLocal(text) && !p.onOneMachine():
			p.warn("members on other machines can't reach %s", text)
		}
		same := func(v etcd.MemberView) bool {
			return slices.ContainsFunc(v.Member.PeerURLs, func(other string) bool { return strings.HasPrefix(other, u.Scheme+"://") })
		}
		switch {
		case len(p.list) == 0 || slices.ContainsFunc(p.list, same):
		case u.Scheme == "http":
			p.refuse(command.Textf("use https: %s", another), "%s is http, and the other members' peer URLs are not: it would get all data unencrypted", text)
		default: // that is how a cluster moves to TLS
			p.warn("%s is %s, and the other members' peer URLs are not: it joins only if they trust its certificate", text, u.Scheme)
		}
	}
}

// spareForAdd refuses what etcd would refuse. etcd counts a new member as unavailable, and still
// requires a quorum among the voters, whether the new member is a learner or not. Older servers
// require every voter to be connected (server/v3 etcdserver, mayAddMember: isConnectedFullySince
// until 3.5.29, 3.6.10).
func (p *memberPlanner) spareForAdd() {
	after := p.plan.After
	if grown := newShape(after.Voters+1, after.Healthy, 0); after.Voters > 1 && grown.CanLose < 0 {
		p.refuse(p.startOrRemove(), "etcd takes no new member while only %d of %d voters are healthy", after.Healthy, after.Voters)
		return
	}
	if after.Healthy == after.Voters {
		return
	}
	for _, view := range p.list {
		if view.Status != nil && wantsAllConnected(view.Status.Version) {
			p.refuse(p.startOrRemove(), "%s runs etcd %s, which takes no new member while any voter is down", listName(view), view.Status.Version)
			return
		}
	}
}

// startOrRemove is the advice when a voter that is down keeps a new member out.
func (p *memberPlanner) startOrRemove() command.Text {
	at := slices.IndexFunc(p.list, func(v etcd.MemberView) bool {
		return v.Status == nil && !v.NotAsked && !v.Hidden() && !v.Member.Learner
	})
	if at < 0 {
		return othersFirst
	}
	return command.Textf("%s; if %s can't be started, remove it first: %s", othersFirst, listName(p.list[at]), removeCommand(p.list[at]))
}

// wantsAllConnected reports whether an etcd version needs all voters to add a member. Since 3.5.30,
// 3.6.11 and 3.7.0 a quorum is enough (etcd-io/etcd#16798).
func wantsAllConnected(version string) bool {
	switch {
	case before(version, 6, 0):
		return before(version, 5, 30)
	case before(version, 7, 0):
		return before(version, 6, 11)
	}
	return false
}

// warnOfNumber warns about a number of voters that has no advantage.
func (p *memberPlanner) warnOfNumber() {
	switch voters := p.plan.After.Voters; {
	case voters == p.plan.Before.Voters:
	case voters == 1:
		p.warn("a single voter tolerates no failure")
	case voters%2 == 0:
		p.warn("%d voters are no safer than %d, and each write waits for one more", voters, voters-1)
	case voters > maxVoters:
		p.warn("more than %d voters make writes slower, and nothing safer", maxVoters)
	}
}

// InitialCluster returns the value of --initial-cluster for a new member: all members of the list,
// the new one by its name, and those that never started by their ID.
func InitialCluster(list []etcd.Member, self etcd.ID, name string) string {
	var pairs []string
	for _, member := range list {
		called := member.Name
		switch {
		case member.ID == self:
			called = name
		case called == "":
			called = member.ID.String()
		}
		for _, peer := range member.PeerURLs {
			pairs = append(pairs, called+"="+peer)
		}
	}
	slices.Sort(pairs)
	return strings.Join(pairs, ",")
}
