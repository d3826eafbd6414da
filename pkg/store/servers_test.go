//go:build stores && unix

package store

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	s3types "github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
	"github.com/kubectl-etcd/kubectl-etcd/test/process"
)

// TestContractOfMinIO runs with make test-all, because the server comes from conda-forge. The server has a region
// that the client isn't told, and its bucket has object lock.
func TestContractOfMinIO(t *testing.T) {
	contractOfProgram(t, binaries.MinIO, true, func(bin, address, secret string) *exec.Cmd {
		cmd := exec.Command(filepath.Join(bin, "minio"), "server", "--quiet", "--address", address, t.TempDir())
		cmd.Env = []string{
			"MINIO_ROOT_USER=test", "MINIO_ROOT_PASSWORD=" + secret, "MINIO_SITE_REGION=eu-test-1",
			"MINIO_BROWSER=off", "MINIO_UPDATE=off", "HOME=" + t.TempDir(),
		}
		return cmd
	})
}

func TestContractOfSeaweedFS(t *testing.T) {
	contractOfProgram(t, binaries.SeaweedFS, false, func(bin, address, secret string) *exec.Cmd {
		port := func(address string) string { _, port, _ := net.SplitHostPort(address); return port }
		cmd := exec.Command(filepath.Join(bin, "weed"), "server", "-dir="+t.TempDir(), "-ip=127.0.0.1", "-s3", "-s3.port="+port(address),
			"-s3.port.iceberg=0", "-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=32", "-volume.preStopSeconds=0")
		for _, flag := range []string{"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc"} {
			cmd.Args = append(cmd.Args, "-"+flag+"="+port(process.FreeAddress(t)))
		}
		cmd.Dir, cmd.Env = t.TempDir(), []string{"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=" + secret}
		return cmd
	})
}

func contractOfProgram(t *testing.T, set binaries.Set, lock bool, command func(bin, address, secret string) *exec.Cmd) {
	dir, err := binaries.Ensure(t.Context(), t.Output(), set)
	if err != nil {
		t.Fatal(err)
	}
	secret := rand.Text()
	open := func(address, secret string) *Bucket {
		bucket, err := OpenBucketWith(t.Context(), "http://"+address+"/archive/some/prefix", false,
			Access{Env: map[string]string{"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": secret}})
		if err != nil {
			t.Fatal(err)
		}
		return bucket
	}
	created := false
	address := process.Serve(t, func(address string) *exec.Cmd { return command(filepath.Join(dir, "bin"), address, secret) },
		func(ctx context.Context, address string) error {
			bucket := open(address, secret)
			var client *s3.Client
			if bucket.As(&client); !created {
				if _, err := client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: aws.String("archive"), ObjectLockEnabledForBucket: &lock}); err != nil {
					return err
				}
				created = true
			}
			return bucket.Try(ctx)
		})
	t.Run("contract", func(t *testing.T) { contract(t, open(address, secret), testUpload(0)) })
	keys := map[string]string{"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": secret}
	tick := func() time.Time {
		time.Sleep(1100 * time.Millisecond)
		defer time.Sleep(1100 * time.Millisecond) // a server may round its times down
		return time.Now()
	}
	t.Run("versions", func(t *testing.T) {
		s := versionedSite{t, "http://" + address + "/versions/a+b%20c", keys, tick}
		newBucketOfServer(s, "versions", lock)(s3types.BucketVersioningStatusEnabled)
		contractOfVersions(t, s)
		s.location = "http://" + address + "/versions/nodes"
		contractOfOldNodeObjects(s)
	})
	t.Run("suspended", func(t *testing.T) {
		s := versionedSite{t, "http://" + address + "/suspended", keys, tick}
		contractOfSuspension(s, newBucketOfServer(s, "suspended", false))
	})
	if err := open(address, "wrong").Try(t.Context()); !errors.Is(err, ErrWrongKeys) {
		t.Errorf("%v, want ErrWrongKeys", err)
	}
}

// newBucketOfServer creates a bucket, and returns the func that sets its versioning.
func newBucketOfServer(s versionedSite, name string, lock bool) func(s3types.BucketVersioningStatus) {
	var client *s3.Client
	s.open(time.Time{}).As(&client)
	_, err := client.CreateBucket(s.t.Context(), &s3.CreateBucketInput{Bucket: &name, ObjectLockEnabledForBucket: &lock})
	s.must(err)
	return func(status s3types.BucketVersioningStatus) {
		_, err := client.PutBucketVersioning(s.t.Context(), &s3.PutBucketVersioningInput{
			Bucket: &name, VersioningConfiguration: &s3types.VersioningConfiguration{Status: status},
		})
		s.must(err)
	}
}
