package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// DefaultPort is the port on which the nodes of a recovery reach each other.
const DefaultPort = 2378

var (
	// ErrOther is returned when two nodes were started with different snapshots.
	ErrOther = hint.New("another recovery is under way",
		hint.Plain.Say("see what this node takes part in: %s; to end that: %s", command.New(command.Nothing, "recover", "status", "--on-node"),
			command.New(command.Nothing, "recover", "undo", "--on-node")))
	// ErrQuorum is returned when a survivor's data was asked for, but etcd is working.
	ErrQuorum = hint.New("etcd has a quorum: there is nothing to recover from",
		hint.Plain.Say("to go back to an earlier state, name a backup: %s", command.New(command.Nothing, "recover", "--on-node", "FILE")))
	// ErrOnlyMember is ErrQuorum on a node whose etcd knows no other member.
	ErrOnlyMember = hint.Wrap(fmt.Errorf("%w; this node is its only member", ErrQuorum),
		hint.Cause.Say("to rebuild the other nodes from this one, name all of them, on your own machine: %s",
			rerun.Set("--ssh", rerun.Login).Without("--on-node", "--from-this-node")))
	// ErrPartial is returned for the snapshot of an additional etcd, such as the one for Events.
	ErrPartial = hint.New("this backup has no namespaces, so it is not from the main etcd",
		hint.Plain.Say("use a backup of the main etcd; to restore the one for Events: %s",
			command.New(command.Nothing, "restore", "FILE", "--live", "--etcd", "events")))
	// ErrRefused is returned when a node can't take part. It wraps the reason, and nothing was stopped.
	ErrRefused = nodecheck.ErrRefused
	// ErrReturned is returned when the nodes have gone back to the old data.
	ErrReturned = hint.New("the recovery was given up; the old data is back",
		hint.Refusal.Say("Kubernetes has its old data. See how far this node came: %s", command.New(command.Nothing, "recover", "status", "--on-node")))
	// ErrNoOldData is returned when there is no recovery that could be undone.
	ErrNoOldData = hint.New("there is nothing to undo: no node has usable data from before a recovery",
		hint.Plain.Say("restore a backup instead: %s", command.New(command.Nothing, "recover", "FILE")))
	// ErrUndone is returned for an undo of a recovery that has undone itself. It would restore the data that failed.
	ErrUndone = hint.New("the last recovery was given up, so it is already undone",
		hint.Plain.Say("nothing to do; see whether etcd works: %s", hint.SeeStatus))
	// ErrLate is returned when a recovery can't be abandoned because the other nodes have already moved on.
	ErrLate = hint.New("it was too late to give up: the recovery is finished",
		hint.Plain.Say("to go back to the old data now, run this on every control plane node: %s", command.New(command.Nothing, "recover", "undo", "--on-node")))
)

// Causes of ErrRefused and ErrReturned that have a remedy of their own.
var (
	// ErrAlone is ErrRefused because no other node has reached this one.
	ErrAlone = hint.Wrap(fmt.Errorf("%w: no other node has connected", ErrRefused),
		hint.Cause.Say("open that port between the control plane nodes, then run this again: %s", rerun.Same()))
	// ErrNotAllBack is ErrRefused for an undo in which a node took no part.
	ErrNotAllBack = hint.Wrap(fmt.Errorf("%w: not all nodes could go back, so the restored data is still in place", ErrRefused),
		hint.Cause.Say("start all control plane nodes, then run this again: %s", rerun.Same()))
	// ErrKubelet comes with ErrRefused if a node's control plane does not stop.
	ErrKubelet = hint.New("start its kubelet", hint.Cause.Say("on that node: systemctl start kubelet; then run this again: %s", rerun.Same()))
	// ErrNotReady is ErrReturned because [Options.GiveUpAfter] passed before anything was stopped.
	ErrNotReady = hint.Wrap(fmt.Errorf("%w: not all nodes were ready", ErrReturned),
		hint.Cause.Say("check that all nodes run, then allow more time: %s", rerun.Set("--give-up-after", rerun.Duration)))
)

