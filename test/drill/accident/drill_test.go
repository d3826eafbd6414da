//go:build linux && drills

package accident

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/test/unfold"
)

var (
	count    = flag.Uint64("seeds", 0, "how many seeds to run (default the fixed ones)")
	from     = flag.Uint64("from", 1, "the first seed; 0 for a random one")
	clusters = flag.Int("clusters", 4, "how many control planes may run side by side")
	program  = flag.String("program", "", "the `file` to test (default a new build)")
	as       = flag.String("as", "", "hide etcd, and be an admin, or a user with one namespace")
	recorded = flag.Bool("recorded", false, "with -as: read a recording, after etcd has forgotten the accident")
)

// seedsPerCluster is how many drills are worth the start of a control plane.
const seedsPerCluster = 3

func TestAccidents(t *testing.T) {
	fixed := []uint64{1, 123, 125, 231} // among them a foreign owner, an overwritten object and a replaced key
	eachSeed(t, fixed, func(seed uint64) bool { return storyOf(seed).encrypted }, func(t *testing.T, c *cluster, seed uint64) { c.drill(t, storyOf(seed)) })
}

// eachSeed runs a drill for the seeds of the flags, or else for some fixed ones. It gives each a cluster that encrypts Secrets, or not.
func eachSeed(t *testing.T, seeds []uint64, isEncrypted func(seed uint64) bool, drill func(*testing.T, *cluster, uint64)) {
	buildProgram(t)
	if !slices.Contains([]role{"", administrator, developer}, role(*as)) {
		t.Fatalf("-as must be %s or %s", administrator, developer)
	}
	if *from == 0 {
		*from = 1000 + rand.Uint64N(1e9)
	}
	for i := range *count {
		seeds = append(seeds[:i], *from+i)
	}
	queues := map[bool]chan uint64{false: make(chan uint64, len(seeds)), true: make(chan uint64, len(seeds))} // by story.encrypted
	for _, seed := range seeds {
		queues[isEncrypted(seed)] <- seed
	}
	var running sync.WaitGroup // t.Parallel would start only one for each core
	for encrypted, queue := range queues {
		close(queue)
		for i := range min((*clusters+1)/2, (len(queue)+seedsPerCluster-1)/seedsPerCluster) {
			running.Go(func() {
				t.Run(fmt.Sprint(map[bool]string{true: "encrypted "}[encrypted], "cluster ", i), func(t *testing.T) {
					c := startCluster(t, encrypted)
					for seed := range queue {
						t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { drill(t, c, seed) })
					}
				})
			})
		}
	}
	running.Wait()
}

func storyOf(seed uint64) story {
	s := newStory(seed)
	if *as != "" {
		s.hide(role(*as), seed)
	}
	return s
}

// mostCommands is how many commands the operator may need, not counting the list.
const mostCommands = 4

// drill plays a story, and checks the rules that test/README.md lists.
func (c *cluster) drill(t *testing.T, s story) {
	t.Log(s)
	has := map[string]string{"--from-file": filepath.Join(t.TempDir(), "snapshot.db"), "--encryption-config": filepath.Join(t.TempDir(), "old.yaml")}
	writeKeys(t, has["--encryption-config"], c.key)
	j, args := c.play(t, s, has)
	if s.passesKeys {
		args = append(args, "--encryption-config", "FILE")
	}
	for commands := 1; ; commands++ {
		for i, arg := range args {
			if arg == "FILE" || arg == "TIME" {
				args[i] = has[args[i-1]]
			}
		}
		out, ok := c.run(t, append(args, "--yes")...)
		c.checkListable(t)
		faults := j.faults(c.state(t))
		if ok && len(faults) > 0 {
			t.Fatalf("rule 1: the exit code is 0, but %s", strings.Join(faults, "; "))
		}
		unread := s.fault == unreadableType && strings.Contains(out, "can't be read: limitranges") // a period is not complete then
		if ok || unread && len(faults) == 0 {
			break
		}
		if s.role != "" && strings.Contains(out, "only an undelete in etcd can cancel") {
			j.stillBound = true
			if len(j.faults(c.state(t))) == 0 {
				break
			}
		}
		if s.role == developer && c.askAdministrator(t, out) && advice(out) == nil {
			break
		}
		if hinted := advice(out); hinted == nil && strings.Contains(out, asksForKeys) {
			args = append(args, "--encryption-config", "FILE")
		} else {
			args = hinted
		}
		if args == nil || commands == mostCommands {
			t.Fatalf("rule 2: the advice has ended after %d commands, and %d things are wrong: %s", commands, len(faults), strings.Join(faults, "; "))
		}
	}
	if faults := j.faults(c.quiet(t, 3*time.Second)); len(faults) > 0 {
		t.Fatalf("rule 3: a little later, %s", strings.Join(faults, "; "))
	}
}

