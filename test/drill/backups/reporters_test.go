//go:build linux && drills

package backups

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

// run runs the program with the clock of the last round.
func (s *site) run(args ...string) (string, int) {
	out, code := s.start(s.offset, args...).end()
	s.backdate(s.offset)
	return out, code
}

// backUp changes etcd, and runs the job of the next round. It returns what the job has printed and reported.
func (s *site) backUp(args []string) (out string, reports []report) {
	s.at = s.at.Add(s.period)
	s.offset = time.Until(s.at)
	s.work()
	if slices.Contains(args, "--follow") {
		return s.followOnce(args)
	}
	return s.runJob(args)
}

// round is backUp with the usual job and some more flags. It then checks that the rules were obeyed, and all reporters.
func (s *site) round(flags ...string) string {
	out, reports := s.backUp(append(s.jobArgs(), flags...))
	s.checkStore(s.at, false)
	s.checkReporters(reports...)
	return out
}

// runJob takes one full backup.
func (s *site) runJob(args []string) (string, []report) {
	calls := s.heartbeats.Load()
	out, code := s.run(append(args, "--heartbeat-url", s.heartbeatURL)...)
	return out, []report{{"the exit code of backup", listed, code == 0}, {"the heartbeat", listed, s.heartbeats.Load() > calls}}
}

// silence is longer than a silent --follow waits before it considers its heartbeat again.
const silence = 2500 * time.Millisecond

// followOnce runs --follow until it has stored a full backup and some changes, and has had time for a heartbeat.
func (s *site) followOnce(args []string) (string, []report) {
	calls, address := s.heartbeats.Load(), etcdtest.FreeAddr(s.t)
	called := func() bool { return s.heartbeats.Load() > calls }
	job := s.start(s.offset, append(args, "--heartbeat-url", s.heartbeatURL, "--metrics", address)...)
	s.await("there is a new full backup", func() bool { return strings.Contains(job.printed(), "Z  base ") })
	began := time.Now()
	s.work()
	s.await("the changes are stored", func() bool { return s.stored().MatchString(job.printed()) })
	s.await("the heartbeat is called", func() bool { return called() || !s.settled && time.Since(began) > silence })
	gauge := s.gauge(address)
	signalAll([]process{job}, syscall.SIGTERM)
	out, _ := job.end()
	s.await("the bucket has the last uploads", func() bool { return s.connections.Load() == 0 })
	s.backdate(s.offset)
	return out, []report{{"the metric backup_ok", listed, gauge}, {"the heartbeat", listed, called()}}
}

var gaugeLine = regexp.MustCompile(`(?m)^kubectl_etcd_backup_ok\S* ([01])$`)

// gauge reports whether the metrics at an address say that the backup is ok.
func (s *site) gauge(address string) bool {
	request, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, "http://"+address+"/metrics", nil)
	must(s.t, err)
	answer, err := http.DefaultClient.Do(request)
	must(s.t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	must(s.t, err)
	value := gaugeLine.FindSubmatch(text)
	if value == nil {
		s.t.Fatalf("the metrics have no verdict:\n%s", text)
	}
	return string(value[1]) == "1"
}

var verdictField, depthField = regexp.MustCompile(`"verdict": "(\w+)"`), regexp.MustCompile(`"depth": "(\w+)"`)

// ask runs a command that gives a verdict. If that is ok, the command must say how deeply it has looked.
func (s *site) ask(looks depth, args ...string) []report {
	out, code := s.run(append(args, "-o", "json")...)
	ok := slices.ContainsFunc(verdictField.FindAllStringSubmatch(out, -1), func(field []string) bool { return field[1] == "ok" })
	if said := depthField.FindStringSubmatch(out); ok && (said == nil || depth(said[1]) != looks) {
		s.t.Fatalf("rule 5: %s says that its depth is %q, and it is %s", args[0], said, looks)
	}
	return []report{{"the exit code of " + args[0], looks, code == 0}, {"the verdict of " + args[0], looks, ok}}
}

