package store

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	s3types "github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go/logging"
	gcaws "gocloud.dev/aws"
	"gocloud.dev/blob/s3blob"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/input"
)

// fallbackRegion is used if nothing names a region. Most other servers accept it, and AWS answers with the right one.
const fallbackRegion = "us-east-1"

func (b *Bucket) openS3(ctx context.Context, l Location, access Access) error {
	options := l.options()
	cfg, err := s3Config(ctx, options, access)
	if err != nil {
		return err
	}
	roots, err := s3Roots(cfg, access)
	if err != nil {
		return err
	}
	// Only a client resolves AWS_ENDPOINT_URL_S3 and the services of a profile.
	endpoint := cmp.Or(l.Endpoint(), aws.ToString(s3.NewFromConfig(cfg).Options().BaseEndpoint))
	if endpoint != "" {
		if endpoint, err = parseEndpoint(endpoint, l.bucket, isTrue(options, "disable_https")); err != nil {
			return fmt.Errorf("AWS_ENDPOINT_URL or the AWS profile: %w", err)
		}
	}
	server := newS3Server(l, endpoint, unquote(cfg.Region), b.limit)
	if !regionName.MatchString(server.dialect.Load().region) {
		return errors.New("the region in AWS_REGION or the AWS profile has other characters than letters, digits and dashes")
	}
	if !server.amazon && !options.Has("request_checksum_calculation") && access.getenv("AWS_REQUEST_CHECKSUM_CALCULATION") == "" {
		cfg.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired // many servers refuse checksums in a trailer
	}
	if !options.Has("response_checksum_validation") { // every object has its own checksums
		cfg.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenRequired
	}
	cfg.Region, cfg.HTTPClient, cfg.Logger = server.dialect.Load().region, newClient(roots, b.limit), logging.Nop{}
	cfg.Retryer = func() aws.Retryer {
		return retry.NewStandard(func(o *retry.StandardOptions) {
			o.RateLimiter, o.MaxBackoff = ratelimit.None, b.limit/10
			o.Retryables = append(o.Retryables, retry.RetryableHTTPStatusCode{Codes: map[int]struct{}{http.StatusRequestTimeout: {}, http.StatusTooManyRequests: {}}})
		})
	}
	if !isTrue(options, "anonymous") {
		cfg.Credentials = s3Keys{cfg.Credentials, 3 * b.limit}
	}
	server.client = s3.NewFromConfig(cfg, server.install, func(o *s3.Options) {
		o.UseAccelerate, o.EndpointOptions.DisableHTTPS = isTrue(options, "accelerate"), isTrue(options, "disable_https")
		if isTrue(options, "dualstack") {
			o.EndpointOptions.UseDualStackEndpoint = aws.DualStackEndpointStateEnabled
		}
		if isTrue(options, "fips") {
			o.EndpointOptions.UseFIPSEndpoint = aws.FIPSEndpointStateEnabled
		}
		if endpoint != "" { // the SDK refuses these together with an endpoint
			o.EndpointOptions.UseDualStackEndpoint, o.EndpointOptions.UseFIPSEndpoint = aws.DualStackEndpointStateDisabled, aws.FIPSEndpointStateDisabled
		}
	})
	encryption, err := encryptionType(options.Get("ssetype"))
	if err != nil {
		return err
	}
	b.account, b.name = server, l.atS3(endpoint, unquote(cfg.Region)).String()
	b.Bucket, err = s3blob.OpenBucket(ctx, server.client, l.bucket, &s3blob.Options{
		EncryptionType: encryption, KMSEncryptionID: options.Get("kmskeyid"), RequestChecksumCalculation: cfg.RequestChecksumCalculation,
	})
	return err
}

