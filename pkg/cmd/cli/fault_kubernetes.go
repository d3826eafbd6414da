package cli

import (
	"crypto/x509"
	"errors"
	"regexp"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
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
	return connect.Right{Namespace: m[4], Verb: m[1], Resource: resource}.CanI()
}

func forbiddenByKubernetes(f hint.Failure) []command.Text {
	forbidden, ok := errors.AsType[*forbiddenError](f.Err)
	if !ok {
		return nil
	}
	hints := hint.Texts("ask your administrator for this permission; check it with: %s", forbidden.check)
	if f.Is(connect.ErrSearch) {
		hints = append(hints, command.Textf("if you already have it, etcd is probably down, and the API server refuses everyone; %s", hint.LookOnNode))
	}
	return hints
}

// withoutPods is for a full etcd. Of its ways, those are shown that the command has.
func withoutPods(f hint.Failure) []command.Text {
	if !f.Is(errEtcdFull) {
		return nil
	}
	if f.Is(connect.ErrPodless) {
		return hint.Texts("etcd is full, so no pod can start to reach it; log in to a control plane node, and see there as root how to make room: %s",
			command.New(command.Nothing, "status", "--on-node"))
	}
	hints := hint.Texts("etcd is full, so Kubernetes can't create anything; see how to make room, which needs no pod: %s",
		command.New(command.Kubernetes, "status"))
	if f.Is(relay.ErrNoShell) && !f.Given("--ssh") {
		hints = append(hints, command.Textf("or reach the nodes by SSH: %s", rerun.Set("--ssh", rerun.Login)))
	}
	onlyForAccess := f.Is(connect.ErrNeedsCertificate, connect.ErrHelperImage) || f.Given("--helper", "--relay") || f.In("backup")
	if onlyForAccess {
		hints = append(hints, command.Textf("or log in to a control plane node, and run there as root: %s", hint.OnANode))
	}
	if f.Is(connect.ErrNeedsCertificate) {
		hints = append(hints, command.Textf("or use your own certificate files: %s", hint.UseOwnFiles))
	}
	return hints
}

// expiredAPIServer is for an expired certificate that is neither etcd's nor a store's.
func expiredAPIServer(f hint.Failure) []command.Text {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](f.Err)
	if !ok || invalid.Reason != x509.Expired || f.Is(etcd.ErrExpired, store.ErrExpired) {
		return nil
	}
	if invalid.Cert != nil {
		if system := distro.ByIssuer(invalid.Cert.Issuer.CommonName); system.Known() {
			return hint.Texts("the API server's certificate has expired, unless this machine's clock is wrong; %s; then copy %s again", system.Renew(),
				system.Kubeconfig())
		}
	}
	return []command.Text{
		command.Textf("the API server's certificate has expired, unless this machine's clock is wrong; on each control plane node, renew all: " +
			"kubeadm certs renew all"),
		command.Textf("then restart the control plane's pods, and copy /etc/kubernetes/admin.conf again"),
	}
}
