package store

import (
	"context"
	"crypto/ed25519"
	"errors"
	"reflect"
	"slices"
	"time"
)

// recordsFolder is next to the timelines, and has what is recorded about the whole archive.
const recordsFolder = "records"

const (
	policyVersion = 1
	// maxPolicies is how many editions are read, from the newest. There are more than keptPolicies only if the store refuses deletions.
	maxPolicies, keptPolicies = 256, 8
	// renewal is the age at which a writer stores the record again, before a bucket's rule moves it to cold storage or deletes it.
	renewal = 7 * day
)

// Policy is the archive's record: its cluster, its keys and its retention rules. Writers and pruning compare their own settings
// with it. It can make them keep more, delete nothing or refuse, but it never gives them a key to encrypt for.
type Policy struct {
	Version    int      `json:"version"` // 0 if the archive has no record that can be read
	Cluster    Identity `json:"cluster"`
	Recipients []KeyID  `json:"recipients,omitempty"`
	// NodeRecipients are the keys of the node files, if those have their own.
	NodeRecipients []KeyID `json:"nodeRecipients,omitempty"`
	// Dropped are the keys that must not open any new backup.
	Dropped []KeyID  `json:"dropped,omitempty"`
	Signers []string `json:"signers,omitempty"` // fingerprints
	Rules   Rules    `json:"rules,omitzero"`
	// SourceRules are those of the archive that this one is a copy of, or got backups from. A writer that has rules, or prune, adds them to those.
	SourceRules Rules `json:"sourceRules,omitzero"`
	// KeepUntil is the time of the last backup from before the rules were recorded. No writer deletes that or an earlier one: they
	// may have had other rules, and other keys than the backups that would replace them.
	KeepUntil time.Time `json:"keepUntil,omitzero"`
	// SourceKeepUntil is to KeepUntil what SourceRules are to Rules.
	SourceKeepUntil time.Time `json:"sourceKeepUntil,omitzero"`
	Renewed         time.Time `json:"renewed,omitzero"`

	editions []int64
	signed   bool // by one of the keys that the archive was opened with
	doubtful bool // an edition that may be newer can't be read
	damaged  bool // and that is not because of cold storage
}

// IsZero is the opposite of Exists, for JSON.
func (p Policy) IsZero() bool { return !p.Exists() }

// Exists reports whether the archive has a record.
func (p Policy) Exists() bool { return p.Version > 0 }

// adoptSource returns the record with what has kept its sources' backups as its own.
func (p Policy) adoptSource() Policy {
	p.Rules, p.KeepUntil = p.Rules.Add(p.SourceRules), later(p.KeepUntil, p.SourceKeepUntil)
	p.SourceRules, p.SourceKeepUntil = Rules{}, time.Time{}
	return p
}

func (a *Archive) policyRecord() record { return record{a, recordsFolder, "policy"} }

// policyEdition is one stored version of the record. Its Version is 0 if it can't be used.
type policyEdition struct {
	Policy
	signer ed25519.PublicKey // nil if it has no valid signature
}

// Policy reads the archive's record. Errors are the store's.
func (a *Archive) Policy(ctx context.Context) (Policy, error) {
	r := a.policyRecord()
	numbers, err := r.editions(ctx)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return Policy{}, err
	}
	read := func(ctx context.Context, n int64) (e policyEdition, _ error) {
		d, err := a.getDocument(ctx, recordsFolder, r.edition(n), &e.Policy)
		if unusable(err) || err == nil && !e.isValid() {
			return policyEdition{Policy: Policy{damaged: !errors.Is(err, ErrCold)}}, nil
		}
		e.signer = signerOf(a.key(recordsFolder, r.edition(n)), d.Content, d.Signature)
		return e, err
	}
	var editions []policyEdition
	for e, err := range askAhead(ctx, except(numbers[max(len(numbers)-maxPolicies, 0):], []int64{0}), read) {
		if err != nil {
			return Policy{}, err
		}
		editions = append(editions, e)
	}
	p := combineEditions(editions, a.Own().keys.Trusted)
	p.editions = numbers
	if len(numbers) > maxPolicies && a.Signs() && !p.signed { // others may have pushed out the signed ones
		p.doubtful, p.damaged = true, true
	}
	return p, nil
}

// isCold reports whether the newest edition is in cold storage. No one replaces it then, because it may have rules and dropped keys.
func (p Policy) isCold() bool { return p.doubtful && !p.damaged }

// orNew returns the record to store in place of p, for a command that has no etcd to ask for the cluster.
func (p Policy) orNew(newest Timeline) Policy {
	if !p.Exists() {
		p.Version, p.Cluster = policyVersion, newest.Identity
	}
	p.doubtful, p.damaged = false, false
	return p
}

// isValid reports whether a document is a record of this version. Messages show its keys, so they must be well-formed.
func (p Policy) isValid() bool {
	malformed := func(id KeyID) bool { return !id.isValid() }
	return p.Version == policyVersion && !slices.ContainsFunc(slices.Concat(p.Recipients, p.NodeRecipients, p.Dropped), malformed)
}

// combineEditions returns the record that some editions make, the oldest first. Usually that is the newest one.
//
// Once one of the trusted keys has signed an edition, a later one counts only if one of the archive's signers has signed it. Any
// other can only make it keep more. An edition of another cluster is ignored, because someone who can write to the bucket but
// not read it doesn't know the cluster.
func combineEditions(editions []policyEdition, trusted []ed25519.PublicKey) (p Policy) {
	for _, e := range editions {
		own := e.signer != nil && HasSigner(trusted, e.signer)
		listed := e.signer != nil && slices.Contains(p.Signers, WriterFingerprint(e.signer))
		switch {
		case !e.Exists():
			p.doubtful, p.damaged = true, e.damaged
		case !own && p.Exists() && !p.Cluster.Same(e.Cluster):
		case own, listed, !p.signed:
			e.signed, e.Rules = p.signed || own, Rules{}.Add(e.Rules) // that leaves out negative values
			p = e.Policy
		default:
			p.Rules, p.KeepUntil = p.Rules.Add(e.Rules).Add(e.SourceRules), later(p.KeepUntil, e.adoptSource().KeepUntil)
			p.doubtful, p.damaged = p.isCold(), false
		}
	}
	return p
}

// changePolicy stores the record that change makes of the present one, unless they are the same, or that is in cold storage. If
// another program stores one at the same time, it calls change again.
func (a *Archive) changePolicy(ctx context.Context, change func(Policy) (Policy, error)) error {
	return untilFirst(func() error {
		was, err := a.Policy(ctx)
		if err != nil {
			return err
		}
		next, err := change(was)
		if err != nil || was.isCold() || reflect.DeepEqual(next, was) {
			return err
		}
		object := a.policyRecord().edition(slices.Max(append(was.editions, 0)) + 1)
		err = a.putDocument(ctx, recordsFolder, object, next, func(content []byte) []byte { return a.sign(a.key(recordsFolder, object), content) })
		replaces := a.Signs() || !was.signed
		if old := len(was.editions) + 1 - keptPolicies; err == nil && old > 0 && replaces {
			_ = a.policyRecord().remove(ctx, was.editions[:old]) // a bucket may refuse deletions, and old editions do no harm
		}
		return err
	})
}
