package recover

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// ErrUnsupported is returned on nodes that kubeadm did not set up.
var ErrUnsupported = errors.New("recover supports only control plane nodes that kubeadm has set up")

// ManagedError is returned if another tool manages the etcd.
type ManagedError struct{ Owner discover.Owner }

func (e *ManagedError) Error() string { return e.Owner.Kind + " manages this etcd" }

// Node describes where a control plane node keeps the files that a recovery changes.
type Node struct {
	Member     string   `json:"member"`     // the name of its etcd member
	Host       string   `json:"host"`       // where the other members reach it
	PeerURLs   []string `json:"peerURLs"`   // of that member
	DataDir    string   `json:"dataDir"`    // of etcd
	Kubernetes string   `json:"kubernetes"` // the folder that has kubeadm's manifests and pki
	Health     string   `json:"health"`     // the URL where etcd reports its health
	APIServer  string   `json:"apiServer"`  // the address of the node's own API server
	Kubelet    string   `json:"kubelet"`    // the URL where the kubelet reports its health
}

const kubeletHealth = "http://127.0.0.1:10248/healthz"

// The static pods of a control plane, by the names of their manifests and programs.
const (
	etcdPod      = "etcd"
	apiServerPod = "kube-apiserver"
)

var (
	controllerPods = []string{"kube-controller-manager", "kube-scheduler"}
	clientPods     = append([]string{apiServerPod}, controllerPods...)
	allPods        = append([]string{etcdPod}, clientPods...)
)

// findNode reads this node's layout from its disk.
func findNode() (*Node, error) {
	local, err := discover.ReadNode("/")
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(local.Clusters, func(c discover.LocalCluster) bool { return c.Name == "main" })
	if at < 0 {
		return nil, ErrUnsupported
	}
	c := local.Clusters[at]
	if c.Owner.Managed {
		return nil, &ManagedError{c.Owner}
	}
	if c.Distro != "kubeadm" {
		return nil, ErrUnsupported
	}
	pod := c.Pods[0]
	n := &Node{
		Member: c.MemberName, Host: restore.Target{PeerURLs: pod.PeerURLs}.Host(), PeerURLs: pod.PeerURLs, DataDir: c.DataDir,
		Kubernetes: filepath.Dir(filepath.Dir(c.Manifest)), Kubelet: kubeletHealth,
	}
	if pod.MetricsPort == 0 || n.DataDir == "" || n.Member == "" || n.Host == "" || c.Manifest != n.manifest(etcdPod) {
		return nil, fmt.Errorf("%w: %s lacks --name, --data-dir, --initial-advertise-peer-urls or --listen-metrics-urls", ErrUnsupported, c.Manifest)
	}
	if err := n.checkManifests(); err != nil {
		return nil, err
	}
	if n.Health, err = healthURL(c.Manifest, pod.MetricsPort); err != nil {
		return nil, err
	}
	n.APIServer, err = apiServerAddress(n.manifest(apiServerPod))
	return n, err
}

// checkManifests returns an error unless each pod has exactly one manifest. The kubelet would run a copy, such as
// etcd.yaml.bak, as soon as the original is moved away.
func (n *Node) checkManifests() error {
	dir := filepath.Dir(n.manifest(etcdPod))
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, name := range allPods {
		own, err := readManifest(n.manifest(name))
		if err != nil {
			return fmt.Errorf("%w: %w", ErrUnsupported, err)
		}
		for _, file := range files {
			path := filepath.Join(dir, file.Name())
			if path == n.manifest(name) || strings.HasPrefix(file.Name(), ".") { // the kubelet ignores hidden files
				continue
			}
			if other, err := readManifest(path); err == nil && other.Name == own.Name && other.Namespace == own.Namespace {
				return fmt.Errorf("%w: %s is a second manifest of %s; move it out of that folder", ErrRefused, path, name)
			}
		}
	}
	return nil
}

// healthURL returns where etcd reports its health. With IPv6, kubeadm makes it listen only on ::1.
func healthURL(manifest string, port int) (string, error) {
	text, err := os.ReadFile(manifest)
	url := "http://[::1]:" + strconv.Itoa(port)
	if !bytes.Contains(text, []byte(url)) {
		url = "http://127.0.0.1:" + strconv.Itoa(port)
	}
	return url + "/health", err
}

// CheckFree returns an error unless etcd's disk has room for a snapshot of this size, and for the data built from it.
func (n *Node) CheckFree(size int64) error {
	return restore.CheckFree("the new data", 2*min(size, math.MaxInt64/2), n.DataDir)
}

var etcdTag = regexp.MustCompile(`:v?(3\.[4-7])\.[^/]*$`)

// etcdVersion returns the minor version of this node's etcd, or "" if its image doesn't say.
func (n *Node) etcdVersion() string {
	pod, err := n.pod(etcdPod)
	if err != nil || len(pod.Spec.Containers) == 0 {
		return ""
	}
	if tag := etcdTag.FindStringSubmatch(pod.Spec.Containers[0].Image); tag != nil {
		return tag[1]
	}
	return ""
}

var apiServerFlag = regexp.MustCompile(`--(advertise-address|secure-port)=([0-9a-fA-F.:]+)`)

func apiServerAddress(manifest string) (string, error) {
	text, err := os.ReadFile(manifest)
	if err != nil {
		return "", err
	}
	host, port := "127.0.0.1", "6443"
	for _, flag := range apiServerFlag.FindAllSubmatch(text, -1) {
		if string(flag[1]) == "secure-port" {
			port = string(flag[2])
		} else {
			host = string(flag[2])
		}
	}
	return net.JoinHostPort(host, port), nil
}