// askHealth runs the check of backups. It has the machine's clock, so its limits are longer than the story is ago.
func (s *site) askHealth(location string) report {
	limit := fmt.Sprintf("%.0fh", (time.Since(s.at) + day).Hours())
	_, code := s.run("health", "--endpoints", s.endpoints, "--archive", location, "--archive-name", "prod", "--check", "H57", "--sample", "0",
		"--set", "backup-age="+limit, "--set", "backup-age-critical="+limit, "--fail-on", "warning")
	return report{"health", listed, code == 0}
}

// askVerify runs verify without a key, with the keys, or with a test restore.
func (s *site) askVerify(location string) []report {
	args := []string{"verify", "--archive", location}
	way := s.dice.IntN(3)
	if way == 0 {
		return s.ask(readBack, args...)
	}
	for _, k := range slices.Concat(s.keys, s.formerKeys) {
		args = append(args, "--identity", k.file)
	}
	if way == 1 {
		return s.ask(readBack, args...)
	}
	return s.ask(restored, append(args, "--deep", "--scratch-dir", s.home)...)
}

// truthOf restores the newest state of an archive with each of its keys, and looks for the files that were harmed.
func (s *site) truthOf(location string, harmed map[string][]byte) truth {
	t := truth{restores: true, hidden: s.hidden, settled: s.settled}
	for _, k := range s.keys {
		state, done := s.restore(s.offset, k, "--archive", location, "--latest")
		t.restores = t.restores && done && maps.Equal(state, s.states[s.revision])
	}
	for _, path := range slices.Sorted(maps.Keys(harmed)) {
		if content, _ := os.ReadFile(path); !bytes.Equal(content, harmed[path]) {
			t.missing = append(t.missing, path)
		}
	}
	return t
}

// checkReporters checks rules 5 and 6 for what a job has reported, for all who read the archive, and for its copy. It returns the
// truth about the archive.
func (s *site) checkReporters(ofJob ...report) truth {
	t := s.truthOf(s.location, s.harmed)
	s.checkReaders(s.location, t, ofJob)
	if s.second != "" {
		reports := s.ask(listed, "copy", s.location, s.second)
		s.hold(s.truthOf(s.second, nil), reports...)
	}
	return t
}

// checkReaders asks those who list before verify. If the damage was hidden, it asks them again: verify has read it.
func (s *site) checkReaders(location string, t truth, earlier []report) {
	list := func() []report { return append(s.ask(listed, "backups", "--archive", location), s.askHealth(location)) }
	s.hold(t, slices.Concat(earlier, list(), s.askVerify(location))...)
	if t.hidden {
		s.hidden, t.hidden = false, false
		s.hold(t, list()...)
	}
}

func (s *site) hold(t truth, reports ...report) {
	s.t.Helper()
	if faults := t.faults(reports...); len(faults) > 0 {
		s.t.Fatalf("%s; the store has\n%s", strings.Join(faults, "; "), strings.Join(filesIn(s.share, s.second), "\n"))
	}
}

// advice returns the flag that some output recommends, with its value.
func (s *site) advice(out, pattern string) []string {
	s.t.Helper()
	found := regexp.MustCompile(pattern).FindString(strings.Join(strings.Fields(out), " "))
	if found == "" {
		s.t.Fatalf("rule 6: the advice lacks %s", pattern)
	}
	return strings.Fields(found)
}

// pruneAsAdvised runs prune with the flag that backups recommends, or verify if backups refers to that. There is no advice if
// the rules have deleted all that was damaged.
func (s *site) pruneAsAdvised(pattern string) {
	out, code := s.run("backups", "--archive", s.location)
	if code == 0 {
		return
	}
	if strings.Contains(out, "kubectl etcd verify") {
		more, _ := s.run("verify", "--archive", s.location)
		out += more
	}
	if _, code := s.run(append([]string{"prune", "--archive", s.location, "--yes"}, s.advice(out, pattern)...)...); code != 0 {
		s.t.Fatalf("rule 6: the advice has the exit code %d", code)
	}
}
