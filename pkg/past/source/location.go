package source

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Archive says where an archive is, and with which keys it is read.
type Archive struct {
	Location string
	// Default means that the user did not name Location for this command. [Spec] says when it is read.
	Default  bool
	Name     string // of the cluster; may be empty if the location has only one
	Etcd     string // "main", "events" or NAMESPACE/NAME; may be empty like Name
	Timeline store.TimelineID
	CAFile   string // of the store

	Identities []string // files with private keys
	Trusted    []string // public keys of writers, or files with them
	Use        Use
	// Unprotected also reads plain objects of an encrypted archive and, without Trusted, unsigned ones of a signed archive.
	Unprotected bool
	// Passphrase asks for the passphrase of one of Identities.
	Passphrase func(file string) (string, error)

	access   store.Access          // of the agent that writes it
	byAgent  store.KnownProtection // whatever the archive contains now
	system   distro.System         // of its agent
	keyFiles *keyFiles             // nil until Identities are read
	given    *Archive              // what the user has said; nil unless [FindArchive] has found the location

	fromAgent bool
}

// keyFiles is the content of Archive.Identities. They are read once, because they may be pipes or need a passphrase.
type keyFiles struct {
	keys     store.Keys // only Identities
	archives []Candidate
}

// Found reports whether the location is from an agent or a key file.
func (a Archive) Found() bool { return a.given != nil }

// FromAgent reports whether the cluster's agent has named the location, and not a key file or the user.
func (a Archive) FromAgent() bool { return a.fromAgent }

// NeedsAgent reports whether the store's keys are the agent's. A command that names the location would lack them.
func (a Archive) NeedsAgent() bool { return a.fromAgent && a.access.Env != nil }

// AsGiven returns a without what [FindArchive] has added.
func (a Archive) AsGiven() Archive {
	if a.given == nil {
		return a
	}
	return *a.given
}

// Opened is an archive that is open for reading.
type Opened struct {
	*store.Archive
	bucket *store.Bucket
	given  string             // the Spec's location, in the form for another machine
	signer ed25519.PrivateKey // its writer's, if a private key gives it
}

// Close closes the connection to the store.
func (o *Opened) Close() error { return o.bucket.Close() }

// OpenArchive opens s.Archive: the one that it names, or the only one in its location.
func OpenArchive(ctx context.Context, s Spec) (_ *Opened, err error) {
	trusted, err := store.ParseWriters(s.Archive.Trusted)
	if err != nil {
		return nil, &WriterError{err}
	}
	if s.Archive, err = s.Archive.withKeys(); err != nil {
		return nil, err
	}
	keys := store.Keys{Trusted: trusted, Identities: s.Archive.keyFiles.keys.Identities}
	for _, c := range s.Archive.keyFiles.archives {
		if !s.Archive.Found() && samePath(c.Location, s.Archive.Location) {
			s.Archive.access.CA = c.CA
		}
	}
	if err := s.announce(); err != nil {
		return nil, err
	}
	typed := s.Archive.Location
	s.Archive = s.Archive.outside(ctx)
	bucket, err := s.Archive.openBucket(ctx, false)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, bucket.Close())
		}
	}()
	id, err := s.Archive.find(ctx, bucket)
	if err != nil {
		return nil, s.Archive.unlessObject(ctx, bucket, err)
	}
	s.step("reading archive %s in %s", id, command.Quote(bucket.String()))
	opened, err := s.protect(ctx, bucket, id, keys)
	if err != nil {
		return nil, err
	}
	if s.WritesBack && !opened.Origin().Proven {
		s.detail("%s", warning.Note(warning.State, "the backup's signature is not checked; --trusted-writer KEY accepts only backups signed with that key; "+
			"nothing to do if your backups are not signed").Line())
	}
	opened.given = bucket.String()
	if typed != s.Archive.Location {
		opened.given = opened.Location()
	}
	return opened, nil
}

