package store

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"cloud.google.com/go/auth"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"gocloud.dev/gcerrors"
	"google.golang.org/api/googleapi"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

// The causes of a store's errors. None of them says anything about the archive in the store.
var (
	// ErrUnreachable means that the connection failed, broke or stayed silent, in every attempt.
	ErrUnreachable = hint.New("the store can't be reached",
		hint.Store.Say("check the store's address, the network and HTTPS_PROXY, then run this again: %s", rerun.Same()))
	// ErrUnavailable means that the store answered every attempt with an error of its own, such as 503.
	ErrUnavailable = hint.New("the store is failing or overloaded",
		hint.Store.Say("check the store's status and logs, then run this again: %s", rerun.Same()))
	// ErrNotStore means that the answer is not an object store's: it may come from a proxy or a web console.
	ErrNotStore = hint.New("the server doesn't answer like an object store",
		hint.Store.Say("use the address of the store's API, not of its web console, and without the bucket in the endpoint; "+
			"check HTTPS_PROXY and any proxy in front of the store"))
	// ErrNoBucket means that the bucket doesn't exist, or that a folder has disappeared since it was opened.
	ErrNoBucket = hint.New("the bucket doesn't exist",
		hint.Store.Say("correct the bucket's name, or create the bucket first; if it is a share, mount it again").
			And("%s", otherServerHint))
	// ErrRegion means that the store wants another region.
	ErrRegion = hint.New("the region is wrong",
		hint.Store.Say("add the bucket's region to the location as ?region=REGION, or set AWS_REGION; an endpoint must be the one of that region"))
	// ErrPathStyle means that the option use_path_style has the wrong value for this store.
	ErrPathStyle = hint.New("the store needs another path style",
		hint.Store.Say("remove the option use_path_style from the location, or give it the other value"))
	// ErrPlainHTTP means that the server answered a request for HTTPS without TLS.
	ErrPlainHTTP = hint.New("the store doesn't use HTTPS",
		hint.Store.Say("use the store's port for HTTPS; or, in a network that you trust, start its address with http://"))
	// ErrUnknownCA means that no trusted CA has signed the store's certificate.
	ErrUnknownCA = hint.New("the store's certificate is from an unknown authority",
		hint.Store.Say("pass the certificate of the CA that signed it: %s", rerun.Set("--store-ca", rerun.File)))
	// ErrServerName means that the store's certificate is for other names.
	ErrServerName = hint.New("the store's certificate is for another name",
		hint.Store.Choose(waysToServerName))
	// ErrNoServerName means that the store's certificate has no subject alternative name, so no address fits it.
	ErrNoServerName = hint.New("the store's certificate has no subject alternative name",
		hint.Store.Say("give the store a new certificate that has its address as a subject alternative name (subjectAltName); "+
			"a common name is not enough"))
	// ErrExpired means that the store's certificate has expired or is not valid yet.
	ErrExpired = hint.New("the store's certificate is not valid at this time",
		hint.Store.Say("renew the store's certificate; if it has not expired, correct this machine's clock"))
	// ErrCA means that Access.CA is unusable.
	ErrCA = hint.New("the store's CA file contains no certificate in PEM format",
		hint.Store.Say("pass a file that contains BEGIN CERTIFICATE: %s", rerun.Set("--store-ca", rerun.File)))
	// ErrClock means that the store refuses the time in a request's signature.
	ErrClock = hint.New("the clocks of this machine and the store differ too much",
		hint.Store.Say("correct the clock of this machine or of the store; to see this machine's: date -u"))
	// ErrDenied means that the keys lack a permission.
	ErrDenied = hint.New("the store denies access",
		hint.Store.Say("allow these keys to list the bucket, and to read, write and delete its objects; in S3: s3:ListBucket, s3:GetObject, s3:PutObject, "+
			"s3:DeleteObject, s3:AbortMultipartUpload"))
	// ErrWrongKeys means that the store doesn't know the keys, or that they have expired.
	ErrWrongKeys = hint.New("the store doesn't accept the keys",
		hint.Store.Say("correct or renew the keys: %s", storeVariables).
			And("%s", otherServerHint))
	// ErrNoKeys means that no credentials were found.
	ErrNoKeys = hint.New("no keys for the store were found", hint.Store.Say("set the store's keys in the environment: %s", storeVariables))
	// ErrNoStaticKeys means that the credentials can't be passed on in environment variables.
	ErrNoStaticKeys = hint.New("the store's login has no static keys",
		hint.Store.Say("your own login can't be copied, so create a key for the backup: "+
			"a service account's key file in GOOGLE_APPLICATION_CREDENTIALS for gs://, AZURE_STORAGE_KEY or AZURE_TENANT_ID, "+
			"AZURE_CLIENT_ID and AZURE_CLIENT_SECRET for azblob://"))
)