// play makes the objects and the accident. It returns the judge, and the operator's first command. has is what the
// operator fills in for the placeholders of flags, and gets the time.
func (c *cluster) play(t *testing.T, s story, has map[string]string) (j judge, args []string) {
	c.clear(t)
	uids := map[*thing]types.UID{}
	for _, o := range s.things {
		c.create(t, s, o, "old", uids)
	}
	if s.twist == innerOwner {
		c.misown(t, s.deletions[0].thing, s.twist)
	}
	c.operate(t, s.things)
	c.awaitControllers(t)
	j.before = c.quiet(t, time.Second)
	since, snapshot := c.compact(t), has["--from-file"]
	j.allCopies = s.role != ""
	if j.allCopies {
		c.awaitForgetting(t, since)
	}
	c.recordStory(t, s)
	if c.recording != nil {
		since = c.recording.stored.Load()
	}
	if s.decoy != nil {
		c.create(t, s, s.decoy, "old", uids)
	}
	if s.way == bySnapshot {
		if _, ok := c.run(t, "backup", "-f", snapshot); !ok {
			t.Fatal("the backup has failed")
		}
	}
	if s.decoy != nil {
		c.remove(t, s.decoy, metav1.DeletePropagationBackground)
	}
	intact := c.advance(t)
	emptied := false
	for _, d := range s.deletions {
		time.Sleep(d.pause)
		switch s.twist {
		case overwritten:
			c.patch(t, d.thing, d.manifest("new"))
		case staleOwner, foreignOwner:
			c.misown(t, d.thing, s.twist)
			j.copies = append(j.copies, d.name)
		case "", abandoned, innerOwner:
			c.remove(t, d.thing, d.policy)
		}
		j.orphans, emptied = j.orphans || d.policy == metav1.DeletePropagationOrphan, emptied || d.kind.is("Namespace") || d.thing == s.things[0]
	}
	if s.recreates {
		j.replaced = s.deletions[0].name
		c.create(t, s, s.deletions[0].thing, "new", uids)
	}
	if !s.hurries && emptied {
		time.Sleep(5 * time.Second) // the controller of namespaces waits that long
	}
	if !s.hurries {
		c.quiet(t, 2*time.Second)
	}
	c.forgetRecorded(t)
	if s.role != "" {
		c.letIn(t, s, intact)
	}
	if s.fault == compaction {
		since = intact
	}
	if s.fault == timestamps {
		since = toStamp(since)
	}
	has["--at"] = fmt.Sprint(since)
	if s.keyChange != "" {
		c.changeKey(t, s.keyChange)
		for _, o := range s.things {
			if o.kind.is("Secret") {
				j.copies = append(j.copies, o.name)
			}
		}
	}
	if s.way == bySnapshot {
		c.compact(t)
		if s.twist == overwritten && len(s.things)%2 == 0 { // the operator doesn't think of the snapshot
			return j, s.names()
		}
		return j, append(s.names(), "--from-file", snapshot)
	}
	if s.fault != compaction { // that is for the command that writes
		c.compareForms(t, s, since)
	}
	return j, c.firstCommand(t, s, since)
}

