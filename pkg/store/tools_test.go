//go:build tools

package store

import (
	"testing"

	"google.golang.org/api/googleapi"

	"github.com/kubectl-etcd/kubectl-etcd/test/gcs"
	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

// TestToolContract is TestContract on servers that others have written.
func TestToolContract(t *testing.T) {
	contractOfS3(t, s3.Start)
	t.Run("GCS", func(t *testing.T) { contractOfServer(t, gcs.Start(t), testUpload(googleapi.MinUploadChunkSize)) })
}
