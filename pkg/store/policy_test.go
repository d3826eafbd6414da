package store

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"
)

// writer opens the original for other keys. signer may be nil.
func (o *original) writer(signer age.Identity, recipients ...*age.X25519Identity) *Archive {
	var keys Keys
	if signer != nil {
		keys.Signer = signerFrom(signer)
	}
	for _, r := range recipients {
		keys.Recipients = append(keys.Recipients, r.Recipient())
	}
	return need(NewArchive(o.archive.bucket, copiedID, keys))
}

func (o *original) enter(a *Archive, s Settings) error {
	return a.Enter(o.t.Context(), o.line.Identity, s, o.now)
}

func keeping(keep Keep, drop ...RuleName) Settings {
	return Settings{Rules: RulesOf(keep, false), DropRules: drop}
}

// pruneAsWriter enters the record and prunes, as a backup does. It returns the number of bases that are left.
func (o *original) pruneAsWriter(a *Archive, s Settings) (int, Hold) {
	o.t.Helper()
	o.must(o.enter(a, s))
	err := new(RepeatedPruner).Prune(o.t.Context(), a.Own(), s.Rules.Keep, o.now, func(*Pruning) {})
	if held, ok := errors.AsType[*HeldError](err); ok {
		return len(objectsIn(o.dir, "base-*.info")), held.Hold
	}
	o.must(err)
	return len(objectsIn(o.dir, "base-*.info")), ""
}

// edit adds an edition to the record, as someone who has only the keys to the bucket.
func (o *original) edit(change func(*Policy)) {
	o.must(o.writer(nil).changePolicy(o.t.Context(), func(p Policy) (Policy, error) {
		change(&p)
		return p, nil
	}))
}

func idOf(key *age.X25519Identity) KeyID { return need(KeyIDs([]age.Recipient{key.Recipient()}))[0] }

func TestRecordedRulesOutlastTheirWriter(t *testing.T) {
	o := newOriginal(t, 1)
	o.must(o.enter(o.archive, keeping(Keep{Last: 1, Daily: 30})))
	o.addDays(8)
	if left, hold := o.pruneAsWriter(o.archive, keeping(Keep{Last: 1})); left != 8 || hold != "" {
		t.Errorf("a writer without the daily rule has left %d bases: %q", left, hold)
	}
	if left, hold := o.pruneAsWriter(o.archive, keeping(Keep{Last: 1, MaxSize: 1}, KeepMonthly)); left != 8 || hold != SizeLimit {
		t.Errorf("a new size limit, and the end of another rule, have left %d bases", left)
	}
	if left, _ := o.pruneAsWriter(o.archive, keeping(Keep{Last: 2}, KeepDaily)); left != 2 {
		t.Errorf("%d bases are left after the rule was dropped", left)
	}
}

// The first writer may have other rules than the archive has had, or a wrong key. Both show only when it is too late.
func TestBackupsFromBeforeTheRecordStay(t *testing.T) {
	for name, rules := range map[string]Keep{"fewer": {Last: 2}, "as many as there are": {Last: 1, Daily: 4}, "a size": {Last: 2, MaxSize: 1 << 20}} {
		t.Run(name, func(t *testing.T) {
			o := newOriginal(t, 2).addDays(2)
			o.open()
			before := filesIn(o.addDays(2).dir)
			o.must(o.enter(o.archive, keeping(rules)))
			for range 6 {
				o.now = o.now.Add(time.Second)
				if _, hold := o.addDays(1).pruneAsWriter(o.archive, keeping(rules)); hold != "" {
					t.Fatal(hold)
				}
			}
			after, kept := filesIn(o.dir), max(rules.Last, rules.Daily)
			for name := range before {
				if _, stays := after[name]; !stays && !strings.Contains(name, indexFolder) {
					t.Errorf("%s is deleted", name)
				}
			}
			if left := len(objectsIn(o.dir, "base-*.info")); left != 4+kept || !o.survey().IsSound() {
				t.Errorf("%d bases are left, want the 4 old ones and %d, without damage: %v", left, kept, o.survey().FirstDamage())
			}
			if left, _ := o.pruneAsWriter(o.archive, keeping(rules, KeepAll)); left != kept {
				t.Errorf("%d bases are left after the decision", left)
			}
		})
	}
}

