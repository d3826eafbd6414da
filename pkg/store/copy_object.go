package store

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"filippo.io/age"
	"gocloud.dev/blob"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

var (
	// errReadBack means that a store has returned something else than was written to it.
	errReadBack = hint.New("the store doesn't return what was written",
		hint.Store.Say("check the copy's store, its disks and any proxy in front of it, then run this again: %s", rerun.Same()))

	errSpared      = errors.New("the copy has its own")
	errUnprotected = errors.New("it is from before the archive was encrypted or signed")
	errNameTaken   = errors.New("the copy has another object with this name")
)

// smallObject is the size in bytes up to which an object waits for its turn in memory.
const smallObject = 4 << 20

// putGrace is how long a write that has begun goes on after its run has ended.
const putGrace = 5 * time.Second

// content writes an object. It may be called again.
type content func(io.Writer) error

func contentOf(b []byte) content {
	return func(w io.Writer) error {
		_, err := w.Write(b)
		return err
	}
}

// written describes the bytes of an object.
type written struct {
	size int64
	sum  segment.Digest
	// adopted means that another run has encrypted them.
	adopted bool
}

// measure writes a content, and describes it.
func (write content) measure(w io.Writer) (written, error) {
	h := &counter{w: w, sum: sha256.New()}
	err := write(h)
	return written{size: h.n, sum: segment.Digest(h.sum.Sum(nil))}, err
}

// put stores an object of about a size, calls stored, and reads the object back. It returns what the copy has.
//
// Another run may have stored the object. If that has encrypted it anew, only the size is the same.
//
// It outlasts an interruption, or another object's failure, because the next run takes for good whatever it finds.
func (c *Copy) put(run context.Context, key string, size int64, write content, stored func()) (written, error) {
	if err := context.Cause(run); err != nil {
		return written{}, err
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(run))
	defer cancel()
	defer context.AfterFunc(run, func() { time.AfterFunc(putGrace, cancel) })()
	options := blob.WriterOptions{IfNotExist: true, ContentType: "application/octet-stream"}
	if size <= smallObject { // the clients of Google and Azure would take megabytes for each
		options.BufferSize = int(size) + 256<<10
	}
	var sent written
	complete := false
	err := c.to.bucket.upload(ctx, key, options, func(w io.Writer) (err error) {
		sent, err = write.measure(w)
		complete = err == nil
		return err
	})
	taken := isExists(err)
	if taken && !complete {
		sent, err = write.measure(io.Discard)
	}
	if err != nil && !isExists(err) {
		return sent, err
	}
	stored()
	found, err := c.readBack(ctx, key)
	switch {
	case err != nil:
		return sent, err
	case found == sent, taken && c.Report.NewKeys && found.size == sent.size:
		found.adopted = found != sent
		return found, nil
	case taken:
		return sent, errNameTaken
	}
	return sent, errors.Join(fmt.Errorf("%s: %w", key, errReadBack), c.discard(ctx, key)) // or the next run would take it for good
}

func (c *Copy) readBack(ctx context.Context, key string) (written, error) {
	found, err := content(func(w io.Writer) error {
		r, err := c.to.bucket.open(ctx, key, -1)
		if err != nil {
			return err
		}
		_, err = io.Copy(w, r)
		return joinClose(err, r, key)
	}).measure(io.Discard)
	if unusable(err) { // that must not look like a fault of the source
		return found, fmt.Errorf("%w: %s", errReadBack, err.Error())
	}
	return found, err
}

// discard deletes an object of the copy that is known to be wrong.
func (c *Copy) discard(ctx context.Context, key string) error {
	switch err := c.to.bucket.Delete(ctx, key); {
	case errors.Is(err, ErrDenied):
		return errIrreplaceable
	case err != nil && !errors.Is(err, ErrNotFound):
		return fmt.Errorf("delete %s: %w", key, err)
	}
	return nil
}