// Options are one node's inputs to a recovery.
type Options struct {
	Node     *Node
	Snapshot string   // the file to restore; empty if another node has it
	Highest  int64    // the highest known revision of the snapshot's cluster; may be 0
	Survivor bool     // restore Snapshot, or else this node's own data, unless another node has newer data
	Lost     []string // members whose nodes are switched off, and won't be part of the new cluster
	Port     int      // where the nodes reach each other
	// Members are the members of the new cluster. By default they are taken from the data.
	Members []restore.Target
	// OverrideOwner restores the data although another tool manages the control plane.
	OverrideOwner bool
	// Overruled are the kinds of obstacles that the user goes on in spite of.
	Overruled []nodecheck.ObstacleKind `json:",omitempty"`
	// GiveUpAfter is how long the control plane may be stopped before the nodes go back to the old data.
	GiveUpAfter time.Duration
	Back        bool // go back now
	// Abandon limits Back to the recovery that is under way. If that has ended meanwhile, nothing is undone.
	Abandon bool
	// Unattended is set if no person watches this process. It then waits no longer than GiveUpAfter for the other nodes,
	// so that a forgotten recovery can't begin days later.
	Unattended bool
	// After is, with Unattended, the ID of the plan that the journal had when these options were chosen. If the journal
	// now has a different plan, the process was restarted: it resumes that plan and doesn't start a new one.
	After string
	// Etcd connects to this node's member.
	Etcd func(context.Context) (client *clientv3.Client, done func() error, err error) `json:"-"`
	// Notice gets what needs the user's attention.
	Notice func(command.Text) `json:"-"`
	// Step gets what this node does or waits for from now on. If it is nil, Notice does.
	Step func(command.Text) `json:"-"`
}

func (o Options) tellStep(text command.Text) {
	if o.Step == nil {
		o.Notice(text)
		return
	}
	o.Step(text)
}

// run is this node's part in a recovery.
type run struct {
	Options
	*Node
	peers  *peers
	limits limits

	mu      sync.Mutex
	journal *Journal
	seen    map[string]State
	heard   map[string]time.Time
	other   error  // another recovery got in the way
	givenUp string // the ID of a recovery that another node has given up
	// renaming is a plan to join, in which this node has another name.
	renaming *Plan
	// wanted is set if a node is back that had missed this one's attempt to give up, and offered once this node has
	// tried again.
	wanted, offered bool

	undoing     string // the ID of the finished recovery that this node was told to undo
	idle        string // the ID of the finished recovery after which this node waits for another one
	following   string // the plan's ID
	since       since
	kubelets    kubelets
	graces      map[string]time.Duration // by namespace
	said        []string                 // in the current step
	watches     map[node.Part]*watch
	noAPIServer error // why this node has given up a recovery whose etcd worked
	repaired    bool  // the API server has answered after an attempt to give up
}

// limits are the times for which a node waits for something that may never happen.
type limits struct {
	etcd, apiServer time.Duration // for this node's pod to work on the new data; 0 is for ever
	start           time.Duration // for either, before that is worth a message or an undo acts
	patience        time.Duration // for a node that doesn't answer
}

func limitsOf(o Options) limits {
	return limits{etcd: o.GiveUpAfter, apiServer: o.GiveUpAfter, start: startTime, patience: 30 * time.Second}
}

// since records when this process first saw each condition in a recovery, or zero if it hasn't yet.
type since struct {
	began, waiting, stopped, clientsHeld, closed, etcdHeld, etcdClosed, turn, started, quorum, asked, answered, done, wanted, incurable time.Time
}

// passed records the time of its first call, and returns the time elapsed since then.
func passed(first *time.Time) time.Duration {
	if first.IsZero() {
		*first = time.Now()
	}
	return time.Since(*first)
}

// takePart does this node's part, and returns when all nodes are done.
func takePart(ctx context.Context, o Options) error {
	l := limitsOf(o)
	l.patience = max(l.patience, deadline.Scale(ctx, 3*answerLimit)) // one silent node delays the news of all others
	return runWith(ctx, o, l)
}

func runWith(ctx context.Context, o Options, l limits) (err error) {
	r := &run{Options: o, Node: o.Node, limits: l, seen: map[string]State{}, heard: map[string]time.Time{}}
	defer r.stopWatching()
	if r.journal, err = ReadJournal(o.Node.Kubernetes); err != nil {
		return err
	}
	trust, err := o.Node.trust()
	if err != nil {
		return err
	}
	r.peers = newPeers(trust, o.Port)
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", net.JoinHostPort(r.Host, strconv.Itoa(o.Port))) // so that a second process fails here
	if err != nil {
		return fmt.Errorf("wait for the other nodes: %w", err)
	}
	if err := r.begin(ctx); err != nil {
		return errors.Join(err, listener.Close())
	}
	stop := r.peers.serve(listener, r.snapshotPath(), r.answer)
	defer func() { err = errors.Join(err, stop()) }()
	return r.worded(r.loop(ctx))
}

// answer receives another node's state, and returns this one's.
func (r *run) answer(s State) State {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hear(s)
	return r.journal.State
}

