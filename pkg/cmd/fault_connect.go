package cmd

import (
	"errors"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
)

// connectHints returns the next steps for an error of package connect, or nil for other errors.
func connectHints(err error) []command.Text {
	var (
		several     *connect.SeveralError
		unknown     *connect.UnknownError
		rights      *connect.MissingRightsError
		secret      *connect.NoSecretError
		certificate *connect.CertificateError
	)
	switch {
	case errors.As(err, &several):
		return texts("choose one: %s", command.Again("--etcd", several.Clusters[0]))
	case errors.As(err, &unknown):
		return texts("choose one of %s: %s", strings.Join(unknown.Clusters, ", "), command.Again("--etcd", unknown.Clusters[0]).Without(unknown.Name))
	case errors.As(err, &rights):
		var hints []command.Text
		for _, right := range rights.Rights {
			hints = append(hints, command.Textf("ask your administrator for this permission; check it with: %s", canI(right)))
		}
		return hints
	case errors.As(err, &secret):
		return texts("list them: kubectl get secrets -n %s", command.Quote(secret.Namespace))
	case errors.Is(err, connect.ErrNeedsRoot):
		return texts("run the command with sudo: sudo kubectl-etcd status --on-node")
	case errors.Is(err, connect.ErrNeedsCertificate):
		return []command.Text{
			command.Textf("use the certificate of a control plane node (with --relay instead of --helper, its key stays there): %s", useHelper),
			command.Textf("or use your own certificate files: %s", useOwnFiles),
		}
	case errors.Is(err, connect.ErrNodeFiles):
		return texts("use your own certificate files: %s", useOwnFiles)
	case errors.Is(err, connect.ErrHelperImage):
		return texts("choose an image that contains cat: %s", command.Again("--helper-image", "busybox"))
	case errors.Is(err, connect.ErrNodeCertificates):
		if hints := plainHints(err); hints != nil { // usually because a certificate has expired
			return hints
		}
		return []command.Text{certFilesHint}
	case errors.As(err, &certificate):
		return []command.Text{certFilesHint}
	}
	return nil
}

// canI returns the kubectl command that checks a permission. A subresource needs its flag: in "can-i create
// pods/portforward" kubectl takes "portforward" for a pod's name and answers a different question (kubectl's
// pkg/cmd/auth/cani.go, v0.37.2).
func canI(r connect.Right) string {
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
