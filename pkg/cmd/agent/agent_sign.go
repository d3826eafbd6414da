package agent

import (
	"context"
	"crypto/ed25519"
	"encoding/pem"
	"fmt"
	"slices"

	"golang.org/x/crypto/ssh"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// signing is how the agents will sign.
type signing struct {
	secret string             // empty if they don't
	key    ed25519.PrivateKey // nil if they don't
	create bool               // install creates the Secret
	// orphans means that the archive has backups without this signature, which readers refuse and the agents don't prune.
	orphans bool
}

// signingFacts are what decides on signing, besides the flags.
type signingFacts struct {
	id        store.ArchiveID
	installed agent.Installed
	stays     bool         // the installed agents write this archive
	enters    bool         // they move into an archive that a copy has encrypted anew
	rekeyed   bool         // they move into another archive, and leave a recipient behind
	unlisted  bool         // this machine doesn't use the store
	bases     []store.Base // of the archive; none if this machine doesn't use the store
	noted     []string     // what the key files have as this archive's writer; "" for an entry without one
	// read returns the key in a Secret.
	read func(secret string) (ed25519.PrivateKey, error)
}

// signed reports whether the archive is known to be signed.
func (f signingFacts) signed() bool {
	byAgents := f.stays && f.installed.Options().SignKey != ""
	return byAgents || len(store.SignersOf(f.bases)) > 0 || f.notedSigned()
}

func (f signingFacts) notedSigned() bool {
	return slices.ContainsFunc(f.noted, func(writer string) bool { return writer != "" })
}

// unsigned reports whether the archive may have had a writer that doesn't sign.
func (f signingFacts) unsigned() bool {
	byAgents := f.installed.Template() != nil && f.installed.Options().SignKey == "" // their location may only be spelled otherwise
	return byAgents || slices.Contains(f.noted, "") || slices.ContainsFunc(f.bases, func(b store.Base) bool { return b.Signer == nil })
}

// replacesKey reports whether the agents move into a copy that has another signing key than theirs. If no signature is seen
// there, they get a new key along with new recipients, because the old recipients can read the old one in the backups.
func (f signingFacts) replacesKey() bool {
	signers := store.SignersOf(f.bases)
	if len(signers) == 0 {
		return f.rekeyed && f.installed.SignKey != nil
	}
	own := func(key ed25519.PublicKey) bool { return store.WriterText(key) == f.installed.Options().Writer }
	return f.enters && f.installed.SignKey != nil && !slices.ContainsFunc(signers, own)
}

// chooseSigning decides whether the agents sign, and with which key. New agents do. Those that go on with an unsigned archive
// do only with --sign, because its earlier backups are then no longer read.
func (o *installOptions) chooseSigning(f signingFacts) (s signing, err error) {
	own, asked := agent.SignSecret(o.name), o.sign && o.flags.Changed("sign")
	usersSecret := o.signFrom != own || f.installed.UsersSignKey
	switch {
	case !o.sign && f.signed():
		return s, otherArchive("--sign=false", "signed")
	case !o.sign:
		return s, nil
	case usersSecret && o.inheritsOldSignKey():
		return s, o.refuseOldSignKey(f.id)
	case o.signFrom != "" && (o.signFrom != own || o.flags.Changed("sign-key-from")):
		s.secret = o.signFrom
	case !asked && f.unsigned() && !f.signed():
		return s, nil
	default:
		s.secret, s.create = own, f.installed.SignKey == nil && !f.installed.UsersSignKey || f.replacesKey()
	}
	if s.create {
		s.key, err = o.newSigner(f, asked)
	} else {
		s.key, err = f.read(s.secret)
	}
	if err != nil {
		return s, err
	}
	public := store.PublicSigningKey(s.key)
	s.orphans = f.unsigned() && !f.signed() || slices.ContainsFunc(f.bases, func(b store.Base) bool { return !public.Equal(b.Signer) })
	return s, nil
}

// writers returns the public keys that are known to have signed the archive.
func (f signingFacts) writers() []string {
	writers := slices.Clone(f.noted)
	if f.stays {
		writers = append(writers, f.installed.Options().Writer)
	}
	for _, key := range store.SignersOf(f.bases) {
		writers = append(writers, store.WriterText(key))
	}
	return writers
}

// newSigner returns the key for a new Secret: the one that has signed before, if a key file gives it. Another one takes
// --sign, or a new private key.
func (o *installOptions) newSigner(f signingFacts, asked bool) (ed25519.PrivateKey, error) {
	writers := f.writers()
	for _, key := range store.Signers(o.key.identities, f.id) {
		if slices.Contains(writers, store.WriterText(store.PublicSigningKey(key))) {
			return key, nil
		}
	}
	identities := o.key.identities
	if o.key.fresh == nil { // a file that opens no new backup may be lost
		identities = nil
		for _, file := range o.key.opening {
			identities = append(identities, file.identities...)
		}
	}
	signers := store.Signers(identities, f.id)
	if f.replacesKey() && !asked {
		byFile := command.Textf("pass the key file that was given to copy for its new key: %s", rerun.Set("--identity", rerun.File))
		bySecret := command.Textf("or put the file of its --sign-key into a Secret: %s", rerun.Set("--sign-key-from", rerun.Secret))
		switch {
		case f.signed():
			return nil, cli.Usagef("this copy is signed with a key that the agents don't have").Hints(byFile, bySecret)
		case f.unlisted && len(signers) == 0:
			return nil, cli.Usagef("the agents need a new signing key, and it is not known whether a copy has signed this archive").Hints(
				byFile, bySecret, command.Textf("or, if the archive is empty, create a key: %s", rerun.Add("--sign")))
		}
	}
	if f.signed() && !asked && o.key.fresh == nil {
		return nil, cli.Usagef("this archive is signed, and its readers would not know a new signing key").Hints(
			command.Textf("sign as before, with the key file of the first install: %s", rerun.Set("--identity", rerun.File)),
			command.Textf("or with the key in your own Secret: %s", rerun.Set("--sign-key-from", rerun.Secret)),
			command.Textf("or create a new key, which readers then need as --trusted-writer: %s", rerun.Add("--sign")))
	}
	if len(signers) > 0 {
		return signers[0], nil
	}
	_, key, err := ed25519.GenerateKey(nil)
	return key, err
}

// protect refuses agents that would weaken their archive, and adds the signing key to a request whose store was tried.
func (o *installOptions) protect(ctx context.Context, site *agentSite, id store.ArchiveID, r *agent.Request) (err error) {
	f := signingFacts{id: id, installed: site.installed, noted: o.key.writersOf(o.place, id), rekeyed: o.keys.rekeyed, unlisted: r.Store.Bucket == nil}
	if template := site.installed.Template(); template != nil {
		f.stays = o.keepsArchive(template.Spec)
	}
	f.read = func(secret string) (ed25519.PrivateKey, error) {
		return agent.ReadSignKey(ctx, site.Client.CoreV1(), o.space, secret)
	}
	keys := store.Keys{Identities: o.key.identities}
	if r.Store.Bucket != nil {
		r.Archive, err = store.NewArchive(r.Store.Bucket, id, keys)
		if err != nil {
			return err
		}
		f.bases, err = r.Archive.AllBases(ctx)
		if err != nil {
			return fmt.Errorf("check how the archive is protected (--skip-store-check leaves that to the agents): %w", err)
		}
		copied, err := r.Archive.CopiedKeys(ctx)
		if err != nil {
			return fmt.Errorf("check which keys the archive has: %w", err)
		}
		f.enters = copied.Recipients != "" && !f.stays && site.installed.Template() != nil
		if f.enters && !o.NoEncryption {
			if err := o.enterCopy(copied); err != nil {
				return err
			}
		}
		o.key.locked, err = o.key.missesEarlier(ctx, r.Archive)
		if err != nil {
			return err
		}
	}
	o.key.untried = len(o.key.identities) == 0 && site.installed.Template() == nil && store.HasEncrypted(f.bases)
	if o.NoEncryption && store.HasEncrypted(f.bases) {
		return otherArchive("--no-encryption", "encrypted")
	}
	o.signing, err = o.chooseSigning(f)
	if err != nil {
		return err
	}
	return o.signing.addTo(r, id, keys)
}

// addTo makes the agents of a request sign, and the caller check that when it reads the first backup.
func (s signing) addTo(r *agent.Request, id store.ArchiveID, keys store.Keys) (err error) {
	r.Options.SignKey, r.Options.Writer = s.secret, s.writer()
	if s.create {
		r.SignKey, err = s.pem()
		if err != nil {
			return err
		}
	}
	if s.key != nil && r.Archive != nil {
		keys.Trusted = []ed25519.PublicKey{store.PublicSigningKey(s.key)}
		r.Archive, err = store.NewArchive(r.Store.Bucket, id, keys)
	}
	return err
}

// pem returns the private key as a Secret has it.
func (s signing) pem() ([]byte, error) {
	block, err := ssh.MarshalPrivateKey(s.key, cli.CommandName+" agent")
	if err != nil {
		return nil, fmt.Errorf("make a signing key: %w", err)
	}
	return pem.EncodeToMemory(block), nil
}

// writer returns the public key, or "".
func (s signing) writer() string {
	if s.key == nil {
		return ""
	}
	return store.WriterText(store.PublicSigningKey(s.key))
}

// view shows the signing in a plan. wanted is the value of --sign.
func (s signing) view(screen *render.Screen, wanted bool) {
	switch {
	case s.create:
		screen.Fact("signs", "with a key that it puts into Secret "+s.secret)
	case s.key == nil && wanted:
		screen.Fact("signs", "no, because the archive is not signed so far; --sign changes that")
	case s.key == nil:
		screen.Fact("signs", "no: whoever can write to the store can forge a backup")
	case s.orphans || screen.Wide:
		screen.Fact("signs", "with the key in Secret "+s.secret)
	}
	if s.orphans {
		screen.Note(orphansText, render.Warn)
	}
}

const orphansText = "earlier backups lack this signature: the agents don't prune them, and unsigned ones are read only with --overrule unprotected"

// checkOwnSignKey refuses a signing key on this machine, which the agents can't read.
func (o *agentOptions) checkOwnSignKey() error {
	if o.SignKey == "" || o.signFrom != "" {
		return nil
	}
	return cli.Usagef("%s names %s, which the agents can't read", cli.SignKeyEnv, o.SignKey).Hints(
		command.Textf("put that key into a Secret: kubectl create secret generic etcd-sign-key -n %s --from-file=sign-key=%s",
			command.Quote(o.space), command.Quote(o.SignKey)),
		command.Textf("then name that Secret, or unset the variable: %s", rerun.Set("--sign-key-from", rerun.Secret)))
}
