package store

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	mathrand "math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"filippo.io/age"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

// original is a signed and encrypted archive in a folder, to which a test adds days. Each has a base and perDay segments of
// one revision.
type original struct {
	t        *testing.T
	dir      string
	old, new *age.X25519Identity
	archive  *Archive
	line     Timeline
	perDay   int
	revision segment.Revision
	now      time.Time
	before   segment.Digest
	value    []byte // of each change
	filling  []byte // of each base
}

var copiedID = ArchiveID{"prod", "main"}

func need[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newOriginal(t *testing.T, perDay int) *original {
	t.Helper()
	o := &original{t: t, dir: t.TempDir(), perDay: perDay, revision: 10, now: time.Date(2026, 3, 2, 0, 0, 0, 0, time.UTC), value: []byte("SECRET")}
	o.old, o.new = need(age.GenerateX25519Identity()), need(age.GenerateX25519Identity())
	o.archive = need(NewArchive(o.folder(o.dir), copiedID, Keys{Recipients: []age.Recipient{o.old.Recipient()}, Signer: signerFrom(o.old)}))
	o.open()
	o.putFiles(o.old)
	return o
}

func signerFrom(key age.Identity) ed25519.PrivateKey {
	return Signers([]age.Identity{key}, copiedID)[0]
}

func (o *original) must(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

func (o *original) folder(dir string) *Bucket {
	b := need(OpenBucket(o.t.Context(), dir, true))
	o.t.Cleanup(func() { o.must(b.Close()) })
	return b
}

// open begins a timeline after a gap.
func (o *original) open() {
	identity := NewIdentity(segment.Identity{KubeSystemUID: "uid", Cluster: 1, Members: []segment.ID{1}})
	o.line = Timeline{ID: NewTimelineID(o.now, 1), Opened: o.now, Reason: Gap, Identity: identity, Parent: o.line.ID, After: o.revision}
	o.revision, o.before = o.revision+10, segment.Digest{}
	o.must(o.archive.OpenTimeline(o.t.Context(), o.line))
}

func (o *original) putFiles(key *age.X25519Identity) {
	o.now = o.now.Add(time.Second)
	files := NodeObject{Node: "node0", Time: o.now, Digest: "0123456789abcdef"}
	need(NodeFolder{o.archive}.Put(o.t.Context(), files, []age.Recipient{key.Recipient()}, contentOf([]byte("SECRET ca.key"))))
}

func (o *original) addDays(n int) *original {
	for range n {
		ctx, m := o.t.Context(), Mark{Revision: o.revision, Time: o.now, Writer: 1}
		data := fmt.Appendf(nil, "SECRET base of %d%s", o.revision, o.filling)
		sum := sha256.Sum256(data)
		info := Info{Last: o.revision, Floor: o.revision - 1, Size: int64(len(data)), SHA256: hex.EncodeToString(sum[:]), Identity: o.line.Identity}
		var err error
		info.StoredSize, info.StoredSHA256, err = o.archive.PutBase(ctx, o.line.ID, m, contentOf(data))
		o.must(errors.Join(err, o.archive.CommitBase(ctx, o.line.ID, m, info)))
		o.date(o.archive.baseObject(m, o.archive.Encrypts()))
		o.addSegments(o.perDay)
	}
	return o
}

func (o *original) addSegments(n int) {
	ctx := o.t.Context()
	indexer := o.archive.NewIndexer(o.line.ID, o.line.Identity.Segment())
	for range n {
		o.revision, o.now = o.revision+1, o.now.Add(spared/time.Duration(o.perDay))
		kv := &mvccpb.KeyValue{Key: []byte("key"), Value: o.value, CreateRevision: 1, ModRevision: int64(o.revision), Version: int64(o.revision)}
		change := segment.Change{Revision: o.revision, Lower: o.now, Upper: o.now, Events: []segment.Event{{Record: need(proto.Marshal(kv))}}}
		var body bytes.Buffer
		sealed := need(o.archive.SealBody(&body))
		encoder := segment.NewEncoder(sealed)
		o.must(encoder.Encode(change))
		e := &segment.Envelope{Identity: o.line.Identity.Segment(), Timeline: string(o.line.ID), Writer: 1, Summary: need(encoder.Close()), Before: o.before}
		o.must(sealed.Close())
		e.Body = segment.Body{Size: int64(body.Len()), SHA256: sha256.Sum256(body.Bytes())}
		o.must(o.archive.PutSegment(ctx, o.line.ID, e, &body))
		o.date(sealedName(e.Name().String(), o.archive.Encrypts()))
		part := segment.IndexPart{Writer: 1}
		part.Add(change)
		o.must(indexer.Add(ctx, part))
		o.before = e.Digest()
	}
	idle := Mark{Revision: o.revision, Time: o.now, Writer: 1}
	o.must(errors.Join(indexer.Flush(ctx), o.archive.PutIdle(ctx, o.line.ID, idle)))
	o.date(idle.name("idle"))
}

func (o *original) date(object string) {
	o.must(os.Chtimes(filepath.Join(o.dir, o.archive.key(o.line.ID, object)), o.now, o.now))
}

// reader opens an archive as a command does.
func (o *original) reader(b *Bucket, identities ...age.Identity) *Archive {
	a := need(NewArchive(b, copiedID, Keys{}))
	var known KnownProtection
	for _, key := range identities {
		known.Own = append(known.Own, publicHalf(signerFrom(key)))
	}
	a.keys = need(RequireProtection(Keys{Identities: identities}, need(a.AllBases(o.t.Context())), known))
	return a
}

func (o *original) forNewKey() CopyOptions {
	return CopyOptions{Recipients: []age.Recipient{o.new.Recipient()}}
}

// plan has both private keys.
func (o *original) plan(to *Bucket, options CopyOptions) (*Copy, error) {
	options.Now, options.ScratchDir = o.now, o.t.TempDir()
	return PlanCopy(o.t.Context(), o.reader(o.archive.bucket, o.old, o.new), to, options)
}

func (o *original) copy(to *Bucket, options CopyOptions) CopyReport {
	o.t.Helper()
	c, err := o.plan(to, options)
	o.must(err)
	o.must(c.Run(o.t.Context(), to, func(int64) {}))
	return c.Report
}

func (o *original) prune(a *Archive, keep Keep) {
	o.t.Helper()
	o.must((&RepeatedPruner{Decided: true}).Prune(o.t.Context(), a.Own(), keep, o.now, func(*Pruning) {}))
}

// plainText returns all that an archive has, decrypted, by the objects' names.
func plainText(ctx context.Context, a *Archive) (map[string]string, error) {
	h, err := a.holdings(ctx)
	all, failed := map[string]string{}, []error{err}
	read := func(name string, r io.Reader, err error) {
		if err == nil {
			var text []byte
			text, err = io.ReadAll(r)
			all[name] = string(text)
		}
		failed = append(failed, err)
	}
	for _, c := range h.timelines {
		failed = append(failed, c.Damaged...)
		for _, b := range c.Bases {
			r, err := a.OpenBase(ctx, c.Timeline.ID, b)
			if read(b.name("base"), r, err); err == nil {
				failed = append(failed, r.Close())
			}
		}
		for _, s := range c.Segments {
			text, err := recordsOf(ctx, a, c.Timeline.ID, s)
			read(s.String(), strings.NewReader(text), err)
		}
		for _, x := range h.indexes[c.Timeline.ID] {
			text, err := a.openIndex(ctx, c.Timeline, x)
			read(strings.TrimSuffix(x.name, ageSuffix), bytes.NewReader(text), err)
		}
	}
	for _, files := range h.nodes {
		r, err := NodeFolder{a}.Get(ctx, files)
		read(files.String(), r, err)
	}
	return all, errors.Join(failed...)
}

func recordsOf(ctx context.Context, a *Archive, timeline TimelineID, s Segment) (text string, _ error) {
	r, err := a.OpenSegment(ctx, timeline, s)
	if err != nil {
		return "", err
	}
	defer r.Close()
	for {
		record, err := r.Next()
		if errors.Is(err, io.EOF) {
			return text, nil
		} else if err != nil {
			return "", err
		}
		if change, ok := record.(segment.Change); ok {
			text += string(change.Events[0].Record)
		}
	}
}

// wantAll checks that a key reads in a copy what the old one reads in the original.
func (o *original) wantAll(to *Bucket, key age.Identity) {
	o.t.Helper()
	want := need(plainText(o.t.Context(), o.reader(o.archive.bucket, o.old)))
	if got, err := plainText(o.t.Context(), o.reader(to, key)); err != nil || !maps.Equal(got, want) {
		o.t.Errorf("the copy has %d objects, and the original %d, or they differ: %v", len(got), len(want), err)
	}
}

func filesIn(dir string) map[string]string {
	files := map[string]string{}
	need(0, fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && !strings.HasPrefix(path, "prod/main/records/") { // each archive has its own
			files[path] = string(need(os.ReadFile(filepath.Join(dir, path))))
		}
		return err
	}))
	return files
}

