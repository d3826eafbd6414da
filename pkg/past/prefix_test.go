package past_test

import (
	"context"
	"errors"
	"iter"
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

// spanLog notes the spans that are read.
type spanLog struct {
	past.Source
	spans []past.Span
}

func (l *spanLog) Range(ctx context.Context, span past.Span, revision int64) iter.Seq2[past.KeyValue, error] {
	l.spans = append(l.spans, span)
	return l.Source.Range(ctx, span, revision)
}

// etcd counts every key in a request's range, which takes seconds for a million.
func TestPrefixIsFoundWithoutCountingLargeResources(t *testing.T) {
	t.Parallel()
	client, raw := start(t)
	large := []string{"/registry/configmaps/shop/a", "/registry/events/shop/a", "/registry/pods/shop/a", "/registry/secrets/shop/a"}
	for _, key := range large {
		put(t, raw, key, "x")
	}
	for _, prefix := range []string{"/registry", "/registry/a", "/registry/pods-b", "/registry/pods", "/registry/z", "/z"} {
		put(t, raw, prefix+"/namespaces/kube-system", "x")
	}
	source := &spanLog{Source: past.Live{Client: client}}
	var several *past.SeveralPrefixesError
	if _, err := past.FindPrefix(t.Context(), source); !errors.As(err, &several) || len(several.Tenants) != 6 {
		t.Errorf("got %v, want six clusters", err)
	}
	for _, span := range source.spans {
		for _, key := range large {
			if span.From <= key && key < span.End {
				t.Errorf("%s is in the range from %q to %q", key, span.From, span.End)
			}
		}
	}
}
