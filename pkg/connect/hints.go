package connect

import (
	"crypto/x509"
	"errors"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
)

var (
	certFilesHint = command.Textf("use matching files for --cacert, --cert and --key: %s", hint.UseOwnFiles)
	orOnANode     = command.Textf("or log in to a control plane node, and run there as root: %s", hint.OnANode)
)

// Hint implements [hint.Error].
func (e *SeveralError) Hint() hint.Hint {
	return hint.Connection.Choose(func(hint.Failure) []command.Text {
		return hint.Texts("choose one: %s", rerun.Set("--etcd", rerun.From(&e.Clusters[0])))
	})
}

// Hint implements [hint.Error].
func (e *UnknownError) Hint() hint.Hint {
	return hint.Connection.Choose(func(hint.Failure) []command.Text {
		return hint.Texts("choose one of %s: %s", strings.Join(e.Clusters, ", "), rerun.Set("--etcd", rerun.From(&e.Clusters[0])).Without(e.Name))
	})
}

// Hint implements [hint.Error].
func (e *MissingRightsError) Hint() hint.Hint {
	return hint.Connection.Choose(func(hint.Failure) (hints []command.Text) {
		for _, right := range e.Rights {
			hints = append(hints, command.Textf("ask your administrator for this permission; check it with: %s", right.CanI()))
		}
		return hints
	})
}

// Hint implements [hint.Error].
func (e *NoSecretError) Hint() hint.Hint {
	return hint.Connection.Say("list them: kubectl get secrets -n %s", command.Quote(e.Namespace))
}

// Hint implements [hint.Error].
func (*CertificateError) Hint() hint.Hint {
	return hint.Cluster.Say("%s", certFilesHint)
}

// waysAfterSearch is for [ErrSearch].
func waysAfterSearch(f hint.Failure) []command.Text {
	first := hint.LookBySSH
	if errors.As(f.Err, new(x509.UnknownAuthorityError)) {
		first = command.Textf("the kubeconfig has another CA than this API server; use a new copy of /etc/kubernetes/admin.conf: %s",
			rerun.Set("--kubeconfig", rerun.File))
	}
	return []command.Text{first, command.Textf("or %s", hint.LookOnNode)}
}

// waysWithoutRelays is for [ErrPodless]. The helper is no way out there.
func waysWithoutRelays(f hint.Failure) []command.Text {
	seeEvents := command.Textf("see what failed: kubectl get events -n kube-system --field-selector type=Warning")
	switch {
	case apierrors.IsForbidden(f.Err):
		return append(f.OfMembers(), orOnANode)
	case f.Is(relay.ErrNoShell):
		otherImage := rerun.Set("--helper-image", rerun.Image)
		return []command.Text{command.Textf("%s; if it is the image, choose one with cat and nsenter: %s", seeEvents, otherImage), orOnANode}
	case f.Is(relay.ErrNotStarted):
		return []command.Text{seeEvents, orOnANode}
	}
	return hint.Texts("log in to a control plane node, and run there as root: %s", hint.OnANode)
}

// waysWithoutNodeCertificates is for [ErrNodeCertificates]. Its cause is usually that one has expired.
func waysWithoutNodeCertificates(f hint.Failure) []command.Text {
	if strings.Contains(f.Err.Error(), "read etcd's authority: ") { // no certificate helps without it
		return append(advice.PutBackCA("that CA file").Ways(advice.Site{}), command.Textf("or %s", certFilesHint))
	}
	if ways := f.OfMembers(); ways != nil {
		return ways
	}
	return []command.Text{certFilesHint}
}

// CanI returns the kubectl command that checks a permission. A subresource needs its flag: in "can-i create
// pods/portforward" kubectl takes "portforward" for a pod's name and answers a different question (kubectl's
// pkg/cmd/auth/cani.go, v0.37.2).
func (r Right) CanI() string {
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
