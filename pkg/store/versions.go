package store

import (
	"context"
	"slices"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	s3types "github.com/aws/aws-sdk-go-v2/service/s3/types"
	"gocloud.dev/blob"
)

// isVersion reports whether a download has a version ID. An upload's doesn't count, because Cloudflare R2 gives one
// although it keeps no versions. Google's answers are the same with and without versioning.
func isVersion(r *blob.Reader) bool {
	var (
		amazon s3.GetObjectOutput
		azure  azblob.DownloadStreamResponse
		id     string
	)
	switch {
	case r.As(&amazon):
		id = aws.ToString(amazon.VersionId)
	case r.As(&azure):
		id = aws.ToString(azure.VersionID)
	}
	return id != "" && id != "null" // the latter while versioning is suspended
}

// KeepsDeleted reports whether Try has found that the bucket keeps versions, and no lifecycle rule is known that
// deletes them. Only S3 is asked for its rules, which needs a right that the keys may lack.
func (b *Bucket) KeepsDeleted(ctx context.Context) bool {
	server, onS3 := b.account.(*s3Server)
	if versioned := b.versioned.Load(); !versioned || !onS3 {
		return versioned
	}
	ctx, cancel := context.WithTimeout(ctx, b.limit/4)
	defer cancel()
	found, err := server.client.GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: &server.bucket})
	return err != nil || !slices.ContainsFunc(found.Rules, func(rule s3types.LifecycleRule) bool { return expiresVersions(rule, b.prefix) })
}

// expiresVersions reports whether a rule deletes old versions below a prefix. One for a folder in it counts, because
// that may be the archive's.
func expiresVersions(rule s3types.LifecycleRule, prefix string) bool {
	own := rule.Prefix //nolint:staticcheck // older rules have it
	if f := rule.Filter; f != nil && f.And != nil {
		own = f.And.Prefix
	} else if f != nil && f.Prefix != nil {
		own = f.Prefix
	}
	below := aws.ToString(own)
	return rule.Status == s3types.ExpirationStatusEnabled && rule.NoncurrentVersionExpiration != nil &&
		(strings.HasPrefix(prefix, below) || strings.HasPrefix(below, prefix))
}
