package cli

import (
	"crypto/x509"
	"errors"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// obstacleHints is the rule for what a command has found on the nodes in advance.
func obstacleHints(f Failure) (hints []command.Text) {
	err, ok := errors.AsType[*nodecheck.ObstacleError](f.Err)
	if !ok {
		return nil
	}
	for _, fix := range err.Fixes() {
		for line := range strings.SplitSeq(fix, "\n") {
			hints = append(hints, command.Textf("%s", line))
		}
	}
	var kinds []string
	for _, o := range err.Obstacles {
		if !slices.Contains(kinds, string(o.Kind)) {
			kinds = append(kinds, string(o.Kind))
		}
	}
	switch {
	case f.given("--on-node"): // a fix may be for another node
		hints = append(hints, command.Textf("then run this again here: %s", SameAgain))
	case slices.Contains(kinds, string(nodecheck.VersionKind)) && !f.given("--ssh"):
		hints = append(hints, command.Textf("Kubernetes may be down after that, so go on by SSH: %s", rerun.Set("--ssh", rerun.Login)))
	default:
		hints = append(hints, command.Textf("then run this again: %s", SameAgain))
	}
	if slices.Contains(kinds, string(nodecheck.CAKind)) && !f.given("--rebuild") {
		rebuild := rerun.Add("--rebuild").Without("--yes", "--lost")
		if !f.given("--on-node") {
			rebuild = rebuild.Set("--ssh", rerun.Login)
		}
		hints = append(hints, command.Textf("or, if these machines were set up anew, run kubeadm reset on them, and rebuild on one: %s", rebuild))
	}
	if slices.Contains(kinds, string(nodecheck.PortKind)) || slices.Contains(kinds, string(nodecheck.BusyPortKind)) {
		hints = append(hints, command.Textf("or use a port that is open and free: %s", rerun.Set("--port", rerun.Port)))
	}
	certain := slices.ContainsFunc(err.Obstacles, func(o nodecheck.Obstacle) bool { return !slices.Contains(nodecheck.Uncertain(), o.Kind) })
	if !certain && strings.Contains(f.path, " recover") {
		for _, typed := range f.flags.Typed.Flags { // what was overruled must stay so
			if typed[0] == "--overrule" && !slices.Contains(f.flags.Typed.Checks, typed[1]) {
				kinds = append(strings.Split(typed[len(typed)-1], ","), kinds...)
			}
		}
		hints = append(hints, command.Textf("only if you know that it is safe to go on: %s", rerun.Set("--overrule", rerun.List(rerun.Each(kinds)...))))
	}
	return hints
}

// expiredAPIServer is the rule for an expired certificate that is neither etcd's nor a store's.
func expiredAPIServer(f Failure) []command.Text {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](f.Err)
	if !ok || invalid.Reason != x509.Expired || f.is(etcd.ErrExpired, store.ErrExpired) {
		return nil
	}
	if invalid.Cert != nil {
		if system := distro.ByIssuer(invalid.Cert.Issuer.CommonName); system.Known() {
			return Texts("the API server's certificate has expired, unless this machine's clock is wrong; %s; then copy %s again", system.Renew(), system.Kubeconfig())
		}
	}
	return []command.Text{
		command.Textf("the API server's certificate has expired, unless this machine's clock is wrong; on each control plane node, renew all: kubeadm certs renew all"),
		command.Textf("then restart the control plane's pods, and copy /etc/kubernetes/admin.conf again"),
	}
}