// reseal decrypts a body, if it is sealed, and encrypts it for other keys. It stays compressed.
func (c *Copy) reseal(w io.Writer, body io.Reader, sealed bool, recipients []age.Recipient) error {
	plain, err := c.from.keys.unseal(body, sealed)
	if err != nil {
		return err
	}
	out, err := age.Encrypt(w, recipients...)
	if err != nil {
		return err
	}
	in := &tally{r: plain}
	_, err = io.Copy(out, in)
	if in.err != nil {
		return asDamage(in.err)
	}
	if err != nil {
		return err
	}
	return out.Close()
}

// pass writes a body as the copy stores it.
func (c *Copy) pass(w io.Writer, body io.Reader, sealed bool) error {
	if c.Report.NewKeys {
		return c.reseal(w, body, sealed, c.options.Recipients)
	}
	_, err := io.Copy(w, body)
	return err
}

func (c *Copy) baseItem(l *copyLine, b Base) *copyItem {
	timeline := l.document.ID
	return &copyItem{
		key: c.from.key(timeline, b.name("base")), kind: baseKind, size: b.Info.StoredSize, at: b.Time, last: b.Info.Last,
		copy: func(ctx context.Context, t turn) error {
			if slices.Contains(l.held().broken, b.Mark) {
				if err := c.discardDamaged(ctx, timeline, b); err != nil {
					return err
				}
			}
			return c.copyBase(ctx, t, timeline, b)
		},
	}
}

// copyBase writes the .info in its turn, and only after it has read the data back.
func (c *Copy) copyBase(ctx context.Context, t turn, timeline TimelineID, b Base) error {
	object := b.name("base") + infoSuffix
	infoKey := c.from.key(timeline, object)
	b.Info = Info{}
	d, err := c.from.getDocument(ctx, timeline, object, &b.Info) // the listing has not kept its bytes
	if err == nil {
		err = c.from.verifyOrigin(infoKey, d.Content, d.Signature)
	}
	if err != nil {
		return err
	}
	data, err := c.copyData(ctx, timeline, b)
	if err != nil {
		return err
	}
	info, err := encodeDocument(d.Content, func([]byte) []byte { return d.Signature })
	if c.Report.NewKeys {
		b.Info.StoredSize, b.Info.StoredSHA256 = data.size, hex.EncodeToString(data.sum[:])
		b.Info.Recipients, _ = KeyIDs(c.options.Recipients) // admitNewKeys has checked them
		info, err = encodeDocument(b.Info, func(content []byte) []byte { return c.to.sign(infoKey, content) })
	}
	if err := errors.Join(err, t.wait(ctx)); err != nil {
		return err
	}
	found, err := c.put(ctx, infoKey, int64(len(info)), contentOf(info), t.end)
	if found.adopted { // it describes other data: runs that share their data write the same .info
		return errNameTaken
	}
	return err
}

// copyData stores the data of a base. It keeps what an interrupted run has left, if that is whole.
func (c *Copy) copyData(ctx context.Context, timeline TimelineID, b Base) (written, error) {
	key := c.to.key(timeline, c.to.baseObject(b.Mark, b.Sealed || c.Report.NewKeys))
	write := func(w io.Writer) error { return c.writeData(ctx, w, timeline, b) }
	data, err := c.put(ctx, key, b.Info.StoredSize, write, func() {})
	if data.adopted {
		err = c.checkAdopted(ctx, key)
	}
	if !errors.Is(err, errNameTaken) {
		return data, err
	}
	if _, err := c.to.readInfo(ctx, timeline, b.Mark); !errors.Is(err, ErrNotFound) { // it has become a base since the listing
		return data, errors.Join(err, errNameTaken)
	}
	if err := c.discard(ctx, key); err != nil {
		return data, err
	}
	return c.put(ctx, key, b.Info.StoredSize, write, func() {})
}

// checkAdopted decrypts the data that another run has left, as far as the private keys can. Damage is errNameTaken.
func (c *Copy) checkAdopted(ctx context.Context, key string) error {
	r, err := c.to.bucket.open(ctx, key, -1)
	if err != nil {
		return err
	}
	defer r.Close() //nolint:errcheck // only read
	stored := &tally{r: r}
	plain, err := c.from.keys.unseal(stored, true)
	if err == nil {
		_, err = io.Copy(io.Discard, plain)
	}
	if err == nil || errors.Is(err, ErrSealed) {
		return nil
	}
	return stored.blame(key, errNameTaken)
}