// The folders of a recovery. The first has the journal and the manifests of the pods that must not run; the second is
// on etcd's own disk, so that data can be put in place by a rename.
func (n *Node) home() string { return filepath.Join(n.Kubernetes, "recover") }
func (n *Node) data() string { return filepath.Join(n.DataDir, "recover") }

func (n *Node) fresh() string { return filepath.Join(n.data(), "new") }
func (n *Node) old() string   { return filepath.Join(n.data(), "old") }

func database(dataDir string) string { return filepath.Join(dataDir, "member", "snap", "db") }

// SnapshotPath is where the node keeps the snapshot to restore until the recovery has ended.
func (n *Node) SnapshotPath() string { return filepath.Join(n.data(), "snapshot.db") }

func (n *Node) manifest(pod string) string {
	return filepath.Join(n.Kubernetes, "manifests", pod+".yaml")
}

func (n *Node) held(pod string) string { return filepath.Join(n.home(), pod+".yaml") }

// hold takes the pods' manifests away from the kubelet, which then stops them, and reports whether they are gone.
func (n *Node) hold(pods ...string) (stopped bool, err error) {
	for _, pod := range pods {
		if err := move(n.manifest(pod), n.held(pod)); err != nil {
			return false, err
		}
	}
	running, err := n.processes(pods...)
	return err == nil && len(running) == 0, err
}

// release gives the manifests back to the kubelet.
func (n *Node) release(pods ...string) error {
	for _, pod := range pods {
		if err := move(n.held(pod), n.manifest(pod)); err != nil {
			return err
		}
	}
	return nil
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
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(durable.SyncDir(filepath.Dir(from)), durable.SyncDir(filepath.Dir(to)))
}

// pod reads a manifest, whether or not it is held.
func (n *Node) pod(name string) (*corev1.Pod, error) {
	if exists(n.manifest(name)) {
		return readManifest(n.manifest(name))
	}
	return readManifest(n.held(name))
}

func readManifest(path string) (*corev1.Pod, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	pod := &corev1.Pod{}
	if err := yaml.Unmarshal(text, pod); err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return pod, nil
}

// processes returns the IDs of the processes that have a command line from the manifest of one of these held pods.
func (n *Node) processes(pods ...string) (pids []int, err error) {
	var commands []string
	for _, pod := range pods {
		manifest, err := readManifest(n.held(pod))
		if err != nil {
			return nil, err
		}
		for _, c := range manifest.Spec.Containers {
			commands = append(commands, strings.Join(append(c.Command, c.Args...), "\x00")+"\x00")
		}
	}
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, name := range files {
		command, err := os.ReadFile(name) // an error means the process has exited
		if pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(name))); err == nil && pid > 0 && slices.Contains(commands, string(command)) {
			pids = append(pids, pid)
		}
	}
	return pids, err
}

// install replaces the old data with the new, and keeps the old. The locations of the directories show how far it got.
func (n *Node) install() error {
	fresh, member, old := filepath.Join(n.fresh(), "member"), filepath.Join(n.DataDir, "member"), filepath.Join(n.old(), "member")
	if !exists(fresh) {
		return nil
	}
	if exists(member) && !exists(old) {
		if err := os.MkdirAll(n.old(), 0o700); err != nil {
			return err
		}
		if err := os.Rename(member, old); err != nil {
			return err
		}
	}
	return n.rename(fresh, member)
}

// reinstall undoes install, however far it got.
func (n *Node) reinstall() error {
	fresh, member, old := filepath.Join(n.fresh(), "member"), filepath.Join(n.DataDir, "member"), filepath.Join(n.old(), "member")
	if !exists(fresh) {
		if err := n.rename(member, fresh); err != nil {
			return err
		}
	}
	if exists(old) {
		return n.rename(old, member)
	}
	return nil
}

func (n *Node) rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(durable.SyncDir(filepath.Dir(from)), durable.SyncDir(filepath.Dir(to)))
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// healthy reports whether etcd has a leader and answers a read that needs a quorum.
func (n *Node) healthy(ctx context.Context) bool {
	body, err := get(ctx, http.DefaultClient, n.Health+"?exclude=NOSPACE")
	return err == nil && bytes.Contains(body, []byte(`"health":"true"`))
}

// answers returns nil when the node's own API server is ready. It may refuse anonymous requests, and the administrator's
// certificate may have expired: neither says anything about the state that it serves.
func (n *Node) answers(ctx context.Context) error {
	authority, err := os.ReadFile(filepath.Join(n.Kubernetes, "pki", "ca.crt"))
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	client := &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "kubernetes"}, DisableKeepAlives: true,
	}}
	ready := "https://" + n.APIServer + "/readyz"
	if _, err := get(ctx, client, ready); err != nil {
		return err
	}
	api, err := n.kubernetes()
	if err != nil {
		return nil
	}
	var status *apierrors.StatusError
	switch err = api.RESTClient().Get().AbsPath("/readyz").MaxRetries(0).Do(ctx).Error(); {
	case apierrors.IsForbidden(err): // one that can't read its roles forbids everything, to everyone
		return errors.New("the API server forbids even the administrator to read /readyz")
	case errors.As(err, &status) && status.Status().Code >= http.StatusTooManyRequests:
		return errors.New("the API server says at /readyz that it is not ready")
	case err != nil: // it may have crashed between the two requests
		_, err = get(ctx, client, ready)
	}
	return err
}

// get fetches a page. It also returns the body on a server error, because the body may contain the reason.
func get(ctx context.Context, client *http.Client, url string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return nil, err
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close() //nolint:errcheck // only read
	body, err := io.ReadAll(io.LimitReader(response.Body, 1<<16))
	if response.StatusCode >= http.StatusInternalServerError {
		err = fmt.Errorf("%s: %s", url, response.Status)
	}
	return body, err
}
