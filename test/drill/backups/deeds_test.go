//go:build linux && drills

package backups

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/server/v3/embed"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

// playDeeds goes on after the story's rounds, with one job at a time. Each deed begins and ends with an archive that is in order.
func (s *site) playDeeds() {
	if !s.archive {
		s.moveToArchive()
	}
	s.settled = true
	for i, d := range s.deeds {
		s.t.Logf("--- %s: %s", s.at.Format(time.DateTime), d)
		map[deed]func(){
			reinstall: s.reinstall, newKeys: s.changeKeys, copied: s.makeCopy, wipe: s.wipe, overwrite: s.overwrite, lifecycle: s.expire,
			drillCluster: func() { s.runDrillCluster(i == len(s.deeds)-1) }, damagedMember: s.damageMember,
		}[d]()
	}
}

// moveToArchive replaces the snapshot files with an archive of some rounds.
func (s *site) moveToArchive() {
	s.remove(filesIn(s.share)...)
	s.job, s.archive, s.rounds = cronArchive, true, nil
	clear(s.known)
	for range 3 {
		s.backUp(s.jobArgs())
		s.checkStore(s.at, true)
	}
}

func (s *site) remove(paths ...string) {
	for _, path := range paths {
		must(s.t, os.RemoveAll(path))
	}
}

// newMachine takes away all that the job has remembered outside the archive.
func (s *site) newMachine() { s.cache = s.t.TempDir() }

// reinstall sets the job up again with a rule that keeps less. The archive's rules apply until a person drops them.
func (s *site) reinstall() {
	s.newMachine()
	s.given = rules{last: 1}
	s.round()
	out, reports := s.backUp(s.onceArgs())
	s.checkStore(s.at, false)
	s.hold(s.truthOf(s.location, nil), reports...)
	if keepsMore := s.rules != s.given; !keepsMore || s.dice.IntN(2) == 0 {
		s.given = s.rules
		return
	}
	s.rules = s.given
	args := append(s.onceArgs(), s.advice(out, `--drop-rule [a-z,-]+`)...)
	if strings.Contains(out, "--drop-rule keep-all") { // the archive has lost its record, and spares the backups from before that
		args = append(args, "--drop-rule", "keep-all")
	}
	_, reports = s.backUp(args)
	s.checkStore(s.at, true)
	s.checkReporters(reports...)
}

// changeKeys replaces the archive's key, and makes both possible mistakes on the way.
func (s *site) changeKeys() {
	old, fresh := s.keys[0], s.newKey()
	s.recipients = []key{fresh}
	_, reports := s.runJob(s.onceArgs())
	s.hold(truth{}, reports...) // whatever it has stored, the archive's key doesn't open it
	s.checkStore(s.at, false)

	s.keys, s.recipients = []key{old, fresh}, []key{old, fresh}
	s.round()

	s.recipients, s.settled = []key{fresh}, false
	out := s.round()

	s.keys, s.formerKeys, s.settled = []key{fresh}, append(s.formerKeys, old), true
	s.round(s.advice(out, `--drop-recipient age1\w+`)...)
	if _, done := s.restore(s.offset, old, "--archive", s.location, "--latest"); done {
		s.t.Fatal("rule 4: a key that was dropped opens the newest backup")
	}
}

// makeCopy makes a second archive, and harms it. From now on, copy is one of the reporters.
func (s *site) makeCopy() {
	s.second = s.t.TempDir()
	run := func() []report { return s.ask(listed, "copy", s.location, s.second) }
	reports := run()
	s.hold(s.truthOf(s.second, nil), reports...)

	path := pick(s.dice, dataIn(s.second)...)
	harmed := map[string][]byte{path: s.read(path)}
	if s.dice.IntN(3) == 0 && isBase(path) { // another writer's segment may have the same changes
		s.remove(path)
	} else {
		s.spoil(path)
	}
	s.settled = false
	s.checkReaders(s.second, s.truthOf(s.second, harmed), nil)

	s.settled, reports = true, run() // it repairs the copy
	clear(s.spoiled)
	t := s.truthOf(s.second, harmed)
	s.checkReaders(s.second, t, reports)

	_, code := s.start(s.offset+9*s.period, "copy", s.location, s.second).end()
	s.backdate(s.offset)
	s.hold(truth{}, report{"the copy of a backup that has stopped", listed, code == 0})
}

