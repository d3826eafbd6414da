package store

import "testing"

func TestWithoutAsOf(t *testing.T) {
	for typed, want := range map[string]string{
		"s3://b/etcd":                           "s3://b/etcd",
		"s3://b/etcd?as-of=1h":                  "s3://b/etcd",
		"s3://b/etcd?AS_OF=1h&region=eu":        "s3://b/etcd?region=eu",
		"s3://b/etcd?region=eu&as-of=1h&role=r": "s3://b/etcd?region=eu&role=r",
	} {
		if got := WithoutAsOf(typed); got != want {
			t.Errorf("%s: got %s, want %s", typed, got, want)
		}
	}
}
