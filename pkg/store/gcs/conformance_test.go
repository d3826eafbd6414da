//go:build tools && unix

package gcs

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"gocloud.dev/blob/driver"
	"gocloud.dev/blob/drivertest"

	"github.com/kubectl-etcd/kubectl-etcd/test/gcs"
)

// emulated lets gocloud.dev run its tests for drivers on ours.
type emulated struct{ server *gcs.Server }

func (e emulated) MakeDriver(ctx context.Context) (driver.Bucket, error) {
	return open(ctx, &url.URL{Scheme: Scheme, Host: e.server.Bucket}, Options{Pause: time.Millisecond})
}

func (emulated) MakeDriverForNonexistentBucket(ctx context.Context) (driver.Bucket, error) {
	return open(ctx, &url.URL{Scheme: Scheme, Host: "no-such-bucket"}, Options{})
}

func (emulated) HTTPClient() *http.Client { return nil }
func (emulated) Close()                   {}
func (emulated) SupportsCopy() bool       { return true }
func (emulated) SkipDownloadAt() bool     { return false }

// SupportsNonSlashDelimiters is false because the emulator takes the first letter of a delimiter for all of it.
func (emulated) SupportsNonSlashDelimiters() bool { return false }

func TestToolConformance(t *testing.T) {
	server := gcs.Start(t)
	server.Login(t)
	drivertest.RunConformanceTests(t, func(_ context.Context, t *testing.T) (drivertest.Harness, error) {
		if strings.Contains(t.Name(), "TestListDelimiters") {
			t.Skip("the emulator takes the first letter of a delimiter for all of it, and counts no folders for a page")
		}
		return emulated{server}, nil
	}, nil)
}
