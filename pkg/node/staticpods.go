package node

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// StaticPods is the [Host] of kubeadm: the kubelet runs each part from a manifest in the folder "manifests" of Kubernetes.
type StaticPods struct {
	Kubernetes string
	HeldIn     string // the folder in Kubernetes for the manifests of held parts; by default "recover"
}

// System implements [Host].
func (StaticPods) System() distro.System { return distro.System{} }

// Pod implements [Host].
func (StaticPods) Pod(Part) bool { return true }

// Keys has the key of etcd's CA as the shared one. kubeadm copies it to every control plane node.
func (s StaticPods) Keys() Keys {
	authority, _ := s.File(Etcd, "trusted-ca-file") // a node whose manifests can't be read was refused
	authority = cmp.Or(authority, filepath.Join(s.Kubernetes, "pki", "etcd", "ca.crt"))
	return Keys{EtcdCA: authority, Shared: filepath.Join(filepath.Dir(authority), "ca.key"), Admin: filepath.Join(s.Kubernetes, "admin.conf")}
}

// Claim does nothing: the folder's owner is all that is known of the pod's user.
func (StaticPods) Claim(string) error { return nil }

// Config returns the path of a part's manifest.
func (s StaticPods) Config(p Part) string {
	return filepath.Join(s.Kubernetes, "manifests", string(p)+".yaml")
}

// Held returns the path of a part's manifest while it is held.
func (s StaticPods) Held(p Part) string {
	return filepath.Join(s.Kubernetes, cmp.Or(s.HeldIn, "recover"), string(p)+".yaml")
}

// Manifest reads a manifest, whether or not it is held. After an error, the pod has no containers.
func (s StaticPods) Manifest(p Part) (*corev1.Pod, error) {
	pod, err := discover.ReadStaticPod(s.Config(p))
	if errors.Is(err, fs.ErrNotExist) {
		pod, err = discover.ReadStaticPod(s.Held(p))
	}
	return cmp.Or(pod, &corev1.Pod{}), err
}

// mainContainer returns the container of a static pod that is not a sidecar.
func mainContainer(pod *corev1.Pod) *corev1.Container {
	return cmp.Or(discover.StaticContainer(pod), &pod.Spec.Containers[0])
}

// Setting implements [Host].
func (s StaticPods) Setting(p Part, flag string) string {
	pod, _ := s.Manifest(p)
	return discover.StaticSetting(pod, flag).Value
}

// File follows the pod's volumes to the node.
func (s StaticPods) File(p Part, flag string) (string, error) {
	pod, err := s.Manifest(p)
	return discover.StaticFile(pod, flag), err
}

// Files implements [Host].
func (s StaticPods) Files(p Part, flag string) []string {
	pod, _ := s.Manifest(p)
	return discover.StaticFiles(pod, flag)
}

// Image implements [Host].
func (s StaticPods) Image(p Part) string {
	pod, err := s.Manifest(p)
	if err != nil {
		return ""
	}
	return mainContainer(pod).Image
}

var etcdTag = regexp.MustCompile(`:v?(3\.[4-7])\.[^/]*$`)

// EtcdVersion reads the tag of etcd's image.
func (s StaticPods) EtcdVersion() string {
	if tag := etcdTag.FindStringSubmatch(s.Image(Etcd)); tag != nil {
		return tag[1]
	}
	return ""
}

// Hold takes the manifests away from the kubelet, which then stops the pods.
func (s StaticPods) Hold(parts ...Part) (stopped bool, err error) {
	for _, p := range parts {
		if err := move(s.Config(p), s.Held(p)); err != nil {
			return false, err
		}
	}
	running, err := s.processes(parts)
	return err == nil && len(running) == 0, err
}

// Kill implements [Host].
func (s StaticPods) Kill(parts ...Part) error {
	running, err := s.processes(slices.DeleteFunc(slices.Clone(parts), func(p Part) bool {
		_, err := os.Lstat(s.Held(p))
		return err != nil
	}))
	kill(running)
	return err
}

// Release gives the manifests back to the kubelet.
func (s StaticPods) Release(parts ...Part) error {
	for _, p := range parts {
		if err := move(s.Held(p), s.Config(p)); err != nil {
			return err
		}
	}
	return nil
}

// RestartKubelet leaves the pods running.
func (s StaticPods) RestartKubelet() error {
	return unit{kubernetes: s.Kubernetes}.control("restart", "kubelet")
}

