package store

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

// CopiedKeys says for which keys a copy has encrypted a timeline anew, because age's header doesn't show that.
type CopiedKeys struct {
	// Recipients and NodeFiles are results of [DigestRecipients]. NodeFiles is empty if they have no keys of their own.
	Recipients string `json:"recipients"`
	NodeFiles  string `json:"nodeFiles,omitempty"`
	Writer     string `json:"writer,omitempty"` // the fingerprint of the signing key; empty if there is none
	// FromWriter and FromEncrypted say how the source was protected. Later runs take no less: what they add gets the copy's
	// encryption and signature, so no reader could tell that someone has replaced the source.
	FromWriter    string `json:"fromWriter,omitempty"` // a fingerprint
	FromEncrypted bool   `json:"fromEncrypted,omitempty"`
}

// DigestRecipients identifies a set of public keys, and doesn't give them away: with one, an unsigned backup can be forged. It
// returns "" for none.
func DigestRecipients(recipients []age.Recipient) (string, error) {
	names, err := RecipientNames(recipients)
	if err != nil || len(names) == 0 {
		return "", err
	}
	return fmt.Sprintf("%.16x", sha256.Sum256([]byte("kubectl-etcd recipients 1\n"+strings.Join(names, "\n")))), nil
}

// RecipientNames identifies each recipient, once and in order. One for an SSH key shows its fingerprint only in what it encrypts.
func RecipientNames(recipients []age.Recipient) (names []string, err error) {
	for _, r := range recipients {
		if text, ok := r.(fmt.Stringer); ok {
			names = append(names, text.String())
			continue
		}
		stanzas, err := r.Wrap(make([]byte, 16))
		if err != nil {
			return nil, fmt.Errorf("encrypt: %w", err)
		}
		names = append(names, stanzas[0].Type+" "+strings.Join(stanzas[0].Args[:min(1, len(stanzas[0].Args))], ""))
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// CopiedKeys returns for which keys a copy has encrypted the archive anew; zero if none has.
func (a *Archive) CopiedKeys(ctx context.Context) (keys CopiedKeys, err error) {
	timelines, err := a.Timelines(ctx)
	if err != nil && !OnlyDamaged(err) {
		return keys, err
	}
	for _, t := range timelines {
		if t.Copied != (CopiedKeys{}) {
			keys = t.Copied
		}
	}
	return keys, nil
}

// errOtherArchive means that the place of a copy has an archive of the same name that is no copy of the source.
var errOtherArchive = hint.New("nothing is copied, because the target has another archive of this name", hint.Input.Choose(waysToNewLocation))

func waysToNewLocation(f hint.Failure) []command.Text {
	return hint.Texts("copy into a new location: %s", toNewLocation(f))
}

// toNewLocation returns the user's line with a placeholder for the target.
func toNewLocation(f hint.Failure) rerun.Line {
	arguments := f.Flags.Typed.Arguments
	return rerun.For(append(rerun.Each(arguments[:min(len(arguments), 1)]), rerun.Location)...)
}

// copyProblem is why the keys of a run don't fit.
type copyProblem string

// The problems.
const (
	copyHasNewKeys     copyProblem = "the copy is encrypted for new keys, and this run would add backups that the old ones open"
	copyHasOldKeys     copyProblem = "the copy has backups with the old keys, which would still open them"
	copyHasOtherKeys   copyProblem = "the copy is encrypted for other keys than this run's"
	copyKeysUnknown    copyProblem = "the target has backups of its own, and it is not known whether they have this run's keys"
	copyHasOtherSigner copyProblem = "the copy is not signed like the backups of this run, so its readers would refuse some"
	copyNeedsSigner    copyProblem = "the archive is signed, and backups that are encrypted anew need a new signature"
	copyNeedsNodeKeys  copyProblem = "the node files have a key of their own, and the archive's new key would open them"
	copyForOtherKey    copyProblem = "no given private key would open the copy, and one of them opens nothing in the source either"
	copySourceChanged  copyProblem = "the source has lost the encryption or the signature of earlier runs, so its backups may be forged"
)

// copyKeysError means that a run would leave a copy with mixed keys, or with less protection than its source.
type copyKeysError struct{ Problem copyProblem }

func (e *copyKeysError) Error() string { return "nothing is copied, because " + string(e.Problem) }

// Hint implements [hint.Error].
func (e *copyKeysError) Hint() hint.Hint { return hint.Input.Choose(e.ways) }

func (e *copyKeysError) ways(f hint.Failure) []command.Text {
	elsewhere := command.Textf("or copy into a new location: %s", toNewLocation(f))
	switch e.Problem {
	case copyHasNewKeys:
		return hint.Texts("pass the keys of the copy's first run: %s", rerun.Set("--identity", rerun.File).Set("--recipient", rerun.Key))
	case copyKeysUnknown:
		return append(hint.Texts("encrypt for the target's public key with --recipient, and pass both key files with --identity"), elsewhere)
	case copyHasOtherSigner:
		return append(hint.Texts("pass the same keys as in the copy's first run; if the target has a new signing key, name the source's with --trusted-writer"),
			elsewhere)
	case copyNeedsSigner:
		return append(hint.Texts("add the new key file as a second --identity"), command.Textf("or name a signing key: %s", rerun.Set("--sign-key", rerun.File)))
	case copyNeedsNodeKeys:
		return hint.Texts("name their new public key: %s", rerun.Set("--node-files-recipient", rerun.Key))
	case copySourceChanged:
		return append(hint.Texts("find out who has changed the source; if it has a new writer, name that: %s", rerun.Set("--trusted-writer", rerun.Key)),
			command.Textf("or take it as it is: %s", rerun.Overrule(rerun.Unprotected).Without("--trusted-writer")))
	case copyForOtherKey:
		return hint.Texts("pass the public key of the new key file, or leave out the key file that is not needed: %s", rerun.Set("--recipient", rerun.Key))
	case copyHasOldKeys:
		return waysToNewLocation(f)
	}
	return append(hint.Texts("pass the same keys as in the copy's first run"), elsewhere)
}

// admit refuses a target that is no copy of the source, or that has other keys. It sets the keys of the copy.
func (c *Copy) admit(ctx context.Context, source, target holdings) error {
	related := func(held *Contents) bool { return slices.ContainsFunc(source.timelines, held.sameCluster) }
	if len(source.timelines) > 0 && len(target.timelines) > 0 && !slices.ContainsFunc(target.timelines, related) {
		return fmt.Errorf("%w: %s is of another cluster", errOtherArchive, c.to.Location())
	}
	c.Report.NewKeys = len(c.options.Recipients) > 0
	if !c.Report.NewKeys && len(source.bases()) == 0 {
		c.protectLike(target.bases())
	}
	c.Report.Encrypted = c.Report.NewKeys || c.from.keys.OnlyEncrypted || HasEncrypted(source.bases())
	if c.Report.NewKeys {
		return c.admitNewKeys(ctx, source, target)
	}
	c.to.keys = Keys{Trusted: c.from.keys.Trusted, Trust: Noted}
	return c.admitBytes(source, target)
}

// protectLike requires of a source what some bases of its copy have. Without bases of its own, nothing else shows that.
func (c *Copy) protectLike(held []Base) {
	from := *c.from
	from.keys.OnlyEncrypted = from.keys.OnlyEncrypted || HasEncrypted(held)
	if !from.requiresSignature() {
		from.keys.Trusted, from.keys.Trust = SignersOf(held), Noted
	}
	c.from = &from
}

func (c *Copy) admitBytes(source, target holdings) error {
	// The source may itself be a copy for new keys, and have pruned the timelines that say so.
	twins := slices.ContainsFunc(target.timelines, func(held *Contents) bool {
		from := source.timeline(held.Timeline.ID)
		documented := from != nil && from.Timeline.Damage == nil && held.Timeline.Damage == nil
		return documented && haveSameBases(from, held)
	})
	shared := false
	for _, held := range target.timelines {
		t := held.Timeline
		same := func(from *Contents) bool { return from.Timeline.Copied == t.Copied || from.Timeline.Damage != nil }
		if from := source.timeline(t.ID); from != nil && !haveSameBytes(from, held) {
			return &copyKeysError{copyHasNewKeys}
		}
		if t.Copied != (CopiedKeys{}) && !twins && !slices.ContainsFunc(source.timelines, same) {
			return &copyKeysError{copyHasNewKeys}
		}
		follows := func(from *Contents) bool { return from.Timeline.ID == t.ID || from.Timeline.Parent == t.ID }
		shared = shared || slices.ContainsFunc(source.timelines, follows)
	}
	held, bases := target.bases(), source.bases()
	signers, heldSigners := SignersOf(bases), SignersOf(held)
	sameSigner := slices.ContainsFunc(signers, func(key ed25519.PublicKey) bool { return HasSigner(heldSigners, key) })
	known := c.from.requiresSignature() && c.from.keys.Trust != Assumed // the user, and not the source, has named its writers
	switch {
	case len(bases) == 0:
	case HasEncrypted(held) && !c.Report.Encrypted:
		return &copyKeysError{copyHasNewKeys}
	case len(heldSigners) > 0 && !sameSigner && !known:
		return &copyKeysError{copyHasOtherSigner}
	case shared, haveSameRecipients(bases, held), sameSigner && !goesOnWithOtherKeys(bases, held):
	case HasEncrypted(held):
		return &copyKeysError{copyKeysUnknown}
	}
	return nil
}

// haveSameRecipients reports whether the newest of some bases names the same keys as one that the copy holds, as after a wipe.
func haveSameRecipients(bases, held []Base) bool {
	keys := newestOf(bases).Info.Recipients
	return len(keys) > 0 && slices.ContainsFunc(held, func(b Base) bool { return slices.Equal(b.Info.Recipients, keys) })
}

// goesOnWithOtherKeys reports whether the target has a writer with other keys than the source's, which would prune what is copied.
func goesOnWithOtherKeys(bases, held []Base) bool {
	if len(held) == 0 {
		return false
	}
	from, to := newestOf(bases), newestOf(held)
	known := len(from.Info.Recipients) > 0 && len(to.Info.Recipients) > 0
	return known && to.Time.After(from.Time) && !slices.Equal(from.Info.Recipients, to.Info.Recipients)
}

func newestOf(bases []Base) Base {
	return slices.MaxFunc(bases, func(a, b Base) int { return a.Time.Compare(b.Time) })
}

// haveSameBytes reports whether the copy of a timeline has not been encrypted anew.
func haveSameBytes(from, held *Contents) bool {
	if from.Timeline.Damage == nil && held.Timeline.Damage == nil {
		return from.Timeline.Copied == held.Timeline.Copied
	}
	return haveSameBases(from, held)
}

// haveSameBases reports false only if a base that both have is stored differently.
func haveSameBases(from, held *Contents) bool {
	marks := marksOf(from.Bases)
	common := slices.DeleteFunc(slices.Clone(held.Bases), func(b Base) bool { return !marks[b.Mark] })
	return len(common) == 0 || slices.ContainsFunc(from.Bases, func(b Base) bool { return b.Info.StoredSHA256 == common[0].Info.StoredSHA256 })
}

func (c *Copy) admitNewKeys(ctx context.Context, source, target holdings) (err error) {
	c.keys.Recipients, err = DigestRecipients(c.options.Recipients)
	if err != nil {
		return err
	}
	c.keys.NodeFiles, err = DigestRecipients(c.options.NodeRecipients)
	if err != nil {
		return err
	}
	fresh, err := c.newIdentities()
	if err != nil {
		return err
	}
	var earlier *CopiedKeys
	for _, held := range target.timelines {
		switch t := held.Timeline; {
		case t.Damage != nil:
		case t.Copied == CopiedKeys{} && source.timeline(t.ID) != nil:
			return &copyKeysError{copyHasOldKeys}
		case t.Copied == CopiedKeys{}: // a writer has opened it there
		case t.Copied.Recipients != c.keys.Recipients || t.Copied.NodeFiles != c.keys.NodeFiles:
			return &copyKeysError{copyHasOtherKeys}
		default:
			earlier = &t.Copied
		}
	}
	if earlier == nil {
		err = c.admitUnmarked(ctx, source, target, fresh)
	}
	if err != nil {
		return err
	}
	if err := c.admitSource(source, *cmp.Or(earlier, &CopiedKeys{})); err != nil {
		return err
	}
	signer, err := c.chooseSigner(fresh, earlier, SignersOf(source.bases()), SignersOf(target.bases()))
	if err != nil || signer == nil {
		return err
	}
	public := publicHalf(signer)
	c.to.keys = Keys{Signer: signer, Trusted: []ed25519.PublicKey{public}, Trust: Noted}
	c.keys.Writer, c.Report.Writer = WriterFingerprint(public), WriterText(public)
	gives := func(keys []age.Identity) bool {
		return slices.ContainsFunc(Signers(keys, c.from.id), func(key ed25519.PrivateKey) bool { return key.Equal(signer) })
	}
	c.Report.OldWriter = gives(c.from.keys.Identities) && !gives(fresh)
	return nil
}

// admitUnmarked judges a target in which no timeline names its keys, by what it has.
func (c *Copy) admitUnmarked(ctx context.Context, source, target holdings, fresh []age.Identity) error {
	for _, own := range target.nodes {
		if !slices.ContainsFunc(source.nodes, func(o NodeObject) bool { return o.String() == own.String() }) {
			continue
		}
		held, err := NodeFolder{c.to}.body(ctx, own)
		var original []byte
		if err == nil {
			original, err = NodeFolder{c.from}.body(ctx, own)
		}
		if err != nil && !unusable(err) {
			return err
		}
		if err == nil && bytes.Equal(held, original) {
			return &copyKeysError{copyHasOldKeys}
		}
	}
	if len(target.bases()) == 0 {
		return nil
	}
	switch opening, err := c.to.identitiesOfBases(ctx, target, c.from.keys.Identities); {
	case err != nil:
		return err
	case len(opening) == 0:
		return &copyKeysError{copyKeysUnknown}
	case slices.ContainsFunc(opening, func(key age.Identity) bool { return !slices.Contains(fresh, key) }):
		return &copyKeysError{copyHasOtherKeys}
	}
	return nil
}

// admitSource refuses a source that is less protected than in earlier runs, and notes its protection for later ones.
func (c *Copy) admitSource(source holdings, earlier CopiedKeys) error {
	writer := ""
	for _, b := range source.bases() {
		if HasSigner(c.from.keys.Trusted, b.Signer) {
			writer = WriterFingerprint(b.Signer)
		}
	}
	otherWriter := earlier.FromWriter != "" && writer != earlier.FromWriter && !c.from.Origin().Proven
	nowPlain := earlier.FromEncrypted && !c.from.keys.OnlyEncrypted
	if (otherWriter || nowPlain) && !c.options.Unprotected {
		return &copyKeysError{copySourceChanged}
	}
	c.keys.FromWriter, c.keys.FromEncrypted = cmp.Or(writer, earlier.FromWriter), c.from.keys.OnlyEncrypted || earlier.FromEncrypted
	return nil
}

// newIdentities returns the private keys that open the copy.
func (c *Copy) newIdentities() ([]age.Identity, error) {
	var sample bytes.Buffer
	for _, recipients := range [][]age.Recipient{c.options.NodeRecipients, c.options.Recipients} { // age refuses some mixes
		sample.Reset()
		w, err := Keys{Recipients: recipients}.seal(&sample)
		if err == nil {
			err = w.Close()
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrKeys, err)
		}
	}
	return identitiesOf(sample.Bytes(), c.from.keys.Identities), nil
}

// chooseSigner returns the key that has signed the copy so far. A new copy of a signed archive gets the key that agent install
// derives from a new private key, or else the source's own.
func (c *Copy) chooseSigner(fresh []age.Identity, earlier *CopiedKeys, ofSource, ofTarget []ed25519.PublicKey) (ed25519.PrivateKey, error) {
	candidates := slices.Concat(Signers(fresh, c.from.id), Signers(c.from.keys.Identities, c.from.id))
	if c.options.Signer != nil {
		candidates = []ed25519.PrivateKey{c.options.Signer}
	}
	first := func(fits func(ed25519.PublicKey) bool, otherwise copyProblem) (ed25519.PrivateKey, error) {
		if i := slices.IndexFunc(candidates, func(key ed25519.PrivateKey) bool { return fits(publicHalf(key)) }); i >= 0 {
			return candidates[i], nil
		}
		return nil, &copyKeysError{otherwise}
	}
	problem := copyNeedsSigner
	if c.options.Signer != nil {
		problem = copyHasOtherSigner
	}
	switch {
	case len(ofTarget) > 0:
		return first(func(key ed25519.PublicKey) bool { return HasSigner(ofTarget, key) }, problem)
	case earlier != nil && earlier.Writer != "":
		return first(func(key ed25519.PublicKey) bool { return WriterFingerprint(key) == earlier.Writer }, problem)
	case earlier != nil && c.options.Signer != nil:
		return nil, &copyKeysError{problem}
	case c.options.Signer != nil:
		return c.options.Signer, nil
	case len(ofSource) == 0:
		return nil, nil
	case len(Signers(fresh, c.from.id)) > 0:
		return candidates[0], nil
	}
	return first(func(key ed25519.PublicKey) bool { return HasSigner(ofSource, key) }, problem)
}

// checkIdentities refuses to encrypt anew with private keys that don't open the source, before anything is written.
func (c *Copy) checkIdentities(ctx context.Context, source holdings) error {
	if !c.Report.NewKeys {
		return nil
	}
	identities := c.from.keys.Identities
	ofBases, err := c.from.identitiesOfBases(ctx, source, identities)
	if err != nil {
		return err
	}
	if len(ofBases) == 0 && HasEncrypted(source.bases()) {
		return fmt.Errorf("nothing is copied from %s: %w: no given key opens its backups", c.from.Location(), ErrSealed)
	}
	if err := c.checkNewKeyFits(ctx, source); err != nil || len(source.nodes) == 0 {
		return err
	}
	newest := slices.MaxFunc(source.nodes, func(a, b NodeObject) int { return a.Time.Compare(b.Time) })
	body, err := NodeFolder{c.from}.body(ctx, newest)
	if unusable(err) { // the run reports it
		return nil
	} else if err != nil {
		return err
	}
	ofFiles := identitiesOf(body, identities)
	shared := len(ofBases) == 0 || slices.ContainsFunc(ofFiles, func(key age.Identity) bool { return slices.Contains(ofBases, key) })
	switch {
	case len(ofFiles) == 0:
		return fmt.Errorf("nothing is copied from %s: %w: its node files need a second --identity", c.from.Location(), ErrSealed)
	case !shared && len(c.options.NodeRecipients) == 0:
		return &copyKeysError{copyNeedsNodeKeys}
	}
	return nil
}

// ageHeaderSize is enough of a file's start to find out which keys open it.
const ageHeaderSize = 256 << 10

// identitiesOfBases returns the private keys that open the newest encrypted base that any of them opens. It tries a few.
func (a *Archive) identitiesOfBases(ctx context.Context, h holdings, identities []age.Identity) ([]age.Identity, error) {
	const mostTries = 8
	tries := 0
	for _, c := range slices.Backward(h.timelines) {
		for _, b := range slices.Backward(c.Bases) {
			if !b.Sealed || b.Refused != nil || tries == mostTries {
				continue
			}
			tries++
			head, err := a.bucket.readStart(ctx, a.key(c.Timeline.ID, a.baseObject(b.Mark, true)), ageHeaderSize)
			if err != nil && !unusable(err) {
				return nil, err
			}
			if opening := identitiesOf(head, identities); len(opening) > 0 {
				return opening, nil
			}
		}
	}
	return nil, nil
}

func (b *Bucket) readStart(ctx context.Context, key string, length int64) ([]byte, error) {
	r, err := b.open(ctx, key, length)
	if err != nil {
		return nil, err
	}
	start, err := io.ReadAll(io.LimitReader(r, length))
	return start, errors.Join(err, r.Close())
}

// identitiesOf returns the private keys that open a file of age, of which head is the start.
func identitiesOf(head []byte, identities []age.Identity) []age.Identity {
	return slices.DeleteFunc(slices.Clone(identities), func(key age.Identity) bool {
		_, err := age.Decrypt(bytes.NewReader(head), key)
		return err != nil
	})
}
