package restore

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Request is what a user asks of [PlanDirectories].
type Request struct {
	Options
	Running Running
	Stored  []Seat // the etcd pods in the snapshot, from [StoredPods]
	Now     time.Time
}

// StoredMembersError is [ErrMembers] for the members that a snapshot lists.
type StoredMembersError struct {
	Err     error
	Members []etcd.Member // as far as they are known; some may have no name
}

func (e *StoredMembersError) Error() string { return e.Err.Error() }
func (e *StoredMembersError) Unwrap() error { return e.Err }

// PlanDirectories is [NewPlan] for a user who may leave the members and the revision open. It takes the members from the
// request, or else from the running cluster, or else from the backup. If nothing says which revisions Kubernetes' clients
// have seen, it goes above [UnseenRevision]. Besides NewPlan's errors, it returns [OtherEtcdError] and [StoredMembersError].
func PlanDirectories(file *snapshot.File, r Request) (plan *Plan, err error) {
	if err := r.Running.checkContents(file.Contents); err != nil {
		return nil, err
	}
	options := r.Options
	options.HighestKnown = max(r.HighestKnown, r.Running.Highest)
	guesses := file.Contents.Kubernetes && r.Bump < 0 && r.Running.Highest < file.Contents.Revision
	if guesses && r.Token == "" { // the runs that share a token must all come to one revision
		options.Bump = DefaultBump + aboveUnseen(max(options.HighestKnown, file.Contents.Revision), r.Now)
	}
	if len(options.Members) == 0 {
		options.Members = r.Running.Members
	}
	if len(options.Members) == 0 {
		plan, err = planForStored(*file, r.Stored, options)
	} else {
		plan, err = NewPlan(file, options)
	}
	if err != nil {
		return nil, err
	}
	plan.MayRepeat = guesses && r.Token != "" && plan.Bump == DefaultBump
	plan.checkRoom(cmp.Or(r.Running.Quota, quotaOf(plan.Members, r.Stored)))
	var seats []Seat
	if r.TargetVersion == "" { // another version of etcd may not know a manifest's flags
		seats = slices.Concat(r.Running.Seats, r.Stored)
	}
	plan.flags = map[string]map[string]string{}
	for _, member := range plan.Build {
		plan.flags[member.Name] = plan.Room.ownFlags(member, seats)
	}
	return plan, nil
}

// planForStored plans a restore for the members in the backup, completed by the manifests in it.
func planForStored(file snapshot.File, seats []Seat, options Options) (*Plan, error) {
	listed := file.Members
	file.Members = completeSeats(listed, seats)
	plan, err := NewPlan(&file, options)
	if errors.Is(err, ErrMembers) && !errors.Is(err, ErrNoMember) {
		return nil, &StoredMembersError{Err: err, Members: file.Members}
	}
	if err != nil {
		return nil, err
	}
	for i, m := range file.Members {
		if was := listed[i].PeerURLs; !slices.Equal(m.PeerURLs, was) {
			plan.Warnings = append(plan.Warnings, warning.Advisory(warning.State,
				"the only member has etcdutl's default address %s: it becomes %s at %s, as in its manifest; "+
					"nothing to do", was[0], m.Name, m.PeerURLs[0]))
		}
	}
	var all []Target
	var missing []string
	for _, seat := range seats {
		all = append(all, Target{Name: seat.Name, PeerURLs: seat.PeerURLs})
		if !slices.ContainsFunc(plan.Members, func(m Target) bool { return m.Name == seat.Name }) {
			missing = append(missing, seat.Name)
		}
	}
	if len(missing) > 0 {
		plan.Warnings = append(plan.Warnings, warning.Advisory(warning.Next, "the backup has an etcd pod but no member for %s; if etcd is to run there, "+
			"restore with --initial-cluster %s",
			strings.Join(missing, ", "), command.Quote(InitialCluster(all))))
	}
	return plan, nil
}
