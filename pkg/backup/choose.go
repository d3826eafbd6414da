package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
)

// maxLag is how many raft entries a member may be behind the others and still be preferred. A
// follower that is 5000 behind may need a whole snapshot from the leader (etcd's
// snapshot-catchup-entries).
const maxLag = 1000

// ErrAuthority means that the given certificate authority verifies only a minority of the members.
var ErrAuthority = hint.New("the members' certificates are signed by different CAs",
	hint.Plain.Say("pass the CA certificate of your cluster: %s", rerun.Set("--cacert", rerun.File)))

var errLearner = errors.New("it is a learner, which gives no snapshot")

// candidate is a member that answered and can give a snapshot.
type candidate struct {
	etcd.Source
	status etcd.Status
	// These describe the member when it was chosen; status is refreshed later.
	withoutQuorum bool
	agreement     etcd.Agreement
	lag           uint64 // raft entries
}

// choose returns the members that can give a snapshot, best first, and why the others can't.
// Learners never give one; they count as failures only if no other member is left. With
// options.From only that member is considered.
func choose(ctx context.Context, sources []etcd.Source, options Options) (candidates []candidate, failures []Failure, err error) {
	all := sources
	if options.From != "" {
		if sources, err = only(sources, options.From); err != nil {
			return nil, nil, err
		}
	}
	answers := askAll(ctx, sources, options)
	compare(ctx, answers, all, options)
	var learners []Failure
	for _, answer := range answers {
		switch {
		case answer.err != nil:
			failures = append(failures, Failure{answer.Name, answer.err})
		case answer.agreement == etcd.Outvoted && options.From == "":
			failures = append(failures, Failure{answer.Name, etcd.ErrOutvoted})
		case answer.status.Learner:
			learners = append(learners, Failure{answer.Name, errLearner})
		default:
			candidates = append(candidates, answer.candidate)
		}
	}
	if len(candidates) == 0 {
		failures = append(failures, learners...)
	}
	if err := ctx.Err(); err != nil {
		return nil, nil, err
	}
	if err := cmp.Or(sameCluster(candidates), sameAuthority(sources, failures, options)); err != nil {
		return nil, nil, err
	}
	rank(candidates)
	highest := highestIndex(candidates)
	for i := range candidates {
		candidates[i].withoutQuorum = candidates[i].leaderless()
		candidates[i].lag = highest - min(highest, candidates[i].status.RaftApplied)
	}
	return candidates, failures, nil
}

func only(sources []etcd.Source, name string) ([]etcd.Source, error) {
	var names []string
	for _, source := range sources {
		if source.Name == name {
			return []etcd.Source{source}, nil
		}
		names = append(names, source.Name)
	}
	return nil, fmt.Errorf("no member %q: there are %s", name, strings.Join(names, ", "))
}

type answer struct {
	candidate
	err error
}

func askAll(ctx context.Context, sources []etcd.Source, options Options) []answer {
	return parallel.Map(sources, func(source etcd.Source) answer {
		ctx, cancel := context.WithTimeout(ctx, options.Timeout)
		defer cancel()
		status, err := source.Client.Status(ctx)
		return answer{candidate: candidate{Source: source, status: status}, err: err}
	})
}

// compare sets the agreement of the answers. Members that the user chose are compared with all others.
func compare(ctx context.Context, answers []answer, all []etcd.Source, options Options) {
	answered := slices.IndexFunc(answers, func(a answer) bool { return a.err == nil })
	if answered < 0 {
		return
	}
	if others := answers[answered].Others; options.From != "" || others != nil && len(others(ctx)) > 0 {
		for i, a := range answers {
			if at := slices.IndexFunc(all, func(s etcd.Source) bool { return s.Name == a.Name }); a.err == nil {
				answers[i].agreement, answers[i].err = etcd.Check(ctx, all, at, options.Timeout)
			}
		}
		return
	}
	statuses := make([]*etcd.Status, len(answers))
	for i, a := range answers {
		if a.err == nil {
			statuses[i] = &a.status
		}
	}
	for i, agreement := range etcd.Compare(ctx, all, statuses, options.Timeout) {
		answers[i].agreement = agreement
	}
}

