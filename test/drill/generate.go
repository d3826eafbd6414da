//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/operator"
)

// anyGenerated is the value of -trouble that leaves all of a generated trouble to the seed.
const anyGenerated = "generated"

// scope is which nodes a failure hits.
type scope string

const (
	oneNode   scope = "one" // a follower, if there is one
	theLeader scope = "leader"
	mostNodes scope = "most"
	allNodes  scope = "all"
)

// moment is when a failure happens.
type moment string

const (
	whileRunning  moment = "running"
	acrossRestart moment = "restart"
	afterRepair   moment = "repaired" // a member was replaced, or the only one recovered
	whileJoining  moment = "joining"  // a new machine has it, and kubeadm gives up before the promotion
)

// generated is a trouble that is made of a failure, a scope and a moment. A second failure hits one node.
type generated struct {
	failures []failure
	scope    scope
	moment   moment
}

// String returns the value of -trouble, such as "disk:hung:leader:running+peer-port:dropped".
func (g generated) String() string {
	name := fmt.Sprintf("%s:%s:%s", g.failures[0].name, g.scope, g.moment)
	for _, second := range g.failures[1:] {
		name += "+" + second.name
	}
	return name
}

// parseGenerated leaves a scope or a moment empty if the name has none.
func parseGenerated(name string) (g generated, ok bool) {
	known := failures()
	for text := range strings.SplitSeq(name, "+") {
		at := slices.IndexFunc(known, func(f failure) bool { return strings.HasPrefix(text+":", f.name+":") })
		if at < 0 {
			return g, false
		}
		where, when, _ := strings.Cut(strings.TrimPrefix(text[len(known[at].name):], ":"), ":")
		g.failures, g.scope, g.moment = append(g.failures, known[at]), cmp.Or(g.scope, scope(where)), cmp.Or(g.moment, moment(when))
	}
	return g, true
}

func (g generated) has(t trait) bool {
	return slices.ContainsFunc(g.failures, func(f failure) bool { return f.traits&t != 0 })
}

func (g generated) breaks(area judge.Area) bool {
	return slices.ContainsFunc(g.failures, func(f failure) bool { return f.area == area })
}

// showsOnlyThere reports whether an operator has to be on a node that was hit, to see all of the trouble.
func (g generated) showsOnlyThere() bool {
	return g.has(local) || g.has(latent) && g.moment != acrossRestart || g.moment == whileJoining
}

func (g generated) possible() bool {
	if g.moment == whileJoining {
		return len(g.failures) == 1 && g.scope == oneNode && !g.has(ofProcess|destroys|remote|ofMember)
	}
	if len(g.failures) > 1 && (len(g.failures) > 2 || g.has(remote|single) || g.failures[0].area == g.failures[1].area) {
		return false
	}
	return (g.scope == oneNode || g.scope == theLeader || !g.has(single)) && (g.moment != whileRunning || !g.has(whileOff))
}

// fitsRealCluster reports whether a kubeconfig can show the trouble: a quorum is left, and the failure has taken effect. A node
// restarts only for that, because its firewall would be gone afterwards, and its processes are slow to come back.
func (g generated) fitsRealCluster() bool {
	when := whileRunning
	if g.has(whileOff) || g.breaks(judge.Certificates) {
		when = acrossRestart
	}
	return len(g.failures) == 1 && g.moment == when && slices.Contains([]scope{oneNode, theLeader}, g.scope)
}

func (g generated) trouble() trouble {
	t := trouble{name: g.String(), hits: one, cause: func(w *world, ctx context.Context, hit []*node) error { return g.cause(ctx, w, hit) }}
	for _, f := range g.failures {
		t.needs |= f.needs
	}
	if !g.fitsRealCluster() {
		t.needs &^= anywhere
	}
	if g.showsOnlyThere() {
		t.needs |= files
	}
	if g.moment == whileJoining {
		t.needs |= onlyKubeadm
	}
	if g.scope != allNodes {
		t.needs |= several
	}
	switch g.scope {
	case mostNodes:
		t.hits = most
	case allNodes:
		t.hits = all
	}
	return t
}

// failuresInTurn returns those that a seed chooses from. Few seeds run on the real cluster, so there the areas are mixed.
func (c choice) failuresInTurn() []failure {
	if c.Access != byKubeconfig {
		return failures()
	}
	known := slices.DeleteFunc(failures(), func(f failure) bool { return f.needs&anywhere == 0 })
	choice{}.random(generatedRow).Shuffle(len(known), func(i, j int) { known[i], known[j] = known[j], known[i] })
	return known
}

// generate completes a generated trouble. Seeds that follow each other take the failures in turn.
func (c choice) generate() (trouble, bool) {
	if c.Access == byKubeconfig && !c.Unforeseen { // a repair would need a console
		return trouble{}, false
	}
	r, known := c.random(generatedRow), c.failuresInTurn()
	given, named := parseGenerated(c.Trouble)
	for turn := range uint64(100 * len(known)) {
		g := given
		if !named {
			g.failures = []failure{known[(c.Seed+turn/100)%uint64(len(known))]}
		}
		if !named && r.IntN(5) == 0 {
			g.failures = append(g.failures, known[r.IntN(len(known))])
		}
		g.scope, _ = pick(r, []scope{oneNode, theLeader, mostNodes, allNodes}, func(s scope) bool { return s == cmp.Or(given.scope, s) })
		g.moment, _ = pick(r, []moment{whileRunning, whileRunning, acrossRestart, acrossRestart, afterRepair, whileJoining, whileJoining, whileJoining},
			func(m moment) bool { return m == cmp.Or(given.moment, m) })
		if t := g.trouble(); g.scope != "" && g.moment != "" && g.possible() && t.needs.allow(c.Access, cmp.Or(c.Members, 5)) && t.needs.fit(c.Layout) {
			return t, true
		}
	}
	return trouble{}, false
}

