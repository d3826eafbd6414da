package cli

import (
	"os"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
)

// Lists of flags, for a [Mode].
const (
	// KubeconfigFlags are kubectl's own flags, except -n.
	KubeconfigFlags = "as as-group as-uid as-user-extra cache-dir certificate-authority client-certificate client-key cluster context " +
		"disable-compression insecure-skip-tls-verify kubeconfig proxy-url request-timeout server tls-server-name token user"
	KubectlFlags = KubeconfigFlags + " n"
	// TargetFlags are those of [Target.AddFlags].
	TargetFlags = accessFlags + " all-members " + podFlags

	accessFlags = "all-etcd cacert cert cert-secret endpoints etcd etcd-user helper key node-root on-node relay timeout"
	podFlags    = "helper-image program relay-image"
)

// Connecting returns the modes of a command that connects to etcd. If it doesn't always, on says when, and so does name.
func Connecting(name string, on func(Line) bool) []Mode {
	whole := Mode{Name: name, On: on, Uses: accessFlags}
	return []Mode{
		whole,
		{
			Name: strings.TrimSpace(name + " through Kubernetes"), Uses: podFlags + " " + KubectlFlags,
			On: func(l Line) bool { return whole.IsOn(l) && !l.Has("endpoints on-node") },
		},
		{
			Name: strings.TrimPrefix(name+" and with --endpoints", " and "), Uses: "all-members",
			On: func(l Line) bool { return whole.IsOn(l) && l.Has("endpoints") },
		},
		{Uses: "insecure-skip-tls-verify", On: func(l Line) bool { return whole.IsOn(l) && l.Has("endpoints") }}, // it gets a note of its own
	}
}

// NamesArchive reports whether --archive or its variable names an archive.
func NamesArchive(l Line) bool { return l.Has("archive") || l.Getenv(ArchiveEnv) != "" }

// Finding returns the mode of a command that calls [Session.FindArchive] if reads says so.
func Finding(reads func(Line) bool) Mode {
	return Mode{Name: "to find the agent's archive", Uses: KubeconfigFlags, On: func(l Line) bool {
		return reads(l) && !NamesArchive(l) && !l.Has("endpoints")
	}}
}

// Fetching returns the modes for a snapshot that is not on this machine. snapshot returns its name, or "". nodeFlags are
// those of on-node, node-root, relay and helper-image that the command has.
func Fetching(snapshot func(Line) string, nodeFlags string) []Mode {
	return []Mode{
		{Name: "for a snapshot in a bucket", Uses: "store-ca", On: func(l Line) bool { return source.IsAddress(snapshot(l)) }},
		{Name: "for the name of a k3s or RKE2 snapshot", Uses: "store-ca " + nodeFlags + " " + KubeconfigFlags, On: func(l Line) bool {
			return IsSnapshotName(snapshot(l))
		}},
	}
}

// IsSnapshotName reports whether a text is no file, but the name of a snapshot of k3s or RKE2.
func IsSnapshotName(text string) bool {
	if !source.IsNativeName(text) {
		return false
	}
	_, err := os.Lstat(text)
	return err != nil
}

// FromFile returns the value of --from-file.
func FromFile(l Line) string { return l.Value("from-file") }

// NamesNodes reports whether --ssh needs the names of the nodes.
func NamesNodes(l Line) bool { return strings.Contains(l.Value("ssh"), "{node}") }
