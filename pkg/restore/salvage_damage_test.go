package restore

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// disk is a data directory in memory. Its database has revision 41, and its log goes on to 101.
type disk struct {
	database, log []byte
	logName       string
	next          []byte // a second file of the log, which begins with entry 200
}

func crashedDisk(t testing.TB) disk {
	t.Helper()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	member := cluster.Members[0]
	fill := func(from, to int) {
		client := cluster.Open(0).Raw()
		for i := from; i < to; i++ {
			etcdtest.Put(t, client, fmt.Sprintf("key%03d", i), strings.Repeat("v", 400))
		}
		member.Stop()
	}
	fill(0, 40)
	database, err := os.ReadFile(filepath.Join(member.Dir, "member", "snap", "db"))
	member.Start()
	fill(40, 100)
	const logName = "0000000000000000-0000000000000000.wal"
	log, failed := os.ReadFile(filepath.Join(member.Dir, "member", "wal", logName))
	if err := errors.Join(err, failed); err != nil {
		t.Fatal(err)
	}
	return disk{database, log[:128<<10], logName, nil} // the rest is zeros too
}

// salvage writes a copy of the disk with damage, and salvages it. The log is in a folder of its own.
func (d disk) salvage(t *testing.T, damage func(*disk)) (*Salvaged, error) {
	t.Helper()
	d.database, d.log = bytes.Clone(d.database), bytes.Clone(d.log)
	damage(&d)
	dir, logDir, out := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "out.db")
	snap := filepath.Join(dir, "member", "snap")
	if err := errors.Join(os.MkdirAll(snap, 0o700), os.WriteFile(filepath.Join(snap, "db"), d.database, 0o600),
		os.WriteFile(filepath.Join(logDir, d.logName), d.log, 0o600)); err != nil {
		t.Fatal(err)
	}
	if d.next != nil {
		if err := os.WriteFile(filepath.Join(logDir, "0000000000000001-00000000000000c8.wal"), d.next, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s, err := SalvageWithLog(t.Context(), dir, logDir, 0, out)
	if _, absent := os.Stat(out); (absent != nil) != (err != nil) {
		t.Errorf("the error is %v, and that of its file %v", err, absent)
	}
	return s, err
}

func TestSalvageOfADamagedDisk(t *testing.T) {
	t.Parallel()
	d := crashedDisk(t)
	at := bytes.Index(d.log, []byte("key070"))
	end := len(bytes.TrimRight(d.log, "\x00"))
	for name, test := range map[string]struct {
		damage  func(*disk)
		warning string
		err     error
	}{
		"none":              {damage: func(*disk) {}},
		"a torn last write": {damage: func(d *disk) { copy(d.log[(end+7)/8*8:], "\x00\x08\x00\x00\x00\x00\x00\x00half") }},
		"a hole":            {damage: func(d *disk) { clear(d.log[at/4096*4096:][:4096]) }, warning: "has a hole"},
		"a cut log":         {damage: func(d *disk) { d.log = d.log[:at] }, warning: "is cut off"},
		"a cut first file":  {damage: func(d *disk) { d.log, d.next = d.log[:at], d.log }, warning: "had reached 199"},
		"an old log":        {damage: func(d *disk) { clear(d.log[4096:]) }, warning: "had reached"},
		"a changed log":     {damage: func(d *disk) { d.log[at] = 'K' }, err: ErrNoLog},
		"zeroed pages":      {damage: func(d *disk) { clear(d.database[2*os.Getpagesize():]) }, err: ErrDatabase},
		"a cut database":    {damage: func(d *disk) { d.database = d.database[:3*os.Getpagesize()] }, err: ErrDatabase},
		"an empty database": {damage: func(d *disk) { d.database = nil }, err: ErrDatabase},
	} {
		s, err := d.salvage(t, test.damage)
		if !errors.Is(err, test.err) {
			t.Errorf("%s: %v, want %v", name, err, test.err)
		}
		if err != nil {
			continue
		}
		if lost := s.Revision < 101; lost && !s.Warnings()[0].IsShortfall() {
			t.Errorf("%s: writes are lost, and the exit code would be 0", name)
		}
		warnings := strings.Join(warning.Strings(s.Warnings()), "\n")
		if whole := test.warning == ""; (s.Revision == 101) != whole || (warnings == "") != whole || !strings.Contains(warnings, test.warning) {
			t.Errorf("%s: %+v", name, s)
		}
	}
}

// Whatever is overwritten, there is no panic, and no write is lost without a warning.
func FuzzSalvage(f *testing.F) {
	d, random := crashedDisk(f), rand.New(rand.NewPCG(1, 2)) //nolint:gosec // the same damage in every run
	for i := range 120 {
		f.Add(i%2 == 0, random.Uint32(), uint16(1)<<random.IntN(13), byte(random.IntN(2)*random.IntN(256)))
	}
	f.Fuzz(func(t *testing.T, inLog bool, at uint32, size uint16, with byte) {
		s, err := d.salvage(t, func(d *disk) {
			// Zeros up to the end of a log look like writes that were never made, so its last records stay.
			file := d.log[:bytes.Index(d.log, []byte("key090"))]
			if !inLog {
				file = bytes.TrimRight(d.database, "\x00")
			}
			copy(file[int(at)%len(file):], bytes.Repeat([]byte{with}, int(size)))
		})
		known := errors.Is(err, snapshot.ErrDamaged) || errors.Is(err, snapshot.ErrNotSnapshot) || errors.Is(err, ErrNoLog)
		if err != nil && !known || err == nil && s.Revision < 101 && len(s.Warnings()) == 0 {
			t.Errorf("%+v, %v", s, err)
		}
	})
}

func TestSalvageWarnsOfZerosInAValue(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	etcdtest.Put(t, cluster.Open(0).Raw(), "large", strings.Repeat("v", 5*4096))
	cluster.Members[0].Stop()
	path := filepath.Join(cluster.Members[0].Dir, "member", "snap", "db")
	database, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for block, inside := 0, bytes.Repeat([]byte("v"), 3*4096); block < len(database); block += 4096 {
		if bytes.HasPrefix(database[block:], inside) {
			clear(database[block+4096:][:4096])
		}
	}
	if err := os.WriteFile(path, database, 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := SalvageWithLog(t.Context(), filepath.Join(cluster.Members[0].Dir, "member"), "", 0, filepath.Join(t.TempDir(), "out.db"))
	if err != nil || len(s.Warnings()) != 1 || !strings.Contains(s.Warnings()[0].String(), "1 value, such as large") {
		t.Errorf("%+v, %v", s, err)
	}
}

// A node may have two logs side by side: those of the main etcd and of the one for events.
func TestSalvageWithAnotherClustersLog(t *testing.T) {
	t.Parallel()
	own, other := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}), etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := other.Open(0).Raw()
	for i := range 30 {
		etcdtest.Put(t, client, fmt.Sprint("key", i), "v")
	}
	own.Members[0].Stop()
	other.Members[0].Stop()
	dir, log, out := own.Members[0].Dir, usualLogDir(other.Members[0].Dir), filepath.Join(t.TempDir(), "out.db")
	if s, err := SalvageWithLog(t.Context(), dir, log, 0, out); !errors.Is(err, ErrNoLog) || !strings.Contains(err.Error(), "another cluster") {
		t.Fatalf("in its own folder: %+v, %v", s, err)
	}
	if err := errors.Join(os.RemoveAll(usualLogDir(dir)), os.Rename(log, usualLogDir(dir))); err != nil {
		t.Fatal(err)
	}
	if s, err := SalvageWithLog(t.Context(), dir, "", 0, out); err != nil || !strings.Contains(s.Doubt, "another cluster") {
		t.Errorf("in the data directory: %+v, %v", s, err)
	}
}

// ls doesn't show what a restore that was killed has left in a volume.
func TestHiddenContentOfATargetIsNamed(t *testing.T) {
	t.Parallel()
	volume := t.TempDir()
	if err := os.Mkdir(filepath.Join(volume, ".restore-1"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := checkVacant(volume); !errors.Is(err, ErrExists) || !strings.Contains(err.Error(), ".restore-1") {
		t.Errorf("got %v", err)
	}
}