func objectsIn(dir, pattern string) []string {
	return need(filepath.Glob(dir + "/prod/main/*/" + pattern))
}

// inBothWays runs a test for a copy of the bytes, and for one with a new key. key opens the copy.
func inBothWays(t *testing.T, perDay int, test func(t *testing.T, o *original, options CopyOptions, key age.Identity)) {
	t.Parallel()
	t.Run("bytes", func(t *testing.T) {
		o := newOriginal(t, perDay)
		test(t, o, CopyOptions{}, o.old)
	})
	t.Run("new key", func(t *testing.T) {
		o := newOriginal(t, perDay)
		test(t, o, o.forNewKey(), o.new)
	})
}

func TestCopyHasTheSameBytesAndAddsOnlyWhatIsNew(t *testing.T) {
	t.Parallel()
	o, to := newOriginal(t, 3).addDays(2), t.TempDir()
	o.open()
	o.addDays(1)
	c := need(PlanCopy(t.Context(), o.reader(o.archive.bucket), nil, CopyOptions{}))
	o.must(c.Run(t.Context(), o.folder(to), func(int64) {}))
	if got := c.Report.Added; got != c.Report.Missing || got.Bases != 3 || got.Segments != 9 {
		t.Errorf("the first run: %+v", c.Report)
	}
	o.addSegments(2)
	if r := o.copy(o.folder(to), CopyOptions{}); r.Added != (CopyCounts{Segments: 2, Others: 2, Bytes: r.Added.Bytes}) || !r.Until.Equal(o.now) {
		t.Errorf("the second run: %+v", r)
	}
	want := filesIn(o.dir)
	o.must(o.archive.NoteVerified(t.Context(), o.line.ID, Verified{At: o.now}))
	o.must(Notes[int]{o.archive, "1"}.Put(t.Context(), 1, 1))
	if r := o.copy(o.folder(to), CopyOptions{}); r.Missing != (CopyCounts{}) || !maps.Equal(filesIn(to), want) {
		t.Errorf("the third run: %+v, with the files %v", r, slices.Sorted(maps.Keys(filesIn(to))))
	}
}

