package rebuild

import (
	"path"
	"regexp"
	"slices"
	"strings"

	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
)

var extraLine = regexp.MustCompile(`(?m)^[ \t]*KUBELET_EXTRA_ARGS=(?:"([^"]*)"|'([^']*)'|(.*))`)

// extraArgs returns the words of the old node's KUBELET_EXTRA_ARGS.
func (p *Plan) extraArgs(o *old) (words []string) {
	for _, name := range nodefiles.KubeletExtras() {
		f, found := o.files[name]
		p.knowsExtraArgs = p.knowsExtraArgs || found
		if lines := extraLine.FindAllStringSubmatch(strings.ReplaceAll(string(f.Data), "\\\n", ""), -1); lines != nil {
			words = append(words, strings.Fields(strings.Join(lines[len(lines)-1][1:], ""))...)
		}
	}
	return words
}

// mergeFlags returns each flag once, with the value that the kubelet would use. kubeadm doesn't keep their order.
func mergeFlags(flags []argument) (merged []argument) {
	lists := strings.Fields("node-labels feature-gates cluster-dns tls-cipher-suites allowed-unsafe-sysctls enforce-node-allocatable " +
		"kube-reserved system-reserved eviction-hard eviction-soft eviction-soft-grace-period eviction-minimum-reclaim")
	for _, f := range flags {
		switch i := slices.IndexFunc(merged, func(before argument) bool { return before.Name == f.Name }); {
		case i < 0:
			merged = append(merged, f)
		case slices.Contains(lists, f.Name):
			merged[i].Value += "," + f.Value
		default:
			merged[i] = f
		}
	}
	return merged
}

// requireKubeletFiles notes the paths that the kubelet reads, and that neither the rebuild nor kubeadm writes.
func (p *Plan) requireKubeletFiles(config document) {
	read := strings.Fields("--image-credential-provider-config --image-credential-provider-bin-dir --config --config-dir " +
		"--cloud-config --client-ca-file --tls-cert-file --tls-private-key-file --resolv-conf")
	named := []argument{{"tlsCertFile", config.text("tlsCertFile")}, {"tlsPrivateKeyFile", config.text("tlsPrivateKeyFile")}}
	for _, flag := range p.KubeletFlags {
		if name, value, _ := strings.Cut(flag, "="); slices.Contains(read, name) {
			named = append(named, argument{name, value})
		}
	}
	written := slices.Concat(p.Files, p.order.Record.Made, []string{"/var/lib/kubelet/config.yaml"})
	p.order.ForKubelet = slices.DeleteFunc(named, func(a argument) bool {
		return !path.IsAbs(a.Value) || slices.ContainsFunc(written, func(file string) bool { return inside(path.Clean(a.Value), file+"/") })
	})
}

func fixForKubelet(needed argument) string {
	if !strings.HasPrefix(needed.Name, "--") {
		return "put it in place"
	}
	return "put it in place; a worker may have a copy\nor remove that flag in a copy of the node files, and pass it as a tar file with --node-files"
}
