//go:build linux

package lab

import (
	"bufio"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
)

// The kubelet's times. A real one takes 20 s, 30 s and 5 min.
const (
	pollEvery   = 200 * time.Millisecond
	gracePeriod = 5 * time.Second
	maxBackOff  = 5 * time.Second
)

// oneThread keeps Go's scheduler from spinning on idle threads, of which a machine full of drills has hundreds.
const oneThread = "GOMAXPROCS=1"

// staticPod is a manifest, and the state of its container.
type staticPod struct {
	uid  string // the hash of the manifest
	spec *corev1.Pod

	pid      int
	starts   int
	next     time.Time // of the next start
	stopping time.Time
}

// kubelet runs the manifests of a node.
type kubelet struct {
	node   string
	parsed map[string]*corev1.Pod // by UID
	pods   map[string]*staticPod  // by name
	logged map[string]time.Time   // when each error was last logged

	systemd *systemd // which shares the process, or nil
}

const kubeletHealth = "127.0.0.1:10248"

// boot is the first process of a node: its kubelet, and its systemd if the layout has a service. It writes a line when the
// node can be entered, and starts pods and the service once its input is closed.
func boot(root string, layout judge.Layout) (err error) {
	off := make(chan os.Signal, 1)
	signal.Notify(off, syscall.SIGTERM)
	k := kubelet{node: filepath.Base(root), parsed: map[string]*corev1.Pod{}, pods: map[string]*staticPod{}, logged: map[string]time.Time{}}
	if err := errors.Join(unix.Sethostname([]byte(k.node)), mount("proc", root+"/proc", "proc", 0, ""), os.Chdir(root)); err != nil {
		return err
	}
	if err := errors.Join(unix.PivotRoot(".", "."), unix.Unmount(".", unix.MNT_DETACH), os.Chdir("/")); err != nil {
		return fmt.Errorf("enter %s: %w", root, err)
	}
	if layout.Unit() != "" {
		if k.systemd, err = bootSystemd(layout.Unit()); err != nil {
			return err
		}
	}
	_, _ = io.WriteString(os.Stdout, "booted\n")
	_, _ = io.Copy(io.Discard, os.Stdin)
	for serves := layout == judge.K3s; ; { // k3s has a kubelet of its own
		if !serves && !lacksKubelet("/") {
			// A node that has booted without its kubelet has no process of that name yet.
			if err := errors.Join(os.WriteFile("/proc/self/comm", []byte("kubelet"), 0), serveHealth()); err != nil {
				return err
			}
			serves = true
		}
		k.reap()
		k.sync()
		if k.systemd != nil {
			if err := k.systemd.sync(); err != nil {
				_, _ = fmt.Fprintf(os.Stderr, "(systemd of %s: %v)\n", k.node, err)
			}
		}
		select {
		case <-time.After(pollEvery):
		case <-off:
			endNode()
			return nil
		}
	}
}

// lacksKubelet reports whether the kubelet of a node is switched off, or ends at once. A bare machine's waits for kubeadm instead.
func lacksKubelet(root string) bool {
	has := func(path string) bool { return exists(filepath.Join(root, path)) }
	return has(judge.KubeletOff) || has(Manifest(Etcd)) && !has(kubeletConfigFile)
}

func serveHealth() error {
	health, err := net.Listen("tcp", kubeletHealth)
	if err != nil {
		return err
	}
	go func() {
		_ = http.Serve(health, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if !configured() {
				panic(http.ErrAbortHandler)
			}
			_, _ = io.WriteString(w, "ok")
		}))
	}()
	return nil
}

// configured reports whether the kubelet has its configuration. Without it, a real one ends as soon as it has started.
func configured() bool {
	_, missing := os.Stat(kubeletConfigFile)
	return missing == nil && !exists(judge.KubeletOff)
}

// endNode kills the other processes of the node, and waits for them. The kernel would do that too, but then their CPU
// time is not counted.
func endNode() {
	if os.Getpid() != 1 {
		panic("the kubelet has no process namespace of its own")
	}
	_ = unix.Kill(-1, unix.SIGKILL) // there may be none
	for {
		if _, err := unix.Wait4(-1, nil, 0, nil); errors.Is(err, unix.ECHILD) {
			return
		}
	}
}

