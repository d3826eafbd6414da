package top

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func memberOf(t *testing.T, s *etcdtest.Server) Member {
	t.Helper()
	client := must(etcd.Open(etcd.Endpoint{Name: "a", URL: "http://" + s.Etcd.Clients[0].Addr().String()}, etcd.Options{}))(t)
	t.Cleanup(func() { client.Close() })
	s.Etcd.Server.Backend().ForceCommit()
	return Member{Keys: client, Status: must(client.Status(t.Context()))(t), Timeout: time.Minute, Progress: func(int64) {}}
}

func fileReport(t *testing.T, path string, o Options) *Report {
	t.Helper()
	file := must(os.Open(path))(t)
	defer file.Close()
	return must(File(t.Context(), must(snapshot.OpenDatabase(t.Context(), file, must(file.Stat())(t).Size()))(t), o))(t)
}

func compact(t *testing.T, s *etcdtest.Server) int64 {
	t.Helper()
	s.Put(t, "compact_rev_key", "1")
	revision := s.Revision(t)
	must(s.Client.Compact(t.Context(), revision, clientv3.WithCompactPhysical()))(t)
	return revision
}

// countWithBolt counts each key: its live data by asking etcd, and all its records with bbolt.
func countWithBolt(t *testing.T, s *etcdtest.Server, path string, compacted int64) (keys map[string]*Count, free int64) {
	t.Helper()
	db := must(bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true, PreLoadFreelist: true}))(t)
	defer db.Close()
	keys = map[string]*Count{}
	err := db.View(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte("key")).ForEach(func(name, value []byte) error {
			var kv mvccpb.KeyValue
			if err := proto.Unmarshal(value, &kv); err != nil {
				return err
			}
			if keys[string(kv.Key)] == nil {
				keys[string(kv.Key)] = &Count{}
			}
			keys[string(kv.Key)].HistoryBytes += int64(len(kv.Key) + len(kv.Value))
			if int64(binary.BigEndian.Uint64(name)) > compacted {
				keys[string(kv.Key)].Writes++
			}
			return nil
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, kv := range s.Get(t, "", clientv3.WithPrefix()).Kvs {
		c, size := keys[string(kv.Key)], int64(len(kv.Key)+len(kv.Value))
		c.Objects, c.Bytes, c.HistoryBytes = 1, size, c.HistoryBytes-size
	}
	return keys, int64(db.Stats().FreePageN * os.Getpagesize())
}

func sum(keys map[string]*Count, prefixes ...string) (total Count) {
	for key, c := range keys {
		if slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(key, p) }) {
			total = Count{Objects: total.Objects + c.Objects, Bytes: total.Bytes + c.Bytes, HistoryBytes: total.HistoryBytes + c.HistoryBytes, Writes: total.Writes + c.Writes}
		}
	}
	return total
}

func rowsOf(r *Report) map[string]Count {
	rows := map[string]Count{}
	for _, row := range r.Rows {
		rows[row.String()] = row.Count
	}
	return rows
}

