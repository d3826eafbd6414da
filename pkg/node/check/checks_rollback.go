package check

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// kubernetesDir returns the folder that has the folder of the manifests.
func kubernetesDir(host node.Host) string {
	return filepath.Dir(filepath.Dir(host.Config(node.APIServer)))
}

// kept returns the copies of a file that runs of kubeadm upgrade have kept, the oldest first. folder is how the names of
// their folders begin.
func kept(host node.Host, folder, name string) []string {
	files, _ := filepath.Glob(filepath.Join(kubernetesDir(host), "tmp", folder+"*", name)) // a name is no pattern
	slices.SortStableFunc(files, func(a, b string) int { return keptAt(a).Compare(keptAt(b)) })
	return files
}

func keptManifests(host node.Host, p node.Part) []string {
	return kept(host, "kubeadm-backup-manifests", string(p)+".yaml")
}

// keptAt returns when kubeadm made a file's folder. Older releases don't write that into the name of each.
func keptAt(file string) time.Time {
	const layout = "2006-01-02-15-04-05"
	dir := filepath.Dir(file)
	if at, err := time.ParseInLocation(layout, dir[max(0, len(dir)-len(layout)):], time.Local); err == nil {
		return at
	}
	if info, err := os.Stat(dir); err == nil {
		return info.ModTime()
	}
	return time.Time{}
}

// newestKept returns the newest manifest of a part that kubeadm has kept with a fitting image, or "".
func newestKept(host node.Host, p node.Part, fits func(image string) bool) string {
	for _, file := range slices.Backward(keptManifests(host, p)) {
		if pod, err := discover.ReadStaticPod(file); err == nil && discover.StaticContainer(pod) != nil && fits(discover.StaticContainer(pod).Image) {
			return file
		}
	}
	return ""
}

// KeptWith returns the newest manifest of a part that kubeadm upgrade has kept with a flag, or "".
func KeptWith(host node.Host, p node.Part, flag string) string {
	for _, file := range slices.Backward(keptManifests(host, p)) {
		if pod, err := discover.ReadStaticPod(file); err == nil && discover.StaticSetting(pod, flag).Value != "" {
			return file
		}
	}
	return ""
}

// wayTo returns the steps that give the node the data's version.
func (v Versions) wayTo(want, has minor) string {
	var files, unkept []string
	for _, p := range kubernetesParts {
		fits := func(image string) bool {
			return minorOfImage(image) == want || minorOfImage(image) == 0 && image == v.then(p)
		}
		image := v.Host.Image(p)
		switch file := newestKept(v.Host, p, fits); {
		case fits(image):
		case file != "":
			files = append(files, file)
		case reference(image) != "" && (p == node.APIServer || minorOfImage(image) != 0):
			unkept = append(unkept, reference(image), v.Host.Config(p))
		}
	}
	var steps []string
	if files != nil {
		steps = append(steps, "put back the manifests from before the upgrade: "+v.copyManifests(files))
		if line := v.copyKubeletConfig(keptAt(files[0])); line != "" {
			steps = append(steps, "and the kubelet's config: "+line)
		}
	}
	switch {
	case unkept == nil && files != nil:
	case want > has && files == nil:
		steps = append(steps, fmt.Sprintf("use a backup from Kubernetes %s, or upgrade the node to %s first", has, v.Origin.Version))
		if unkept != nil {
			steps = append(steps, "if kubeadm can't, because Kubernetes is down, change the images: "+v.retag(unkept))
		}
	default:
		step := fmt.Sprintf("%s lacks manifests of %s, so change the images", filepath.Join(kubernetesDir(v.Host), "tmp"), want)
		if files == nil {
			step = fmt.Sprintf("use a backup from Kubernetes %s, or go back to %s\n%s", has, want, step)
		}
		steps = append(steps, step+": "+v.retag(unkept))
	}
	return strings.Join(steps, "\n")
}

// retag returns the command that gives manifests the data's version. It takes pairs of an image's reference and a manifest.
func (v Versions) retag(pairs []string) string {
	tag := "v" + strings.ReplaceAll(strings.TrimPrefix(v.Origin.Version, "v"), "+", "_") // as kubeadm does
	var scripts, manifests []string
	for pair := range slices.Chunk(pairs, 2) {
		scripts, manifests = append(scripts, "/image:/s/"+pair[0]+"/:"+tag+"/"), append(manifests, pair[1])
	}
	if manifests == nil {
		return "set the tag " + tag
	}
	return command.Join(append([]string{"sed", "-i", strings.Join(slices.Compact(scripts), ";")}, manifests...))
}

var etcdMinor = regexp.MustCompile(`^:v?(3\.[0-9]+)`)

// copyManifests returns the command that puts kept manifests back, with that of etcd. If kubeadm had to run twice, only
// the first run has kept the old etcd's.
func (v Versions) copyManifests(files []string) string {
	dir := filepath.Dir(files[0])
	etcd := filepath.Join(dir, string(node.Etcd)+".yaml")
	if then := etcdMinor.FindString(reference(v.then(node.Etcd))); then != "" {
		fits := func(image string) bool { return etcdMinor.FindString(reference(image)) == then }
		if pod, err := discover.ReadStaticPod(etcd); err != nil || discover.StaticContainer(pod) == nil || !fits(discover.StaticContainer(pod).Image) {
			if etcd = ""; !fits(v.Host.Image(node.Etcd)) {
				etcd = newestKept(v.Host, node.Etcd, fits)
			}
		}
	}
	if _, err := os.Stat(etcd); err == nil {
		files = append(files, etcd)
	}
	slices.Sort(files)
	to := filepath.Dir(v.Host.Config(node.APIServer)) + "/"
	if all, _ := filepath.Glob(filepath.Join(dir, "*.yaml")); slices.Equal(all, files) { // a name is no pattern
		return "cp " + command.Quote(dir) + "/*.yaml " + command.Quote(to)
	}
	return command.Join(slices.Concat([]string{"cp"}, files, []string{to}))
}

// copyKubeletConfig returns the command that puts back the kubelet's config from before the upgrade that began at a time.
// It is empty if there is nothing to put back.
func (v Versions) copyKubeletConfig(upgrade time.Time) string {
	files := kept(v.Host, "kubeadm-kubelet-config", "config.yaml")
	at := slices.IndexFunc(files, func(file string) bool { return !keptAt(file).Before(upgrade) })
	if at < 0 {
		return ""
	}
	config := filepath.Join(kubernetesDir(v.Host), "../../var/lib/kubelet/config.yaml")
	before, err := os.ReadFile(files[at])
	now, _ := os.ReadFile(config) // a missing file differs
	if err != nil || bytes.Equal(before, now) {
		return ""
	}
	// Since 1.34, kubeadm moves the runtime's socket from the kubelet's flags into this file.
	if socket := socketIn(now); socket != "" && socket != socketIn(before) && !strings.HasSuffix(socket, "/run/containerd/containerd.sock") {
		script := []string{"sed", "-e", "/^containerRuntimeEndpoint:/d", "-e", "$a containerRuntimeEndpoint: " + socket, files[at]}
		return command.Join(script) + " >" + command.Quote(config)
	}
	return command.Join([]string{"cp", files[at], config})
}

func socketIn(kubeletConfig []byte) string {
	var config struct{ ContainerRuntimeEndpoint string }
	_ = input.UnmarshalYAML(kubeletConfig, &config) // a file that can't be read has none
	return config.ContainerRuntimeEndpoint
}