// CreateBucket opens the location of s.Archive for a writer, and creates it if it is a folder that doesn't exist.
func CreateBucket(ctx context.Context, s Spec) (*store.Bucket, error) {
	s.Archive.access.OnShared = func(err error) {
		s.warn(warning.Advisory(warning.State, "%v; check that the options of its mount keep other users from reading the archive", err))
	}
	return s.Archive.openBucket(ctx, true)
}

// withKeys returns a with the content of its key files.
func (a Archive) withKeys() (Archive, error) {
	if a.keyFiles != nil {
		return a, nil
	}
	read := &keyFiles{}
	for _, file := range a.Identities {
		identities, text, err := store.ReadKeyFile(file, a.Passphrase)
		if err != nil {
			return a, err
		}
		read.keys.Identities = append(read.keys.Identities, identities...)
		for _, noted := range store.KeyFileArchives(text) {
			read.archives = append(read.archives, Candidate{KeyFileArchive: noted, From: file})
		}
	}
	a.keyFiles = read
	return a, nil
}

func (a Archive) openBucket(ctx context.Context, create bool) (*store.Bucket, error) {
	if a.Location == "" {
		return nil, ErrNoLocation
	}
	ca, err := ReadCA(a.CAFile)
	if err != nil {
		return nil, err
	}
	a.access.CA = slices.Concat(ca, a.access.CA)
	return store.OpenBucketWith(ctx, a.Location, create, a.access)
}

// ReadCA returns the certificates in the CA file of a store, or nil if path is empty.
func ReadCA(path string) ([]byte, error) {
	if path == "" {
		return nil, nil
	}
	ca, err := input.ReadLines(path)
	if err != nil {
		return nil, fmt.Errorf("read --store-ca: %w", err)
	}
	if !x509.NewCertPool().AppendCertsFromPEM(ca) {
		return nil, fmt.Errorf("read --store-ca: %w", store.ErrCA)
	}
	return ca, nil
}

// find returns the one archive in a bucket that has a's names. If there are no names, and all archives belong to one
// cluster, it returns the main etcd's archive. A recording counts only if no backup of etcd has these names.
func (a Archive) find(ctx context.Context, bucket *store.Bucket) (store.ArchiveID, error) {
	all, err := store.Archives(ctx, bucket)
	if err != nil {
		return store.ArchiveID{}, err
	}
	etcd := a.Etcd[strings.LastIndexByte(a.Etcd, '/')+1:] // archives have no namespaces
	matching := slices.DeleteFunc(slices.Clone(all), func(id store.ArchiveID) bool {
		return a.Name != "" && id.Name != a.Name || !fitsEtcd(id.Etcd, etcd)
	})
	isRecording := func(id store.ArchiveID) bool { return id.Etcd == store.RecordingFolder }
	if ofEtcd := slices.DeleteFunc(slices.Clone(matching), isRecording); len(ofEtcd) > 0 {
		matching = ofEtcd
	}
	switch len(matching) {
	case 0:
		if named, err := store.NewArchive(bucket, store.ArchiveID{Name: a.Name, Etcd: cmp.Or(etcd, "main")}, store.Keys{}); err == nil {
			if _, err := named.Timelines(ctx); errors.Is(err, fs.ErrPermission) { // the list leaves out other users' folders
				return store.ArchiveID{}, err
			}
		}
		return store.ArchiveID{}, &NoArchiveError{Location: bucket.String(), Others: all}
	case 1:
		return matching[0], nil
	}
	main := store.ArchiveID{Name: matching[0].Name, Etcd: "main"}
	oneCluster := !slices.ContainsFunc(matching, func(id store.ArchiveID) bool { return id.Name != main.Name })
	if a.Name == "" && etcd == "" && oneCluster && slices.Contains(matching, main) {
		return main, nil
	}
	return store.ArchiveID{}, &SeveralArchivesError{Location: bucket.String(), Matching: matching, All: all}
}

// fitsEtcd reports whether an archive's folder may be the one that is wanted, which is "" for any. A recording has the main etcd's objects.
func fitsEtcd(folder, wanted string) bool {
	standsIn := folder == store.RecordingFolder && wanted == "main"
	return wanted == "" || folder == wanted || standsIn
}