// move renames a file, unless it has already been moved.
func move(from, to string) error {
	_, err := os.Lstat(from)
	if errors.Is(err, fs.ErrNotExist) {
		_, err = os.Lstat(to)
		return err
	}
	if err != nil {
		return err
	}
	if _, err := os.Lstat(to); err == nil {
		return fmt.Errorf("both %s and %s exist: delete the wrong one", from, to)
	}
	return Rename(from, to)
}

// processes returns the IDs of the processes that these held parts have started. Sidecars don't count: any other
// process may have a command line such as "sleep infinity" too.
func (s StaticPods) processes(held []Part) (pids []int, err error) {
	var containers []*corev1.Container
	for _, p := range held {
		pod, err := discover.ReadStaticPod(s.Held(p))
		if err != nil {
			return nil, err
		}
		containers = append(containers, mainContainer(pod))
	}
	return processes(func(argv []string) bool {
		return slices.ContainsFunc(containers, func(c *corev1.Container) bool { return discover.Starts(c, argv) || sameMember(c, argv) })
	}), nil
}

// sameMember reports whether a process is a container's etcd, whatever its other flags. It may still have those of an
// earlier manifest.
func sameMember(c *corev1.Container, running []string) bool {
	const flag = "initial-advertise-peer-urls"
	peers := command.ParseFlags(slices.Concat(c.Command, c.Args)).Value(flag)
	return filepath.Base(running[0]) == string(Etcd) && peers != "" && peers == command.ParseFlags(running).Value(flag)
}

// EtcdProcess compares each argument, because two manifests may differ in only one.
func (StaticPods) EtcdProcess(manifest string) int {
	pod, err := discover.ParseStaticPod(manifest)
	if err != nil {
		return 0
	}
	c := mainContainer(pod)
	want := slices.Concat(c.Command, c.Args)
	same := func(want, has string) bool { return want == has || strings.Contains(want, "$(") } // the kubelet expands $(NAME)
	return cmp.Or(processes(func(argv []string) bool {
		return filepath.Base(argv[0]) == string(Etcd) && len(want) > 0 && slices.EqualFunc(want[1:], argv[1:], same)
	})...)
}

// Latest finds a part's process, and the newest log of its container.
func (s StaticPods) Latest(p Part) (run Run) {
	pod, err := s.Manifest(p)
	if err != nil {
		return run
	}
	c := mainContainer(pod)
	if pids := processes(func(argv []string) bool { return discover.Starts(c, argv) }); len(pids) > 0 {
		run.PID = slices.Min(pids)
	}
	var newest time.Time
	for _, log := range s.logs(podLogs, pod.Name, c.Name) {
		if info, err := os.Stat(log); err == nil && info.ModTime().After(newest) {
			run.Log, newest = log, info.ModTime()
		}
	}
	return run
}

const podLogs = "/var/log/pods"

// logs returns the logs of a static pod's container. The node's name follows the pod's there, and is not known, so the
// logs of a pod such as etcd-events have to be left out.
func (s StaticPods) logs(dir, pod, container string) []string {
	prefix := filepath.Join(dir, "kube-system_")
	files, _ := filepath.Glob(filepath.Join(prefix+pod+"-*", container, "*.log")) // a name is no pattern
	others, _ := filepath.Glob(s.Config(Part(pod + "-*")))
	return slices.DeleteFunc(files, func(file string) bool {
		return slices.ContainsFunc(others, func(manifest string) bool {
			return strings.HasPrefix(file, prefix+strings.TrimSuffix(filepath.Base(manifest), ".yaml")+"-")
		})
	})
}

// LastWords reads the newest log of etcd's container.
func (s StaticPods) LastWords(since time.Time) string {
	return lastWords(s.logs(podLogs, string(Etcd), string(Etcd)), since)
}

func lastWords(files []string, since time.Time) string {
	var newest string
	for _, file := range files {
		if info, err := os.Stat(file); err == nil && info.ModTime().After(since) && info.Size() < 1<<20 { // a larger one is of a long run
			newest, since = file, info.ModTime()
		}
	}
	text, _ := os.ReadFile(newest) // the failure is reported without it
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	for _, line := range slices.Backward(lines) {
		fields := strings.SplitN(line, " ", 4) // time, stream, tag
		var entry struct{ Level, Msg, Error string }
		if json.Unmarshal([]byte(fields[len(fields)-1]), &entry) == nil && entry.Level != "info" {
			return fmt.Sprintf("%.200s", cmp.Or(entry.Error, entry.Msg))
		}
	}
	return ""
}