func TestOnlyTheNewKeyOpensACopyForIt(t *testing.T) {
	t.Parallel()
	o, dir := newOriginal(t, 3).addDays(2), t.TempDir()
	o.value = make([]byte, smallObject+1)
	need(rand.Read(o.value))
	o.addSegments(1)
	before, to := filesIn(o.dir), o.folder(dir)
	r := o.copy(to, o.forNewKey())
	o.wantAll(to, o.new)
	if want := WriterText(publicHalf(signerFrom(o.new))); r.Writer != want || r.OldWriter || !o.reader(to, o.new).Origin().Proven {
		t.Errorf("it is not signed with the new key: %+v", r)
	}
	if opened, _ := plainText(t.Context(), o.reader(to, o.old)); len(opened) > 0 {
		t.Errorf("the old key opens %v", slices.Collect(maps.Keys(opened)))
	}
	for name, content := range filesIn(dir) {
		if strings.Contains(content, "SECRET") || strings.Contains(content, o.new.Recipient().String()) {
			t.Errorf("%s has plain text, or the public key", name)
		}
	}
	if !maps.Equal(filesIn(o.dir), before) {
		t.Error("the source has changed")
	}
	second := o.folder(t.TempDir()) // a copy of that copy
	for range 2 {
		o.must(need(PlanCopy(t.Context(), o.reader(to), second, CopyOptions{})).Run(t.Context(), second, func(int64) {}))
	}
	o.wantAll(second, o.new)
}

// copiesThrough is a part of each store's contract. Its base and one segment are too large for one part or buffer.
func copiesThrough(t *testing.T, bucket *Bucket) {
	o := newOriginal(t, 2)
	o.filling = make([]byte, 9<<20)
	need(rand.Read(o.filling))
	o.addDays(1).value = o.filling[:smallObject+1]
	o.addSegments(1)
	o.copy(bucket, o.forNewKey())
	base := need(o.archive.AllBases(t.Context()))[0]
	o.must(bucket.Delete(t.Context(), o.archive.key(o.line.ID, base.name("base")+infoSuffix))) // as after an interruption
	if r := o.copy(bucket, o.forNewKey()); r.Added != (CopyCounts{Bases: 1, Bytes: base.Info.StoredSize}) {
		t.Errorf("the second run of a copy: %+v", r)
	}
	back := o.folder(t.TempDir())
	o.must(need(PlanCopy(t.Context(), o.reader(bucket), back, CopyOptions{})).Run(t.Context(), back, func(int64) {}))
	o.wantAll(back, o.new)
}

// heapProbe notes the live memory when it has got 32 MiB.
type heapProbe struct{ written, live uint64 }

func (p *heapProbe) Write(b []byte) (int, error) {
	p.written += uint64(len(b))
	if p.written >= 32<<20 && p.live == 0 {
		p.live = memoryInUse().HeapAlloc
	}
	return len(b), nil
}

func memoryInUse() (stats runtime.MemStats) {
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return stats
}

// It is not parallel, because it measures the whole process.
func TestCopyStreamsABaseWithoutMemoryOrDisk(t *testing.T) {
	needs.Time(t, "it copies 64 MiB three times")
	const size, most = 64 << 20, 16 << 20
	o := newOriginal(t, 1)
	o.filling = make([]byte, size)
	need(rand.Read(o.filling))
	o.addDays(1).filling = nil
	for _, options := range []CopyOptions{{}, o.forNewKey()} {
		to := o.folder(t.TempDir())
		options.ScratchDir = needs.Missing(t)
		t.Setenv("TMPDIR", options.ScratchDir)
		c := need(PlanCopy(t.Context(), o.reader(o.archive.bucket, o.old), to, options))
		before := memoryInUse()
		o.must(c.Run(t.Context(), to, func(int64) {}))
		taken := int64(memoryInUse().TotalAlloc - before.TotalAlloc)
		if c.Report.NewKeys { // age allocates for each chunk, so only what stays counts
			var probe heapProbe
			o.must(c.writeData(t.Context(), &probe, o.line.ID, c.lines[0].bases[0]))
			taken = int64(probe.live) - int64(before.HeapAlloc)
		}
		if taken > most || c.Report.Added.Bytes < size {
			t.Errorf("it takes %d bytes of memory for %+v", taken, c.Report)
		}
	}
}