// waysToServerName lists the certificate's names, which Go's error leaves out if the host is an IP address.
func waysToServerName(f hint.Failure) []command.Text {
	names := "one of the certificate's names"
	if wrong, ok := errors.AsType[x509.HostnameError](f.Err); ok {
		names += fmt.Sprintf(" (%s)", strings.Join(namesIn(wrong.Certificate), ", "))
	}
	return hint.Texts("write %s as the host in the location or in AWS_ENDPOINT_URL, or add that host to the certificate", names)
}

// namesIn returns the hosts that a certificate is valid for. Its common name doesn't count.
func namesIn(certificate *x509.Certificate) []string {
	names := slices.Clone(certificate.DNSNames)
	for _, address := range certificate.IPAddresses {
		names = append(names, address.String())
	}
	return names
}

// failure is an error in the store's own words, with its cause.
type failure struct{ cause, err error }

func (f *failure) Error() string   { return f.cause.Error() + ": " + f.err.Error() }
func (f *failure) Unwrap() []error { return []error{f.cause, f.err} }

// codeCauses has the causes for the error codes of S3 and Azure.
var codeCauses = map[string]error{
	"NoSuchBucket": ErrNoBucket, "ContainerNotFound": ErrNoBucket, "InvalidBucketName": ErrNoBucket,

	"PermanentRedirect": ErrRegion, "AuthorizationHeaderMalformed": ErrRegion, "InvalidRegion": ErrRegion,
	"InvalidRegionName": ErrRegion, "IllegalLocationConstraintException": ErrRegion,

	// Alibaba's, Tencent's and Huawei's stores want the bucket in the host's name.
	"SecondLevelDomainForbidden": ErrPathStyle, "PathStyleDomainForbidden": ErrPathStyle, "VirtualHostDomainRequired": ErrPathStyle,

	"RequestTimeTooSkewed": ErrClock, "RequestExpired": ErrClock, "RequestInTheFuture": ErrClock,

	"InvalidAccessKeyId": ErrWrongKeys, "SignatureDoesNotMatch": ErrWrongKeys, "ExpiredToken": ErrWrongKeys, "InvalidToken": ErrWrongKeys,
	"InvalidTokenId": ErrWrongKeys, "XAdminUserNotFound": ErrWrongKeys, "AuthenticationFailed": ErrWrongKeys,

	"RequestTimeout": ErrUnreachable, "NoSuchUpload": ErrUnavailable,
}

// answerOf returns the HTTP status of a store's error, or 0, and the store's code for it, if any.
func answerOf(err error) (status int, code string) {
	if azure, ok := errors.AsType[*azcore.ResponseError](err); ok {
		return azure.StatusCode, azure.ErrorCode
	}
	if google, ok := errors.AsType[*googleapi.Error](err); ok {
		return google.Code, ""
	}
	if s3, ok := errors.AsType[*smithyhttp.ResponseError](err); ok && s3.Response != nil && s3.Response.Response != nil {
		status = s3.HTTPStatusCode()
	}
	if s3, ok := errors.AsType[smithy.APIError](err); ok {
		code = s3.ErrorCode()
	}
	return status, code
}