// s3Config returns the credentials and settings, from Access.Env or from wherever AWS's SDK looks.
func s3Config(ctx context.Context, options url.Values, access Access) (aws.Config, error) {
	if access.Env == nil {
		options = maps.Clone(options)
		for _, ours := range []string{"endpoint", "use_path_style", "ssetype", "kmskeyid", "accelerate", "disable_https"} {
			options.Del(ours)
		}
		return gcaws.V2ConfigFromURLParams(ctx, options)
	}
	if options.Has("profile") {
		return aws.Config{}, errors.New("a Secret has no AWS profiles: leave out the option profile")
	}
	env := access.getenv
	cfg := aws.Config{
		Region:                     cmp.Or(options.Get("region"), env("AWS_REGION"), env("AWS_DEFAULT_REGION")),
		BaseEndpoint:               aws.String(cmp.Or(env("AWS_ENDPOINT_URL_S3"), env("AWS_ENDPOINT_URL"))),
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenSupported,
	}
	if strings.EqualFold(cmp.Or(options.Get("request_checksum_calculation"), env("AWS_REQUEST_CHECKSUM_CALCULATION")), "when_required") {
		cfg.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
	}
	if isTrue(options, "anonymous") {
		return cfg, nil
	}
	keys := aws.Credentials{AccessKeyID: env("AWS_ACCESS_KEY_ID"), SecretAccessKey: env("AWS_SECRET_ACCESS_KEY"), SessionToken: env("AWS_SESSION_TOKEN")}
	cfg.Credentials = aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
		if !keys.HasKeys() {
			return keys, errors.New("AWS_ACCESS_KEY_ID or AWS_SECRET_ACCESS_KEY is missing")
		}
		return keys, nil
	})
	if role := options.Get("role"); role != "" {
		tokens := sts.New(sts.Options{Region: cmp.Or(cfg.Region, fallbackRegion), Credentials: cfg.Credentials})
		cfg.Credentials = aws.NewCredentialsCache(stscreds.NewAssumeRoleProvider(tokens, role))
	}
	return cfg, nil
}

// s3Roots returns the certificates to trust. As in AWS's own tools, AWS_CA_BUNDLE replaces the usual roots.
func s3Roots(cfg aws.Config, access Access) (*x509.CertPool, error) {
	var path string
	for _, source := range cfg.ConfigSources {
		switch source := source.(type) {
		case config.EnvConfig:
			path = cmp.Or(path, source.CustomCABundle)
		case config.SharedConfig:
			path = cmp.Or(path, source.CustomCABundle)
		}
	}
	roots, err := access.roots()
	if err != nil || path == "" {
		return roots, err
	}
	bundle, err := input.ReadLines(path)
	if err != nil {
		return nil, fmt.Errorf("read AWS_CA_BUNDLE: %w", err)
	}
	if roots == nil {
		roots = x509.NewCertPool()
	}
	roots.AppendCertsFromPEM(bundle) // the SDK has checked it
	return roots, nil
}

func encryptionType(name string) (s3types.ServerSideEncryption, error) {
	all := s3types.ServerSideEncryptionAes256.Values()
	if i := slices.IndexFunc(all, func(t s3types.ServerSideEncryption) bool { return strings.EqualFold(string(t), name) }); i >= 0 {
		return all[i], nil
	}
	if name != "" {
		return "", fmt.Errorf("the option ssetype must be one of %v", all)
	}
	return "", nil
}

// s3Keys limits the time for getting credentials, and marks its failure as ErrNoKeys.
type s3Keys struct {
	from  aws.CredentialsProvider
	limit time.Duration
}

func (k s3Keys) Retrieve(ctx context.Context) (aws.Credentials, error) {
	ctx, cancel := context.WithTimeout(ctx, k.limit)
	defer cancel()
	keys, err := k.from.Retrieve(ctx)
	if err != nil {
		return keys, final{&failure{ErrNoKeys, err}}
	}
	keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken = unquote(keys.AccessKeyID), strings.TrimSpace(keys.SecretAccessKey), unquote(keys.SessionToken)
	return keys, nil
}

func (s *s3Server) login(ctx context.Context) (Login, error) {
	login := Login{Env: map[string]string{"AWS_REGION": s.dialect.Load().region}}
	if s.endpoint != "" {
		login.Env["AWS_ENDPOINT_URL_S3"] = s.endpoint
	}
	provider, signs := s.client.Options().Credentials.(s3Keys)
	if !signs {
		return login, nil
	}
	keys, err := provider.Retrieve(ctx)
	if err != nil {
		return Login{}, err
	}
	login.Env["AWS_ACCESS_KEY_ID"], login.Env["AWS_SECRET_ACCESS_KEY"] = keys.AccessKeyID, keys.SecretAccessKey
	if keys.SessionToken != "" {
		login.Env["AWS_SESSION_TOKEN"] = keys.SessionToken
	}
	login.Expires = keys.CanExpire || keys.SessionToken != ""
	return login, nil
}