func TestCopyEncryptsAPlainArchive(t *testing.T) {
	t.Parallel()
	o := newOriginal(t, 3)
	o.archive.keys.Recipients = nil
	to := o.addDays(2).folder(t.TempDir())
	o.copy(to, o.forNewKey())
	o.wantAll(to, o.new)
	if r := o.copy(to, o.forNewKey()); r.Missing != (CopyCounts{}) || !o.reader(to).keys.OnlyEncrypted {
		t.Errorf("the second run: %+v", r)
	}
}

func TestCopyStaysSignedWithoutTheNewPrivateKey(t *testing.T) {
	t.Parallel()
	o := newOriginal(t, 2).addDays(1)
	to := o.folder(t.TempDir())
	c := need(PlanCopy(t.Context(), o.reader(o.archive.bucket, o.old), to, o.forNewKey()))
	o.must(c.Run(t.Context(), to, func(int64) {}))
	if r := o.addDays(1).copy(to, o.forNewKey()); !c.Report.OldWriter || r.Writer != c.Report.Writer {
		t.Errorf("the runs: %+v, %+v", c.Report, r)
	}
	o.wantAll(to, o.new)
}

func TestCopyRefusesKeysThatDontFit(t *testing.T) {
	t.Parallel()
	o := newOriginal(t, 2).addDays(1)
	third := CopyOptions{Recipients: []age.Recipient{need(age.GenerateX25519Identity()).Recipient()}}
	signed, forFiles := o.forNewKey(), o.forNewKey()
	signed.Signer, forFiles.NodeRecipients = signerFrom(need(age.GenerateX25519Identity())), third.Recipients
	sameBytes, newKey := o.folder(t.TempDir()), o.folder(t.TempDir())
	o.copy(sameBytes, CopyOptions{})
	o.copy(newKey, o.forNewKey())
	begun := o.folder(t.TempDir()) // it was interrupted after its first object
	c := need(o.plan(begun, o.forNewKey()))
	o.must(c.openTimeline(t.Context(), c.lines[0]))
	stranger := newOriginal(t, 2)
	o.must(os.RemoveAll(stranger.dir + "/prod/main/" + string(stranger.line.ID)))
	stranger.line = Timeline{}
	stranger.open()
	stranger.addDays(1)
	for name, test := range map[string]struct {
		to      *Bucket
		options CopyOptions
		want    copyProblem
	}{
		"new key after bytes": {sameBytes, o.forNewKey(), copyHasOldKeys}, "bytes after new key": {newKey, CopyOptions{}, copyHasNewKeys},
		"third key": {newKey, third, copyHasOtherKeys}, "key for the files": {newKey, forFiles, copyHasOtherKeys},
		"other signer": {newKey, signed, copyHasOtherSigner}, "bytes after a start": {begun, CopyOptions{}, copyHasNewKeys},
		"third key after a start": {begun, third, copyHasOtherKeys}, "signer after a start": {begun, signed, copyHasOtherSigner},
		"bytes to a writer's": {stranger.archive.bucket, CopyOptions{}, copyKeysUnknown},
		"key to a writer's":   {stranger.archive.bucket, o.forNewKey(), copyKeysUnknown},
	} {
		_, err := o.plan(test.to, test.options)
		if keys, ok := errors.AsType[*copyKeysError](err); !ok || keys.Problem != test.want {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := PlanCopy(t.Context(), o.reader(o.archive.bucket, o.new), nil, o.forNewKey()); !errors.Is(err, ErrSealed) {
		t.Errorf("without the old key: %v", err)
	}
	other := Timeline{ID: NewTimelineID(o.now, 2), Identity: Identity{KubeSystemUID: "other"}}
	foreign := o.folder(t.TempDir())
	o.must(need(NewArchive(foreign, copiedID, Keys{})).OpenTimeline(t.Context(), other))
	if _, err := o.plan(foreign, CopyOptions{}); !errors.Is(err, errOtherArchive) {
		t.Errorf("into another cluster's archive: %v", err)
	}
}

func TestCopyKeepsTheNodeFilesKeyApart(t *testing.T) {
	t.Parallel()
	o := newOriginal(t, 2).addDays(1)
	oldFiles, newFiles := need(age.GenerateX25519Identity()), need(age.GenerateX25519Identity())
	o.putFiles(oldFiles)
	to, options := o.folder(t.TempDir()), o.forNewKey()
	if _, err := o.plan(to, options); !errors.Is(err, ErrSealed) {
		t.Errorf("without their old key: %v", err)
	}
	from := o.reader(o.archive.bucket, o.old, oldFiles)
	if _, err := PlanCopy(t.Context(), from, to, options); err == nil || !strings.Contains(err.Error(), string(copyNeedsNodeKeys)) {
		t.Errorf("without their new key: %v", err)
	}
	options.NodeRecipients = []age.Recipient{newFiles.Recipient()}
	o.must(need(PlanCopy(t.Context(), from, to, options)).Run(t.Context(), to, func(int64) {}))
	if opened, _ := plainText(t.Context(), o.reader(to, newFiles)); len(opened) != 2 {
		t.Errorf("their key opens %v", slices.Collect(maps.Keys(opened)))
	}
	if opened, _ := plainText(t.Context(), o.reader(to, o.new)); len(opened) != 4 {
		t.Errorf("the archive's key opens %v", slices.Collect(maps.Keys(opened)))
	}
}

// watchedStore returns a bucket whose requests pass a func, and its folder.
func (o *original) watchedStore(around func(r *http.Request, serve func())) (_ *Bucket, dir string) {
	return o.storeBehind(func(_ http.ResponseWriter, r *http.Request, serve func()) { around(r, serve) })
}

// storeBehind is watchedStore for a func that may answer by itself.
func (o *original) storeBehind(around func(w http.ResponseWriter, r *http.Request, serve func())) (_ *Bucket, dir string) {
	server := s3.StartFake(o.t)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		around(w, r, func() { server.Handler().ServeHTTP(w, r) })
	}))
	o.t.Cleanup(front.Close)
	access := Access{Env: map[string]string{"AWS_ACCESS_KEY_ID": server.AccessKey, "AWS_SECRET_ACCESS_KEY": server.SecretKey}}
	return need(OpenBucketWith(o.t.Context(), front.URL+"/"+server.Bucket, false, access)), filepath.Join(server.Dir, server.Bucket)
}