// explain adds the cause to a driver's error. It never returns ErrNotFound: see explainObject.
func explain(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		err = ended(ctx)
	}
	if known, ok := errors.AsType[*failure](err); ok {
		return known
	}
	err = withoutUploadURL(err)
	if cause := causeOf(err); cause != nil {
		if google, ok := errors.AsType[*googleapi.Error](err); ok {
			err = google // without the driver's code, which is NotFound for 403
		}
		if broken, ok := errors.AsType[*StallError](err); ok {
			err = broken // without the request's URL, which may contain a token
		}
		return &failure{cause, err}
	}
	return err
}

// ended returns the error of a context that has ended, or the store's failure that ended it.
func ended(ctx context.Context) error {
	if cause := context.Cause(ctx); errors.As(cause, new(*failure)) || errors.As(cause, new(*StallError)) {
		return cause
	}
	return ctx.Err()
}

func causeOf(err error) error {
	status, code := answerOf(err)
	google, _ := errors.AsType[*googleapi.Error](err)
	token, _ := errors.AsType[*auth.Error](err)
	switch {
	case errors.As(err, new(*StallError)):
		return ErrUnreachable
	case codeCauses[code] != nil:
		return codeCauses[code]
	case status == http.StatusUnauthorized, token != nil && !token.Temporary():
		return ErrWrongKeys
	case status == http.StatusForbidden:
		return ErrDenied
	case status == http.StatusNotFound && google != nil && google.Message != "": // Google's JSON, and not a proxy's page
		return ErrNoBucket
	case status == http.StatusRequestTimeout, status == http.StatusTooManyRequests, status >= 500 && status != http.StatusNotImplemented:
		return ErrUnavailable
	case status == http.StatusNotFound, status == http.StatusMethodNotAllowed, status/100 == 3, status == http.StatusOK:
		return ErrNotStore
	}
	return nil
}

// tlsCause returns the cause of a failed TLS handshake that won't pass by itself, or nil.
func tlsCause(err error) error {
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	host, isOtherHost := errors.AsType[x509.HostnameError](err)
	switch {
	case isOtherHost && len(namesIn(host.Certificate)) == 0:
		return ErrNoServerName
	case isOtherHost:
		return ErrServerName
	case isInvalid && invalid.Reason == x509.Expired:
		return ErrExpired
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return ErrUnknownCA
	case errors.As(err, new(tls.RecordHeaderError)):
		return ErrPlainHTTP
	}
	return nil
}

// explainObject is explain for a request that reads or deletes one object. It returns ErrNotFound only if the store
// says that this object doesn't exist. The drivers also report that for a missing bucket, a redirect, an unknown host
// and a proxy's page.
func (b *Bucket) explainObject(ctx context.Context, key string, err error) error {
	status, code := answerOf(err)
	google, _ := errors.AsType[*googleapi.Error](err)
	switch {
	case err == nil:
		return nil
	case b.dir != "" && gcerrors.Code(err) == gcerrors.NotFound:
		if gone := b.checkFolder(); gone != nil {
			return gone
		}
		return ErrNotFound
	case status == http.StatusNotFound && (code == "NoSuchKey" || code == "BlobNotFound"):
		return ErrNotFound
	case status == http.StatusNotFound && google != nil && strings.Contains(google.Error(), "No such object"):
		return ErrNotFound // agents ask for the next note all the time, and a listing costs more than ten reads
	case status == http.StatusNotFound && codeCauses[code] == nil, b.limit == 0 && gcerrors.Code(err) == gcerrors.NotFound:
		// An answer to HEAD has no code, and Google has the same one for objects and buckets.
		switch listed, listErr := b.isListed(ctx, key); {
		case listErr != nil:
			return listErr
		case !listed:
			return ErrNotFound
		}
		return &failure{ErrNotStore, fmt.Errorf("it lists the object, and doesn't deliver it: %w", err)}
	}
	return explain(ctx, err)
}
