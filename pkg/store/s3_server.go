package store

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"
	endpoints "github.com/aws/smithy-go/endpoints"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// dialect is how requests to one S3 server must look.
type dialect struct {
	region        string
	pathStyle     bool
	unconditional bool // the server refuses If-None-Match
}

// s3Server adapts the SDK's requests to a server. It learns the dialect from the server's refusals, and then repeats
// the request.
type s3Server struct {
	client     *s3.Client
	account    *s3Account
	bucket     string
	endpoint   string // empty for AWS's regular hosts
	amazon     bool
	styleGiven bool
	limit      time.Duration
	dialect    atomic.Pointer[dialect]
}

func newS3Server(l Location, endpoint, region string, limit time.Duration) *s3Server {
	options := l.options()
	u, _ := url.Parse(endpoint) // parseEndpoint wrote it
	p, _ := providerOf(u.Host)
	s := &s3Server{
		bucket: l.bucket, endpoint: endpoint, limit: limit, styleGiven: options.Has("use_path_style"),
		amazon: endpoint == "" || strings.HasSuffix(u.Host, ".amazonaws.com"),
	}
	d := dialect{region: cmp.Or(region, p.region, fallbackRegion), pathStyle: !s.amazon}
	if s.styleGiven {
		d.pathStyle = isTrue(options, "use_path_style")
	}
	d.pathStyle = d.pathStyle || endpoint != "" && isTrue(options, "hostname_immutable")
	s.dialect.Store(&d)
	return s
}

func (s *s3Server) install(o *s3.Options) {
	o.BaseEndpoint, o.EndpointResolverV2 = nil, s
	o.APIOptions = append(o.APIOptions, func(stack *middleware.Stack) error {
		return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("dialect", s.handle), middleware.Before)
	}, leaveEncodingUnsigned)
}

// leaveEncodingUnsigned lets the SDK set Accept-Encoding only after it has signed a request. Google and some proxies change
// that header before the signature is checked: https://github.com/aws/aws-sdk-go-v2/issues/1816
func leaveEncodingUnsigned(stack *middleware.Stack) error {
	setEncoding, err := stack.Finalize.Remove("DisableAcceptEncodingGzip")
	if err != nil {
		return err
	}
	return stack.Finalize.Insert(setEncoding, "Signing", middleware.After)
}

// ResolveEndpoint chooses a request's host, and the region of its signature.
func (s *s3Server) ResolveEndpoint(ctx context.Context, p s3.EndpointParameters) (endpoints.Endpoint, error) {
	d := s.dialect.Load()
	p.Region, p.ForcePathStyle = &d.region, &d.pathStyle
	if s.endpoint != "" {
		p.Endpoint = &s.endpoint
	}
	return s3.NewDefaultEndpointResolverV2().ResolveEndpoint(ctx, p)
}

// handle runs one operation of the SDK, with all its attempts.
func (s *s3Server) handle(ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler) (out middleware.InitializeOutput, metadata middleware.Metadata, err error) {
	switch input := in.Parameters.(type) {
	case *s3.AbortMultipartUploadInput: // the upload's context has usually ended, and its parts would be billed forever
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), s.limit/4)
		defer cancel()
	case *s3.CompleteMultipartUploadInput: // some servers copy all parts before they answer
		ctx = WithExtra(ctx, time.Duration(len(input.MultipartUpload.Parts))*s.limit/20)
	}
	for changes := 0; ; changes++ {
		used := *s.dialect.Load()
		conditional, err := s.prepare(ctx, in.Parameters, used)
		if err == nil {
			out, metadata, err = next.HandleInitialize(ctx, in)
		}
		if err == nil {
			return out, metadata, checkPage(out.Result)
		}
		wanted := s.learn(used, conditional, err)
		if wanted == used || changes == 3 {
			return out, metadata, s.explain(used, err)
		}
		s.dialect.Store(&wanted)
	}
}

// checkPage returns an error for a part of a listing that can't be continued. The driver would take it for the last one,
// and the newest segments would be missing.
func checkPage(result any) error {
	page, ok := result.(*s3.ListObjectsV2Output)
	if ok && aws.ToBool(page.IsTruncated) && aws.ToString(page.NextContinuationToken) == "" {
		return errors.New("the store lists only a part of the objects: it must support ListObjectsV2")
	}
	return nil
}

type listedKey struct{}

// withListed says that a listing has just shown that the object doesn't exist, so a write needn't ask again.
func withListed(ctx context.Context) context.Context {
	return context.WithValue(ctx, listedKey{}, true)
}

