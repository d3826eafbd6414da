package past

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

func TestUndeleteReadsOneNamespaceIfThatHasTheAnswer(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]struct {
		within  string
		spreads bool
	}{
		"":                                 {"shop", true},
		"configmap/settings":               {"shop", false},
		"secret/sh.helm.release.v1.web.v1": {"shop", true},
		"namespace/blog":                   {"blog", true},
		"clusterrole/reader":               {"", false},
		"configmap/settings secret/db":     {"shop", false},
		"clusterrole/reader secret/db":     {"", false},
		"namespace/blog secret/db":         {"", true},
	} {
		o, args := &undeleteOptions{}, strings.Fields(line)
		o.namespace, o.several = "shop", len(args) != 1
		var err error
		if len(args) == 1 {
			kind, name, _ := strings.Cut(line, "/")
			o.object, o.named = schema.ParseGroupResource(kind), name
		} else if len(args) > 1 {
			o.names, err = parseNames(args, "shop")
		}
		var target planner.Target
		if err == nil {
			target, err = o.targetIn(t.Context(), apiserver.Prefix)
		}
		if err != nil {
			t.Fatal(err)
		}
		if q, err := o.question(t.Context(), target); q.Within != want.within || q.spreads != want.spreads || err != nil {
			t.Errorf("%q: got %+v, %v", line, q, err)
		}
	}
}
