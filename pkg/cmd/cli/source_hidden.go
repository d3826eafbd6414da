package cli

import (
	"errors"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

// etcdFlags say which etcd to read, or how to reach it. A user who passes one means that, and not the API server.
const etcdFlags = "endpoints on-node etcd all-etcd cacert cert key cert-secret etcd-user relay helper etcd-prefix"

// WhyNoEtcd returns why the API server is read instead of an etcd that can't be opened, or "" if it must not be. A failure
// that may pass is no reason, because objects from the API server lose their UIDs, unless the user has chosen that anyway.
func (t *Target) WhyNoEtcd(failure error, chosen bool) string {
	missing, notFound := errors.AsType[*discover.NotFoundError](failure)
	switch {
	case slices.ContainsFunc(strings.Fields(etcdFlags), t.Given), has[*UsageError](failure), has[*connect.SeveralError](failure):
		return ""
	case IsManaged(failure):
		return missing.Provider + " hides its etcd"
	case notFound && !missing.Unsure:
		return "this cluster shows no etcd"
	case has[*connect.MissingRightsError](failure), errors.Is(failure, tunnel.ErrForbidden),
		apierrors.IsForbidden(failure) && (errors.Is(failure, connect.ErrSearch) || errors.Is(failure, connect.ErrPodless)):
		return "you may not reach etcd"
	case errors.Is(failure, connect.ErrNeedsPods) && t.AtTerminal(): // the user has said no
		return "etcd can't be reached without those pods"
	case chosen:
		return "etcd can't be reached"
	}
	return ""
}

// undoWithoutEtcd promises no success: an API server without its etcd refuses everyone, as if rights were missing.
var undoWithoutEtcd = command.Textf("undelete, history, diff, revert and at need only your own rights, for the last minutes: %s",
	command.New(command.Kubernetes, "undelete"))

// WithUndo adds to the failure to open etcd what works without it, if the API server would be read instead.
func (t *Target) WithUndo(failure error) error {
	if t.Given("namespace") || t.WhyNoEtcd(failure, false) == "" { // etcd may be in another namespace
		return failure
	}
	return WithLastHint(failure, undoWithoutEtcd)
}

// IsManaged reports whether etcd can't be opened because a cloud hides it.
func IsManaged(failure error) bool {
	missing, notFound := errors.AsType[*discover.NotFoundError](failure)
	return notFound && missing.Provider != ""
}

// IsHidden reports whether a kubeconfig can't lead to this cluster's etcd, or the cluster has none.
func IsHidden(failure error) bool {
	missing, notFound := errors.AsType[*discover.NotFoundError](failure)
	return notFound && missing.Hidden
}

// WithoutEtcd says that the command reads the API server. Hints then leave out what needs etcd or its backups.
func (s *Session) WithoutEtcd() { s.withoutEtcd = true }

// needsEtcd reports whether one of our command lines can't work with the API server alone.
func needsEtcd(argv []string) bool {
	if i := slices.Index(argv, "--"); i >= 0 {
		argv = argv[:i]
	}
	return slices.ContainsFunc(strings.Fields("backup backups tail agent --archive --from-file --identity"), func(word string) bool {
		return slices.Contains(argv, word)
	})
}