func TestTotalsEqualAnIndependentCount(t *testing.T) {
	t.Parallel()
	for _, compacting := range []bool{false, true} {
		t.Run(fmt.Sprint("compacted=", compacting), func(t *testing.T) {
			t.Parallel()
			s, compacted := etcdtest.StartServer(t), int64(0)
			for round := range 2 {
				s.Work(t, "/registry/pods/shop/web-", 700-100*round)
				s.Work(t, "/registry/minions/node-", 40+30*round)
				s.Work(t, "/registry/example.com/widgets/shop/w-", 60)
				s.Work(t, "/app/jobs/", 50)
				s.Put(t, "\xff\xfe/binary", strings.Repeat("b", 40_000+round))
				if compacting && round == 0 {
					compacted = compact(t, s)
				}
			}
			m, path := memberOf(t, s), s.Save(t)
			keys, free := countWithBolt(t, s, path, compacted)
			// etcd commits once more when a snapshot begins, so the file may have more pages than the status said.
			sizes := map[string]int64{"live": m.Status.DBSize, "file": must(os.Stat(path))(t).Size() - sha256.Size}
			foreign := map[string]Count{"/app/jobs/*": sum(keys, "/app/"), `"\xff\xfe/*"`: sum(keys, "\xff")}
			if compacting {
				foreign["(no prefix)"] = sum(keys, "compact_rev_key")
			}
			want := map[By]map[string]Count{
				ByResource:  {"pods": sum(keys, "/registry/pods/"), "nodes": sum(keys, "/registry/minions/"), "widgets.example.com": sum(keys, "/registry/example.com/")},
				ByNamespace: {"shop": sum(keys, "/registry/pods/", "/registry/example.com/"), "": sum(keys, "/registry/minions/")},
				ByClient:    {"": sum(keys, "")},
			}
			maps.Copy(want[ByResource], foreign)
			maps.Copy(want[ByNamespace], foreign)
			for name, read := range map[string]func(Options) *Report{
				"live": func(o Options) *Report { return must(Live(t.Context(), m, o))(t) },
				"file": func(o Options) *Report { return fileReport(t, path, o) },
			} {
				for by, rows := range want {
					r := read(Options{By: by})
					if diff := cmp.Diff(rows, rowsOf(r)); diff != "" || r.Total != sum(keys, "") || r.Rest != (Count{}) {
						t.Errorf("%s by %s: total %+v, want %+v; rest %+v\n%s", name, by, r.Total, sum(keys, ""), r.Rest, diff)
					}
				}
				r := read(Options{By: ByObject, Limit: 7})
				largest := slices.SortedFunc(maps.Values(keys), func(a, b *Count) int { return int(b.Stored() - a.Stored()) })
				for i, row := range r.Rows {
					if row.Stored() != largest[i].Stored() {
						t.Errorf("%s: object %d is %+v, want %+v", name, i, row, largest[i])
					}
				}
				if len(r.Rows) != 7 || r.Rows[0].Key != `"\xff\xfe/binary"` || r.Rows[0].Count != *keys["\xff\xfe/binary"] {
					t.Errorf("%s: the largest objects are %+v", name, r.Rows)
				}
				d := r.Database
				if d.Live+d.History+d.Free+d.Other != d.Size || d.Live != r.Total.Bytes || d.Size != sizes[name] || name == "file" && d.Free != free {
					t.Errorf("%s: %+v, want a size of %d with %d free", name, d, sizes[name], free)
				}
			}
		})
	}
}

// spy shows a test the requests for pages.
type spy struct {
	etcd.Keys
	before func()
	after  func(etcd.Batch, error)
}

func (s spy) Get(ctx context.Context, r etcd.Range) (etcd.Batch, error) {
	s.before()
	p, err := s.Keys.Get(ctx, r)
	s.after(p, err)
	return p, err
}

func putAll(t *testing.T, s *etcdtest.Server, keys []string, value string) {
	t.Helper()
	for chunk := range slices.Chunk(keys, 128) {
		var puts []clientv3.Op
		for _, key := range chunk {
			puts = append(puts, clientv3.OpPut(key, value))
		}
		must(s.Txn(t.Context()).Then(puts...).Commit())(t)
	}
}

func numbered(format string, n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf(format, i))
	}
	return keys
}

func TestLiveDataIsThatOfOneRevision(t *testing.T) {
	t.Parallel()
	s := etcdtest.StartServer(t)
	putAll(t, s, numbered("/a/%03d", 500), "old")
	compact(t, s)
	putAll(t, s, numbered("/a/%03d", 600)[400:], "newer")
	s.Delete(t, "/a/300")
	m, pages := memberOf(t, s), 0
	want := must(Live(t.Context(), m, Options{By: ByResource}))(t).Total
	m.Keys = spy{m.Keys, func() {
		s.Put(t, fmt.Sprint("/b/", pages), "later")
		pages++
		if pages == 2 {
			must(s.Client.Compact(t.Context(), m.Status.Revision))(t)
		}
	}, func(etcd.Batch, error) {}}
	if got := must(Live(t.Context(), m, Options{By: ByResource}))(t).Total; got.Objects != 600 || got.Bytes != want.Bytes || pages < 3 {
		t.Errorf("with writes and a compaction between %d pages: %+v, want %+v", pages, got, want)
	}
}