// unsound returns what verify would call lost in a folder.
func unsound(ctx context.Context, dir string) error {
	b := need(OpenBucket(ctx, dir, false))
	h, err := need(NewArchive(b, copiedID, Keys{})).holdings(ctx)
	for _, c := range h.timelines {
		err = errors.Join(err, errors.Join(c.ListedDamage()...))
	}
	return errors.Join(err, b.Close())
}

// A process may be killed after any write.
func TestCopyIsSoundAfterEachWrite(t *testing.T) {
	inBothWays(t, 8, func(t *testing.T, o *original, options CopyOptions, key age.Identity) {
		var mu sync.Mutex
		var to *Bucket
		var dir string
		writes, stop := 0, func() {}
		to, dir = o.watchedStore(func(r *http.Request, serve func()) {
			if r.Method != http.MethodPut {
				serve()
				return
			}
			time.Sleep(mathrand.N(5 * time.Millisecond)) // so that uploads pass each other
			mu.Lock()
			defer mu.Unlock()
			serve()
			if err := unsound(t.Context(), dir); err != nil {
				t.Errorf("after %s: %v", r.URL.Path, err)
			}
			writes++
			if writes%13 == 0 {
				stop()
			}
		})
		for range 2 { // the first run, and a later one
			o.addDays(3)
			for err := context.Canceled; err != nil; {
				ctx, cancel := context.WithCancel(t.Context())
				mu.Lock()
				stop = cancel
				mu.Unlock()
				if err = need(o.plan(to, options)).Run(ctx, to, func(int64) {}); err != nil && !errors.Is(err, context.Canceled) {
					t.Fatal(err)
				}
			}
			o.wantAll(to, key)
		}
		if bases, infos := objectsIn(dir, "*.zst.age"), objectsIn(dir, "*.info"); len(bases) != 6 || len(infos) != 6 {
			t.Errorf("it has %v and %v", bases, infos)
		}
	})
}

// rclone sends at least three requests for an object: it reads, writes, and asks for the result.
func TestCopySendsThreeRequestsForASegmentAndManyAtOnce(t *testing.T) {
	inBothWays(t, 100, func(t *testing.T, o *original, options CopyOptions, _ age.Identity) {
		const atOnce = 32
		var mu sync.Mutex
		ofSegments, others, uploads, together := 0, 0, 0, make(chan struct{})
		count := func(r *http.Request, serve func()) {
			mu.Lock()
			isSegment := strings.Contains(r.URL.Path, "/seg-")
			if isSegment {
				ofSegments++
			} else {
				others++
			}
			if isSegment && r.Method == http.MethodPut {
				uploads++
				if uploads == atOnce {
					close(together)
				}
			}
			mu.Unlock()
			if isSegment && r.Method == http.MethodPut {
				select {
				case <-together:
				case <-r.Context().Done():
				}
			}
			serve()
		}
		from, dir := o.addDays(2).watchedStore(count)
		o.must(os.CopyFS(dir, os.DirFS(o.dir)))
		to, _ := o.watchedStore(count)
		for _, want := range []int{3 * 200, 0} {
			ofSegments, others = 0, 0
			o.must(need(PlanCopy(t.Context(), o.reader(from, o.old), to, options)).Run(t.Context(), to, func(int64) {}))
			if ofSegments != want || others > 70 {
				t.Errorf("%d requests for segments, want %d, and %d others", ofSegments, want, others)
			}
		}
	})
}