// reap notices the containers that have ended, and waits for orphans.
func (k *kubelet) reap() {
	for {
		pid, _ := unix.Wait4(-1, nil, unix.WNOHANG, nil) // an error gives -1
		if pid <= 0 {
			return
		}
		if k.systemd != nil {
			k.systemd.ended(pid)
		}
		for _, p := range k.pods {
			if p.pid != pid {
				continue
			}
			pause := min(time.Duration(p.starts)*time.Second, maxBackOff)
			p.pid, p.next = 0, time.Now().Add(pause)
			if p.starts > 1 && p.stopping.IsZero() { // a real kubelet restarts at once after the first end
				k.logFailedStart(p, fmt.Errorf("CrashLoopBackOff: back-off %s restarting failed container=%s", pause, p.spec.Spec.Containers[0].Name))
			}
		}
	}
}

// sync stops the pods whose manifests have changed or are gone, and starts the others.
func (k *kubelet) sync() {
	wanted := k.read()
	for name, p := range k.pods {
		switch same := wanted[name] != nil && wanted[name].uid == p.uid; {
		case same && p.stopping.IsZero():
		case p.pid == 0:
			delete(k.pods, name)
		case p.stopping.IsZero():
			p.stopping = time.Now()
			_ = unix.Kill(p.pid, unix.SIGTERM) // it is our child until reap
		case time.Since(p.stopping) > gracePeriod:
			_ = unix.Kill(p.pid, unix.SIGKILL)
		}
	}
	for name, p := range wanted {
		if k.pods[name] == nil {
			k.pods[name] = p
		}
		if p = k.pods[name]; p.pid == 0 && time.Now().After(p.next) {
			if err := k.start(p); err != nil {
				_, _ = fmt.Fprintf(os.Stderr, "(the kubelet of %s can't start %s: %v)\n", k.node, name, err)
				k.logFailedStart(p, err)
				p.next = time.Now().Add(maxBackOff)
			}
		}
	}
}

// logError adds an error to the kubelet's journal, unless it has just done so.
func (k *kubelet) logError(source, text string) {
	if time.Since(k.logged[text]) < maxBackOff {
		return
	}
	k.logged[text] = time.Now()
	if err := addToJournal("kubelet", klogLine('E', source, text)); err != nil {
		_, _ = fmt.Fprintf(os.Stderr, "(the kubelet of %s can't log: %v)\n", k.node, err)
	}
}

func (k *kubelet) logFailedStart(p *staticPod, err error) {
	why := fmt.Sprintf(`failed to "StartContainer" for %q with %v`, p.spec.Spec.Containers[0].Name, err)
	k.logError("pod_workers.go:1301", fmt.Sprintf(`"Error syncing pod, skipping" err=%q pod="%s/%s-%s"`, why, p.spec.Namespace, p.spec.Name, k.node))
}

// read returns the pods of all files that are not hidden, by name.
func (k *kubelet) read() map[string]*staticPod {
	pods := map[string]*staticPod{}
	if !configured() {
		if !exists(judge.KubeletOff) && exists(Manifest(Etcd)) {
			k.logError("run.go:72", `"command failed" err="failed to load kubelet config file, error: open `+kubeletConfigFile+`: no such file or directory"`)
		}
		return pods
	}
	files, _ := os.ReadDir(manifests) // without the folder, there are no pods
	for _, file := range files {
		path := filepath.Join(manifests, file.Name())
		text, err := os.ReadFile(path)
		if err != nil || strings.HasPrefix(file.Name(), ".") {
			continue
		}
		uid := podUID(text)
		if k.parsed[uid] == nil {
			k.parsed[uid], err = parsePod(text)
		}
		if err != nil {
			why := fmt.Sprintf("%s: couldn't parse as pod(%v), please check config file", path, err)
			k.logError("file.go:187", fmt.Sprintf(`"Could not process manifest file" err=%q path=%q`, why, path))
		} else if pod := k.parsed[uid]; pods[pod.Name] == nil {
			pods[pod.Name] = &staticPod{uid: uid, spec: pod}
		}
	}
	return pods
}

