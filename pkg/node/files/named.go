package files

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// rank orders files by how much a rebuild needs them. The lowest get the room first.
type rank int

const (
	irreplaceable rank = iota
	manifest
	named
	other
)

// wish is a path on the node that may belong into a Set.
type wish struct {
	path     string
	rank     rank
	optional bool   // it is no omission if it doesn't exist in a folder that does
	guess    bool   // it may be a folder, so it is no omission if it can't be seen
	mounts   mounts // of the container that reads it, if it may name further files
}

var (
	// keyFlags name what can't be made anew.
	keyFlags = []string{"encryption-provider-config", "service-account-key-file", "service-account-signing-key-file",
		"service-account-private-key-file", "cluster-signing-key-file"}
	// caFlags name a CA. No flag names the keys of etcd's and the front proxy's, which are next to them.
	caFlags = []string{"client-ca-file", "requestheader-client-ca-file", "etcd-cafile", "trusted-ca-file",
		"peer-trusted-ca-file", "cluster-signing-cert-file"}
	// configFlags name those configs of the API server that name further files.
	configFlags = []string{"admission-control-config-file", "audit-webhook-config-file", "authentication-token-webhook-config-file",
		"authorization-config", "authorization-webhook-config-file", "egress-selector-config-file"}
	// outputFlags name what a program writes.
	outputFlags = []string{"audit-log-path", "log-file", "log_file", "log-dir", "log_dir", "log-outputs", "data-dir", "wal-dir"}

	// never are folders from which nothing is taken.
	never = []string{Folder + "/tmp", Folder + "/recover", "/proc", "/sys", "/dev", "/var/log"}
	// system is what each machine has of its own. A file in these folders is taken only if a flag or a config names it.
	system = []string{"/run", "/var/run", "/bin", "/sbin", "/lib", "/lib64", "/usr/bin", "/usr/sbin", "/usr/lib", "/usr/libexec",
		"/usr/share", "/usr/local/share/ca-certificates", "/etc/ssl/certs", "/etc/ca-certificates", "/etc/pki/ca-trust", "/etc/pki/tls/certs",
		"/etc/localtime", "/etc/timezone", "/etc/hosts", "/etc/hostname", "/etc/resolv.conf", "/etc/nsswitch.conf", "/etc/machine-id",
		"/etc/os-release", "/etc/passwd", "/etc/group", "/etc/shadow"}

	// unwanted matches logs, sockets, and the system's bundles of CAs.
	unwanted = regexp.MustCompile(`\.log([.-][0-9][^/]*)?(\.gz)?$|\.sock(et)?$|` +
		`^/etc/(ssl|pki/tls|pki/ca-trust|ca-certificates)/(.*/)?(ca-certificates\.crt|(tls-)?ca-bundle\.[a-z.]+|cert\.pem)$`)
	// relative matches the fields of kubeconfigs and admission configs that may be relative to their file.
	relative = regexp.MustCompile(`\b(?:certificate-authority|client-certificate|client-key|tokenFile|path)"?: *["']?([^\s"',{}/][^\s"',{}]*)`)
	comment  = regexp.MustCompile(`(?m)(^|\s)#.*$`)
)

// mount is a host path in a container.
type mount struct {
	inside, host string
	file, folder bool // what the pod says that it is; it may say neither
}

type mounts []mount

func mountsOf(pod *corev1.Pod, c corev1.Container) (list mounts) {
	for _, m := range c.VolumeMounts {
		i := slices.IndexFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == m.Name })
		if i < 0 {
			continue
		}
		one := mount{inside: path.Join("/", m.MountPath)}
		if host := pod.Spec.Volumes[i].HostPath; host != nil {
			one.host = path.Join("/", host.Path, m.SubPath)
			if host.Type != nil && *host.Type != corev1.HostPathUnset && m.SubPath == "" {
				one.file = *host.Type == corev1.HostPathFile || *host.Type == corev1.HostPathFileOrCreate
				one.folder = *host.Type == corev1.HostPathDirectory || *host.Type == corev1.HostPathDirectoryOrCreate
				if !one.file && !one.folder { // a socket or a device
					one.host = ""
				}
			}
		}
		list = append(list, one)
	}
	slices.SortStableFunc(list, func(a, b mount) int { return cmp.Compare(len(b.inside), len(a.inside)) })
	return list
}

// onHost translates a path in the container. It returns "" for one that is not the node's, such as the image's.
func (list mounts) onHost(inside string) string {
	inside = path.Clean(inside)
	for _, m := range list {
		if within(inside, m.inside) {
			if m.host == "" {
				break
			}
			return path.Join(m.host, strings.TrimPrefix(inside, m.inside))
		}
	}
	return ""
}

// argument is an absolute path in a container's command line or environment.
type argument struct{ flag, path string }

func argumentsOf(c corev1.Container) (list []argument) {
	for _, f := range command.SplitArgs(strings.Fields(strings.Join(slices.Concat(c.Command, c.Args), " "))) { // an argument may be a script
		for _, p := range pathsIn(f.Value) {
			list = append(list, argument{strings.TrimPrefix(f.Name, "experimental-"), p})
		}
	}
	for _, variable := range c.Env {
		for _, p := range pathsIn(variable.Value) {
			list = append(list, argument{path: p})
		}
	}
	return list
}

// pathsIn returns the absolute paths in a text, without those of URLs and sockets.
func pathsIn(text string) []string {
	words := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`"',;:=[]{}()`, r) })
	return slices.DeleteFunc(words, func(word string) bool { return !strings.HasPrefix(word, "/") || strings.HasPrefix(word, "//") })
}

