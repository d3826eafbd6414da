package cli

import (
	"errors"
	"regexp"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
)

// errEtcdFull means that the API server can't write, because its etcd has reached the quota.
var errEtcdFull = errors.New("etcd is full")

// forbiddenError is a refusal by the API server.
type forbiddenError struct {
	check string // the command that checks the permission
}

func (e *forbiddenError) Error() string { return "forbidden" }

// kubernetesCause returns as a typed error what an error of the API server says only in its text, or nil. No other
// error's text is searched for a hint.
func kubernetesCause(err error) error {
	status, ok := errors.AsType[*apierrors.StatusError](err)
	switch {
	case !ok:
		return nil
	case strings.Contains(status.ErrStatus.Message, "database space exceeded"):
		return errEtcdFull
	case apierrors.IsForbidden(status):
		return &forbiddenError{CanIFromMessage(status.ErrStatus.Message)}
	}
	return nil
}

// forbiddenText matches the API server's refusal by RBAC. The text may come from a webhook or a proxy, so the
// expression accepts only what can be the name of a permission.
var forbiddenText = regexp.MustCompile(`cannot ([a-z]+) resource "([a-z0-9][a-z0-9.-]*(?:/[a-z0-9.-]+)?)[^"]*" in API group "([a-z0-9.-]*)"(?: in the namespace "([a-z0-9][a-z0-9.-]*)")?`)

// CanIFromMessage returns the command that checks the permission which a refusal names. Only the message contains
// the verb: StatusDetails has just the kind.
func CanIFromMessage(message string) string {
	m := forbiddenText.FindStringSubmatch(message)
	if m == nil {
		return "kubectl auth can-i --list"
	}
	resource := m[2]
	if m[3] != "" {
		kind, sub, hasSub := strings.Cut(resource, "/")
		if resource = kind + "." + m[3]; hasSub {
			resource += "/" + sub
		}
	}
	return CanI(connect.Right{Namespace: m[4], Verb: m[1], Resource: resource})
}