func parsePod(manifest []byte) (*corev1.Pod, error) {
	pod := new(corev1.Pod)
	if err := yaml.Unmarshal(manifest, pod); err != nil {
		return nil, err
	}
	if len(pod.Spec.Containers) == 0 || len(pod.Spec.Containers[0].Command) == 0 {
		return nil, errors.New("it has no container with a command")
	}
	return pod, nil
}

func podUID(manifest []byte) string { return fmt.Sprintf("%x", sha256.Sum256(manifest))[:32] }

// start starts a pod's container. The log of the one before it stays, and older ones are deleted.
func (k *kubelet) start(p *staticPod) (err error) {
	c := p.spec.Spec.Containers[0]
	dir := fmt.Sprintf("/var/log/pods/%s_%s-%s_%s/%s", p.spec.Namespace, p.spec.Name, k.node, p.uid, c.Name)
	logOf := func(start int) string { return fmt.Sprintf("%s/%d.log", dir, start) }
	if p.starts == 0 {
		err = os.RemoveAll(dir)
	}
	if err := errors.Join(err, os.MkdirAll(dir, 0o755), os.RemoveAll(logOf(p.starts-2))); err != nil {
		return err
	}
	log, err := os.Create(logOf(p.starts))
	if err != nil {
		return err
	}
	p.starts++
	from, to, err := os.Pipe()
	if err != nil {
		return errors.Join(err, log.Close())
	}
	defer to.Close() //nolint:errcheck // the container has its own copy
	go copyLog(log, from, func(now time.Time) string { return now.UTC().Format(time.RFC3339Nano) + " stderr F" })
	attr := &syscall.ProcAttr{Dir: "/", Env: []string{oneThread}, Files: []uintptr{0, to.Fd(), to.Fd()}}
	for _, variable := range c.Env {
		attr.Env = append(attr.Env, variable.Name+"="+variable.Value)
	}
	argv := slices.Concat(c.Command, c.Args)
	if c.Name != Etcd {
		p.pid, err = syscall.ForkExec(filepath.Join(Bin, argv[0]), argv, attr)
		return err
	}
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // for good: the thread gets the container's mounts, and ends with this goroutine
		err := mountContainer(p.spec)
		attr.Sys = &syscall.SysProcAttr{Chroot: container}
		if security := p.spec.Spec.SecurityContext; security != nil && security.RunAsUser != nil {
			attr.Sys.Credential = &syscall.Credential{Uid: uint32(*security.RunAsUser)}
		}
		if err == nil {
			p.pid, err = syscall.ForkExec("/usr/local/bin/etcd", argv, attr)
		}
		started <- err
	}()
	return <-started
}

// container is the root of etcd's container.
const container = "/run/container"

// mountContainer gives this thread an empty root with etcd's image and volumes.
func mountContainer(pod *corev1.Pod) error {
	if err := errors.Join(unix.Unshare(unix.CLONE_NEWNS), os.MkdirAll(container, 0o755)); err != nil {
		return err
	}
	if err := mount("tmpfs", container, "tmpfs", 0, "size=512m"); err != nil {
		return err
	}
	c := pod.Spec.Containers[0]
	version := strings.TrimSuffix(c.Image[strings.LastIndexByte(c.Image, ':')+1:], "-0")
	if !exists(Image(version)) {
		return fmt.Errorf("ErrImagePull: failed to pull and unpack image %q: not found", c.Image)
	}
	err := errors.Join(bind(filepath.Join(images, version), container+"/usr/local/bin/etcd"), bind("/proc", container+"/proc"), bind("/etc/hosts", container+"/etc/hosts"))
	for _, m := range c.VolumeMounts {
		at := slices.IndexFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == m.Name && v.HostPath != nil })
		if at < 0 {
			return fmt.Errorf("there is no hostPath volume %s", m.Name)
		}
		path := pod.Spec.Volumes[at].HostPath.Path
		err = errors.Join(err, os.MkdirAll(path, 0o700), bind(path, container+m.MountPath))
	}
	return err
}

// copyLog writes a program's output with a prefix for each line, and closes both files.
func copyLog(log, from *os.File, prefix func(time.Time) string) {
	for lines := bufio.NewReader(from); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			_, _ = from.Close(), log.Close() // nobody is left to tell
			return
		}
		_, _ = fmt.Fprintf(log, "%s %s", prefix(time.Now()), line)
	}
}
