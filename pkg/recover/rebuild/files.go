package rebuild

import (
	"bytes"
	"cmp"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
)

// file is a file for the machine.
type file struct {
	Path   string      `json:"path"`
	Size   int64       `json:"size"`
	Digest string      `json:"sha256"`
	Mode   fs.FileMode `json:"mode"`
	Data   []byte      `json:"data,omitempty"`
	// Needed means that the control plane needs exactly this content. Otherwise the machine may keep its own.
	Needed bool `json:"needed,omitempty"`
}

// newFile returns a file that only its owner can change.
func newFile(path string, mode fs.FileMode, data []byte) file {
	return file{Path: path, Size: int64(len(data)), Digest: digest(data), Mode: mode&0o755 | 0o400, Data: data}
}

func (f file) withoutContents() file {
	f.Data = nil
	return f
}

var (
	// systemPlace matches what belongs to the machine, above all where a file would let somebody log in, or be run. A
	// rebuild writes nothing there, whatever a manifest names.
	systemPlace = regexp.MustCompile(`/\.|^/(bin|sbin|lib(32|64)?|boot|dev|proc|sys|run|snap|nix|opt/(bin|cni))/` +
		`|^/usr/(local/)?(bin|sbin|lib(32|64|exec)?|share)/` +
		`|^/var/(run|spool|cron|lib/(kubelet|kubectl-etcd|containerd|containers|docker|dpkg|rpm|cloud|systemd|polkit-1))/` +
		`|^/(usr/(local/)?)?etc/([^/]*\.d/|(ana)?cron|sudo|doas|ld\.so|bash|zsh|csh|rc\.|` +
		`(init|ssh|systemd|security|selinux|polkit-1|dbus-1|udev|apt|yum|dnf|dpkg|cloud|cni|containerd|containers|crio|docker|default|sysconfig|` +
		`network|NetworkManager|netplan|dhcp|kernel|periodic|skel|alternatives|xdg|profile|environment|inittab|` +
		`passwd|group|g?shadow|hosts|hostname|resolv\.conf|nsswitch\.conf|localtime|timezone|machine-id|os-release|fstab)(/|$))`)
	// systemCAs matches the folders in which each machine has its own bundles.
	systemCAs = regexp.MustCompile(`^/etc/(ssl/certs|pki/(tls/certs|ca-trust)|ca-certificates)/`)
	// ownFolders matches what a rebuild never copies from /etc/kubernetes.
	ownFolders = regexp.MustCompile(`^` + nodecheck.Kubernetes + `/(manifests|recover|tmp)(/|$)`)
)

func inside(dir, file string) bool { return strings.HasPrefix(file, strings.TrimSuffix(dir, "/")+"/") }

// sharedKeys returns the files that all control plane nodes share.
func sharedKeys(dir string) (paths []string) {
	for name := range strings.FieldsSeq("ca.crt ca.key front-proxy-ca.crt front-proxy-ca.key etcd/ca.crt etcd/ca.key sa.pub sa.key") {
		paths = append(paths, path.Join(dir, name))
	}
	return paths
}

// madeAnew returns the files that kubeadm makes for each node.
func madeAnew(dir string) (paths []string) {
	for name := range strings.FieldsSeq("kubelet admin super-admin bootstrap-kubelet controller-manager scheduler") {
		paths = append(paths, path.Join(nodecheck.Kubernetes, name+".conf"))
	}
	for name := range strings.FieldsSeq("apiserver apiserver-kubelet-client apiserver-etcd-client front-proxy-client etcd/server etcd/peer etcd/healthcheck-client") {
		paths = append(paths, path.Join(dir, name+".crt"), path.Join(dir, name+".key"))
	}
	return paths
}

// chooseFiles decides where each of the old node's files goes.
func (p *Plan) chooseFiles(o *old) error {
	if !path.IsAbs(o.CertificatesDir) || systemPlace.MatchString(o.CertificatesDir+"/") || ownFolders.MatchString(o.CertificatesDir) {
		return refuse("rebuild it by hand", "the cluster has its certificates in %s, where a rebuild writes nothing", o.CertificatesDir)
	}
	var (
		shared, made = sharedKeys(o.CertificatesDir), madeAnew(o.CertificatesDir)
		needed       = slices.Concat(shared, o.usedBy(slices.Collect(maps.Values(o.pods))...))
		keys         = discover.StaticFile(o.pods[node.APIServer], "encryption-provider-config")
		chosen       = map[string]file{}
	)
	forReview := o.usedBy(p.otherPods(o, chosen)...)
	for _, name := range slices.Sorted(maps.Keys(o.files)) {
		f, own := o.files[name], inside(nodecheck.Kubernetes, name)
		if name == keys { // only its folder may have protected it, and the modes of folders are not stored
			f.Mode &= 0o600
		}
		switch f.Needed = slices.Contains(needed, name); {
		case slices.Contains(made, name), ownFolders.MatchString(name), inside("/var/lib/kubelet", name) && !f.Needed:
		case slices.Contains(nodefiles.KubeletExtras(), name): // its flags are passed on
		case own && !f.Needed && isControlPlane(f): // it has the old address, and might be moved into place
		case chosen[name].Path != "": // an earlier rebuild has left it for review, and the node has used another since
		case own:
			chosen[name] = f
		case f.Needed && (systemPlace.MatchString(name) || inside(p.order.DataDir, name)):
			p.LeftOut, p.order.Required = append(p.LeftOut, name), append(p.order.Required, name)
		case f.Needed:
			f.Mode, f.Needed = f.Mode&0o644, !systemCAs.MatchString(name)
			chosen[name] = f
		case slices.Contains(forReview, name):
			f.Path = ReviewDir + name
			chosen[f.Path] = f
		default:
			p.LeftOut = append(p.LeftOut, name)
		}
	}
	p.provideVolumes(o, chosen, made)
	for _, name := range slices.Sorted(maps.Keys(chosen)) {
		p.Files, p.order.Files = append(p.Files, name), append(p.order.Files, chosen[name])
		if chosen[name].Needed && !slices.Contains(shared, name) {
			p.JoinFiles = append(p.JoinFiles, name)
		}
	}
	authority := o.files[path.Join(o.CertificatesDir, "ca.crt")]
	p.order.CA, p.order.EtcdCA = authority.Data, o.files[path.Join(o.CertificatesDir, "etcd/ca.crt")].Data
	p.order.Record.Authority, p.order.Record.Made = authority.withoutContents(), made
	p.order.Record.Serving = cmp.Or(discover.StaticFile(o.pods[node.APIServer], "tls-cert-file"), path.Join(o.CertificatesDir, "apiserver.crt"))
	return nil
}

