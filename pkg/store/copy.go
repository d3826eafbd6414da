package store

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"time"

	"filippo.io/age"
)

// This part of the package copies an archive into another bucket, under the same name. It only reads the source.
//
// An object that the copy has is never replaced, unless it is shown to be damaged, and its original to be whole. Each is
// checked while it is read, and read back after it is written. Only after a kill, or a failure of the store, may the last
// small ones stay without that. A writer may go on in the source, and another in the copy.
//
// Memory doesn't grow with the size of an object, and nothing is decrypted to a disk. Only the listings are held whole.
//
// The agents' notes and verified.json are about one place, and stay there. pruned.json, the inventory and the retention rules in
// the record are the copy's own.

// CopyOptions say how a copy differs from its source.
type CopyOptions struct {
	// Recipients are the keys to encrypt for. Without any, the bytes are copied as they are.
	Recipients []age.Recipient
	// NodeRecipients take their place for the node files.
	NodeRecipients []age.Recipient
	// Signer signs what is encrypted anew. If it is nil, the source's Identities give the key for a signed archive.
	Signer ed25519.PrivateKey
	// Unprotected takes a source that has lost the encryption or signature that it had in earlier runs.
	Unprotected bool
	// Keep are the copy's rules. What they would delete is not copied.
	Keep Keep
	// DropRules are the rules in the copy's record that take the values of Keep.
	DropRules []RuleName
	Now       time.Time
	// ScratchDir is for a segment that is too large for the memory, once it is encrypted anew.
	ScratchDir string
}

// CopyCounts counts objects by their kind.
type CopyCounts struct {
	Bases     int   `json:"bases"`
	Segments  int   `json:"segments"`
	NodeFiles int   `json:"nodeFiles"`
	Others    int   `json:"others"` // indexes and idle notes
	Bytes     int64 `json:"bytes"`  // as the source stores them
}

// CopyReport says what a [Copy] will do, and has done.
type CopyReport struct {
	Archive   ArchiveID `json:"archive"`
	Encrypted bool      `json:"encrypted"`
	NewKeys   bool      `json:"newKeys"`          // it is encrypted anew
	Writer    string    `json:"writer,omitempty"` // the public key that signs what is encrypted anew
	// OldWriter means that a private key which doesn't open the copy gives its signing key.
	OldWriter bool       `json:"oldWriter,omitempty"`
	Missing   CopyCounts `json:"missing"` // before the run
	Added     CopyCounts `json:"added"`
	// NotKept counts the source's bases and segments that the copy has pruned, or would prune.
	NotKept int `json:"notKept"`
	// Vanished counts the objects that the source has pruned during the run.
	Vanished int `json:"vanished"`
	// LeftOut are the objects of the source that the copy lacks. OtherKey of them need another private key.
	LeftOut  []Ignored `json:"leftOut,omitempty"`
	OtherKey int       `json:"otherKey,omitempty"`
	// Unprotected of them are from before the source was encrypted or signed.
	Unprotected int `json:"unprotected,omitempty"`
	// Lost of them have vanished from the source other than by pruning.
	Lost int `json:"lost,omitempty"`
	// Spared are the objects that are damaged or changed in the source, and of which the copy keeps its own.
	Spared []string `json:"spared,omitempty"`
	// Pruned counts the objects that the rules have deleted from the copy.
	Pruned      int   `json:"pruned"`
	PrunedBytes int64 `json:"prunedBytes"`
	// NotPruned says why the rules were not applied.
	NotPruned string `json:"notPruned,omitempty"`
	// Note says by which rules the copy's record keeps more than the given ones.
	Note string `json:"note,omitempty"`
	// Until is the newest time that the copy can restore; zero if there is none.
	Until time.Time `json:"until,omitzero"`
}

// Copy is the plan for one run of copying an archive.
type Copy struct {
	Report CopyReport

	options      CopyOptions
	from, to     *Archive   // the bucket of to is nil while its folder doesn't exist
	keys         CopiedKeys // zero unless it encrypts anew
	keep         Keep       // what the given rules and the copy's record keep
	cluster      Identity
	sourcePolicy Policy
	repairs      map[TimelineID]repair
	lines        []*copyLine
	nodes        []NodeObject
	// firstStored is when the source got its bases. By the copy's own times, all of them would be as young as the first run.
	firstStored map[Mark]time.Time
	vanished    []*copyItem
}

