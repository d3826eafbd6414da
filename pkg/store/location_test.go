package store

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var spellings = map[string]string{
	"s3://bucket/etcd":             "s3://bucket/etcd",
	"S3://bucket/etcd/":            "s3://bucket/etcd",
	" s3://bucket/etcd\r\n":        "s3://bucket/etcd",
	"\ufeff\"s3://bucket/etcd\"\n": "s3://bucket/etcd",
	"'s3://bucket'":                "s3://bucket",
	"“gs://bucket/etcd”":           "gs://bucket/etcd",
	"s3://bucket/eu%20west":        "s3://bucket/eu%20west",
	"s3://backups.example.com/a":   "s3://backups.example.com/a", // a bucket's name may have dots
	"s3://key:secret@bucket/etcd":  "s3://bucket/etcd",

	"s3://bucket/etcd?endpoint=minio.example.com:9000":                "s3://bucket/etcd?endpoint=https://minio.example.com:9000",
	"s3://bucket/etcd?endpoint=127.0.0.1:9000":                        "s3://bucket/etcd?endpoint=http://127.0.0.1:9000",
	"s3://bucket?endpoint=minio:9000&disableSSL=true":                 "s3://bucket?disable_https=true&endpoint=http://minio:9000",
	"s3://bucket?Endpoint-URL=http://minio/&s3ForcePathStyle=1":       "s3://bucket?endpoint=http://minio&use_path_style=1",
	"s3://localhost/etcd?endpoint=https://minio":                      "s3://localhost/etcd?endpoint=https://minio",
	"s3://bucket?endpoint=https://a1.r2.cloudflarestorage.com/bucket": "s3://bucket?endpoint=https://a1.r2.cloudflarestorage.com",
	"s3://bucket?endpoint=bucket.fsn1.your-objectstorage.com":         "s3://bucket?endpoint=https://fsn1.your-objectstorage.com",

	"s3://bucket?prefix=etcd/":               "s3://bucket/etcd",
	"s3://bucket/prod?prefix=a/b/&region=eu": "s3://bucket/a/b/prod?region=eu",
	"azblob://backups/prod?prefix=etcd-":     "azblob://backups/etcd-prod",
	"s3://bucket?prefix=etcd":                "s3://bucket?prefix=etcd", // no folder, so it can't be a path
	"s3://bucket/a?prefix=/etcd/":            "s3://bucket/a?prefix=%2Fetcd%2F",

	"https://rgw.example.com/bucket/etcd":    "s3://bucket/etcd?endpoint=https://rgw.example.com",
	"s3:https://rgw.example.com/bucket/etcd": "s3://bucket/etcd?endpoint=https://rgw.example.com",
	"s3://https://rgw.example.com/bucket":    "s3://bucket?endpoint=https://rgw.example.com",
	"s3:rgw.example.com/bucket":              "s3://bucket?endpoint=https://rgw.example.com",
	"HTTP://10.0.0.5:9000/bucket?region=eu":  "s3://bucket?endpoint=http://10.0.0.5:9000&region=eu",
	"s3://minio.example.com:9000/bucket/a/b": "s3://bucket/a/b?endpoint=https://minio.example.com:9000",
	"s3://10.0.0.5/bucket":                   "s3://bucket?endpoint=https://10.0.0.5",
	"s3://[::1]:9000/bucket":                 "s3://bucket?endpoint=http://%5B::1%5D:9000",

	"s3:s3.amazonaws.com/bucket/etcd":                   "s3://bucket/etcd",
	"https://my.bucket.s3.eu-west-1.amazonaws.com/etcd": "s3://my.bucket/etcd?region=eu-west-1",
	"s3://s3.us-west-004.backblazeb2.com/bucket":        "s3://bucket?endpoint=https://s3.us-west-004.backblazeb2.com&region=us-west-004",
	"https://bucket.fsn1.your-objectstorage.com/etcd":   "s3://bucket/etcd?endpoint=https://fsn1.your-objectstorage.com&region=fsn1",
	"https://a1.eu.r2.cloudflarestorage.com/bucket":     "s3://bucket?endpoint=https://a1.eu.r2.cloudflarestorage.com",
	"https://storage.googleapis.com/bucket/etcd":        "gs://bucket/etcd",
	"https://acme.blob.core.windows.net/backups/etcd":   "azblob://backups/etcd?storage_account=acme",

	"archive": "archive", "/mnt/backups\r\n": "/mnt/backups", `"/mnt/my backups"`: "/mnt/my backups", "file:///mnt/backups": "/mnt/backups",
	`C:\archive`: `C:\archive`, "./nas:9000/etcd": "./nas:9000/etcd", "/s3:x": "/s3:x", "s3/etcd": "s3/etcd", "backups.old/etcd": "backups.old/etcd",
	"2026-07-25T12:00/etcd": "2026-07-25T12:00/etcd", "100%": "100%", "C://archive": "C://archive", "why?": "why?", "/a?b=c": "/a?b=c",
}

