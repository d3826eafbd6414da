// Package sweep lets each request of a command fail in turn: those to the API server, to etcd, to an agent and to the
// store, each call of etcdctl in a pod, and the reading of each file on a node or in an archive's folder. Commands that
// need whole nodes have a [NodeSituation].
//
// A [Scenario] first runs undisturbed, which shows its requests. Then it runs once for each request and each way to fail.
// These are the rules:
//
//   - The command has the same result, or says what it could not find out. An error names that cause, and no other.
//   - It changes nothing that the undisturbed run leaves alone.
//   - What a guard refuses is still refused. If a flag would overrule the refusal, the command names it.
//   - It ends.
package sweep

import (
	"context"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

// Scenario is a command line, and its result if no request fails.
type Scenario struct {
	Line  string // with the words of a [World]
	Code  int
	Shows string // a regular expression for the part of the output that matters
	// Guard means that the exit code must never be 0. Overrule is the flag that gets past the guard, if there is one.
	Guard    bool
	Overrule string
	// Despite is a regular expression for the failures that may get past the guard, if the command says so. Give the reason.
	Despite string
	// Writes means that the command changes etcd, so each run needs a new world.
	Writes bool
}

// Situation is a world, and the commands that are tried in it.
type Situation struct {
	Name      string
	Members   int // 1 if it is 0
	Given     []func(*World)
	Scenarios []Scenario
}

// Depth is how many failures are tried.
type Depth int

const (
	// Quick lets each request fail in one way, from its first time on.
	Quick Depth = iota
	// Full lets each request fail in every way, and also from a later time on.
	Full
	// Waiting leaves each request unanswered, and waits out the command's limits.
	Waiting
	// Etcdctl lets each call of etcdctl fail in every way, from its first time on.
	Etcdctl
)

// Sweep tries the commands of a program.
type Sweep struct {
	// Program runs a command line. If it is patient, a busy machine must not make it miss a deadline.
	Program func(ctx context.Context, args []string, patient bool) (code int, output string)
	Depth   Depth

	store *s3.Server
	slots chan struct{} // one for each run at a time
}

// Run tries all scenarios, as subtests. It sets the environment, so t can't be parallel.
func (s *Sweep) Run(t *testing.T, situations []Situation) {
	s.store, s.slots = s3.StartFake(t), make(chan struct{}, 16) // many runs wait for a client's next attempt
	if s.Depth == Waiting {
		s.slots = make(chan struct{}, 128)
	}
	s.store.Login(t)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	each(t, situations, cap(s.slots)/4, func(in Situation) string { return in.Name }, func(t *testing.T, in Situation) {
		shared := s.build(t, in)
		each(t, in.Scenarios, -1, func(c Scenario) string { return c.Line }, func(t *testing.T, c Scenario) {
			s.sweep(t, c, func(t *testing.T, line string, f failure) outcome {
				s.slots <- struct{}{}
				defer func() { <-s.slots }()
				if c.Writes {
					return s.build(t, in).try(t, line, f)
				}
				return shared.try(t, line, f)
			})
		})
	})
}

// each runs a subtest for each item, up to limit at a time. With t.Parallel, there would be only one for each core.
func each[T Situation | NodeSituation | Scenario | failure](t *testing.T, items []T, limit int, name func(T) string, test func(*testing.T, T)) {
	var group errgroup.Group
	group.SetLimit(limit)
	for _, item := range items {
		group.Go(func() error {
			t.Run(strings.ReplaceAll(name(item), "/", "."), func(t *testing.T) { test(t, item) })
			return nil
		})
	}
	_ = group.Wait() // the subtests report
}

func (s *Sweep) build(t *testing.T, in Situation) *World {
	w := s.newWorld(t, max(in.Members, 1))
	for _, prepare := range in.Given {
		prepare(w)
	}
	w.Etcd.Fill(0, 0) // waits until all members have caught up
	return w
}

func (s *Sweep) sweep(t *testing.T, c Scenario, try func(*testing.T, string, failure) outcome) {
	usual := try(t, c.Line, failure{})
	t.Logf("undisturbed, with %d requests: exit code %d\n%s", len(usual.seen), usual.code, usual.output)
	if !c.isTrue(usual) || c.Shows == "" || len(usual.seen) == 0 {
		t.Fatalf("want a request, exit code %d, and %q", c.Code, c.Shows)
	}
	if strings.Contains(c.Line, "{folder}") { // the scenario with {store} has the others
		maps.DeleteFunc(usual.seen, func(r request, _ int) bool { return r.file == "" })
	}
	each(t, s.Depth.failures(t.Name(), usual.seen), -1, failure.String, func(t *testing.T, f failure) {
		got := try(t, c.Line, f)
		t.Logf("exit code %d\n%s", got.code, got.output)
		if rule := c.brokenRule(usual, got, f); rule != "" {
			t.Fatalf("%s\nits changes: %q\nundisturbed: %q", rule, got.changes, usual.changes)
		}
		// A command with the flag sends fewer requests, and under load a real wait may hit another one.
		isComparable := f.skip == 0 && f.fault != silent
		if c.Overrule != "" && isComparable && got.code != 0 && !strings.Contains(got.output, c.Overrule) && try(t, c.Line+" "+c.Overrule, f).code == 0 {
			t.Errorf("%s gets past this, and is not named", c.Overrule)
		}
	})
}

// failures returns what to try for a scenario's requests. Many scenarios share a request, so [Quick] varies its fault with seed.
func (d Depth) failures(seed string, seen map[request]int) (all []failure) {
	for _, r := range slices.SortedFunc(maps.Keys(seen), func(a, b request) int { return strings.Compare(a.name, b.name) }) {
		faults := []fault{refused, forbidden, late}
		if r.file != "" {
			faults = faults[:1]
		}
		if r.canBeEmpty {
			faults = append(faults, empty)
		}
		turn := int(crc32.ChecksumIEEE([]byte(seed+r.name)) >> 8)
		switch {
		case d == Quick:
			all = append(all, failure{r, faults[turn%len(faults)], 0})
		case d == Etcdctl && !strings.HasPrefix(r.name, "etcdctl "):
		case d == Full, d == Etcdctl:
			for _, f := range faults {
				all = append(all, failure{r, f, 0})
			}
			for skip := 1; skip < seen[r] && d == Full; skip++ {
				all = append(all, failure{r, faults[(turn+skip)%len(faults)], skip})
			}
		case r.file == "" && !r.long:
			all = append(all, failure{r, silent, 0})
		}
	}
	return all
}
