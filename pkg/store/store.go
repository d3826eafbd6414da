package store

import (
	"errors"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

var (
	// ErrDamaged means that an object is not what its writer stored.
	ErrDamaged = errors.New("archive is damaged")
	// ErrExists means that an object with this name already exists.
	ErrExists = errors.New("object exists")
	// ErrNotFound means that there is no such object, timeline or archive.
	ErrNotFound = errors.New("not found")
	// ErrSealed means that an object is encrypted and none of the given identities can decrypt it.
	ErrSealed = errors.New("the archive is encrypted, and can't be opened")
	// ErrOtherCluster means that the archive belongs to another cluster.
	ErrOtherCluster = errors.New("the archive belongs to another cluster")
	// ErrLocation means that the location of the bucket is invalid.
	ErrLocation = errors.New("archive location")
	// ErrKeys means that a recipient, an identity or a writer's key is invalid.
	ErrKeys = errors.New("archive key")
	// ErrIdentity is ErrKeys for a private key that decrypts.
	ErrIdentity = fmt.Errorf("%w: identity", ErrKeys)
	// ErrTrustedWriter is ErrKeys for a writer's public key.
	ErrTrustedWriter = fmt.Errorf("%w: trusted writer", ErrKeys)
	// ErrSigner is ErrKeys for a writer's private key.
	ErrSigner = fmt.Errorf("%w: writer's key", ErrKeys)
	// ErrOrigin means that no trusted writer has signed the object.
	ErrOrigin = errors.New("no trusted writer signed it")
)

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrDamaged}, args...)...)
}

// Archive is the archive of one etcd cluster: the folder <name>/<main|events> in a bucket.
type Archive struct {
	bucket *Bucket
	id     ArchiveID
	keys   Keys
}

// ArchiveID identifies an archive in its bucket.
type ArchiveID struct {
	Name string `json:"name"` // of the Kubernetes cluster
	Etcd string `json:"etcd"` // main, events, …
}

func (id ArchiveID) String() string { return id.Name + "/" + id.Etcd }

// Validate returns an error if a part can't be the name of a folder.
func (id ArchiveID) Validate() error {
	for _, part := range []string{id.Name, id.Etcd} {
		if !folderPattern.MatchString(part) {
			return fmt.Errorf("archive name %q: use letters, digits, dots, dashes and underscores, and start with a letter or digit", part)
		}
	}
	return nil
}

// NewArchive returns the archive with an ID. It need not exist yet.
func NewArchive(bucket *Bucket, id ArchiveID, keys Keys) (*Archive, error) {
	if err := id.Validate(); err != nil {
		return nil, err
	}
	return &Archive{bucket: bucket, id: id, keys: keys}, nil
}

// ID returns the archive's ID.
func (a *Archive) ID() ArchiveID { return a.id }

// Encrypts reports whether the objects that are written through a are encrypted.
func (a *Archive) Encrypts() bool { return a.keys.Encrypts() }

// Location returns the location of the bucket as [Bucket.String] does, with the archive's ID at the end of its path.
func (a *Archive) Location() string { return a.bucket.below(a.id.String()) }

func (a *Archive) key(timeline TimelineID, object string) string {
	return a.id.String() + "/" + string(timeline) + "/" + object
}

// SameCluster returns ErrOtherCluster if two identities can't belong to the same cluster. If both have the UID of
// kube-system, that UID decides, because cluster IDs are not unique and a restored cluster may get another one.
func SameCluster(archived, live segment.Identity) error {
	if archived.KubeSystemUID != "" && live.KubeSystemUID != "" {
		if archived.KubeSystemUID != live.KubeSystemUID {
			return fmt.Errorf("%w: its kube-system has the UID %s, and here it is %s", ErrOtherCluster, archived.KubeSystemUID, live.KubeSystemUID)
		}
		return nil
	}
	if archived.Cluster != live.Cluster {
		return fmt.Errorf("%w: its etcd has the cluster id %s, and here it is %s", ErrOtherCluster, archived.Cluster, live.Cluster)
	}
	return nil
}