// otherPods sets the old node's other manifests aside for review, and returns their pods.
func (p *Plan) otherPods(o *old, chosen map[string]file) (pods []*corev1.Pod) {
	for _, name := range slices.Sorted(maps.Keys(o.files)) {
		if path.Dir(name) != manifestsDir || strings.HasPrefix(path.Base(name), ".") || slices.Contains(manifestFiles(), name) {
			continue
		}
		f := o.files[name]
		if pod, err := discover.ParseStaticPod(string(f.Data)); err == nil && !slices.Contains(parts(), node.Part(pod.Name)) {
			f.Path = path.Join(ReviewDir, path.Base(name))
			chosen[f.Path], pods, p.StaticPods = f, append(pods, pod), append(p.StaticPods, path.Base(name))
		}
	}
	return pods
}

func isControlPlane(f file) bool {
	pod, err := discover.ParseStaticPod(string(f.Data))
	return err == nil && slices.Contains(parts(), node.Part(pod.Name))
}

// provideVolumes finds the volumes without which the kubelet starts no pod.
func (p *Plan) provideVolumes(o *old, chosen map[string]file, made []string) {
	auditLog := discover.StaticFile(o.pods[node.APIServer], "audit-log-path")
	for _, part := range parts() {
		for _, v := range o.pods[part].Spec.Volumes {
			if v.HostPath == nil || v.HostPath.Type == nil || !path.IsAbs(v.HostPath.Path) {
				continue
			}
			name, kind := path.Clean(v.HostPath.Path), *v.HostPath.Type
			switch system := systemPlace.MatchString(name) || systemPlace.MatchString(name+"/") || ownFolders.MatchString(name); {
			case chosen[name].Path != "", slices.Contains(made, name), name == path.Clean(p.order.DataDir):
			case kind == corev1.HostPathDirectory && !system:
				p.order.Folders = append(p.order.Folders, name)
			case kind == corev1.HostPathFileOrCreate && !system:
				p.order.Folders = append(p.order.Folders, path.Dir(name))
			case kind == corev1.HostPathFile && name == auditLog && !system:
				chosen[name] = newFile(name, 0o600, nil)
			case kind == corev1.HostPathFile:
				p.order.Required = unique(append(p.order.Required, name))
			}
		}
	}
}

var absolutePath = regexp.MustCompile(`/[^\s,:;="']+`)

// usedBy returns the files that pods name or mount singly, and those in their folders that such a file names in turn.
func (o *old) usedBy(pods ...*corev1.Pod) (used []string) {
	folders := []string{nodecheck.Kubernetes}
	for _, pod := range pods {
		for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
			words := slices.Concat(c.Command, c.Args)
			for _, v := range c.Env {
				words = append(words, v.Value)
			}
			for _, mount := range c.VolumeMounts {
				words = append(words, mount.MountPath)
			}
			for _, word := range words {
				_, value, _ := strings.Cut(word, "=") // the path may have spaces
				for _, name := range append(absolutePath.FindAllString(word, -1), word, value) {
					used = append(used, onNode(pod, c, name))
				}
			}
		}
		for _, v := range pod.Spec.Volumes {
			if v.HostPath != nil {
				used, folders = append(used, path.Clean(v.HostPath.Path)), append(folders, path.Clean(v.HostPath.Path))
			}
		}
	}
	used = unique(slices.DeleteFunc(used, func(name string) bool { return o.files[name].Path == "" }))
	for i := 0; i < len(used); i++ {
		text := o.files[used[i]].Data
		for name := range o.files {
			near := path.Dir(name) == path.Dir(used[i]) || slices.ContainsFunc(folders, func(dir string) bool { return inside(dir, name) })
			if near && mentions(text, path.Base(name)) && !slices.Contains(used, name) {
				used = append(used, name)
			}
		}
	}
	return used
}

// mentions reports whether a config names a file. It may do so by a relative path, or by the path in its container.
func mentions(text []byte, name string) bool {
	return bytes.Contains(text, []byte(name)) && !bytes.HasPrefix(text, []byte("-----BEGIN")) &&
		regexp.MustCompile(`[\s/"']`+regexp.QuoteMeta(strings.ToValidUTF8(name, "?"))+`([\s"',}]|$)`).Match(text)
}

// onNode returns where the node has a path of a container.
func onNode(pod *corev1.Pod, c corev1.Container, name string) string {
	found, longest := path.Clean(name), 0
	for _, mount := range c.VolumeMounts {
		at := path.Clean(mount.MountPath)
		i := slices.IndexFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name && v.HostPath != nil })
		if i >= 0 && len(at) > longest && inside(at, path.Clean(name)+"/") {
			found, longest = path.Join(pod.Spec.Volumes[i].HostPath.Path, mount.SubPath, strings.TrimPrefix(path.Clean(name), at)), len(at)
		}
	}
	return found
}
