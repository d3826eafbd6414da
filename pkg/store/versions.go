package store

import (
	"cmp"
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
	if rule.Status != s3types.ExpirationStatusEnabled || rule.NoncurrentVersionExpiration == nil {
		return false
	}
	if aws.ToInt32(rule.NoncurrentVersionExpiration.NewerNoncurrentVersions) > 0 {
		return false // S3 retains that many old versions of each object, and ours have only one
	}
	filter := filterOf(rule)
	if len(filter.Tags) > 0 { // our objects have none
		return false
	}
	if aws.ToInt64(filter.ObjectSizeGreaterThan) > 0 || aws.ToInt64(filter.ObjectSizeLessThan) > 0 { // the others stay forever
		return false
	}
	below := aws.ToString(filter.Prefix)
	return strings.HasPrefix(prefix, below) || strings.HasPrefix(below, prefix)
}

// filterOf returns the conditions of a rule, which S3 has three ways to write.
func filterOf(rule s3types.LifecycleRule) s3types.LifecycleRuleAndOperator {
	all := s3types.LifecycleRuleAndOperator{Prefix: rule.Prefix} //nolint:staticcheck // older rules have it
	f := rule.Filter
	if f == nil {
		return all
	}
	if f.And != nil {
		return *f.And
	}
	all.Prefix, all.ObjectSizeGreaterThan, all.ObjectSizeLessThan = cmp.Or(f.Prefix, all.Prefix), f.ObjectSizeGreaterThan, f.ObjectSizeLessThan
	if f.Tag != nil {
		all.Tags = []s3types.Tag{*f.Tag}
	}
	return all
}