// prepare makes an operation's input ready to be sent, or sent again. It reports whether it is a conditional write.
func (s *s3Server) prepare(ctx context.Context, input any, d dialect) (conditional bool, err error) {
	var key *string
	var condition **string
	switch input := input.(type) {
	case *s3.UploadPartInput:
		input.ContentMD5, err = rewind(input.Body, input.ChecksumAlgorithm == "")
	case *s3.PutObjectInput:
		input.ContentMD5, err = rewind(input.Body, input.ChecksumAlgorithm == "")
		key, condition = input.Key, &input.IfNoneMatch
	case *s3.CompleteMultipartUploadInput:
		key, condition = input.Key, &input.IfNoneMatch
	}
	if err != nil || condition == nil || *condition == nil {
		return false, err
	}
	if (s.amazon || ctx.Value(listedKey{}) != nil) && !d.unconditional {
		return true, nil
	}
	// Other servers may accept the condition and ignore it, as Ceph 16 does in a bucket with versions.
	// Two writers may both pass this check, but the names of their objects contain their random IDs.
	_, err = s.client.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &s.bucket, Key: key})
	if err == nil {
		return false, &smithy.GenericAPIError{Code: "PreconditionFailed", Message: "the object exists"}
	}
	status, _ := answerOf(err)
	if status != 0 && !d.unconditional { // the keys may allow only writing, and a refused write has the better message
		return true, nil
	}
	if status != http.StatusNotFound {
		return false, err
	}
	*condition = nil
	return false, nil
}

// rewind goes back to the start of a body. If sum is set, it returns the body's Content-MD5: all servers understand
// that checksum, and buckets with object lock refuse uploads without any.
func rewind(body io.Reader, sum bool) (*string, error) {
	seeker, ok := body.(io.Seeker)
	if !ok {
		return nil, errors.New("the upload can't be repeated")
	}
	if _, err := seeker.Seek(0, io.SeekStart); err != nil || !sum {
		return nil, err
	}
	hash := md5.New()
	if _, err := io.Copy(hash, body); err != nil {
		return nil, err
	}
	_, err := seeker.Seek(0, io.SeekStart)
	return aws.String(base64.StdEncoding.EncodeToString(hash.Sum(nil))), err
}

// learn returns the dialect that a refusal asks for.
func (s *s3Server) learn(d dialect, conditional bool, err error) dialect {
	status, code := answerOf(err)
	switch region := regionOf(err); {
	case region != "" && region != d.region:
		d.region = region
	case errors.Is(codeCauses[code], ErrPathStyle) && !s.styleGiven:
		d.pathStyle = false
	case conditional && (status == http.StatusNotImplemented || status == http.StatusBadRequest && refusesCondition.MatchString(err.Error())):
		d.unconditional = true
	}
	return d
}

var (
	// refusesCondition matches a 400 for If-None-Match, for which servers have no common code.
	refusesCondition = regexp.MustCompile(`(?i)NotImplemented|Unsupported|not supported|If-None-Match|conditional`)
	// expectedRegion matches the message of AuthorizationHeaderMalformed. The SDK drops the answer's field for it.
	expectedRegion = regexp.MustCompile(`expect(?:ing|ed):? '([\w-]+)'`)
)

// regionOf returns the region that a refusal names, or "".
func regionOf(err error) string {
	status, code := answerOf(err)
	answer, ok := errors.AsType[*smithyhttp.ResponseError](err)
	if !ok || status != http.StatusMovedPermanently && status != http.StatusBadRequest {
		return ""
	}
	if region := answer.Response.Header.Get("X-Amz-Bucket-Region"); regionName.MatchString(region) {
		return region
	}
	if m := expectedRegion.FindStringSubmatch(err.Error()); m != nil && code == "AuthorizationHeaderMalformed" {
		return m[1]
	}
	if code == "InvalidRegionName" { // Cloudflare R2
		return "auto"
	}
	return ""
}

// explain adds the causes that depend on how the request was sent.
func (s *s3Server) explain(d dialect, err error) error {
	status, _ := answerOf(err)
	cause := causeOf(err)
	if known, ok := errors.AsType[*failure](err); ok {
		cause = known.cause
	}
	dns, _ := errors.AsType[*net.DNSError](err)
	misread := errors.Is(cause, ErrNoBucket) || errors.Is(cause, ErrNotStore) // the server took the key for a bucket
	switch region := regionOf(err); {
	case region != "" && (status == http.StatusMovedPermanently || errors.Is(cause, ErrRegion)):
		return &failure{ErrRegion, fmt.Errorf("the bucket is in %s: %w", region, err)}
	case !s.amazon && !d.pathStyle && (dns != nil && dns.IsNotFound || errors.Is(cause, ErrServerName) || s.styleGiven && misread):
		return &failure{ErrPathStyle, fmt.Errorf("the bucket was put into the host's name: %w", err)}
	case s.endpoint == "" && cause != nil && strings.Contains(s.bucket, "."):
		return &failure{cause, fmt.Errorf("%s was taken for a bucket at AWS (if it is a server, write https://%[1]s/BUCKET): %w", s.bucket, err)}
	}
	return err
}