func TestTheRecordIsRenewedAndStaysSmall(t *testing.T) {
	o := newOriginal(t, 1)
	for range 20 * 7 {
		o.now = o.now.Add(day)
		o.must(o.enter(o.archive, keeping(Keep{Last: 4})))
	}
	p := need(o.archive.Policy(t.Context()))
	if len(p.editions) != keptPolicies || slices.Max(p.editions) > 20 || o.now.Sub(p.Renewed) > renewal {
		t.Errorf("editions %v, renewed at %s", p.editions, p.Renewed)
	}
}

func TestARecordInColdStorageIsNotReplaced(t *testing.T) {
	o := newOriginal(t, 1)
	var cold atomic.Bool
	bucket, dir := o.storeBehind(func(w http.ResponseWriter, r *http.Request, serve func()) {
		if cold.Load() && r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/policy/") {
			refusal(http.StatusForbidden, "InvalidObjectState")(w, r)
			return
		}
		serve()
	})
	o.archive.bucket, o.dir = bucket, dir
	o.open()
	o.must(o.enter(o.archive, keeping(Keep{Last: 4})))
	o.addDays(4)
	cold.Store(true)
	if left, hold := o.pruneAsWriter(o.archive, keeping(Keep{Last: 1})); left != 4 || hold != RecordCold {
		t.Errorf("%d bases are left: %q", left, hold)
	}
	cold.Store(false)
	if p := need(o.archive.Policy(t.Context())); len(p.editions) != 1 || p.Rules.Last != 4 {
		t.Errorf("%+v", p)
	}
}