// namedBy returns what a pod names or mounts singly, and what it writes.
func namedBy(pod *corev1.Pod) (wishes []wish, outputs []string) {
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		mounted := mountsOf(pod, c)
		for _, a := range argumentsOf(c) {
			host := mounted.onHost(a.path)
			switch {
			case host == "":
			case slices.Contains(outputFlags, a.flag):
				outputs = append(outputs, host)
			case strings.HasSuffix(a.flag, "-dir"):
			case slices.Contains(keyFlags, a.flag):
				wishes = append(wishes, wish{path: host, rank: irreplaceable})
			case slices.Contains(caFlags, a.flag):
				wishes = append(wishes, wish{path: host, rank: irreplaceable})
				if stem, ok := strings.CutSuffix(host, ".crt"); ok { // an external CA has no key here
					wishes = append(wishes, wish{path: stem + ".key", rank: irreplaceable, optional: true})
				}
			default: // a variable or a script may name a folder, or a file that is made later
				wishes = append(wishes, wish{path: host, rank: named, optional: a.flag == "", guess: a.flag == "" && !looksLikeFile(host), mounts: mounted})
			}
		}
		for _, m := range mounted {
			if m.host != "" && !m.folder && !within(m.host, system...) {
				wishes = append(wishes, wish{path: m.host, rank: named, guess: !m.file && !looksLikeFile(m.host), mounts: mounted})
			}
		}
	}
	return wishes, outputs
}

// looksLikeFile guesses from a name alone.
func looksLikeFile(name string) bool { return path.Ext(name) != "" && path.Ext(name) != ".d" }

// namedIn returns the files that a config may name. It knows no config's format, so all of them are optional.
func namedIn(config File, mounted mounts) (wishes []wish) {
	if len(mounted) == 0 || len(config.Data) > maxConfig {
		return nil
	}
	text := comment.ReplaceAllString(string(config.Data), "")
	for _, p := range pathsIn(text) {
		if host := mounted.onHost(p); host != "" {
			wishes = append(wishes, wish{path: host, rank: named, optional: true, guess: !looksLikeFile(host), mounts: mounted})
		}
	}
	for _, match := range relative.FindAllStringSubmatch(text, -1) {
		host := path.Join(path.Dir(config.Path), match[1])
		if slices.ContainsFunc(mounted, func(m mount) bool { return m.host != "" && within(host, m.host) }) {
			wishes = append(wishes, wish{path: host, rank: named, optional: true, guess: true, mounts: mounted})
		}
	}
	return wishes
}

// skipped reports whether a path is never taken. outputs are what the static pods write.
func skipped(name string, outputs []string) bool {
	return within(name, never...) || unwanted.MatchString(name) || slices.ContainsFunc(outputs, func(output string) bool {
		// A rotated log has the time before its extension: https://github.com/natefinch/lumberjack#type-logger
		return within(name, output) && !within(Folder, output) || strings.HasPrefix(name, strings.TrimSuffix(output, path.Ext(output))+"-2")
	})
}

// Need is something outside [Folder] that a node's files include.
type Need struct {
	// Path is a file. It is a folder if only the node knows which of its files are needed.
	Path string
	// Volume is the pod's own hostPath that has Path, and so exists on the node. It may be Path itself.
	Volume string
}

// Outside returns what static pods or their mirror pods need outside [Folder], ascending by path. No path is within
// another. [KubeletFlags] is not among them.
func Outside(pods []corev1.Pod) (needs []Need) {
	for i := range pods {
		pod := &pods[i]
		wishes, outputs := namedBy(pod)
		var all mounts
		var paths []string
		for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
			mounted := mountsOf(pod, c)
			all = append(all, mounted...)
			if slices.ContainsFunc(argumentsOf(c), func(a argument) bool { return slices.Contains(configFlags, a.flag) }) {
				paths = append(paths, mounted.forConfigs(outputs)...)
			}
		}
		for _, w := range wishes {
			switch {
			case w.guess:
			case w.rank != irreplaceable || !w.optional:
				paths = append(paths, w.path)
			case !within(w.path, system...): // a CA's key
				paths = append(paths, path.Dir(w.path))
			}
		}
		for _, p := range paths {
			volume := all.volumeOf(p)
			if volume != "" && !within(p, Folder) && !within(Folder, p) && !skipped(p, outputs) {
				needs = append(needs, Need{Path: p, Volume: volume})
			}
		}
	}
	slices.SortFunc(needs, func(a, b Need) int { return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Volume, b.Volume)) })
	needs = slices.CompactFunc(needs, func(a, b Need) bool { return a.Path == b.Path })
	return slices.DeleteFunc(slices.Clone(needs), func(n Need) bool {
		return slices.ContainsFunc(needs, func(outer Need) bool { return outer.Path != n.Path && within(n.Path, outer.Path) })
	})
}

// forConfigs returns the host paths in which a config may name files: all but the system's and those that are written.
func (list mounts) forConfigs(outputs []string) (paths []string) {
	for _, m := range list {
		has := func(p string) bool { return within(p, m.host) }
		if m.host != "" && !within(m.host, system...) && !slices.ContainsFunc(slices.Concat(outputs, system), has) {
			paths = append(paths, m.host)
		}
	}
	return paths
}

// volumeOf returns the innermost host path that has a path; "" if there is none.
func (list mounts) volumeOf(name string) (volume string) {
	for _, m := range list {
		if m.host != "" && within(name, m.host) && len(m.host) > len(volume) {
			volume = m.host
		}
	}
	return volume
}