// sameCluster returns an error if the members belong to different clusters.
func sameCluster(candidates []candidate) error {
	for i, c := range candidates {
		for _, before := range candidates[:i] {
			if before.status.MemberID == c.status.MemberID && before.Node != "" && c.Node != "" && before.Node != c.Node {
				return &etcd.TwinsError{First: before.Name, Second: c.Name}
			}
		}
		if first := candidates[0]; c.status.ClusterID != first.status.ClusterID {
			return fmt.Errorf("%w: %s to %s, %s to %s", etcd.ErrApart, first.Name, first.status.ClusterID, c.Name, c.status.ClusterID)
		}
	}
	return nil
}

// sameAuthority returns ErrAuthority if some members have a certificate that the given authority didn't sign, and the
// verified ones are not a majority: the verified ones may belong to another etcd.
func sameAuthority(sources []etcd.Source, failures []Failure, options Options) error {
	if options.From != "" {
		return nil
	}
	var untrusted []string
	for _, f := range slices.Concat(options.Unreached, failures) {
		if errors.Is(f.Err, etcd.ErrUntrusted) {
			untrusted = append(untrusted, f.Member)
		}
	}
	members := len(sources) + len(options.Unreached)
	if verified := len(sources) - len(failures); len(untrusted) == 0 || verified == 0 || 2*verified > members {
		return nil // if none is verified, the caller's authority is wrong, and each failure says so
	}
	return fmt.Errorf("%w: %s is not signed by the CA in --cacert", ErrAuthority, strings.Join(untrusted, ", "))
}

// rank sorts by how good a snapshot will be and how little it disturbs: members without a CORRUPT
// alarm first, then those that know a leader, the highest revision if they all differ, those in sync,
// followers before the leader (which has
// the most to do), the smallest database (which is read for the shortest time), and the name.
func rank(candidates []candidate) {
	highest := highestIndex(candidates)
	slices.SortFunc(candidates, func(a, b candidate) int {
		return cmp.Or(
			parallel.FalseFirst(a.corrupt(), b.corrupt()),
			parallel.FalseFirst(a.leaderless(), b.leaderless()),
			cmp.Compare(b.disputedRevision(), a.disputedRevision()),
			parallel.FalseFirst(a.behind(highest), b.behind(highest)),
			parallel.FalseFirst(a.leads(), b.leads()),
			cmp.Compare(a.status.DBSize, b.status.DBSize),
			strings.Compare(a.Name, b.Name),
		)
	})
}

func highestIndex(candidates []candidate) (highest uint64) {
	for _, c := range candidates {
		highest = max(highest, c.status.RaftIndex)
	}
	return highest
}

// leaderless reports whether the member has lost its quorum. A leader that loses its quorum steps down within an
// election timeout (raft, CheckQuorum).
func (c candidate) leaderless() bool { return c.status.Leader == 0 }

// disputedRevision returns 0 unless no majority agrees.
func (c candidate) disputedRevision() int64 {
	if c.agreement != etcd.Disputed {
		return 0
	}
	return c.status.Revision
}

func (c candidate) leads() bool { return c.status.Leader == c.status.MemberID }

func (c candidate) behind(highest uint64) bool { return c.status.RaftApplied+maxLag < highest }

// corrupt reports whether an alarm says that this member's data is wrong, or that some member's is
// and etcd can't tell whose.
func (c candidate) corrupt() bool {
	return c.hasCorruptAlarm(c.status.MemberID) || c.hasCorruptAlarm(0)
}

// hasCorruptAlarm reports whether there is a CORRUPT alarm for a member ID. ID 0 stands for the whole
// cluster.
func (c candidate) hasCorruptAlarm(id etcd.ID) bool {
	return slices.Contains(c.status.Alarms(), etcd.Alarm{MemberID: id, Type: "CORRUPT"})
}