// writeData fails at its end if the source's data doesn't match its .info, so that nothing is stored.
func (c *Copy) writeData(ctx context.Context, w io.Writer, timeline TimelineID, b Base) error {
	key := c.from.key(timeline, c.from.baseObject(b.Mark, b.Sealed))
	r, err := c.from.bucket.open(ctx, key, -1)
	if err != nil {
		return err
	}
	defer r.Close() //nolint:errcheck // only read
	stored := &tally{r: io.LimitReader(r, b.Info.StoredSize+1), sum: sha256.New()}
	if err := c.pass(w, stored, b.Sealed); err != nil {
		return stored.blame(key, err)
	}
	if stored.n != b.Info.StoredSize || hex.EncodeToString(stored.sum.Sum(nil)) != b.Info.StoredSHA256 {
		return damaged("it doesn't match its .info")
	}
	return nil
}

func (c *Copy) segmentItem(l *copyLine, s Segment) *copyItem {
	return &copyItem{
		key: c.from.key(l.document.ID, s.object()), kind: segmentKind, size: s.Size, at: s.Time, first: s.First, last: s.Last,
		copy: func(ctx context.Context, t turn) error { return c.copySegment(ctx, t, l, s) },
	}
}

func (c *Copy) copySegment(ctx context.Context, t turn, l *copyLine, s Segment) error {
	timeline := l.source.Timeline
	own, suspect := l.suspects[s.Name]
	if suspect {
		if err := c.checkReplaceable(ctx, timeline.ID, own, s); err != nil {
			return err
		}
	}
	key := c.to.key(timeline.ID, sealedName(s.String(), s.Sealed || c.Report.NewKeys))
	write, free, err := c.prepareSegment(ctx, timeline, s, key)
	defer free()
	if err != nil {
		return err
	}
	if err := t.wait(ctx); err != nil {
		return err
	}
	if suspect {
		if err := c.discard(ctx, c.to.key(timeline.ID, own.object())); err != nil {
			return err
		}
	}
	_, err = c.put(withListed(ctx), key, s.Size, write, t.end)
	return err
}

// checkReplaceable returns nil only if the copy's segment is damaged, and the source's is not.
func (c *Copy) checkReplaceable(ctx context.Context, timeline TimelineID, own, original Segment) error {
	err := c.to.CheckSegment(ctx, timeline, own)
	switch {
	case isDamage(err) && !unreadable(err), errors.Is(err, ErrNotFound):
		return c.from.CheckSegment(ctx, timeline, original)
	case err == nil || unusable(err):
		return errSpared
	}
	return err
}

// readSegment calls read with a segment's envelope and its stored body, which ends with an error unless it matches.
func (c *Copy) readSegment(ctx context.Context, t Timeline, s Segment, read func(*segment.Envelope, io.Reader) error) error {
	key := c.from.key(t.ID, s.object())
	r, err := c.from.bucket.open(ctx, key, -1)
	if err != nil {
		return err
	}
	defer r.Close() //nolint:errcheck // only read
	stored := &tally{r: r}
	e, err := c.from.envelope(t.ID, s, stored)
	if err != nil {
		return err
	}
	if err := SameCluster(t.Identity.Segment(), e.Identity); err != nil {
		return err
	}
	err = stored.blame(key, read(e, e.CheckBody(stored)))
	if errors.Is(err, segment.ErrDamaged) {
		return asDamage(err)
	}
	return err
}

// prepareSegment returns a segment as the copy stores it under a key. Call free afterwards, also after an error.
func (c *Copy) prepareSegment(ctx context.Context, t Timeline, s Segment, key string) (write content, free func(), err error) {
	if c.Report.NewKeys {
		return c.resealSegment(ctx, t, s, key)
	}
	write = func(w io.Writer) error {
		return c.readSegment(ctx, t, s, func(e *segment.Envelope, body io.Reader) error { return writeSegment(w, e, body) })
	}
	if s.Size > smallObject {
		return write, func() {}, nil
	}
	buffer := bytes.NewBuffer(make([]byte, 0, s.Size+bytes.MinRead))
	err = write(buffer)
	return contentOf(buffer.Bytes()), func() {}, err
}

