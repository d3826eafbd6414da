//go:build linux && drills

package backups

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"
	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
)

const exitDamaged, exitStopped = 5, 130

var (
	snapshotName = regexp.MustCompile(`etcd-\S+-r(\d+)\.db(?:\.age)?`)
	fullBackup   = regexp.MustCompile(`/(?:base-[^/]*\.info|` + snapshotName.String() + `)$`)
)

// count returns the rounds with what is left of each. The backups that are not known yet make one more round.
func (s *site) count(at time.Time) (rounds []round, added []string) {
	for _, r := range s.rounds {
		rounds = append(rounds, round{at: r.at, had: r.left})
	}
	for _, path := range filesIn(s.share) {
		if i, known := s.known[path]; known {
			rounds[i].left++
		} else if fullBackup.MatchString(path) && !s.uncounted[path] {
			added = append(added, path)
		}
	}
	if len(added) > 0 {
		rounds = append(rounds, round{at, len(added), len(added)})
	}
	return rounds, added
}

// checkStore checks rule 1 after a round. done means that its jobs have succeeded.
func (s *site) checkStore(at time.Time, done bool) {
	rounds, added := s.count(at)
	for _, path := range added {
		s.known[path] = len(s.rounds)
	}
	s.rounds = rounds
	faults := s.lost(rounds)
	if done && len(added) == 0 {
		faults = append(faults, "there is no new backup")
	} else if done {
		faults = append(faults, s.surplus(rounds)...)
	}
	for _, path := range filesIn(s.point) {
		faults = append(faults, path+" is on the local disk")
	}
	if len(faults) > 0 {
		s.t.Fatalf("rule 1: %s; the store has\n%s", strings.Join(faults, "; "), strings.Join(filesIn(s.share), "\n"))
	}
}

// offer is a state that the program lists.
type offer struct {
	revision int64
	args     []string // for restore
}

// listed returns each snapshot file; or an archive's newest state, and two revisions of each of its ranges.
func (s *site) listed() (offers []offer) {
	if !s.archive {
		out, _ := s.start(0, "restore").end()
		table, _, _ := strings.Cut(out, "\n\n")
		for _, name := range snapshotName.FindAllStringSubmatch(table, -1) {
			revision, _ := strconv.ParseInt(name[1], 10, 64)
			offers = append(offers, offer{revision, name[:1]})
		}
		return offers
	}
	var list struct {
		Items []struct {
			ID         string
			Damaged    []string
			Restorable []struct{ First, Last int64 }
		}
	}
	out, _ := s.start(0, "backups", "--archive", s.location, "-o", "json").end()
	must(s.t, json.Unmarshal([]byte(out[max(strings.Index(out, "{"), 0):]), &list))
	if len(list.Items) == 0 { // a failure prints an Error
		s.t.Fatal("rule 2: the archive is not listed")
	}
	for _, timeline := range list.Items {
		if len(timeline.Damaged) > 0 {
			s.t.Fatal("rule 3: the list shows damage, and there is none")
		}
		for _, span := range timeline.Restorable {
			for _, revision := range slices.Compact([]int64{span.First, span.First + s.dice.Int64N(span.Last-span.First+1)}) {
				offers = append(offers, offer{revision, []string{"--archive", s.location, "--timeline", timeline.ID, "--to-revision", fmt.Sprint(revision)}})
			}
		}
	}
	return append(offers, offer{s.revision, []string{"--archive", s.location, "--latest"}})
}

// checkListed checks rule 2.
func (s *site) checkListed() {
	offers := s.listed()
	if len(offers) == 0 || offers[len(offers)-1].revision != s.revision {
		s.t.Fatal("rule 2: the newest backup is not listed")
	}
	for _, o := range offers {
		if !s.restores(o) {
			s.t.Fatalf("rule 2: revision %d is listed, and can't be restored", o.revision)
		}
	}
	s.checkIntact()
}

// restores reports whether a restore succeeds. If so, the data must be right.
func (s *site) restores(o offer) bool {
	state, done := s.restore(0, s.keys[0], o.args...)
	if done && !maps.Equal(state, s.states[o.revision]) {
		s.t.Fatalf("rule 2: revision %d is restored as\n%v, and was\n%v", o.revision, state, s.states[o.revision])
	}
	return done
}