var dataName = regexp.MustCompile(`/(base-[^/]*\.db\.zst[^/]*|seg-[^/]*)$`)

func isBase(path string) bool { return strings.Contains(path, ".db.zst") }

// infoOf returns the file that makes the data of a full backup count.
func infoOf(data string) string {
	name, _, _ := strings.Cut(data, ".db.zst")
	return name + ".info"
}

// dataIn returns the files with the data of an archive's full backups and changes. It leaves out what killed jobs have not finished.
func dataIn(folder string) []string {
	all := filesIn(folder)
	return slices.DeleteFunc(slices.Clone(all), func(path string) bool {
		unfinished := strings.HasSuffix(path, ".tmp") || isBase(path) && !slices.Contains(all, infoOf(path))
		return unfinished || !dataName.MatchString(path)
	})
}

func (s *site) read(path string) []byte {
	content, err := os.ReadFile(path)
	must(s.t, err)
	return content
}

// spoil overwrites a file with a shorter one or with one of the same size, or lets it rot: then its time stays too.
func (s *site) spoil(path string) {
	content, stored, how := s.read(path), s.timeOf(path), pick(s.dice, cutOff, changed, rotten)
	s.t.Logf("--- %s is %s", path, how)
	must(s.t, os.WriteFile(path, s.apply(how, content), 0o600))
	s.spoiled[path], s.hidden = true, how == rotten
	if s.hidden {
		must(s.t, os.Chtimes(path, time.Time{}, stored))
	}
}

// ownData is dataIn for the cluster's own archive, without the backups that the rules don't count.
func (s *site) ownData() []string {
	return slices.DeleteFunc(dataIn(s.share), func(path string) bool { return s.uncounted[infoOf(path)] })
}

func (s *site) overwrite() {
	path := pick(s.dice, s.ownData()...)
	s.harmed[path] = s.read(path)
	unrecorded := !isBase(path) && s.followsLastBase(path)
	s.spoil(path)
	s.hidden = s.hidden || unrecorded
	s.mourn()
}

// followsLastBase reports whether a file was stored after the newest full backup. No inventory has its time yet.
func (s *site) followsLastBase(path string) bool {
	return !slices.ContainsFunc(filesIn(s.share), func(other string) bool {
		return fullBackup.MatchString(other) && s.timeOf(other).After(s.timeOf(path))
	})
}

func (s *site) timeOf(path string) time.Time {
	info, err := os.Stat(path)
	must(s.t, err)
	return info.ModTime()
}

func (s *site) wipe() {
	s.lose(filesIn(s.share))
	s.mourn()
}

// expire is a lifecycle rule: it deletes every file that is as old as one of the full backups, or older.
func (s *site) expire() {
	var times []time.Time
	for _, r := range s.rounds {
		if r.left > 0 {
			times = append(times, r.at)
		}
	}
	until := pick(s.dice, times[:max(len(times)-1, 1)]...).Add(time.Hour)
	s.lose(slices.DeleteFunc(filesIn(s.share), func(path string) bool { return s.timeOf(path).After(until) }))
	s.mourn()
}

// lose deletes files of the archive.
func (s *site) lose(paths []string) {
	for _, path := range s.ownData() {
		if slices.Contains(paths, path) {
			s.harmed[path] = s.read(path)
		}
	}
	s.remove(paths...)
}

// mourn follows a loss. It is reported at once, or by the next job, and also from a new machine, until a person accepts it.
func (s *site) mourn() {
	s.settled = false
	s.rounds, _ = s.count(s.at)
	if s.dice.IntN(3) > 0 {
		s.checkReporters()
	}
	for i := range 1 + s.dice.IntN(2) {
		if i > 0 { // after a wipe, only the machine's memory shows the first job that there were backups
			s.newMachine()
		}
		_, reports := s.backUp(s.jobArgs())
		s.checkStore(s.at, false)
		maps.DeleteFunc(s.harmed, func(path string, _ []byte) bool { // the rules may delete a damaged backup, like any other
			_, err := os.Stat(path)
			return s.spoiled[path] && err != nil
		})
		if !s.checkReporters(reports...).restores {
			s.t.Fatal("rule 6: the job after a loss has not stored everything anew")
		}
	}
	for path := range s.harmed { // accepting the loss may delete these, and no others
		s.uncount([]string{infoOf(path)})
	}
	s.rounds, _ = s.count(s.at)
	s.pruneAsAdvised(`--accept-loss`)
	clear(s.harmed)
	s.settled = true
	s.checkStore(s.at, false)
	if s.dice.IntN(2) == 0 {
		s.checkReporters()
	} else {
		s.round()
	}
}

