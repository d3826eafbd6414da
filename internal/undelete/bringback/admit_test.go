package bringback

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

func TestModeFor(t *testing.T) {
	other := fmt.Errorf("read: %w", undelete.ErrOtherCluster)
	forbidden := apierrors.NewForbidden(schema.GroupResource{Resource: "namespaces"}, "kube-system", io.EOF)
	for _, test := range []struct {
		wanted  Mode
		owns    error
		want    Mode
		fails   bool
		insists bool
	}{
		{Direct, nil, Direct, false, false},
		{Direct, nil, Direct, false, true},
		{Direct, other, Direct, true, false},
		{Direct, other, EtcdOnly, false, true},
		{Direct, forbidden, EtcdOnly, false, false},
		{Direct, io.EOF, Direct, true, false},
		{ThroughAPI, nil, ThroughAPI, false, false},
		{ThroughAPI, other, ThroughAPI, true, true},
		{ThroughAPI, forbidden, ThroughAPI, true, false},
	} {
		if got, err := ModeFor(test.wanted, test.owns, test.insists); got != test.want || (err != nil) != test.fails {
			t.Errorf("%+v: got %v, %v", test, got, err)
		}
	}
}

func TestAdmit(t *testing.T) {
	named, owned := registry.Object{Resource: "deployments", Name: "web"}, registry.Object{Resource: "pods", Name: "web-1"}
	for name, test := range map[string]struct {
		mode         Mode
		otherCluster bool
		refused      registry.Object
		broken       error
		want         string
	}{
		"its own objects":             {mode: Direct, refused: named},
		"another cluster's":           {mode: Direct, otherCluster: true, want: undelete.ErrOtherCluster.Error()},
		"the same, without an API":    {mode: EtcdOnly, otherCluster: true, want: undelete.ErrOtherCluster.Error()},
		"copies of another cluster's": {mode: ThroughAPI, otherCluster: true, refused: owned},
		"the named object is refused": {mode: ThroughAPI, refused: named, want: "the API server refused it in a dry run: quota"},
		"the rehearsal fails":         {mode: ThroughAPI, broken: errors.New("no answer"), want: "no answer"},
	} {
		plan := &undelete.Plan{Target: undelete.Target{Object: named}, OtherCluster: test.otherCluster, Checked: 1}
		got := ""
		if err := Admit(t.Context(), plan, test.mode, func(context.Context, *undelete.Plan) ([]undelete.Left, error) {
			return []undelete.Left{{Object: undelete.Object{Object: test.refused}, Reason: "quota"}}, test.broken
		}); err != nil {
			got = err.Error()
		}
		if got != test.want || (plan.Checked == 0) != (test.mode == ThroughAPI) {
			t.Errorf("%s: got %q and %d objects for the garbage collector, want %q", name, got, plan.Checked, test.want)
		}
	}
}