// restore runs restore, and reads etcd's keys from the database that it has made.
func (s *site) restore(offset time.Duration, k key, args ...string) (state map[string]string, done bool) {
	dir := filepath.Join(s.t.TempDir(), "restored")
	defer os.RemoveAll(dir) //nolint:errcheck // it is a temporary folder
	_, code := s.start(offset, append([]string{"restore", "--out-dir", dir, "--identity", k.file}, args...)...).end()
	if code != 0 {
		return nil, false
	}
	databases, err := filepath.Glob(filepath.Join(dir, "*/member/snap/db"))
	must(s.t, err)
	db, err := bbolt.Open(databases[0], 0, &bbolt.Options{ReadOnly: true})
	must(s.t, err)
	defer db.Close()
	state = map[string]string{}
	must(s.t, db.View(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte("key")).ForEach(func(_, record []byte) error {
			var kv mvccpb.KeyValue
			err := proto.Unmarshal(record, &kv)
			state[string(kv.Key)] = string(kv.Value)
			return err
		})
	}))
	maps.DeleteFunc(state, func(_, value string) bool { return value == "" }) // tombstones
	return state, true
}

// newest returns the files with the data of the last round's full backups.
func (s *site) newest() []string {
	return slices.DeleteFunc(filesIn(s.share), func(path string) bool {
		if name, _, isBase := strings.Cut(path, ".db.zst"); isBase {
			return s.known[name+".info"] != len(s.rounds)-1
		}
		return s.archive || s.known[path] != len(s.rounds)-1
	})
}

// verify runs verify for the archive, or for the newest file.
func (s *site) verify() (string, int) {
	what := []string{"--archive", s.location, "--late-after", "never"} // the drill's days are not the machine's
	if !s.archive {
		what = s.newest()[:1]
	}
	return s.start(0, append([]string{"verify", "--identity", s.keys[0].file, "--deep", "--scratch-dir", s.home}, what...)...).end()
}

// checkIntact checks rule 3 before any harm.
func (s *site) checkIntact() {
	if out, code := s.verify(); code != 0 || strings.Contains(out, "damaged") {
		s.t.Fatalf("rule 3: verify fails with the exit code %d or speaks of damage, and there is none", code)
	}
}

// checkHarm damages the newest backups, and checks rule 3. With --follow, an older one and the changes may replace them.
func (s *site) checkHarm() {
	offers := s.listed()
	for _, path := range s.newest() {
		must(s.t, os.WriteFile(path, s.apply(s.harm, s.read(path)), 0o600))
	}
	if _, code := s.verify(); code == 0 || code != exitDamaged && s.harm != emptied {
		s.t.Fatalf("rule 3: a backup is %s, and verify has the exit code %d", s.harm, code)
	}
	if s.restores(offers[len(offers)-1]) && s.job != follow {
		s.t.Fatal("rule 3: a damaged backup is restored")
	}
}

// apply returns a file's content after some harm.
func (s *site) apply(h harm, content []byte) []byte {
	switch at := len(content)/4 + s.dice.IntN(len(content)/2); h {
	case changed, rotten:
		content[at]++
	case cutOff:
		return content[:at]
	case emptied:
		return nil
	}
	return content
}

// checkSecrecy checks rule 4 for every file, also those of killed jobs, and for all that was printed. That the search finds the
// secret with the key shows that it works.
func (s *site) checkSecrecy() {
	found := false
	for _, path := range filesIn(s.share, s.point, s.home, s.cache) {
		content, err := os.ReadFile(path)
		must(s.t, err)
		if (s.encrypted || !strings.HasPrefix(path, s.share)) && s.reveals(content) {
			s.t.Fatalf("rule 4: %s can be read without the key", path)
		}
		if found {
			continue
		}
		if plain, err := age.Decrypt(bytes.NewReader(content), s.keys[0]); err == nil {
			content, _ = io.ReadAll(plain) // it may be incomplete
		}
		found = s.reveals(content)
	}
	if !found {
		s.t.Fatal("rule 4: age and the key open no backup")
	}
}

// reveals reports whether the secret is in content, or in a part of it that is compressed.
func (s *site) reveals(content []byte) bool {
	magic := []byte("\x28\xb5\x2f\xfd")
	for _, frame := range bytes.Split(content, magic)[1:] {
		r, err := zstd.NewReader(bytes.NewReader(slices.Concat(magic, frame)), zstd.WithDecoderConcurrency(1))
		must(s.t, err)
		plain, _ := io.ReadAll(r) // other bytes may follow
		r.Close()
		content = slices.Concat(content, plain)
	}
	return bytes.Contains(content, []byte(secret))
}