func TestWritersWithOtherKeys(t *testing.T) {
	o := newOriginal(t, 1)
	stranger, both, rules := need(age.GenerateX25519Identity()), o.writer(o.old, o.old, o.new), keeping(Keep{Last: 2})
	o.must(o.enter(both, rules))
	o.addDays(5)
	for name, a := range map[string]*Archive{"a wrong key": o.writer(o.old, stranger), "no key": o.writer(o.old), "no signer": o.writer(nil, o.old, o.new)} {
		if err := o.enter(a, rules); !RefusesWriter(err) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for want, a := range map[Hold]*Archive{LacksKey: o.writer(o.old, o.old, stranger), UnknownSigner: o.writer(stranger, o.old, o.new)} {
		if left, hold := o.pruneAsWriter(a, rules); left != 5 || hold != want {
			t.Errorf("%d bases are left: %q, want %q", left, hold, want)
		}
	}
	if p := need(both.Policy(t.Context())); len(p.Recipients) != 2 || len(p.Signers) != 1 {
		t.Errorf("a mistaken writer has changed the record: %+v", p)
	}

	dropping := rules
	dropping.DropKeys = []KeyID{idOf(o.old)}
	if left, hold := o.pruneAsWriter(o.writer(o.old, o.new), dropping); left != 2 || hold != "" {
		t.Errorf("%d bases are left after the key was dropped: %q", left, hold)
	}
	if refusal, _ := errors.AsType[*KeysError](o.enter(both, rules)); refusal == nil || !slices.Equal(refusal.Dropped, dropping.DropKeys) {
		t.Errorf("a writer with the dropped key: %v", refusal)
	}
	o.must(o.enter(both, Settings{AdmitKeys: true}))
}

func TestEditingTheRecordGainsNothing(t *testing.T) {
	for name, change := range map[string]func(*original, *Policy){
		"fewer rules":      func(_ *original, p *Policy) { p.Rules = Rules{Keep: Keep{Last: 1}} },
		"negative rules":   func(_ *original, p *Policy) { p.Rules = Rules{Keep: Keep{Last: -9, Daily: -1}} },
		"a size limit":     func(_ *original, p *Policy) { p.Rules.MaxSize = 1 },
		"another key":      func(o *original, p *Policy) { p.Recipients = []KeyID{idOf(o.new)} },
		"a dropped key":    func(o *original, p *Policy) { p.Dropped = []KeyID{idOf(o.old)} },
		"another signer":   func(o *original, p *Policy) { p.Signers = []string{WriterFingerprint(publicHalf(signerFrom(o.new)))} },
		"another cluster":  func(_ *original, p *Policy) { p.Cluster = Identity{KubeSystemUID: "other"} },
		"no encryption":    func(_ *original, p *Policy) { p.Recipients = nil },
		"a hostile key ID": func(_ *original, p *Policy) { p.Recipients = []KeyID{"\x1b[2J"} },
	} {
		t.Run(name, func(t *testing.T) {
			o := newOriginal(t, 1)
			o.must(o.enter(o.archive, keeping(Keep{Last: 4})))
			o.addDays(4).edit(func(p *Policy) { change(o, p) })
			if left, _ := o.pruneAsWriter(o.archive, keeping(Keep{Last: 1})); left != 4 {
				t.Errorf("%d bases are left", left)
			}
			if p := need(o.archive.Policy(t.Context())); !slices.Equal(p.Recipients, []KeyID{idOf(o.old)}) || len(p.Dropped) > 0 {
				t.Errorf("the record's keys have changed: %+v", p)
			}
		})
	}
}

func TestDeletingTheRecordGainsNothing(t *testing.T) {
	o := newOriginal(t, 1)
	o.must(o.enter(o.archive, keeping(Keep{Last: 4})))
	o.must(os.RemoveAll(filepath.Join(o.addDays(4).dir, "prod/main/records")))
	if left, _ := o.pruneAsWriter(o.archive, keeping(Keep{Last: 1})); left != 4 {
		t.Errorf("%d bases are left", left)
	}
}

func TestDamagedRecordsAreFound(t *testing.T) {
	o := newOriginal(t, 1).addDays(1)
	o.must(o.enter(o.archive, keeping(Keep{Last: 4})))
	o.takeStock("")
	files := objectsIn(o.dir, "*/0*.json")
	if len(files) != 2 {
		t.Fatalf("want a record and an inventory: %v", files)
	}
	for _, path := range files {
		whole := need(os.ReadFile(path))
		for i := 0; i < len(whole); i += 3 {
			flipped := slices.Clone(whole)
			flipped[i] ^= 1
			o.must(os.WriteFile(path, flipped, 0o600))
			s := need(o.archive.Survey(t.Context()))
			same := s.Lost.IsZero() && s.Policy.Rules.Last == 4 && len(s.inventory.Objects) == 2
			if !s.RecordsAreDamaged() && !same {
				t.Fatalf("%s: byte %d is flipped without notice", path, i)
			}
		}
		o.must(os.WriteFile(path, []byte("junk"), 0o600))
		if !need(o.archive.Survey(t.Context())).RecordsAreDamaged() {
			t.Errorf("%s is junk without notice", path)
		}
		o.must(o.enter(o.archive, keeping(Keep{Last: 4})))
		if o.takeStock(""); need(o.archive.Survey(t.Context())).RecordsAreDamaged() {
			t.Errorf("%s is not stored again", path)
		}
	}
}

func TestAWriterInACopyTakesTheRulesOfItsSource(t *testing.T) {
	o := newOriginal(t, 1)
	o.must(o.enter(o.archive, keeping(Keep{Last: 1, Monthly: 12})))
	to := o.addDays(2).folder(t.TempDir())
	o.copy(to, CopyOptions{})
	o.archive.bucket = to
	o.must(o.enter(o.archive, keeping(Keep{Daily: 3})))
	if p := need(o.archive.Policy(t.Context())); p.Rules.Keep != (Keep{Last: 1, Daily: 3, Monthly: 12}) {
		t.Errorf("%+v", p)
	}
}

func TestBackupsThatAreCopiedBackKeepTheirRules(t *testing.T) {
	o := newOriginal(t, 1).addDays(2) // from before the record
	o.must(o.enter(o.archive, keeping(Keep{Last: 1, Daily: 30})))
	o.now = o.now.Add(time.Second)
	second := o.folder(t.TempDir())
	o.addDays(3).copy(second, CopyOptions{})

	o.remove(filepath.Join(o.dir, "prod"))
	first := o.folder(o.dir)
	o.archive.bucket = first
	o.open()
	o.must(o.enter(o.archive, keeping(Keep{Last: 1})))
	o.addDays(1).copy(second, CopyOptions{})
	o.archive.bucket = second
	o.copy(first, CopyOptions{})
	o.archive.bucket = first

	if left, _ := o.addDays(2).pruneAsWriter(o.archive, keeping(Keep{Last: 1})); left != 8 {
		t.Errorf("%d bases are left", left)
	}
	if left, _ := o.pruneAsWriter(o.archive, keeping(Keep{Last: 1}, KeepDaily)); left != 3 {
		t.Errorf("%d bases are left without the daily rule, want the newest and those from before the record", left)
	}
}

func TestASizeLimitOfPruneDecidesNothingElse(t *testing.T) {
	o := newOriginal(t, 1).addDays(3)
	limit := keeping(Keep{MaxSize: 1 << 30}, MaxSize)
	for range 2 { // without a record, and with one
		need(o.archive.RecordRules(t.Context(), limit))
		if left, hold := o.pruneAsWriter(o.archive, keeping(Keep{Last: 1})); left != 3 || hold != "" {
			t.Errorf("%d bases are left: %q", left, hold)
		}
	}
}
