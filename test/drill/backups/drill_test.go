//go:build linux && drills

package backups

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

var (
	count = flag.Uint64("seeds", 0, "how many seeds to run (default the fixed ones)")
	from  = flag.Uint64("from", 0, "the first seed; 0 for a random one")
)

func TestBackups(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Fatal("the drill mounts its share, so it needs root")
	}
	seeds := []uint64{
		6, 8, 5007, // files of five nodes, cron with an archive, and --follow
		21,    // a copy of an archive that was wiped
		20053, // one of two writers' segments is overwritten
		20058, // a drill cluster's timeline loses its document
		20085, // a damaged member has the changes of a pause
	}
	if *from == 0 {
		*from = 1000 + rand.Uint64N(1e9)
	}
	for i := range *count {
		seeds = append(seeds[:i], *from+i)
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			newSite(t, seed).drill()
		})
	}
}

// drill plays the story in the past, so that the commands that read can have the real clock.
func (s *site) drill() {
	s.t.Log(s.story)
	first := time.Date(2025, time.March, 1+s.dice.IntN(7), 2, 30, 0, 0, time.UTC)
	for i, e := range s.events {
		s.at = first.Add(time.Duration(i) * s.period)
		s.t.Logf("--- %s: %s", s.at.Format(time.DateTime), e)
		s.play(e, s.at)
		s.checkSecrecy()
	}
	s.checkListed()
	s.checkSecrecy()
	undo := s.saveStore()
	s.checkHarm()
	undo()
	s.playDeeds()
	s.checkSecrecy()
}

// saveStore returns a function that puts the store's files back as they are now.
func (s *site) saveStore() (undo func()) {
	contents, times := map[string][]byte{}, map[string]time.Time{}
	for _, path := range filesIn(s.share) {
		contents[path], times[path] = s.read(path), s.timeOf(path)
	}
	return func() {
		s.remove(filesIn(s.share)...)
		for path, content := range contents {
			must(s.t, os.WriteFile(path, content, 0o600))
			must(s.t, os.Chtimes(path, time.Time{}, times[path]))
		}
	}
}

func (s *site) jobArgs() []string {
	if s.job == follow {
		return append(s.onceArgs(), "--follow", "--flush", "1s")
	}
	return s.onceArgs()
}

// onceArgs are for one full backup.
func (s *site) onceArgs() []string {
	args := append([]string{"backup", "--endpoints", s.endpoints}, s.given.flags()...)
	if s.archive {
		args = append(args, "--archive", s.location, "--archive-name", "prod")
	}
	if !s.encrypted {
		return append(args, "--no-encryption")
	}
	for _, k := range s.recipients {
		args = append(args, "--recipient", k.Recipient().String())
	}
	return args
}

// play runs the jobs of one round.
func (s *site) play(e event, at time.Time) {
	if e != idle {
		s.work()
	}
	if e == forgets {
		_, err := s.etcd.Compact(s.t.Context(), s.revision)
		must(s.t, err)
	}
	s.away.Store(e == away)
	s.offset = time.Until(at)
	before := filesIn(s.share)
	var jobs []process
	for range s.nodes {
		jobs = append(jobs, s.start(s.offset, s.jobArgs()...))
	}
	if e == read && s.archive {
		s.checkIntact()
	}
	switch {
	case e == killed:
		s.await("a job writes", func() bool { return !slices.Equal(before, filesIn(s.share)) })
		time.Sleep(time.Duration(s.dice.IntN(20)) * time.Millisecond)
		signalAll(jobs, syscall.SIGKILL)
	case s.job == follow && e != away:
		s.accompany(jobs, e, at)
		signalAll(jobs, syscall.SIGTERM)
	}
	for _, p := range jobs {
		out, code := p.end()
		if strings.Contains(out, "damaged") {
			s.t.Fatal("rule 3: a job speaks of damage, and there is none")
		}
		if e != killed && (code == 0 || code == exitStopped) == (e == away) {
			s.t.Fatalf("rule 1: a job has the exit code %d in a round that is %s", code, e)
		}
	}
	s.await("the bucket has the last uploads of killed jobs", func() bool { return s.connections.Load() == 0 })
	s.backdate(s.offset)
	s.checkStore(at, e != killed && e != away)
}

// pauses matches a job that waits for minutes on purpose: it has seen another's upload, or its own has failed.
var pauses = regexp.MustCompile(`the next one is taken in|no full backup was taken`)

// accompany lets --follow take its full backup, prune, and store some changes.
func (s *site) accompany(jobs []process, e event, at time.Time) {
	all := func(pattern string) func() bool {
		said := regexp.MustCompile(pattern)
		return func() bool {
			silent := slices.DeleteFunc(slices.Clone(jobs), func(p process) bool { return said.MatchString(p.printed()) })
			return len(silent) < len(jobs) && !slices.ContainsFunc(silent, func(p process) bool { return !pauses.MatchString(p.printed()) })
		}
	}
	s.await("the jobs follow etcd", all(" follow "))
	s.await("there is a new full backup, and the old ones are deleted", func() bool {
		rounds, added := s.count(at)
		return len(added) > 0 && len(s.surplus(rounds)) == 0
	})
	if e == blinks {
		s.away.Store(true)
		signalAll(jobs, syscall.SIGUSR1)
		s.await("the share is away", all(unmounted))
		s.work()
		s.await("the jobs report that the store is away", all(" error "))
		s.away.Store(false)
		signalAll(jobs, syscall.SIGUSR2)
	}
	s.work()
	s.await("the changes are stored", all(s.stored().String()))
}

// stored matches the line in which --follow says that it has stored etcd's last change.
func (s *site) stored() *regexp.Regexp {
	return regexp.MustCompile(fmt.Sprintf(`(segment|base|nothing after) +(revision|revisions \d+ to) %d\b`, s.revision))
}

func signalAll(jobs []process, signal syscall.Signal) {
	for _, p := range jobs {
		_ = p.Process.Signal(signal) // it may have ended
	}
}

func (s *site) await(what string, done func() bool) {
	s.t.Helper()
	for began := time.Now(); !done(); time.Sleep(min(time.Millisecond+time.Since(began)/20, time.Second)) {
		if time.Since(began) > patience/2 {
			s.t.Fatalf("rule 1: it doesn't happen that %s; the store has\n%s", what, strings.Join(filesIn(s.share), "\n"))
		}
	}
}