// damage is what a failure has done to one node.
type damage struct {
	undo  func(context.Context) error // nil if no person can
	lasts func() bool                 // nil if only undo ends it

	failure failure
	node    *node
}

// cause lets the failures happen.
func (g generated) cause(ctx context.Context, w *world, hit []*node) error {
	if g.has(destroys) && (len(hit) > 1 || w.Members == 1) {
		if err := w.secure(ctx); err != nil {
			return err
		}
	}
	targets := [][]*node{hit, hit[:1]}
	if !g.showsOnlyThere() {
		targets[1] = []*node{w.victims[w.random.IntN(min(2, w.Members))]}
	}
	// A restart would end a failure of the running process, so those come last.
	for _, last := range []bool{false, true} {
		for i, f := range g.failures {
			if (f.traits&ofProcess != 0) != last {
				continue
			}
			if err := w.inflict(ctx, f, targets[i], g.moment); err != nil {
				return fmt.Errorf("%s: %w", f.name, err)
			}
		}
	}
	return nil
}

func (w *world) inflict(ctx context.Context, f failure, hit []*node, when moment) error {
	w.noteFault(f, hit, when)
	strike := func(n *node) error {
		d, err := f.do(w, ctx, n)
		d.failure, d.node = f, n
		if d.undo != nil {
			w.damages = append(w.damages, d)
		}
		return err
	}
	switch {
	case when == whileJoining:
		return w.beginJoin(ctx, hit[0], strike)
	case f.traits&ofProcess != 0 && when == acrossRestart:
		if err := offline(ctx, hit, func(*node) error { return nil }); err != nil {
			return err
		}
		w.judge.Await(ctx, w.calm(), judge.State.Well)
	case f.traits&whileOff != 0, when == acrossRestart:
		return offline(ctx, hit, strike)
	}
	return each(hit, strike)
}

// damaged returns a sentence for each damage that is left.
func (w *world) damaged() (left []string) {
	for _, d := range w.damages {
		if d.isLeft() {
			left = append(left, d.node.name+" still has the failure "+d.failure.name)
		}
	}
	return left
}

// hasMended reports whether the trouble had damage in an area, of which nothing is left.
func (w *world) hasMended(area judge.Area) bool {
	return w.generated.breaks(area) && !slices.ContainsFunc(w.damages, func(d damage) bool { return d.failure.area == area && d.isLeft() })
}

func (d damage) isLeft() bool { return d.lasts == nil || d.lasts() }

// mends reports whether some words ask for the end of a damage.
func (w *world) mends(words string) bool {
	return slices.ContainsFunc(w.damages, func(d damage) bool { return d.curedBy(words) })
}

func (d damage) curedBy(words string) bool {
	return d.failure.cure != "" && d.isLeft() && regexp.MustCompile(d.failure.cure).MatchString(words)
}

// mend undoes a failure if the advice names its cure, and leads to a node that has it. The person then looks at the others too.
func (w *world) mend(ctx context.Context, deed operator.Deed) (done []string, err error) {
	return w.undoLike(ctx, func(d damage) bool {
		return d.curedBy(deed.Words) && (len(deed.Nodes) == 0 || slices.Contains(deed.Nodes, d.node.name))
	})
}

// undoLike ends the failure of the first damage that is wanted, on all nodes.
func (w *world) undoLike(ctx context.Context, wanted func(damage) bool) (done []string, err error) {
	at := slices.IndexFunc(w.damages, wanted)
	if at < 0 {
		return nil, nil
	}
	name := w.damages[at].failure.name
	w.damages = slices.DeleteFunc(w.damages, func(d damage) bool {
		if d.failure.name != name {
			return false
		}
		if d.isLeft() {
			done, err = append(done, name+" on "+d.node.name), errors.Join(err, d.undo(ctx))
			return true
		}
		return contentOf(d.node.Path(heldManifest)) == nil // otherwise it may come back with that manifest
	})
	return done, err
}

// repeatOnOthers is the person who has repaired one node by a script, and does the same where status can't look.
func (w *world) repeatOnOthers(ctx context.Context) {
	if !w.generated.showsOnlyThere() {
		return
	}
	for range w.generated.failures {
		if done, err := w.undoLike(ctx, func(d damage) bool { return d.lasts != nil && !d.lasts() }); len(done) > 0 {
			w.say("person: the same for %s (error: %v)", strings.Join(done, ", "), err)
		}
	}
}

// beginJoin puts a new machine in a node's place, and adds its learner. strike hits it before its first start.
func (w *world) beginJoin(ctx context.Context, n *node, strike func(*node) error) error {
	if err := errors.Join(w.removeMember(ctx, n), n.SwitchOff(ctx), w.install(n)); err != nil {
		return err
	}
	_, flags, err := w.addLearner(ctx, n)
	if err != nil {
		return err
	}
	return errors.Join(n.lab.Configure(n.version, flags...), strike(n), n.SwitchOn(ctx))
}