func TestCopyNoticesAStoreThatChangesBytes(t *testing.T) {
	inBothWays(t, 2, func(t *testing.T, o *original, options CopyOptions, key age.Identity) {
		var mu sync.Mutex
		var to *Bucket
		var dir, spoiled string
		to, dir = o.addDays(1).watchedStore(func(r *http.Request, serve func()) {
			mu.Lock()
			defer mu.Unlock()
			if serve(); r.Method == http.MethodPut && spoiled != "" && strings.Contains(r.URL.Path, spoiled) {
				flipLastByte(filepath.Join(filepath.Dir(dir), r.URL.Path))
				spoiled = ""
			}
		})
		for _, object := range []string{"files-", "seg-", "base-", ".info", ".kidx"} {
			mu.Lock()
			spoiled = object
			o.must(os.RemoveAll(dir + "/prod"))
			mu.Unlock()
			if err := need(o.plan(to, options)).Run(t.Context(), to, func(int64) {}); !errors.Is(err, errReadBack) {
				t.Errorf("%s: %v", object, err)
			}
			o.copy(to, options)
			o.wantAll(to, key)
		}
	})
}

func TestCopyReadsBackWhatItHasWrittenWhenItIsInterrupted(t *testing.T) {
	inBothWays(t, 1, func(t *testing.T, o *original, options CopyOptions, key age.Identity) {
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		var to *Bucket
		var dir string
		to, dir = o.addDays(1).watchedStore(func(r *http.Request, serve func()) {
			serve()
			if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "seg-") && ctx.Err() == nil {
				flipLastByte(filepath.Join(filepath.Dir(dir), r.URL.Path))
				interrupt()
			}
		})
		if err := need(o.plan(to, options)).Run(ctx, to, func(int64) {}); err == nil {
			t.Error("the interrupted run has no error")
		}
		o.copy(to, options)
		o.wantAll(to, key)
	})
}

func TestCopyTakesNoInfoOfOtherData(t *testing.T) {
	t.Parallel()
	o, dir := newOriginal(t, 1).addDays(1), t.TempDir()
	to := o.folder(dir)
	slower := need(o.plan(to, o.forNewKey()))
	o.copy(to, o.forNewKey())
	o.must(os.Remove(objectsIn(dir, "base-*.age")[0])) // as if the store let the slower run overwrite it
	o.must(slower.Run(t.Context(), to, func(int64) {}))
	if r := slower.Report; r.Added.Bases > 0 || len(r.LeftOut) != 1 {
		t.Errorf("%+v", r)
	}
}

// Someone with the store's keys deletes the bases, and writes on without the archive's keys.
func TestCopyTakesNoForgeriesFromAReplacedSource(t *testing.T) {
	inBothWays(t, 1, func(t *testing.T, o *original, options CopyOptions, _ age.Identity) {
		dir := t.TempDir()
		to := o.addDays(1).folder(dir)
		o.copy(to, options)
		recipients, thief := o.archive.keys.Recipients, signerFrom(need(age.GenerateX25519Identity()))
		for _, forgery := range []struct {
			keys Keys
			base bool
		}{{Keys{}, false}, {Keys{Recipients: recipients}, false}, {Keys{Recipients: recipients}, true}, {Keys{Recipients: recipients, Signer: thief}, true}} {
			for _, base := range objectsIn(o.dir, "base-*") {
				o.must(os.Remove(base))
			}
			o.archive.keys = forgery.keys
			o.addSegments(1)
			if forgery.base {
				o.addDays(1)
			}
			c, err := o.plan(to, options)
			if err == nil {
				o.must(c.Run(t.Context(), to, func(int64) {}))
			} else if !errors.As(err, new(*copyKeysError)) {
				t.Fatal(err)
			}
			if got := slices.Concat(objectsIn(dir, "seg-*"), objectsIn(dir, "*.info")); len(got) != 2 {
				t.Fatalf("the copy has %v", got)
			}
		}
		named := need(NewArchive(o.archive.bucket, copiedID, Keys{
			Identities: []age.Identity{o.old, o.new}, Trusted: []ed25519.PublicKey{publicHalf(thief)}, OnlyEncrypted: true,
		}))
		if _, err := PlanCopy(t.Context(), named, to, options); err != nil {
			t.Errorf("with a new writer that the user names: %v", err)
		}
	})
}

func TestCopyForNewKeysNeedsTheSourceToStayEncrypted(t *testing.T) {
	t.Parallel()
	o := newOriginal(t, 1)
	o.archive.keys.Signer = nil
	to, options := o.addDays(1).folder(t.TempDir()), o.forNewKey()
	o.copy(to, options)
	o.must(os.Remove(objectsIn(o.dir, "*.info")[0]))
	o.archive.keys.Recipients = nil
	if _, err := o.addDays(1).plan(to, options); err == nil || !strings.Contains(err.Error(), string(copySourceChanged)) {
		t.Errorf("a plain source: %v", err)
	}
	options.Unprotected = true
	if r := o.copy(to, options); r.Added.Bases != 1 {
		t.Errorf("overruled: %+v", r)
	}
}

func TestCopyForNewKeysRefusesNodeFilesWithTheOldOnes(t *testing.T) {
	t.Parallel()
	o, dir := newOriginal(t, 1).addDays(1), t.TempDir()
	o.copy(o.folder(dir), CopyOptions{})
	o.must(os.RemoveAll(dir + "/prod/main/" + string(o.line.ID)))
	if _, err := o.plan(o.folder(dir), o.forNewKey()); err == nil || !strings.Contains(err.Error(), string(copyHasOldKeys)) {
		t.Error(err)
	}
}