func TestPagesAreSmall(t *testing.T) {
	t.Parallel()
	const small, large = 20_000, 40
	s := etcdtest.StartServer(t)
	putAll(t, s, numbered("/registry/events/shop/e.%05d", small), "")
	for _, key := range numbered("/registry/secrets/shop/%02d", large) {
		s.Put(t, key, strings.Repeat("s", 1<<20))
	}
	compact(t, s)
	m := memberOf(t, s)
	var counted, most int64
	m.Keys = spy{m.Keys, func() {}, func(p etcd.Batch, _ error) {
		bytes := int64(0)
		for _, r := range p.Records {
			bytes += int64(len(r.Value))
		}
		counted, most = counted+p.Count, max(most, bytes)
	}}
	r := must(Live(t.Context(), m, Options{By: ByResource}))(t)
	if r.Total.Objects != small+large+1 || most > etcd.Budget || counted > 20*small {
		t.Errorf("%d keys; the largest page had %d bytes; the member counted %d keys", r.Total.Objects, most, counted)
	}
}

func TestWhatIsWrittenMeanwhileEndsTheReadOfTheHistory(t *testing.T) {
	t.Parallel()
	s := etcdtest.StartServer(t)
	for i := range 300 {
		s.Put(t, fmt.Sprint("/registry/configmaps/shop/", i), "small")
	}
	m := memberOf(t, s)
	m.Status.DBSizeInUse = 2 * etcd.Budget
	for range etcd.Budget >> 20 {
		s.Put(t, "/registry/configmaps/shop/busy", strings.Repeat("s", 1<<20))
	}
	if w := must(Live(t.Context(), m, Options{By: ByResource}))(t).Window; w.Unread == 0 {
		t.Errorf("all of the history was read: %+v", w)
	}
}

func TestLongHistoryIsReadInPart(t *testing.T) {
	t.Parallel()
	s := etcdtest.StartServer(t)
	putAll(t, s, numbered("/registry/pods/shop/%d", 50), "pod")
	for range 200 {
		s.Put(t, "/registry/configmaps/shop/state", strings.Repeat("s", 512<<10))
	}
	r := must(Live(t.Context(), memberOf(t, s), Options{By: ByResource}))(t)
	if w := r.Window; w.Unread == 0 || w.Unread+w.To-w.From != 201 || r.Total.Writes != w.To-w.From || r.Total.HistoryBytes > 2*historyBytes || r.Total.Objects != 51 {
		t.Errorf("%+v, %+v", w, r.Total)
	}
	// The estimate for 100 MiB rests on etcd's size in use, which is not exact.
	if f := r.Findings[0]; f.Cause != Loop || f.Name != "state" || !strings.Contains(f.Summary, "takes about") || f.bytes < 80<<20 || f.bytes > 110<<20 {
		t.Errorf("%s, with %+v and %+v", f.Summary, r.Window, r.Database)
	}
}

func TestManyFoldersShareARow(t *testing.T) {
	needs.Time(t, "its input is large")
	c := newCounter(Options{By: ByResource}, 1)
	for _, key := range numbered("/%d/state", maxGroups+100) {
		c.older(snapshot.Record{Key: []byte(key)})
	}
	r := c.report(Window{}, c.database(0, 0))
	if len(r.Rows) != maxGroups+1 || r.Rows[0].Group != overflow || r.Rows[0].Objects != 100 || r.Rest != (Count{}) || len(c.folders.byPath) > maxGroups {
		t.Errorf("%d rows, the first is %+v", len(r.Rows), r.Rows[0])
	}
}