func writeSegment(w io.Writer, e *segment.Envelope, body io.Reader) error {
	head, err := e.MarshalBinary()
	if err != nil {
		return err
	}
	_, err = io.Copy(w, io.MultiReader(bytes.NewReader(head), body))
	return err
}

// resealSegment is prepareSegment for new keys. The envelope comes first and has the body's hash, so the new body has to wait.
//
// The new envelope names no segment before it. That one's envelope differs in each run, so after an interruption the two
// would not fit.
func (c *Copy) resealSegment(ctx context.Context, t Timeline, s Segment, key string) (write content, free func(), err error) {
	buffer := &bytes.Buffer{}
	spool, free := io.Writer(buffer), func() {}
	spooled := func() io.ReaderAt { return bytes.NewReader(buffer.Bytes()) }
	if s.Size > smallObject {
		file, err := durable.CreateTemp(c.options.ScratchDir)
		if err != nil {
			return nil, free, err
		}
		spool, spooled = file, func() io.ReaderAt { return file }
		free = func() { _ = durable.CloseTemp(file) } // a scratch file
	}
	err = c.readSegment(ctx, t, s, func(e *segment.Envelope, old io.Reader) error {
		body, err := content(func(w io.Writer) error { return c.pass(w, old, s.Sealed) }).measure(spool)
		if err != nil {
			return err
		}
		if _, err := io.Copy(io.Discard, old); err != nil { // its hash is compared at its end
			return err
		}
		e.Body, e.Before, e.Signature = segment.Body{Size: body.size, SHA256: body.sum}, segment.Digest{}, nil
		c.to.signEnvelope(key, e)
		write = func(w io.Writer) error { return writeSegment(w, e, io.NewSectionReader(spooled(), 0, body.size)) }
		return nil
	})
	return write, free, err
}

// otherItems returns the idle notes and indexes of a timeline.
func (c *Copy) otherItems(l *copyLine) (items []*copyItem) {
	for _, m := range l.idle {
		key := c.from.key(l.document.ID, m.name("idle"))
		items = append(items, &copyItem{key: key, kind: otherKind, at: m.Time, copy: func(ctx context.Context, t turn) error {
			_, err := c.put(withListed(ctx), key, 0, contentOf(nil), t.end)
			return err
		}})
	}
	for _, x := range l.indexes {
		item := &copyItem{key: c.from.key(l.document.ID, indexFolder+x.name), kind: otherKind, size: x.size}
		item.copy = func(ctx context.Context, _ turn) error {
			return c.copySigned(ctx, item, maxIndex, c.options.Recipients)
		}
		items = append(items, item)
	}
	return items
}

func (c *Copy) nodeItems() (items []*copyItem) {
	recipients := c.options.NodeRecipients
	if len(recipients) == 0 {
		recipients = c.options.Recipients
	}
	for _, o := range c.nodes {
		item := &copyItem{key: NodeFolder{c.from}.key(o), kind: nodeKind, size: o.Size}
		item.copy = func(ctx context.Context, _ turn) error { return c.copySigned(ctx, item, maxNodeObject, recipients) }
		items = append(items, item)
	}
	return items
}

// copySigned copies an object that putSigned has stored, and that has at most limit bytes.
func (c *Copy) copySigned(ctx context.Context, item *copyItem, limit int64, recipients []age.Recipient) error {
	if item.size > limit {
		return damaged("it is too large")
	}
	plainKey, sealed := strings.CutSuffix(item.key, ageSuffix)
	signature, body, err := c.from.readSigned(ctx, item.key, item.size, sealed)
	if err != nil {
		return err
	}
	key := sealedName(plainKey, sealed || c.Report.NewKeys)
	if c.Report.NewKeys {
		var resealed bytes.Buffer
		if err := c.reseal(&resealed, bytes.NewReader(body), sealed, recipients); err != nil {
			return err
		}
		signature, body = c.to.sign(key, resealed.Bytes()), resealed.Bytes()
	}
	object := slices.Concat([]byte{byte(len(signature))}, signature, body)
	_, err = c.put(withListed(ctx), key, int64(len(object)), contentOf(object), func() {})
	return err
}
