package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"
	"gocloud.dev/blob"
	"gocloud.dev/blob/s3blob"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// OldNodeObject is a node's files as they were before their object was deleted or overwritten.
type OldNodeObject struct {
	NodeObject
	Removed time.Time // by the store's clock

	version string // S3's ID
}

// OldVersions returns what an S3 bucket with versions keeps of deleted and overwritten objects. Those of one name are in the
// order in which they were stored, so the writer's comes first. In a bucket as it was, later changes don't count.
func (f NodeFolder) OldVersions(ctx context.Context) (old []OldNodeObject, err error) {
	b := f.Archive.bucket
	server, onS3 := b.account.(*s3Server)
	if !onS3 {
		return nil, nil
	}
	folder := b.prefix + f.Archive.key(nodesFolder, "")
	none, err := server.keepsNoVersions(ctx)
	if err == nil && !none {
		err = server.eachVersioned(ctx, versionQuery{prefix: folder}, func(o versioned) {
			node, name, _ := strings.Cut(strings.TrimPrefix(o.key, folder), "/")
			old = append(old, oldNodeObjects(node, name, o.versions, b.asOf)...)
		})
	}
	if err != nil && !errors.Is(err, errNoVersions) {
		return nil, fmt.Errorf("list the versions in %s: %w", b, explain(ctx, err))
	}
	return old, nil
}

// oldNodeObjects returns each content that an object has lost, the oldest first. versions are the newest first.
func oldNodeObjects(node, name string, versions []version, until time.Time) (old []OldNodeObject) {
	part := filesPattern.FindStringSubmatch(name)
	if part == nil || !nodePattern.MatchString(node) {
		return nil
	}
	at, err := time.Parse(segment.TimeLayout, part[1])
	if err != nil {
		return nil
	}
	if !until.IsZero() {
		versions = slices.DeleteFunc(versions, func(v version) bool { return v.at.After(until) })
	}
	for i := len(versions) - 1; i > 0; i-- {
		v, next := versions[i], versions[i-1]
		if repeated := !next.deleted && next.etag == v.etag && next.size == v.size; !v.deleted && !repeated {
			old = append(old, OldNodeObject{NodeObject{Node: node, Time: at, Digest: part[2], Size: v.size, Stored: v.at}, next.at.UTC(), v.id})
		}
	}
	return old
}

// WithOld returns the archive for reading one of [NodeFolder.OldVersions]. It has the same keys, so that object must be signed
// and encrypted like any other. It uses the connection of f's archive, and is not closed.
func (f NodeFolder) WithOld(ctx context.Context, o OldNodeObject) (*Archive, error) {
	b := f.Archive.bucket
	server, onS3 := b.account.(*s3Server)
	if !onS3 {
		return nil, fmt.Errorf("get %s: %w", o, errNoVersions)
	}
	past := newS3Past(server, Location{})
	past.at, past.root, past.ids[b.prefix+f.key(o.NodeObject)] = o.Stored, b.prefix, o.version
	inner, err := s3blob.OpenBucket(ctx, s3.New(server.client.Options(), removeAsOf, past.install), server.bucket, nil)
	if err != nil {
		return nil, err
	}
	a := *f.Archive
	a.bucket = &Bucket{Bucket: blob.PrefixedBucket(inner, b.prefix), name: b.name, limit: b.limit, account: server, prefix: b.prefix, asOf: o.Stored}
	return &a, nil
}

// removeAsOf undoes [s3Past.install].
func removeAsOf(o *s3.Options) {
	o.APIOptions = append(o.APIOptions, func(stack *middleware.Stack) error {
		_, _ = stack.Initialize.Remove(asOfOption) // a client for the present has none
		return nil
	})
}