func TestFindings(t *testing.T) {
	type keys struct {
		format             string
		n, size, rewritten int
	}
	for _, test := range []struct {
		name         string
		keys         []keys
		free, unread int64
		want         string
	}{
		{"Helm", []keys{{"/registry/secrets/shop/sh.helm.release.v1.web.v%d", 50, 9000, 0}}, 0, 0, "50 objects, mostly in namespace shop, mostly Helm's releases | keep fewer old releases"},
		{"other Secrets", []keys{{"/registry/secrets/team-%d/tls", 50, 9000, 0}}, 0, 0, "50 objects | delete those"},
		{"reports", []keys{{"/registry/wgpolicyk8s.io/policyreports/shop/%d", 50, 9000, 0}}, 0, 0, "fewer reports"},
		{"no Kubernetes", []keys{{"/jobs/%d/state", 50, 9000, 0}, {"/locks/a%d", 5, 10, 0}}, 0, 0, "the keys /jobs/* take 440.1 KiB, 100% of the database: 50 keys |"},
		{"many are rewritten", []keys{{"/registry/pods/shop/%d", 50, 9000, 20}}, 0, 0, "mostly history of 1000 writes"},
		{"free pages", []keys{{"/registry/pods/shop/%d", 50, 9000, 0}}, 9 << 20, 0, "free pages take 9 MiB, 95% of the database | kubectl etcd defrag\n"},
		{"a loop that has stopped", []keys{{"/registry/pods/shop/%d", 50, 100, 1}}, 0, 9 << 20, "older history takes about 9 MiB"},
		{"a small loop", []keys{{"/registry/pods/shop/%d", 500, 9000, 0}, {"/registry/configmaps/shop/c%d", 1, 10, 200}}, 0, 0, "--by object\nconfigmaps shop/c0 is rewritten in a loop, 200 times"},
	} {
		c, window := newCounter(Options{By: ByResource}, 1), Window{From: 1, To: 1, Unread: min(test.unread, 1)}
		for _, k := range test.keys {
			for _, key := range numbered(k.format, k.n) {
				record := snapshot.Record{Key: []byte(key), Value: make([]byte, k.size)}
				for range k.rewritten {
					window.To++
					record.Revision = window.To
					c.change(record)
				}
				c.older(record)
			}
		}
		inUse, said := c.total.Stored()+test.unread, ""
		for _, f := range c.report(window, c.database(inUse+test.free, inUse)).Findings {
			said += f.Summary + " | " + f.Remedy.String() + "\n"
		}
		if !strings.Contains(said, test.want) || strings.Count(said, "\n") != 1+strings.Count(strings.TrimSpace(test.want), "\n") {
			t.Errorf("%s: want %q in\n%s", test.name, test.want, said)
		}
	}
}

func TestRemedyOfAFullEtcd(t *testing.T) {
	for quota, want := range map[int64]string{1 << 20: "first raise the quota; then delete", 4 << 20: "first free space: kubectl etcd defrag --compact; then delete"} {
		c := newCounter(Options{By: ByObject}, 1)
		c.raiseQuota = command.Textf("raise the quota")
		c.older(snapshot.Record{Key: []byte("/registry/secrets/shop/a"), Value: make([]byte, 1<<20)})
		d := c.database(0, 0)
		d.Quota, d.Full = quota, true
		if got := c.report(Window{}, d).Findings[0].Remedy.String(); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// silent is a member that doesn't send its history, or its keys either.
type silent struct {
	etcd.Keys
	keys bool
}

func (silent) CompactRevision(context.Context) (int64, error) { return 0, nil }

func (silent) AllChanges(ctx context.Context, _, _ int64, _ func(etcd.Event)) error {
	<-ctx.Done()
	return ctx.Err()
}

func (s silent) Get(ctx context.Context, _ etcd.Range) (etcd.Batch, error) {
	if s.keys {
		return etcd.Batch{Records: []etcd.Record{{Key: "/registry/pods/shop/a"}}}, nil
	}
	<-ctx.Done()
	return etcd.Batch{}, ctx.Err()
}

func TestSlowMember(t *testing.T) {
	m := Member{Keys: silent{new(etcd.Client), true}, Status: etcd.Status{Revision: 9}, Timeout: time.Millisecond, Progress: func(int64) {}}
	if r := must(Live(t.Context(), m, Options{By: ByResource}))(t); r.Total.Objects != 1 || r.Window.Unread != 8 {
		t.Errorf("without its history: %+v", r)
	}
	m.Keys = silent{Keys: new(etcd.Client)}
	if _, err := Live(t.Context(), m, Options{By: ByResource}); !errors.Is(err, ErrSlow) {
		t.Errorf("without its keys: %v", err)
	}
}