// PlanCopy compares an archive with its copy in a bucket, and writes nothing. to is nil for a folder that doesn't exist yet.
// It returns nil if from has nothing of a backup. It refuses a target with other keys, or of another cluster.
func PlanCopy(ctx context.Context, from *Archive, to *Bucket, o CopyOptions) (*Copy, error) {
	c := &Copy{Report: CopyReport{Archive: from.id}, options: o, from: from, to: &Archive{bucket: to, id: from.id}}
	source, err := from.holdings(ctx)
	if err != nil || len(source.timelines)+len(source.nodes) == 0 {
		return nil, err
	}
	target, err := c.to.holdings(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the copy: %w", err)
	}
	if err := c.admit(ctx, source, target); err != nil {
		return nil, err
	}
	c.sourcePolicy, err = from.Policy(ctx)
	if err != nil {
		return nil, err
	}
	if !c.sourcePolicy.Exists() { // all of its backups are from before a record
		_, c.sourcePolicy.KeepUntil = periodOf(source.timelines)
	}
	if err := c.checkIdentities(ctx, source); err != nil {
		return nil, err
	}
	if err := c.planRules(ctx); err != nil {
		return nil, fmt.Errorf("read the copy: %w", err)
	}
	target, err = c.findRepairs(ctx, target)
	if err != nil {
		return nil, fmt.Errorf("read the copy: %w", err)
	}
	c.choose(source, target)
	return c, c.leaveOutLost(ctx, source, target)
}

// Target returns the copy. Call it after Run.
func (c *Copy) Target() *Archive { return c.to }

// Source returns the archive that is copied.
func (c *Copy) Source() *Archive { return c.from }

// Cluster returns the cluster of the source's newest timeline.
func (c *Copy) Cluster() Identity { return c.cluster }

// Run adds what is missing to the archive in a bucket, and then applies the rules. It calls progress, one call at a time,
// with the bytes that are done. An object that can't be read is in the report, and is no error.
//
// It takes the timelines from the oldest, so that the times of their uploads don't make one look like a restored copy.
func (c *Copy) Run(ctx context.Context, to *Bucket, progress func(bytes int64)) error {
	c.to.bucket = to
	// A copy that lacks something of the source is another place. Otherwise its rules might change the source's.
	if hasRules := !c.options.Keep.IsZero() || len(c.options.DropRules) > 0; hasRules && c.Report.Missing == (CopyCounts{}) {
		if err := c.checkOtherPlace(ctx); err != nil {
			return err
		}
	}
	q := &copyQueue{done: func(item *copyItem, err error) { c.note(item, err, progress) }}
	nodes := c.nodeItems()
	if len(c.lines) > 0 {
		if err := c.recordPolicy(ctx); err != nil {
			return fmt.Errorf("store the copy's record: %w", err)
		}
	}
	for _, l := range c.lines {
		if err := c.openTimeline(ctx, l); err != nil { // first of all, because it says for which keys the copy is
			return err
		}
		if err := q.run(ctx, nodes); err != nil {
			return err
		}
		nodes = nil
		if err := c.copyTimeline(ctx, q, l); err != nil {
			return err
		}
	}
	if err := q.run(ctx, nodes); err != nil {
		return err
	}
	if err := c.judgeVanished(ctx); err != nil {
		return err
	}
	return c.prune(ctx)
}

func (c *Copy) openTimeline(ctx context.Context, l *copyLine) error {
	t := l.document
	if l.target != nil && l.target.Timeline.Damage == nil || t.Damage != nil {
		return nil
	}
	if c.Report.NewKeys {
		t.Copied = c.keys
	}
	if _, err := c.to.RepairTimeline(ctx, t); err != nil {
		return err
	}
	switch stored, err := c.to.readTimeline(ctx, t.ID); {
	case unusable(err):
		return fmt.Errorf("%s: %w", c.to.key(t.ID, timelineObject), errReadBack)
	case err != nil:
		return err
	case stored.Copied != t.Copied: // another run was faster
		return &copyKeysError{Problem: copyHasOtherKeys}
	}
	return nil
}