// The agents have moved into a copy for new keys, and have pruned all that it began with.
func TestCopyOfACopyOutlivesItsFirstTimeline(t *testing.T) {
	t.Parallel()
	o, dir := newOriginal(t, 1).addDays(1), t.TempDir()
	moved, second, first := o.folder(dir), o.folder(t.TempDir()), o.line.ID
	o.copy(moved, o.forNewKey())
	o.dir, o.archive = dir, need(NewArchive(moved, copiedID, Keys{Recipients: []age.Recipient{o.new.Recipient()}, Signer: signerFrom(o.new)}))
	o.open()
	o.addDays(1).copy(second, CopyOptions{})
	o.must(os.RemoveAll(dir + "/prod/main/" + string(first)))
	if r := o.addDays(1).copy(second, CopyOptions{}); r.Added.Bases != 1 {
		t.Errorf("%+v", r)
	}
}

func TestCopyTakesNoDeletionInTheLastDayForPruning(t *testing.T) {
	t.Parallel()
	o := newOriginal(t, 1).addDays(1)
	to := o.folder(t.TempDir())
	o.now = o.now.Add(time.Minute)
	now := o.now
	c := need(o.addDays(1).plan(to, CopyOptions{}))
	c.options.Now = now.Add(time.Hour) // the second base is an hour old, and the first segment a minute older
	o.must(errors.Join(os.Remove(objectsIn(o.dir, "seg-*")[0]), c.Run(t.Context(), to, func(int64) {})))
	if r := c.Report; r.Vanished > 0 || len(r.LeftOut) != 1 {
		t.Errorf("%+v", r)
	}
}

func flipLastByte(path string) {
	content := need(os.ReadFile(path))
	content[len(content)-1] ^= 1
	need(0, os.WriteFile(path, content, 0o600))
}

func TestCopyCarriesNoDamageOver(t *testing.T) {
	inBothWays(t, 3, func(t *testing.T, o *original, options CopyOptions, key age.Identity) {
		dir := t.TempDir()
		to := o.addDays(2).folder(dir)
		o.copy(to, options)
		held := filesIn(dir)
		segments := objectsIn(o.dir, "seg-*")
		flipLastByte(segments[0])
		o.must(errors.Join(os.Remove(segments[1]), os.Truncate(segments[2], 300), os.Truncate(segments[3], 0), os.Truncate(objectsIn(o.dir, "*.info")[0], 9)))
		r := o.copy(to, options)
		untouched := unsound(t.Context(), dir) == nil && maps.Equal(filesIn(dir), held)
		if len(r.Spared) < 2 || len(r.LeftOut) > 0 || !untouched {
			t.Errorf("after damage to what it has: %+v", r)
		}
		o.addDays(2)
		flipLastByte(objectsIn(o.dir, "seg-*")[5])
		flipLastByte(objectsIn(o.dir, "*.zst.age")[3])
		writer := o.archive.keys
		o.archive.keys.Signer = nil
		o.addSegments(1)
		o.archive.keys = Keys{Signer: writer.Signer}
		o.addSegments(1)
		r = o.copy(to, options)
		if _, err := plainText(t.Context(), o.reader(to, key)); err != nil || len(r.LeftOut) != 6 || unsound(t.Context(), dir) == nil {
			t.Errorf("after damage and forgeries among the new objects: %+v, %v", r, err)
		}
	})
}

func TestCopyRepairsWhatAPowerFailureLeaves(t *testing.T) {
	inBothWays(t, 3, func(t *testing.T, o *original, options CopyOptions, key age.Identity) {
		dir := t.TempDir()
		to := o.addDays(3).folder(dir)
		o.copy(to, options)
		segments, data := objectsIn(dir, "seg-*"), objectsIn(dir, "*.zst.age")
		o.must(errors.Join(os.Truncate(segments[1], 0), os.Remove(segments[4]), os.Truncate(data[0], 7)))
		flipLastByte(data[1])
		for _, info := range objectsIn(dir, "*.info") {
			o.must(os.Remove(info))
		}
		if r := o.copy(to, options); len(r.LeftOut) > 0 || unsound(t.Context(), dir) != nil {
			t.Errorf("%+v", r)
		}
		o.wantAll(to, key)
	})
}

