package cli

import (
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
)

// ConnectRules are for the errors of package connect.
var ConnectRules = rules{
	as(func(err *connect.SeveralError) []command.Text {
		return Texts("choose one: %s", rerun.Set("--etcd", rerun.From(&err.Clusters[0])))
	}),
	as(func(err *connect.UnknownError) []command.Text {
		return Texts("choose one of %s: %s", strings.Join(err.Clusters, ", "), rerun.Set("--etcd", rerun.From(&err.Clusters[0])).Without(err.Name))
	}),
	as(func(err *connect.MissingRightsError) (hints []command.Text) {
		for _, right := range err.Rights {
			hints = append(hints, command.Textf("ask your administrator for this permission; check it with: %s", CanI(right)))
		}
		return hints
	}),
	as(func(err *connect.NoSecretError) []command.Text {
		return Texts("list them: kubectl get secrets -n %s", command.Quote(err.Namespace))
	}),
	is(connect.ErrNeedsRoot, "become root, for example with sudo -i; then run this again: %s", SameAgain),
	is(connect.ErrNeedsCertificate, "use the certificate of a control plane node (with --relay instead of --helper, its key stays there): %s", useHelper).
		and(command.Textf("or allow that, and all else that this command would ask for: %s", rerun.Add("--yes"))).
		and(command.Textf("or use your own certificate files: %s", useOwnFiles)),
	is(connect.ErrNeedsPods, "allow them: %s", rerun.Add("--relay").Without("--cacert", "--cert", "--key", "--cert-secret")).
		and(command.Textf("or allow them, and all else that this command would ask for: %s", rerun.Add("--yes"))).
		and(orOnANode),
	withoutRelays,
	is(connect.ErrNodeFiles, "use your own certificate files: %s", useOwnFiles),
	is(connect.ErrHelperImage, "choose an image that contains cat, such as busybox: %s", rerun.Set("--helper-image", rerun.Image)),
	whyNodeCertificatesFail,
	is(connect.ErrNodeCertificates, "%s", certFilesHint),
	ofType[*connect.CertificateError]("%s", certFilesHint),
}

var orOnANode = command.Textf("or log in to a control plane node, and run there as root: %s", OnANode)

// withoutRelays is for a relay that doesn't lead to an etcd without pods. The helper is no way out there.
func withoutRelays(f Failure) []command.Text {
	switch {
	case !f.is(connect.ErrPodless):
		return nil
	case has[*forbiddenError](f.Err):
		return append(PlainRules.Hints(f), orOnANode)
	case f.is(relay.ErrNoShell):
		return []command.Text{command.Textf("see what failed: kubectl get events -n kube-system --field-selector type=Warning; if it is the image, choose one with cat and nsenter: %s", rerun.Set("--helper-image", rerun.Image)), orOnANode}
	case f.is(relay.ErrNotStarted):
		return []command.Text{command.Textf("see what failed: kubectl get events -n kube-system --field-selector type=Warning"), orOnANode}
	}
	return Texts("log in to a control plane node, and run there as root: %s", OnANode)
}

// whyNodeCertificatesFail is for their cause, which is usually that one has expired.
func whyNodeCertificatesFail(f Failure) []command.Text {
	if !f.is(connect.ErrNodeCertificates) {
		return nil
	}
	if strings.Contains(f.Err.Error(), "read etcd's authority: ") { // no certificate helps without it
		return append(advice.PutBackCA("that CA file").Ways(advice.Site{}), command.Textf("or %s", certFilesHint))
	}
	return PlainRules.Hints(f)
}

// CanI returns the kubectl command that checks a permission. A subresource needs its flag: in "can-i create
// pods/portforward" kubectl takes "portforward" for a pod's name and answers a different question (kubectl's
// pkg/cmd/auth/cani.go, v0.37.2).
func CanI(r connect.Right) string {
	resource, sub, hasSub := strings.Cut(r.Resource, "/")
	if r.Name != "" {
		resource += "/" + r.Name
	}
	argv := []string{"kubectl", "auth", "can-i", r.Verb, resource}
	if hasSub {
		argv = append(argv, "--subresource="+sub)
	}
	if r.Namespace == "" {
		return command.Join(append(argv, "-A"))
	}
	return command.Join(append(argv, "-n", r.Namespace))
}
