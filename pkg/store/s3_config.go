package store

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// s3Settings are the credentials and settings for S3. Region is empty if nothing names one.
type s3Settings struct {
	aws.Config
	bundle      []byte // the content of AWS_CA_BUNDLE, or of a profile's ca_bundle
	stsEndpoint string
}

// loadS3 returns the settings from Access.Env, or from wherever AWS's SDK looks.
func loadS3(ctx context.Context, options url.Values, access Access) (s s3Settings, err error) {
	if access.Env == nil {
		s, err = s3FromProcess(ctx, options, access)
	} else {
		s, err = s3FromEnv(options, access.getenv)
	}
	if err != nil {
		return s, err
	}
	if isTrue(options, "anonymous") {
		s.Credentials = nil
	}
	for _, name := range []string{"request_checksum_calculation", "response_checksum_validation"} {
		if value := strings.ToLower(options.Get(name)); value != "" && value != "when_required" && value != "when_supported" {
			return s, fmt.Errorf("the option %s must be when_required or when_supported", name)
		}
	}
	switch strings.ToLower(cmp.Or(options.Get("request_checksum_calculation"), access.getenv("AWS_REQUEST_CHECKSUM_CALCULATION"))) {
	case "when_required":
		s.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
	case "when_supported":
		s.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenSupported
	}
	s.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenRequired // every object has its own checksums
	if strings.EqualFold(options.Get("response_checksum_validation"), "when_supported") {
		s.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenSupported
	}
	return s, nil
}

func s3FromProcess(ctx context.Context, options url.Values, access Access) (s s3Settings, err error) {
	// The loader makes the clients for STS and SSO, so it needs the default region and the CA.
	load := []func(*config.LoadOptions) error{
		config.WithDefaultRegion(fallbackRegion), config.WithRegion(options.Get("region")), config.WithSharedConfigProfile(options.Get("profile")),
	}
	if isTrue(options, "fips") {
		load = append(load, config.WithUseFIPSEndpoint(aws.FIPSEndpointStateEnabled))
	}
	if isTrue(options, "dualstack") {
		load = append(load, config.WithUseDualStackEndpoint(aws.DualStackEndpointStateEnabled))
	}
	if isTrue(options, "anonymous") {
		load = append(load, config.WithCredentialsProvider(aws.AnonymousCredentials{}))
	}
	roots, err := access.roots()
	if err != nil {
		return s, err
	}
	if roots != nil {
		load = append(load, config.WithHTTPClient(awshttp.NewBuildableClient().WithTransportOptions(func(t *http.Transport) {
			t.TLSClientConfig = &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
		})))
	}
	if s.Config, err = config.LoadDefaultConfig(ctx, load...); err != nil {
		return s, err
	}
	s.stsEndpoint = aws.ToString(sts.NewFromConfig(s.Config).Options().BaseEndpoint)
	s.Region = options.Get("region")
	var bundle string
	for _, source := range s.ConfigSources {
		switch source := source.(type) {
		case config.EnvConfig:
			s.Region, bundle = cmp.Or(s.Region, source.Region), cmp.Or(bundle, source.CustomCABundle)
		case config.SharedConfig:
			s.Region, bundle = cmp.Or(s.Region, source.Region), cmp.Or(bundle, source.CustomCABundle)
		}
	}
	if bundle == "" {
		return s, nil
	}
	if s.bundle, err = input.ReadLines(bundle); err != nil {
		return s, fmt.Errorf("read AWS_CA_BUNDLE: %w", err)
	}
	return s, nil
}

func s3FromEnv(options url.Values, getenv func(string) string) (s3Settings, error) {
	if options.Has("profile") {
		return s3Settings{}, errors.New("a Secret has no AWS profiles: leave out the option profile")
	}
	keys := aws.Credentials{AccessKeyID: getenv("AWS_ACCESS_KEY_ID"), SecretAccessKey: getenv("AWS_SECRET_ACCESS_KEY"), SessionToken: getenv("AWS_SESSION_TOKEN")}
	return s3Settings{stsEndpoint: cmp.Or(getenv("AWS_ENDPOINT_URL_STS"), getenv("AWS_ENDPOINT_URL")), Config: aws.Config{
		Region:                     cmp.Or(options.Get("region"), getenv("AWS_REGION"), getenv("AWS_DEFAULT_REGION")),
		BaseEndpoint:               aws.String(cmp.Or(getenv("AWS_ENDPOINT_URL_S3"), getenv("AWS_ENDPOINT_URL"))),
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenSupported,
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			if !keys.HasKeys() {
				return keys, errors.New("AWS_ACCESS_KEY_ID or AWS_SECRET_ACCESS_KEY is missing")
			}
			return keys, nil
		}),
	}}, nil
}

// assume returns the credentials of a role, which are renewed with those of s.
func (s s3Settings) assume(role string) (aws.CredentialsProvider, error) {
	if !strings.HasPrefix(role, "arn:") || s.Credentials == nil {
		return nil, errors.New("the option role must be an ARN, and can't be combined with anonymous")
	}
	tokens := sts.NewFromConfig(s.Config, func(o *sts.Options) {
		if o.BaseEndpoint = nil; s.stsEndpoint != "" {
			o.BaseEndpoint = &s.stsEndpoint
		}
	})
	return aws.NewCredentialsCache(stscreds.NewAssumeRoleProvider(tokens, role)), nil
}

// s3Account is what another process needs to use a server as this one does.
type s3Account struct {
	keys   aws.CredentialsProvider // before a role is assumed; nil for none
	env    map[string]string       // further settings
	bundle []byte
}

func (s *s3Server) login(ctx context.Context) (Login, error) {
	a := s.account
	login := Login{Env: map[string]string{"AWS_REGION": s.dialect.Load().region}, CA: a.bundle}
	set := func(name, value string) {
		if value != "" {
			login.Env[name] = value
		}
	}
	set("AWS_ENDPOINT_URL_S3", s.endpoint)
	for name, value := range a.env {
		set(name, value)
	}
	if a.keys == nil {
		return login, nil
	}
	keys, err := a.keys.Retrieve(ctx)
	if err != nil {
		return Login{}, err
	}
	set("AWS_ACCESS_KEY_ID", keys.AccessKeyID)
	set("AWS_SECRET_ACCESS_KEY", keys.SecretAccessKey)
	set("AWS_SESSION_TOKEN", keys.SessionToken)
	login.Expires = keys.CanExpire || keys.SessionToken != ""
	return login, nil
}