func TestCopyHasItsOwnRules(t *testing.T) {
	inBothWays(t, 4, func(t *testing.T, o *original, options CopyOptions, key age.Identity) {
		o.addDays(3).open()
		o.addDays(6)
		all, few, pruned := t.TempDir(), t.TempDir(), t.TempDir()
		o.copy(o.folder(all), options)
		o.copy(o.folder(pruned), options)
		rules := options
		rules.Keep = Keep{Last: 2}
		if r := o.copy(o.folder(few), rules); r.Added.Bases != 2 || r.Added.Segments != 8 || r.Pruned != 0 {
			t.Errorf("a first run with rules: %+v", r)
		}
		for range 2 {
			if r := o.addDays(1).copy(o.folder(few), rules); r.Added.Bases != 1 || r.Added.Segments != 4 || len(objectsIn(few, "*.info")) != 2 {
				t.Errorf("a later run with rules: %+v, %v", r, objectsIn(few, "*.info"))
			}
		}
		if r := o.copy(o.folder(pruned), rules); len(objectsIn(pruned, "*.info")) != len(objectsIn(all, "*.info"))+2 || !strings.Contains(r.Note, BeforeRecord) {
			t.Errorf("rules for a copy that has had none: %+v", r)
		}
		rules.DropRules = []RuleName{KeepAll}
		if r := o.copy(o.folder(pruned), rules); r.Pruned == 0 {
			t.Errorf("rules for a whole copy: %+v", r)
		}
		if r := o.copy(o.folder(pruned), rules); r.Added.Bases+r.Added.Segments > 0 || r.Pruned > 0 {
			t.Errorf("it brings back what it has pruned: %+v", r)
		}
		if r := o.copy(o.folder(pruned), options); r.Added.Bases != 3 { // nothing records a timeline that was pruned entirely
			t.Errorf("without rules, it adds more or less than the first timeline: %+v", r)
		}
		o.copy(o.folder(all), options)
		want := filesIn(all)
		o.prune(o.archive, Keep{Last: 1})
		if r := o.copy(o.folder(all), options); !maps.Equal(filesIn(all), want) || len(objectsIn(o.dir, "*.info")) > 2 {
			t.Errorf("after the source was pruned: %+v", r)
		}
		for _, dir := range []string{all, few, pruned} {
			_, err := plainText(t.Context(), o.reader(o.folder(dir), key))
			o.must(errors.Join(err, unsound(t.Context(), dir)))
		}
	})
}

func TestCopyOfASourceThatIsPrunedMeanwhile(t *testing.T) {
	inBothWays(t, 4, func(t *testing.T, o *original, options CopyOptions, key age.Identity) {
		dir := t.TempDir()
		to := o.addDays(6).folder(dir)
		c := need(o.plan(to, options))
		o.prune(o.archive, Keep{Last: 2, Daily: 4})
		o.must(c.Run(t.Context(), to, func(int64) {}))
		o.wantAll(to, key)
		held := need(o.reader(to).Contents(t.Context(), o.line))
		if c.Report.Vanished == 0 || len(c.Report.LeftOut) > 0 || len(held.Pruned) != len(held.Spans())-1 {
			t.Errorf("%+v, with the holes %v between %v", c.Report, held.Pruned, held.Spans())
		}
		c = need(o.addDays(1).plan(to, options))
		o.must(os.RemoveAll(o.dir + "/prod/main/" + string(o.line.ID)))
		if o.must(c.Run(t.Context(), to, func(int64) {})); len(c.Report.LeftOut) < 5 {
			t.Errorf("the source was wiped: %+v", c.Report)
		}
	})
}

// PlanCopy doesn't compare locations, so the same folder stands for a server with two names.
func TestTheRulesOfACopySpareItsSource(t *testing.T) {
	t.Parallel()
	o := newOriginal(t, 2).addDays(4)
	rules, other := CopyOptions{Keep: Keep{Last: 1}}, t.TempDir()
	same := o.folder(o.dir)
	err := need(o.plan(same, rules)).Run(t.Context(), same, func(int64) {})
	if bases := need(o.archive.AllBases(t.Context())); !errors.Is(err, errOverlap) || len(bases) != 4 {
		t.Errorf("%d of 4 bases are left, and the error is %v", len(bases), err)
	}
	o.copy(o.folder(other), CopyOptions{})
	rules.DropRules = []RuleName{KeepAll}
	if report := o.copy(o.folder(other), rules); report.Added != (CopyCounts{}) || report.Pruned == 0 {
		t.Errorf("a real copy that is complete: %+v", report)
	}
	for _, dir := range []string{o.dir, other} {
		if left := need(filepath.Glob(dir + "/.kubectl-etcd-test-*")); len(left) > 0 {
			t.Errorf("%v stays", left)
		}
	}
}

func TestCheckApart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := errors.Join(os.MkdirAll(dir+"/a/b", 0o700), os.Symlink(dir+"/a/b", dir+"/link")); err != nil {
		t.Fatal(err)
	}
	for pair, overlap := range map[string]bool{
		"@/a @/a/": true, "@/a @/a/new/deep": true, "@/a/b @/a": true, "@/a @/link/new": true, "@/a @/ab": false, "@/a s3://a": false,
		"s3://a/x s3://a/x?region=eu": true, "s3://a s3://a/x": true, "s3://a/x/y s3://a/x": true, "s3://a/x s3://a/xy": false, "s3://a/x s3://b/x": false,
		"https://h/a/x s3://a/x?endpoint=https://h": true, "https://h/a/x https://g/a/x": false, "s3://a gs://a": false,
	} {
		from, to, _ := strings.Cut(pair, " ")
		err := CheckApart(strings.ReplaceAll(from, "@", dir), strings.ReplaceAll(to, "@", dir))
		if errors.Is(err, errOverlap) != overlap || !overlap && err != nil {
			t.Errorf("%s: %v", pair, err)
		}
	}
}
