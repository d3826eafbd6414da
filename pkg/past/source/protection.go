package source

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Use is what an archive is opened for.
type Use int

const (
	// Reading takes only objects that are as protected as the archive.
	Reading Use = iota
	// Listing shows names and times, and reads no data.
	Listing
	// Pruning counts only the writer's backups, and may delete plain ones.
	Pruning
	// Indexing is Reading for a command that adds indexes.
	Indexing
)

// protect returns the archive with what its objects must have to be read. Every reader passes here.
func (s Spec) protect(ctx context.Context, bucket *store.Bucket, id store.ArchiveID, keys store.Keys) (*Opened, error) {
	a, err := store.NewArchive(bucket, id, keys)
	if err != nil {
		return nil, &NameError{err}
	}
	opened := &Opened{Archive: a, bucket: bucket}
	if s.Archive.Use == Listing || s.Archive.Unprotected {
		return opened, nil
	}
	bases, err := a.AllBases(ctx)
	if err != nil {
		return nil, err
	}
	known := s.Archive.known(id)
	for _, signer := range store.Signers(keys.Identities, id) {
		known.Own = append(known.Own, store.PublicSigningKey(signer))
		if store.HasSigner(store.SignersOf(bases), store.PublicSigningKey(signer)) {
			opened.signer = signer
		}
	}
	keys, err = store.RequireProtection(keys, bases, known)
	if err != nil {
		return nil, fmt.Errorf("%w\n%w", ErrSigned, err)
	}
	if s.Archive.Use == Pruning {
		keys.OnlyEncrypted = false
	} else if since := keys.ProtectedSince; !since.IsZero() {
		s.warn(warning.Note(warning.State,
			"the backups before %s are not read, because they lack the archive's encryption or signature; to read them, add --overrule unprotected",
			since.UTC().Format(time.RFC3339)))
	}
	opened.Archive, err = store.NewArchive(bucket, id, keys)
	return opened, err
}

// known returns what the agent and the key files say about the protection of the archive with an ID.
func (a Archive) known(id store.ArchiveID) store.KnownProtection {
	known := a.byAgent
	last := map[string][]ed25519.PublicKey{} // in each file
	for _, c := range a.keyFiles.archives {
		writers := parseWriter(c.Writer)
		known.Own = append(known.Own, writers...)
		if samePath(c.Location, a.Location) && (c.ID == id || c.ID == store.ArchiveID{}) {
			known.Encrypted, last[c.From] = true, writers
		}
	}
	for _, file := range a.Identities {
		known.Writers = append(known.Writers, last[file]...)
	}
	return known
}

// protection returns how an agent protects what it writes.
func (i *installed) protection() store.KnownProtection {
	return store.KnownProtection{
		Encrypted: agent.Flag(i.pod, "--recipient") != "", Signed: agent.Flag(i.pod, "--sign-key") != "",
		Writers: parseWriter(agent.OptionsOf(i.meta, i.pod).Writer),
	}
}

// parseWriter returns the key in a comment or an annotation, or none. It never reads a file.
func parseWriter(text string) []ed25519.PublicKey {
	key, err := store.ParseWriter(text)
	if err != nil {
		return nil
	}
	return []ed25519.PublicKey{key}
}
