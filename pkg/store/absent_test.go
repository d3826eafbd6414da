package store

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/azure"
)

// TestForbiddenIsNotAbsent: gocloud.dev's driver reports "not found" if Google denies access.
func TestForbiddenIsNotAbsent(t *testing.T) {
	bucket := openAnswering(t, func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "forbidden by the test", http.StatusForbidden)
	})
	a := &Archive{bucket: bucket, id: ArchiveID{"cluster", "main"}}
	if list, err := a.Timelines(t.Context()); err == nil || errors.Is(err, ErrNotFound) {
		t.Errorf("timelines %v, %v, want an error that says it is forbidden", list, err)
	}
	if _, err := bucket.open(t.Context(), "x", -1); err == nil || errors.Is(err, ErrNotFound) {
		t.Errorf("open: %v, want an error that says it is forbidden", err)
	}
	if err := a.remove(t.Context(), "x", "y"); err == nil || !strings.Contains(err.Error(), "403") {
		t.Errorf("remove: %v, want an error that says it is forbidden", err)
	}
}

// TestUnknownHostIsNotAbsent: gocloud.dev reports "not found" if an Azure host doesn't exist.
func TestUnknownHostIsNotAbsent(t *testing.T) {
	t.Parallel()
	bucket := openAt(t, "azblob", "http://no..host", nil, longLimit) // an invalid name, so no DNS request is sent
	_, err := bucket.objects(t.Context(), "")
	if dns := (*net.DNSError)(nil); !errors.As(err, &dns) || errors.Is(err, ErrNotFound) {
		t.Errorf("list: %v, want the error of the name's look-up", err)
	}
}

// openAnswering opens a Google bucket whose server gives only these answers.
func openAnswering(t *testing.T, answer http.HandlerFunc) *Bucket {
	t.Helper()
	server := httptest.NewServer(answer)
	t.Cleanup(server.Close)
	t.Setenv("STORAGE_EMULATOR_HOST", strings.TrimPrefix(server.URL, "http://"))
	bucket, err := OpenBucket(t.Context(), "gs://archive/prefix", false)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { bucket.Close() })
	return bucket
}

func TestPlantedNameEndsNoListing(t *testing.T) {
	dir, names := t.TempDir(), []string{"__0x7a__"}
	for i := range 1500 {
		names = append(names, fmt.Sprint("segment-", i))
	}
	for _, name := range names {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	bucket, err := OpenBucket(t.Context(), dir, false)
	if err != nil {
		t.Fatal(err)
	}
	defer bucket.Close()
	if got, err := bucket.objects(t.Context(), ""); err != nil || len(got) != len(names) {
		t.Errorf("listed %d of %d objects, %v", len(got), len(names), err)
	}
}

// An object in cold storage is skipped like a damaged one. Missing rights are a failure of the store.
func TestPlantedInColdStorage(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		code := path.Base(r.URL.Path)
		w.Header().Set("X-Ms-Error-Code", code)
		w.WriteHeader(http.StatusForbidden)
		_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
	}))
	defer server.Close()
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	blobs := &azure.Server{Address: server.Listener.Addr().String(), Container: "archive"}
	blobs.Login(t)
	for location, cold := range map[string]string{"s3://archive?use_path_style=true&endpoint=" + server.URL: "InvalidObjectState", blobs.URL(""): "BlobArchived"} {
		bucket, err := OpenBucket(t.Context(), location, false)
		if err != nil {
			t.Fatal(err)
		}
		defer bucket.Close()
		for _, code := range []string{cold, "AccessDenied"} {
			if _, err := bucket.open(t.Context(), code, -1); err == nil || errors.Is(err, ErrDamaged) != (code == cold) {
				t.Errorf("%s, %s: %v", bucket, code, err)
			}
		}
	}
}
