package undelete

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

func TestModeFor(t *testing.T) {
	forbidden := apierrors.NewForbidden(schema.GroupResource{Resource: "namespaces"}, "kube-system", io.EOF)
	down := &url.Error{Err: &net.OpError{Op: "dial", Err: io.ErrClosedPipe}}
	for owns, goesOn := range map[error][]Access{
		fmt.Errorf("read: %w", ErrOtherCluster):       nil,
		fmt.Errorf("%w: %w", ErrMayBeCopy, forbidden): nil,
		fmt.Errorf("%w: %w", ErrMayBeCopy, down):      nil,
		forbidden:                                     {ByNode, ByAPIServer},
		down:                                          {ByNode, ByAddress},
		&url.Error{Err: context.DeadlineExceeded}:     {ByNode, ByAddress},
		&url.Error{Err: io.EOF}:                       {ByNode, ByAddress},
		&url.Error{Err: &net.OpError{Op: "remote error", Err: errors.New("bad certificate")}}: {ByNode},
		&url.Error{Err: errors.New("getting credentials")}:                                    {ByNode},
		apierrors.NewUnauthorized("expired"):                                                  {ByNode},
		context.DeadlineExceeded:                                                              {ByNode}, // of etcd
	} {
		for _, access := range []Access{ByAddress, ByNode, InCluster, ByAPIServer} {
			for _, insists := range []bool{false, true} {
				got, err := ModeFor(Direct, owns, access, insists)
				if want := insists || slices.Contains(goesOn, access); (err == nil) != want || want && got != EtcdOnly {
					t.Errorf("%v, access %d, insists %t: got %v, %v", owns, access, insists, got, err)
				}
				if _, err := ModeFor(ThroughAPI, owns, access, insists); err == nil {
					t.Errorf("%v, access %d, insists %t: it goes on through the API server", owns, access, insists)
				}
				if got, err := ModeFor(Direct, nil, access, insists); got != Direct || err != nil {
					t.Errorf("its own etcd, access %d, insists %t: got %v, %v", access, insists, got, err)
				}
			}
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
		"another cluster's":           {mode: Direct, otherCluster: true, want: ErrOtherCluster.Error()},
		"the same, without an API":    {mode: EtcdOnly, otherCluster: true, want: ErrOtherCluster.Error()},
		"copies of another cluster's": {mode: ThroughAPI, otherCluster: true, refused: owned},
		"the named object is refused": {mode: ThroughAPI, refused: named, want: "the API server refused it in a dry run: quota"},
		"the rehearsal fails":         {mode: ThroughAPI, broken: errors.New("no answer"), want: "no answer"},
	} {
		plan := &Plan{Target: Target{Object: named}, OtherCluster: test.otherCluster, Checked: 1}
		got := ""
		if err := Admit(t.Context(), plan, test.mode, func(context.Context, *Plan) ([]Left, error) {
			return []Left{{Object: Object{Object: test.refused}, Reason: "quota"}}, test.broken
		}); err != nil {
			got = err.Error()
		}
		if got != test.want || (plan.Checked == 0) != (test.mode == ThroughAPI) {
			t.Errorf("%s: got %q and %d objects for the garbage collector, want %q", name, got, plan.Checked, test.want)
		}
	}
}
