package registry

import (
	"slices"
	"testing"
)

func TestPrefixesAreLearned(t *testing.T) {
	t.Parallel()
	var p Prefixes
	for _, key := range []string{
		"/registry/example.com/leases/kube-system/a", "/registry/masterleases/10.0.0.1", "/a/b/leases/kube-system/kube-scheduler",
		"/a/b/example.com/leases/kube-system/a", "/c/namespaces/kube-system", "/d/namespaces/kube-system-2", "/app/key", "compact_rev_key",
	} {
		p.Learn(key)
	}
	if want := (Prefixes{"/registry/", "/a/b/", "/c/"}); !slices.Equal(p, want) {
		t.Errorf("%q, want %q", p, want)
	}
	for key, want := range map[string]string{
		"/a/b/pods/shop/web": "pods shop/web", "/c/minions/n": "nodes n", "/kubernetes.io/pods/shop/web": "pods shop/web", "/a/pods/shop/web": "",
	} {
		if o, ok := p.Parse(key); ok != (want != "") || ok && o.String() != want {
			t.Errorf("%s: %v, %t", key, o, ok)
		}
	}
	if o, _ := (Prefixes{"/"}).Parse("/pods/shop/web"); o.String() != "pods shop/web" {
		t.Errorf("under the root: %v", o)
	}
}
