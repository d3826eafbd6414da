package connect

import (
	"fmt"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

// Errors that a user can do something about.
var (
	// ErrSearch means that the API server answered, but the search for etcd failed.
	ErrSearch = hint.New("look for etcd", hint.Outcome.Choose(waysAfterSearch))
	// ErrNeedsCertificate means that etcd asks for a client certificate, and none was given or found.
	ErrNeedsCertificate = hint.New("needs a client certificate, and none was given",
		hint.Connection.Say("use the certificate of a control plane node (with --relay instead of --helper, its key stays there): %s", hint.UseHelper).
			And("or allow that, and all else that this command would ask for: %s", rerun.Add("--yes")).
			And("or use your own certificate files: %s", hint.UseOwnFiles))
	// ErrNodeCertificates means that each client certificate on the node is missing, damaged or expired.
	ErrNodeCertificates = hint.New("none of this node's client certificates can be used", hint.Cluster.Choose(waysWithoutNodeCertificates))
	// ErrNeedsRoot means that this user may not read the node's disk.
	ErrNeedsRoot = hint.New("only root may read this node's disk",
		hint.Connection.Say("become root, for example with sudo -i; then run this again: %s", rerun.Same()))
	// ErrNodeFiles means that relay and helper don't know which certificate files the nodes have.
	ErrNodeFiles = hint.New("no client certificate is known on the nodes",
		hint.Cluster.Say("use your own certificate files: %s", hint.UseOwnFiles))
	// ErrNeedsPods means that the relays for an etcd without pods were not allowed.
	ErrNeedsPods = hint.New("runs outside pods, so reaching it needs your permission to start temporary pods",
		hint.Connection.Say("allow them: %s", rerun.Add("--relay").Without("--cacert", "--cert", "--key", "--cert-secret")).
			And("or allow them, and all else that this command would ask for: %s", rerun.Add("--yes")).
			And("%s", orOnANode))
	// ErrPodless comes with another error of such a relay: no other way through Kubernetes is left.
	ErrPodless = hint.New("etcd runs outside pods", hint.Connection.Choose(waysWithoutRelays))
	// ErrHelperImage means that there is no image to read a node's files with, or that it did not start.
	ErrHelperImage = hint.New("read a node's certificate through a pod",
		hint.Cluster.Say("choose an image that contains cat, such as busybox: %s", rerun.Set("--helper-image", rerun.Image)))
)

// SeveralError means that there are several clusters where one is needed.
type SeveralError struct{ Clusters []string }

func (e *SeveralError) Error() string {
	return fmt.Sprintf("there are %d etcd clusters: %s", len(e.Clusters), strings.Join(e.Clusters, ", "))
}

// UnknownError means that there is no cluster of this name.
type UnknownError struct {
	Name     string
	Clusters []string // the names that exist
}

func (e *UnknownError) Error() string { return fmt.Sprintf("no etcd cluster is named %q", e.Name) }

// CertificateError means that the given certificate can't be used: a file is missing or contains
// something else, or the key belongs to another certificate.
type CertificateError struct{ Err error }

func (e *CertificateError) Error() string { return e.Err.Error() }
func (e *CertificateError) Unwrap() error { return e.Err }

// NoSecretError means that the given Secret does not exist.
type NoSecretError struct {
	Namespace string
	Err       error
}

func (e *NoSecretError) Error() string { return e.Err.Error() }
func (e *NoSecretError) Unwrap() error { return e.Err }

// MissingRightsError means that RBAC does not allow what the connection needs. It wraps
// [tunnel.ErrForbidden].
type MissingRightsError struct {
	Rights []Right
	Err    error // the refused request; nil if none was sent
}

func (e *MissingRightsError) Error() string {
	if e.Err != nil {
		return "reach etcd: " + e.Err.Error()
	}
	return fmt.Sprintf("%v: RBAC does not let you %s", tunnel.ErrForbidden, listRights(e.Rights))
}

func (e *MissingRightsError) Unwrap() error {
	if e.Err != nil {
		return e.Err
	}
	return tunnel.ErrForbidden
}
