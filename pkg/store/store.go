package store

import (
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

var (
	// ErrDamaged means that an object is not what its writer stored.
	ErrDamaged = hint.New("archive is damaged", hint.DamagedArchive)
	// ErrCold means that an object is in cold storage. It can't be used now, so it is an ErrDamaged to whoever looks for another way
	// to the data. It is never reported as damage.
	ErrCold error = coldError{}
	// ErrExists means that an object with this name already exists.
	ErrExists = hint.New("object exists",
		hint.Plain.Say("another backup writes to this archive: stop one of the two, or give this one its own name: %s",
			rerun.Set("--archive-name", rerun.ArchiveName)))
	// ErrNotFound means that there is no such object, timeline or archive.
	ErrNotFound = hint.New("not found", hint.Plain.Choose(waysToLocation))
	// ErrSealed means that an object is encrypted and none of the given identities can decrypt it.
	ErrSealed = hint.New("the archive is encrypted, and can't be opened",
		hint.Plain.Say("pass the private key file of this archive: %s", rerun.Set("--identity", rerun.File)))
	// ErrOtherCluster means that the archive belongs to another cluster.
	ErrOtherCluster = hint.New("the archive belongs to another cluster",
		hint.Plain.Say("choose a new name for this cluster's backups: %s", rerun.Set("--archive-name", rerun.ArchiveName).Without("--cluster-uid")))
	// ErrLocation means that the location of the bucket is invalid.
	ErrLocation = hint.New("archive location",
		hint.Obstacle.Say("use a folder, s3://BUCKET/PREFIX, https://HOST/BUCKET/PREFIX for another S3 server, "+
			"gs://BUCKET/PREFIX or azblob://CONTAINER/PREFIX: %s", rerun.Set("--archive", rerun.Location)))
	// ErrKeys means that a recipient, an identity or a writer's key is invalid.
	ErrKeys = hint.New("archive key",
		hint.Plain.Say("--recipient needs a public key (age1…), --identity the file with its private key; create both: %s", hint.CreateKey))
	// ErrIdentity is ErrKeys for a private key that decrypts.
	ErrIdentity = hint.Wrap(fmt.Errorf("%w: identity", ErrKeys), hint.Cause.Choose(waysToIdentity))
	// ErrTrustedWriter is ErrKeys for a writer's public key.
	ErrTrustedWriter = hint.Wrap(fmt.Errorf("%w: trusted writer", ErrKeys), hint.Cause.Say("%s", hint.PassWriter))
	// ErrSigner is ErrKeys for a writer's private key.
	ErrSigner = hint.Wrap(fmt.Errorf("%w: writer's key", ErrKeys), hint.Cause.Say("%s", hint.CreateSigner))
	// ErrOrigin means that no trusted writer has signed the object.
	ErrOrigin = hint.New("no trusted writer signed it",
		hint.Forgery.Say("nothing was restored. Print the public key of your signing key: ssh-keygen -y -f SIGN-KEY; then pass it: %s",
			rerun.Set("--trusted-writer", rerun.Key)).
			And("%s", hint.OrReadUnprotected))
)

type coldError struct{}

func (coldError) Error() string        { return "it is in cold storage" }
func (coldError) Is(target error) bool { return target == ErrDamaged }

// Hint implements [hint.Error].
func (coldError) Hint() hint.Hint {
	return hint.Cause.Say("bring it back from cold storage with the store's own tools, and run this again: %s", rerun.Same())
}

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