// joins reports whether this node abandons its own plan for another one.
func (r *run) joins(plan *Plan) bool {
	own := r.journal.State
	switch {
	case own.Plan == nil:
		return true
	case plan.Undoes == own.Plan.ID: // its API server never answered, or a user asked for the undo
		return own.Phase == Serving || r.undoing == plan.Undoes
	}
	return own.finished() || own.Phase == Joined && own.Plan.yields(plan)
}

// hear records another node's state, and joins its recovery if this node isn't already in one.
func (r *run) hear(s State) {
	own := r.journal.State
	switch {
	case s.Plan == nil:
		return
	case own.Plan != nil && own.Plan.ID == s.Plan.ID:
	case own.failedToGiveUp(s.Plan) && !s.finished() && !r.offered:
		r.wanted = true
		return
	case r.nameAmong(s.Plan.Members) == "", own.Plan != nil && own.Plan.Undoes == s.Plan.ID:
		return
	case own.UnderWay() && own.Plan.ID == s.Plan.Undoes && (s.finished() || own.Phase < Serving || own.Phase == Serving && s.Plan.GivenUp && !own.CantUndo):
		// This node first has to come as far as the other one did, and offer its own old data, which may be newer.
		if s.Plan.GivenUp && !s.finished() {
			r.givenUp = own.Plan.ID
		}
		s = State{Member: s.Member, Plan: own.Plan, Phase: Serving, Vote: Forward, undoes: true}
	case s.finished():
		return
	case r.joins(s.Plan) && !s.Plan.has(r.Member):
		r.renaming = s.Plan
		return
	case r.joins(s.Plan):
		if err := r.adopt(s.Plan); err != nil {
			r.other = err
			return
		}
	case own.Phase != Joined, s.Plan.yields(own.Plan):
		return
	default:
		r.other = fmt.Errorf("%w on %s, with another snapshot", ErrOther, s.Member)
		return
	}
	r.seen[s.Member], r.heard[s.Member] = s, time.Now()
}

// loop follows the table until there is nothing left to do.
func (r *run) loop(ctx context.Context) error {
	for {
		r.mu.Lock()
		r.joinRenamed()
		own, other, again := r.journal.State, r.other, r.wanted && !r.offered && !r.repaired
		r.mu.Unlock()
		if other != nil {
			return other
		}
		switch alone := own.Plan == nil || own.Plan.ID == r.idle && (r.Unattended || r.undoing != "" || len(own.Plan.Members) == 1); {
		case again && own.Phase == Returned && r.giveUpAgain(ctx):
		case alone && r.Back:
			return r.releaseOld()
		case alone && own.CantUndo && r.noneCanUndo(ctx, own):
			return ErrNoOldData
		case alone && r.Unattended && r.late(passed(&r.since.began)):
			return fmt.Errorf("%w to port %d", ErrAlone, r.Port)
		case alone && r.Unattended:
		case alone && own.CantUndo:
			r.say("waiting for a node that has old data; run on all others, as root: %s", command.New(command.Nothing, "recover", "undo", "--on-node"))
		case alone:
			r.say("waiting for the node that has the snapshot")
		default:
			if ended, err := r.advance(ctx, own); ended {
				return err
			}
		}
		if err := deadline.Sleep(ctx, time.Second/4); err != nil {
			return err
		}
	}
}

// noneCanUndo reports whether all other nodes have said that they have no old data either.
func (r *run) noneCanUndo(ctx context.Context, own State) bool {
	r.mu.Lock()
	none := !slices.ContainsFunc(own.Plan.Members, func(m restore.Target) bool { return m.Name != r.Member && !r.seen[m.Name].CantUndo })
	r.mu.Unlock()
	r.exchange(ctx, own) // also if it is the last time, so that no node is left waiting for this one
	return none
}

// exchange tells the other nodes this one's state, and records theirs.
func (r *run) exchange(ctx context.Context, own State) {
	for _, s := range r.peers.tellAll(ctx, own) {
		r.answer(s)
	}
}

