package connect

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

// reviewTimeout is the timeout for preflight. It is short, because an API server that can't answer
// permission checks may still be able to do the work.
const reviewTimeout = 2 * time.Second

// Right is a permission in RBAC: a verb on a resource or a subresource, for example "pods/exec". If
// Name is empty, it applies to all names.
type Right struct{ Namespace, Verb, Resource, Name string }

// String returns the right without its namespace.
func (r Right) String() string { return strings.TrimSpace(r.Verb + " " + r.Resource + " " + r.Name) }

// needs returns the rights that a transport needs in the pods' namespace, apart from listing pods.
// Exec and port-forward over WebSocket also need "get". If that is missing, the API server refuses, and
// the tunnel falls back to SPDY, which needs only "create".
func needs(t Transport, namespace string) []Right {
	verbs := map[Transport][][2]string{
		Exec:        {{"create", "pods/exec"}},
		PortForward: {{"create", "pods/portforward"}},
		Relay: {
			{"create", "pods"}, {"get", "pods"}, {"delete", "pods"},
			{"get", "pods/log"}, {"create", "pods/portforward"},
		},
		Helper: {
			{"create", "pods"}, {"get", "pods"}, {"delete", "pods"},
			{"create", "pods/exec"}, {"create", "pods/portforward"},
		},
	}
	var rights []Right
	for _, need := range verbs[t] {
		rights = append(rights, Right{Namespace: namespace, Verb: need[0], Resource: need[1]})
	}
	return rights
}

// preflight checks all rights before anything is done. If the API server can't say whether a right is
// granted, preflight assumes that it is.
func (o *opener) preflight(ctx context.Context, client Client, rights []Right) error {
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, reviewTimeout))
	defer cancel()
	refused := parallel.Map(rights, func(r Right) bool {
		allowed, err := r.allowed(ctx, client)
		if err != nil {
			o.Logger.Info("not known whether RBAC allows it", "right", r.String(), "namespace", r.Namespace, "because", err)
		}
		return err == nil && !allowed
	})
	var missing []Right
	for i, r := range rights {
		if refused[i] {
			missing = append(missing, r)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return &MissingRightsError{Rights: missing}
}

// listRights returns a list like "create pods, get pods in namespace a, get secrets x in namespace b".
func listRights(rights []Right) string {
	var list strings.Builder
	for i, r := range rights {
		list.WriteString(r.String())
		if i+1 == len(rights) || rights[i+1].Namespace != r.Namespace {
			list.WriteString(" in namespace " + r.Namespace)
		}
		if i+1 < len(rights) {
			list.WriteString(", ")
		}
	}
	return list.String()
}

// allowed asks the API server whether the right is granted. It returns an error if the API server
// doesn't know.
func (r Right) allowed(ctx context.Context, client Client) (bool, error) {
	resource, sub, _ := strings.Cut(r.Resource, "/")
	review, err := client.AuthorizationV1().SelfSubjectAccessReviews().Create(ctx, &authorizationv1.SelfSubjectAccessReview{
		Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: &authorizationv1.ResourceAttributes{
			Verb: r.Verb, Resource: resource, Subresource: sub, Name: r.Name, Namespace: r.Namespace,
		}},
	}, metav1.CreateOptions{})
	if err != nil {
		return false, err
	}
	if !review.Status.Allowed && review.Status.EvaluationError != "" {
		return false, errors.New(review.Status.EvaluationError)
	}
	return review.Status.Allowed, nil
}

// refusals remembers the first tunnel that RBAC refused. A member's row shows only the error's text, but
// the command's own error must name the missing right.
type refusals struct {
	mu    sync.Mutex
	err   error
	right Right // without its verb
}

func (r *refusals) note(err error, resource, namespace string) {
	if !errors.Is(err, tunnel.ErrForbidden) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err == nil {
		r.err, r.right = err, Right{Namespace: namespace, Resource: resource}
	}
}

// Refused returns a [MissingRightsError] if RBAC refused a connection to a member, else nil.
func (c *Cluster) Refused(ctx context.Context) error {
	c.refused.mu.Lock()
	defer c.refused.mu.Unlock()
	if c.refused.err == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, APITimeout)
	defer cancel()
	missing := c.refused.right
	missing.Verb = "create" // every transport needs it
	for _, verb := range []string{"create", "get"} {
		asked := c.refused.right
		asked.Verb = verb
		if allowed, err := asked.allowed(ctx, c.Kubernetes.Client); err == nil && !allowed {
			missing = asked
			break
		}
	}
	return &MissingRightsError{Rights: []Right{missing}, Err: c.refused.err}
}