// runDrillCluster restores the cluster on other machines, with its job. In the end it is stopped, or may become the cluster.
func (s *site) runDrillCluster(mayStay bool) {
	drill := s.startRestored()
	write := func() []report {
		etcdtest.Put(s.t, drill.Client, "/registry/configmaps/default/drill", s.at.String())
		endpoints, cache := s.endpoints, s.cache
		s.endpoints, s.offset = drill.Endpoints()[0], s.offset+10*time.Minute
		s.newMachine()
		_, reports := s.runJob(s.onceArgs())
		s.endpoints, s.cache = endpoints, cache
		s.countNothingNew()
		return reports
	}
	write() // until the original's next backup, nothing in the archive tells this from a recovery
	s.round()

	s.settled = false
	s.hold(truth{}, write()...) // its backup is not the cluster's
	s.checkReporters()
	if state, done := s.restore(s.offset, s.keys[0], "--archive", s.location, "--latest"); done && !maps.Equal(state, s.states[s.revision]) {
		s.t.Fatal("rule 2: --latest has chosen the drill cluster")
	}

	s.settled = true
	if mayStay && s.dice.IntN(2) == 0 {
		s.pruneAsAdvised(`--successor \S+`)
		state := maps.Clone(s.states[drill.from])
		state["/registry/configmaps/default/drill"] = s.at.String()
		s.etcd, s.endpoints, s.revision = drill.Client, drill.Endpoints()[0], drill.Revision(s.t)
		s.states[s.revision], s.rounds = state, nil // the original's backups now count for less
		s.uncount(slices.Collect(maps.Keys(s.known)))
		s.checkReporters()
	}
	s.round()
}

// restoredEtcd runs with the data that the cluster had at a revision.
type restoredEtcd struct {
	*etcdtest.Server
	from int64
}

func (s *site) startRestored() restoredEtcd {
	dir := filepath.Join(s.t.TempDir(), "restored")
	_, code := s.run("restore", "--archive", s.location, "--latest", "--identity", s.keys[0].file, "--out-dir", dir,
		"--initial-cluster", embed.DefaultName+"=http://"+etcdtest.FreeAddr(s.t))
	if code != 0 {
		s.t.Fatal("rule 2: the archive can't be restored for a drill")
	}
	return restoredEtcd{etcdtest.StartServers(s.t, etcdtest.Config(filepath.Join(dir, embed.DefaultName)))[0], s.revision}
}

// countNothingNew checks rule 1 after a job whose backup must not take the place of any other.
func (s *site) countNothingNew() {
	_, added := s.count(s.at)
	s.uncount(added)
	s.checkStore(s.at, false)
}

func (s *site) uncount(paths []string) {
	for _, path := range paths {
		delete(s.known, path)
		s.uncounted[path] = true
	}
}

// damageMember changes a value on the disk of one member, which the job must avoid. Then a second member may get another value,
// so that no majority is left.
func (s *site) damageMember() {
	order := s.dice.Perm(3)
	first, second := s.cluster.Members[order[0]], s.cluster.Members[order[1]]
	sound, wrong, worse := fmt.Sprint("sound-", s.revision), fmt.Sprint("wrong-", s.revision), fmt.Sprint("worse-", s.revision)
	s.put("/registry/configmaps/default/canary", fmt.Sprintf(`{"apiVersion":"v1","kind":"ConfigMap","data":{"a":%q}}`, sound))
	s.cluster.Damage(first, sound, wrong)

	s.settled = false
	_, reports := s.backUp(s.jobArgs())
	s.checkStore(s.at, false)
	if !s.checkReporters(reports...).restores {
		s.t.Fatal("rule 2: two members are sound, and the backup is not")
	}

	args, both := append(s.onceArgs(), "--from", first.Addr()), s.dice.IntN(2) == 0
	if both {
		s.cluster.Damage(second, sound, worse)
		args = s.onceArgs()
	}
	_, reports = s.runJob(args)
	s.hold(truth{}, reports...) // no other member confirms what it has read
	s.countNothingNew()
	s.checkReporters()

	s.cluster.Damage(first, wrong, sound)
	if both {
		s.cluster.Damage(second, worse, sound)
	}
	s.settled = true
	s.round()
}