// copyTimeline adds a timeline's objects, and looks at the result.
func (c *Copy) copyTimeline(ctx context.Context, q *copyQueue, l *copyLine) error {
	vanished := len(c.vanished)
	if err := q.run(ctx, c.dataItems(l)); err != nil {
		return err
	}
	if err := q.run(ctx, c.otherItems(l)); err != nil { // an idle note before its changes would make them look lost
		return err
	}
	t, err := c.to.readTimeline(ctx, l.document.ID)
	if unusable(err) {
		t = l.document
	} else if err != nil {
		return err
	}
	after, err := c.to.Contents(ctx, t)
	if err != nil {
		return err
	}
	if err := c.recordGaps(ctx, l, after, len(c.vanished) > vanished); err != nil {
		return err
	}
	for _, end := range except(l.source.successors, after.successors) {
		if err := c.to.putSuccessor(ctx, t.ID, end); err != nil {
			return err
		}
	}
	if err := c.noteRepairs(ctx, after); err != nil {
		return err
	}
	_, until := after.Latest()
	c.Report.Until = later(c.Report.Until, until)
	return nil
}

// note adds an object to the report. err is nil, or about the source's object.
func (c *Copy) note(item *copyItem, err error, progress func(int64)) {
	switch {
	case err == nil:
		c.Report.Added.add(item.kind, item.size)
		progress(c.Report.Added.Bytes)
	case errors.Is(err, errSpared):
		c.Report.Spared = append(c.Report.Spared, item.key)
	case errors.Is(err, ErrNotFound):
		c.vanished = append(c.vanished, item)
	case errors.Is(err, ErrSealed) && item.kind == otherKind: // an index may be for one reader alone, and none needs it
	default:
		c.leaveOut(item.key, err)
	}
}

func (c *Copy) leaveOut(key string, why error) {
	c.Report.LeftOut = append(c.Report.LeftOut, Ignored{key, why.Error()})
	if errors.Is(why, ErrSealed) {
		c.Report.OtherKey++
	}
	if errors.Is(why, errUnprotected) {
		c.Report.Unprotected++
	}
}

// judgeVanished decides whether the objects that were deleted during the run were pruned: that leaves a newer base,
// and all of the last day. Half of that day is allowed for clocks that differ.
func (c *Copy) judgeVanished(ctx context.Context) error {
	if len(c.vanished) == 0 {
		return nil
	}
	bases, err := c.from.AllBases(ctx)
	if err != nil {
		return err
	}
	for _, item := range c.vanished {
		replaced := item.kind != nodeKind && len(bases) > 0 && item.at.Before(bases[len(bases)-1].Time)
		if replaced && c.options.Now.Sub(item.at) > spared/2 {
			c.Report.Vanished++
			continue
		}
		c.leaveOut(item.key, errors.New("it was deleted during the copy"))
	}
	return nil
}

func (c *Copy) prune(ctx context.Context) error {
	if c.options.Keep.IsZero() {
		return nil
	}
	pruner := RepeatedPruner{store: Pruner{firstStored: c.firstStored}}
	err := pruner.Prune(ctx, c.to, c.options.Keep, c.options.Now, func(p *Pruning) {
		c.Report.Pruned, c.Report.PrunedBytes = c.Report.Pruned+len(p.Names), c.Report.PrunedBytes+p.Bytes
		if p.Timeline == "" {
			c.Report.Note = p.Note
		}
		if slices.ContainsFunc(p.Ignored, func(i Ignored) bool { return i.Reason == BeforeRecord }) {
			c.Report.Note = "some old backups in the copy are not deleted: they were " + BeforeRecord
		}
	})
	if held, ok := errors.AsType[*HeldError](err); ok {
		c.Report.NotPruned = held.Error()
		return nil
	}
	if err != nil {
		return fmt.Errorf("the copy is made, but its old backups can't be deleted: %w", err)
	}
	return nil
}

// objectKind chooses a field of [CopyCounts].
type objectKind int

const (
	baseKind objectKind = iota
	segmentKind
	nodeKind
	otherKind
)

func (n *CopyCounts) add(kind objectKind, size int64) {
	n.Bytes += size
	switch kind {
	case baseKind:
		n.Bases++
	case segmentKind:
		n.Segments++
	case nodeKind:
		n.NodeFiles++
	case otherKind:
		n.Others++
	}
}
