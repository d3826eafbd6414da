package store

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// nodesFolder is next to the timelines. Its name is no timeline's ID, so readers and pruning pass over it.
const nodesFolder = "nodes"

// maxNodeObject limits the stored size of a node's files. They have at most 4 MiB, plus their names.
const maxNodeObject = 8 << 20

var (
	nodePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,252}$`)
	// filesPattern matches no plain object: anybody who can write to the bucket could have read or made one.
	filesPattern = regexp.MustCompile(`^files-([0-9]{8}T[0-9]{6}\.[0-9]{3}Z)-([0-9a-f]{16})\.tar\.zst\.age$`)
)

// NodeFolder is the part of an archive that has the files of the control plane's nodes. Each object is encrypted,
// written once, and never pruned, because old backups need old keys.
type NodeFolder struct{ Archive *Archive }

// NodeObject is one version of a node's files.
type NodeObject struct {
	Node   string
	Time   time.Time // in milliseconds; it orders the versions of a node
	Digest string    // 16 hexadecimal digits
	Size   int64     // in bytes, as stored
	Stored time.Time // by the store's clock
}

// String returns its path in the archive.
func (o NodeObject) String() string { return nodesFolder + "/" + o.Node + "/" + o.name() }

func (o NodeObject) name() string {
	return fmt.Sprintf("files-%s-%s.tar.zst.age", o.Time.UTC().Format(segment.TimeLayout), o.Digest)
}

func (f NodeFolder) key(o NodeObject) string { return f.Archive.id.String() + "/" + o.String() }

// listAll returns the files of all nodes.
func (f NodeFolder) listAll(ctx context.Context) (all []NodeObject, _ error) {
	nodes, err := f.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	for list, err := range askAhead(ctx, nodes, f.List) {
		if err != nil {
			return nil, err
		}
		all = append(all, list...)
	}
	return all, nil
}

// Nodes returns the names of the nodes that have a folder, in ascending order.
func (f NodeFolder) Nodes(ctx context.Context) ([]string, error) {
	names, err := f.Archive.bucket.folders(ctx, f.Archive.key(nodesFolder, ""))
	return slices.DeleteFunc(names, func(name string) bool { return !nodePattern.MatchString(name) }), err
}

// List returns a node's objects, the newest first. It leaves out those from before the archive was signed.
func (f NodeFolder) List(ctx context.Context, node string) (list []NodeObject, err error) {
	if !nodePattern.MatchString(node) {
		return nil, fmt.Errorf("%q is not the name of a node", node)
	}
	objects, err := f.Archive.bucket.objects(ctx, f.Archive.key(nodesFolder, node+"/"))
	for _, o := range objects {
		if part := filesPattern.FindStringSubmatch(o.name); part != nil {
			if at, err := time.Parse(segment.TimeLayout, part[1]); err == nil {
				list = append(list, NodeObject{Node: node, Time: at, Digest: part[2], Size: o.size, Stored: o.at})
			}
		}
	}
	list = slices.DeleteFunc(list, func(o NodeObject) bool { // they are never pruned, and would look damaged for good
		return o.Time.Before(f.Archive.keys.ProtectedSince) && errors.Is(f.Check(ctx, o), ErrOrigin)
	})
	slices.SortFunc(list, func(a, b NodeObject) int { return cmp.Or(b.Time.Compare(a.Time), b.Stored.Compare(a.Stored)) })
	return list, err
}

// Put compresses a tar, encrypts it for recipients and not for the archive's keys, signs it, and stores it under
// the node, time and digest of o. It returns the stored size.
func (f NodeFolder) Put(ctx context.Context, o NodeObject, recipients []age.Recipient, tar func(io.Writer) error) (int64, error) {
	switch {
	case len(recipients) == 0:
		return 0, errors.New("a node's files contain the cluster's private keys, and are stored only encrypted")
	case !nodePattern.MatchString(o.Node) || !filesPattern.MatchString(o.name()):
		return 0, fmt.Errorf("%q is no name for a node's files", o)
	}
	a, body := *f.Archive, &bytes.Buffer{}
	a.keys.Recipients = recipients
	if err := a.packBase(body, tar); err != nil {
		return 0, err
	}
	return a.putSigned(ctx, f.key(o), body.Bytes())
}

// Check reads an object as it is stored, which needs no private key. Errors are ErrOrigin, ErrDamaged, ErrNotFound
// and the store's.
func (f NodeFolder) Check(ctx context.Context, o NodeObject) error {
	_, err := f.body(ctx, o)
	return err
}

// Get returns an object decrypted, but still compressed. Errors are ErrSealed and those of Check.
func (f NodeFolder) Get(ctx context.Context, o NodeObject) (io.Reader, error) {
	body, err := f.body(ctx, o)
	if err != nil {
		return nil, err
	}
	return f.Archive.keys.unseal(bytes.NewReader(body), true)
}

func (f NodeFolder) body(ctx context.Context, o NodeObject) ([]byte, error) {
	if o.Size > maxNodeObject {
		return nil, damaged("it is too large")
	}
	return f.Archive.getSigned(ctx, f.key(o), o.Size, true)
}

// Signer returns the key that signs what Put stores; nil if there is none.
func (f NodeFolder) Signer() ed25519.PrivateKey { return f.Archive.keys.Signer }