func (c *cluster) firstCommand(t *testing.T, s story, since int64) []string {
	switch s.way {
	case byList:
		out, _ := c.run(t, "undelete")
		wanted := "hint: bring back the newest" // it follows the hints for older deletions
		if s.twist == abandoned {               // the watch cache may still have the last drill's accident
			wanted = "hint: bring back each that you still need by its name"
		}
		if start := strings.Index(out, wanted); start >= 0 {
			out = out[start:]
		}
		if advice(out) == nil {
			t.Fatal("rule 2: the list offers nothing")
		}
		return advice(out)
	case byPeriod:
		return []string{"undelete", "--since", fmt.Sprint(since)}
	case byLabel:
		args := []string{"undelete", s.deletions[0].kind.groupResource().GroupResource().String(), "-l", "victim=true"}
		if s.role == developer {
			return args
		}
		return append(args, "-A")
	case byManifest:
		var manifest []byte
		for _, d := range s.deletions {
			text, err := d.manifest("old").MarshalJSON()
			must(t, err)
			manifest = append(manifest, text...)
		}
		file := filepath.Join(t.TempDir(), "app.json")
		must(t, os.WriteFile(file, manifest, 0o600))
		return []string{"undelete", "--manifest", file}
	case byName, bySnapshot:
	}
	return s.names()
}

// names returns the command that names the deleted objects.
func (s story) names() []string {
	args, namespace := []string{"undelete"}, "default"
	for _, d := range s.deletions {
		if args = append(args, d.kind.groupResource().GroupResource().String()+"/"+d.name); d.namespace != "" {
			namespace = d.namespace
		}
	}
	return append(args, "-n", namespace)
}

// run runs the program. It returns all that it printed, and whether its exit code was 0.
func (c *cluster) run(t *testing.T, args ...string) (out string, ok bool) {
	t.Helper()
	args = c.withRecording(t, args)
	if c.operator == "" && !slices.Contains(args, "--endpoints") {
		args = append(args, "--endpoints", c.Endpoint)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	began := time.Now()
	screen := &screen{cmd: c.Command(ctx, *program, args...)}
	if c.operator != "" {
		screen.cmd.Env = append(screen.cmd.Env, "KUBECONFIG="+c.operator)
	}
	screen.cmd.Stdout, screen.cmd.Stderr = screen, screen
	err := screen.cmd.Run()
	printed := screen.text
	t.Logf("$ kubectl etcd %s\n%s(%v, %s)", strings.Join(args, " "), printed, err, time.Since(began).Round(time.Second))
	if ctx.Err() != nil {
		t.Fatal("rule 2: the command doesn't end")
	}
	if _, exited := errors.AsType[*exec.ExitError](err); !exited {
		must(t, err)
	}
	return string(printed), err == nil
}

// asksForKeys is the advice of a command that goes on waiting.
const asksForKeys = "pass --encryption-config, or save a copy"

// screen has a command's output. The operator interrupts one that still waits after it has asked for the keys.
type screen struct {
	cmd         *exec.Cmd
	text        []byte
	interrupted bool
}

func (s *screen) Write(p []byte) (int, error) {
	s.text = append(s.text, p...)
	if _, since, _ := strings.Cut(string(s.text), asksForKeys); strings.Count(since, "still waiting") > 1 && !s.interrupted {
		s.interrupted = true
		_ = s.cmd.Process.Signal(os.Interrupt) // it may have ended
	}
	return len(p), nil
}

var hint = regexp.MustCompile(`(?m)^hint: .*kubectl etcd ((?:undelete|revert) .*)$`)

// advice returns the first command in a hint that brings something back, or nil.
func advice(out string) []string {
	found := hint.FindStringSubmatch(unfold.Advice(out))
	if found == nil {
		return nil
	}
	return strings.Fields(strings.ReplaceAll(found[1], "'", ""))
}

// buildProgram builds the program for one test, unless a flag names it.
func buildProgram(t *testing.T) {
	if *program != "" {
		return
	}
	*program = filepath.Join(t.TempDir(), "kubectl-etcd")
	t.Cleanup(func() { *program = "" })
	build := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s -w", "-o", *program, "../../../cmd/kubectl-etcd")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build: %v\n%s", err, out)
	}
}
