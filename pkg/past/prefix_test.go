package past_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

func TestFindPrefix(t *testing.T) {
	t.Parallel()
	client, raw := start(t)
	find := func(want string) {
		t.Helper()
		if got, err := past.FindPrefix(t.Context(), past.Live{Client: client}); got != want || (err == nil) != (want != "") || err != nil && !errors.Is(err, past.ErrNoPrefix) {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
	for _, key := range []string{"compact_rev_key", "/a", "/a-b/c", "/calico/resources/a", "/openshift.io/routes/shop/web"} {
		put(t, raw, key, "x")
	}
	find("")
	put(t, raw, "/registry/events/shop/e", "x")
	find("/registry/")
	put(t, raw, "/kubernetes.io/namespaces/kube-system", "x")
	find("/kubernetes.io/")
	put(t, raw, "/registry/namespaces/kube-system", "x")
	put(t, raw, "/registry/b/namespaces/kube-system", "x")
	put(t, raw, "/registry/example.com/namespaces/kube-system", `{"apiVersion":"example.com/v1","kind":"Other","metadata":{}}`)
	if _, err := past.FindPrefix(t.Context(), past.Live{Client: client}); err == nil || !strings.HasSuffix(err.Error(), "/registry/, /registry/b/, /kubernetes.io/") {
		t.Errorf("with several: %v", err)
	}
}

func TestPrefixDeepInsideAnother(t *testing.T) {
	t.Parallel()
	client, raw := start(t)
	for _, prefix := range []string{"/registry", "/registry/teams/eu/b"} {
		put(t, raw, prefix+"/configmaps/shop/settings", "x")
		put(t, raw, prefix+"/namespaces/kube-system", "x")
	}
	if got, err := past.FindPrefix(t.Context(), past.Live{Client: client}); err == nil || !strings.HasSuffix(err.Error(), "/registry/, /registry/teams/eu/b/") {
		t.Errorf("got %q, %v", got, err)
	}
}