func TestSpellings(t *testing.T) {
	for text, want := range spellings {
		if l, err := ParseLocation(text); err != nil || l.Text() != want {
			t.Errorf("%q is %q, %v, want %q", text, l.Text(), err, want)
		}
	}
	l, err := ParseLocation("https://rgw.example.com/bucket/etcd?region=eu")
	if err != nil || l.String() != "https://rgw.example.com/bucket/etcd?region=eu" || l.Scheme() != "s3" || l.Folder() != "" || l.Endpoint() != "https://rgw.example.com" {
		t.Errorf("%#v, %v", l, err)
	}
}

func TestMistypedAddressIsNoFolder(t *testing.T) {
	t.Chdir(t.TempDir())
	for text, says := range map[string]string{
		"s3://bucket:etcd": "not a valid URL", `"s3://bucket/etcd`: "not a valid URL", "s3://bucket/50%": "not a valid URL", "s3 ://bucket": "not a valid URL",
		"s3://bucket/a\nb": "line break", "ARCHIVE=s3://bucket": "not a valid URL", "./s3://bucket": "not a valid URL",
		"s3:/bucket": "address", "s3:bucket": "address", "s3//bucket": "address", "s3;//bucket": "address", `s3:\\bucket`: "address", `"s3:/bucket`: "address",
		"10.0.0.5:9000/bucket": "address", "10.0.0.5/bucket": "address", "minio:9000/bucket": "address", "[::1]:9000/bucket": "address",
		"backup@nas:/etcd": "address", "arn:aws:s3:::bucket": "address", "s3.example.com/bucket": "address", "fsn1.your-objectstorage.com/bucket": "address",
		"storage.googleapis.com/bucket": "address", "acme.blob.core.windows.net/backups": "address", "bucket/etcd?region=eu": "address",
		"localhost/bucket": "address", "rgw.example.com/bucket": "address",
		"r2://bucket": "want a folder", "https://rgw.example.com": "no bucket", "s3://{bucket}": "valid", "s3://$BUCKET": "name of a bucket",
		"s3://bucket?regoin=eu": `unknown option "regoin"`, "s3://bucket?region=eu?endpoint=x": "&", "s3://bucket?region=eu,endpoint=x": "&",
		"s3://bucket?use_path_style=yes": "true or false", "s3://bucket?endpoint=ftp://x": "endpoint must be", "https://a/bucket?endpoint=b": "two servers",
		"s3://bucket?secret_key=hunter2": "unknown option", "s3://key:hunter2/x@bucket": "not a valid URL", "key:hunter2@nas/bucket": "address",
	} {
		_, err := OpenBucket(t.Context(), text, true)
		if !errors.Is(err, ErrLocation) || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v, want ErrLocation with %q and no secret", text, err, says)
		}
	}
	if made, err := os.ReadDir("."); err != nil || len(made) != 0 {
		t.Errorf("made %v, %v", made, err)
	}
}

func TestExistingFolderKeepsItsBlank(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "archive ")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if bucket, err := OpenBucket(t.Context(), dir, true); err != nil || bucket.String() != dir {
		t.Errorf("opened %q, %v, want %q", bucket, err, dir)
	}
}

// Another process must read Text as the same location.
func FuzzLocation(f *testing.F) {
	for text := range spellings {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		l, err := ParseLocation(text)
		if err != nil || l.Scheme() == "" {
			return
		}
		if again, err := ParseLocation(l.Text()); err != nil || again != l {
			t.Errorf("%q is %#v, and its text %q is %#v, %v", text, l, l.Text(), again, err)
		}
	})
}