// advance exchanges states with the other nodes, and does the next step. If the recovery has ended, err is its result.
func (r *run) advance(ctx context.Context, own State) (ended bool, err error) {
	r.exchange(ctx, own)
	r.mu.Lock()
	own = r.journal.State
	r.seen[own.Member] = own
	if r.following != own.Plan.ID {
		r.following, r.since, r.kubelets = own.Plan.ID, since{}, nil
		r.stopWatching()
	}
	late := r.Unattended && r.late(passed(&r.since.began))
	if own.Phase >= Stopped || !r.since.stopped.IsZero() {
		late = r.late(passed(&r.since.stopped))
	}
	step := next(own.Plan, own.Member, withLost(own.Plan, r.seen, r.Lost), r.givesUp(own.Plan) || late || own.Cause != "")
	r.mu.Unlock()
	r.do(ctx, step, own)
	switch {
	case step != stepRest || !r.rest(own.Plan):
		return false, nil
	case own.Phase == Returned && !r.givesUp(own.Plan):
		return true, r.gaveUp(own.Plan)
	case own.Broken != "" && own.Plan.GivenUp:
		return true, fmt.Errorf("%w, but %s", ErrReturned, own.Broken)
	case own.Broken != "":
		return true, fmt.Errorf("the data is restored, but %s", own.Broken)
	case own.Phase == Done && r.givesUp(own.Plan):
		return true, ErrLate
	case own.Phase == Done && own.Plan.GivenUp && !r.Back && r.noAPIServer != nil:
		return true, fmt.Errorf("%w: no API server started with the new data: %s: %s", ErrReturned, r.Member, r.noAPIServer.Error())
	case own.Phase == Done && own.Plan.GivenUp && !r.Back:
		return true, ErrReturned
	}
	r.noteEnd(own.Plan)
	return true, nil
}

// noteEnd records what the proof need not wait for. The node that had the data has its result only after the proof.
func (r *run) noteEnd(plan *Plan) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.journal.State.Plan.ID != plan.ID {
		return
	}
	r.journal.absent, r.journal.untold = map[string]string{}, r.journal.untold && plan.From == r.Member
	for name, s := range r.seen {
		if s.Broken != "" {
			r.journal.absent[name] = s.Broken
		}
	}
	for _, name := range plan.Among(r.Lost) {
		r.journal.absent[name] = command.Textf("%s was lost during the recovery, and is still a member; remove it: %s", name, command.New(command.Cluster, "member", "remove", name)).String()
	}
	_ = r.journal.write() // without it, the proof finds the same, only later
}

// gaveUp says why the old data is back.
func (r *run) gaveUp(plan *Plan) error {
	cause := r.cause(plan)
	r.mu.Lock()
	defer r.mu.Unlock()
	var refused error
	for _, m := range slices.Backward(plan.Members) {
		if s := r.seen[m.Name]; s.Refusal != "" {
			refused = fmt.Errorf("%s: %s", m.Name, s.Refusal)
		}
	}
	stopped := slices.ContainsFunc(r.journal.Events, func(e Event) bool { return e.Phase == Stopped })
	switch why := cmp.Or(refused, cause); {
	case why != nil && plan.GivenUp, refused == nil && cause != nil && plan.Undoes != "":
		return fmt.Errorf("the old data could not be brought back, so the restored data is still in place: %w", why)
	case refused != nil:
		return fmt.Errorf("%w: %w", ErrRefused, refused)
	case cause != nil:
		return fmt.Errorf("%w: %w", ErrReturned, cause)
	case plan.Undoes != "":
		return ErrNotAllBack
	case r.Unattended && r.late(passed(&r.since.began)) && !stopped:
		return fmt.Errorf("%w within %s; a large database needs a longer --give-up-after", ErrNotReady, r.GiveUpAfter)
	case stopped && r.late(passed(&r.since.stopped)):
		return fmt.Errorf("%w: etcd had no quorum on the new data within %s", ErrReturned, r.GiveUpAfter)
	}
	return ErrReturned
}

func (r *run) late(passed time.Duration) bool { return exceeds(passed, r.GiveUpAfter) }

func exceeds(passed, limit time.Duration) bool { return limit > 0 && passed > limit }

// rest reports whether no other node needs this one's state any more.
func (r *run) rest(plan *Plan) bool {
	mine := passed(&r.since.done)
	r.mu.Lock()
	defer r.mu.Unlock()
	return !slices.ContainsFunc(plan.Members, func(m restore.Target) bool {
		silent := min(time.Since(r.heard[m.Name]), mine)
		return m.Name != r.Member && !r.seen[m.Name].finished() && (silent < r.limits.patience || r.idle == plan.ID)
	})
}

// say tells the user something that needs attention.
func (r *run) say(format string, values ...any) {
	r.once(r.Notice, command.Textf(format, values...))
}

// step tells the user what this node does or waits for from now on.
func (r *run) step(text string) { r.once(r.tellStep, command.Textf("%s", text)) }

// once passes text to tell, unless it did so lately in the same step: a step is tried several times a second.
func (r *run) once(tell func(command.Text), text command.Text) {
	if said := text.String(); !slices.Contains(r.said, said) {
		r.said = append(r.said[max(0, len(r.said)-10):], said)
		tell(text)
	}
}
