package rebuild

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

const (
	superAdminFile     = nodecheck.Kubernetes + "/super-admin.conf"
	kubeletFile        = nodecheck.Kubernetes + "/kubelet.conf"
	kubeletCertificate = "/var/lib/kubelet/pki/kubelet-client-current.pem"
)

// kubeletLimit is how long the kubelet may take to start. The recovery refuses a node without one.
const kubeletLimit = time.Minute

// furnish makes the machine a node whose control plane is held. It starts over if an earlier attempt was interrupted. It
// changes nothing if there is an obstacle.
func (s site) furnish(ctx context.Context, o order) (f findings, err error) {
	st, err := s.state()
	if err != nil {
		return f, err
	}
	if f = s.checkDisk(o, st); f.Obstacles != nil {
		return f, nil
	}
	if err := s.job.Stop(ctx); err != nil { // it is from before kubeadm reset, or has made no plan
		return f, err
	}
	if st, err = s.state(); err != nil || st.stage != Bare {
		return s.checkDisk(o, st), err
	}
	for _, step := range s.steps(ctx, o, st.attempt, f.Kept) {
		if err := step(); err != nil {
			return f, err
		}
	}
	return f, nil
}

// steps are those of furnish. After none of them can anything start but the kubelet.
func (s site) steps(ctx context.Context, o order, attempt *record, kept []string) []func() error {
	return []func() error{
		func() error { return s.clear(attempt, o.Record) },
		func() error { return s.write(o, kept) },
		func() error { return s.phase(ctx, "certs", "all") },
		func() error { return s.phase(ctx, "kubeconfig", "all") },
		// The endpoint may lead nowhere yet.
		func() error { return s.point(o.Record.Plan.APIServer, AdminFile, superAdminFile, kubeletFile) },
		func() error { return s.sync(o.Record.Made...) },
		func() error { return s.hold(o.Manifests) },
		func() error { return s.startKubelet(ctx) },
	}
}

// clear removes what is left of earlier rebuilds and recoveries. attempt may be nil.
func (s site) clear(attempt *record, next record) error {
	paths := []string{recordFile, journalFile} // in this order, or the record would become that of an attempt
	if attempt != nil {
		paths = append([]string{journalFile}, attempt.Made...) // kubeadm may have written a part of one, and keeps what it finds
		if attempt.Plan.Node != next.Plan.Node || attempt.Authority.Digest != next.Authority.Digest {
			paths = append(paths, kubeletCertificate)
		}
		for _, f := range attempt.Created {
			if s.holds(f) {
				paths = append(paths, f.Path)
			}
		}
	}
	for _, path := range paths {
		if err := os.Remove(s.at(path)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return os.RemoveAll(s.job.Dir)
}

// write writes the record, and then the files that the machine lacks.
func (s site) write(o order, kept []string) error {
	r := o.Record
	r.Began = time.Now().UTC()
	missing := slices.DeleteFunc(slices.Clone(o.Files), func(f file) bool { return s.has(f.Path) || slices.Contains(kept, f.Path) })
	for _, f := range missing {
		r.Created = append(r.Created, f.withoutContents())
	}
	if err := errors.Join(os.MkdirAll(s.at(manifestsDir), 0o755), os.MkdirAll(s.at(home), 0o700)); err != nil {
		return err
	}
	if err := node.Save(s.at(recordFile), &r); err != nil {
		return err
	}
	for _, dir := range append(o.Folders, path.Dir(o.DataDir)) {
		if err := os.MkdirAll(s.at(dir), 0o755); err != nil {
			return err
		}
	}
	for _, f := range missing {
		if err := os.MkdirAll(s.at(path.Dir(f.Path)), 0o755); err != nil {
			return err
		}
		if err := errors.Join(node.WriteFile(s.at(f.Path), string(f.Data)), os.Chmod(s.at(f.Path), f.Mode)); err != nil {
			return err
		}
	}
	return errors.Join(os.MkdirAll(s.at(o.DataDir), 0o700), node.WriteFile(s.at(ConfigFile), o.Config))
}

// point makes those of the kubeconfigs that exist lead to an address.
func (s site) point(address string, files ...string) error {
	for _, name := range files {
		config, err := input.KubeconfigFile(s.at(name))
		if errors.Is(err, fs.ErrNotExist) { // super-admin.conf is new in 1.29
			continue
		}
		if err != nil {
			return fmt.Errorf("read %s: %w", name, err)
		}
		changed := false
		for _, cluster := range config.Clusters {
			changed = changed || cluster.Server != "https://"+address
			cluster.Server = "https://" + address
		}
		text, err := clientcmd.Write(*config)
		if err == nil && changed {
			err = node.WriteFile(s.at(name), string(text))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// sync makes kubeadm's files outlast a loss of power. Once the recovery has a plan, nothing makes them again.
func (s site) sync(paths ...string) error {
	for _, path := range paths {
		file, err := os.Open(s.at(path))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			err = errors.Join(file.Sync(), file.Close(), durable.SyncDir(filepath.Dir(s.at(path))))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// hold puts the manifests where the kubelet doesn't see them, and hands them over to the recovery.
func (s site) hold(manifests map[node.Part]string) error {
	host := node.StaticPods{Kubernetes: s.at(nodecheck.Kubernetes)}
	for _, part := range parts() {
		if err := node.WriteFile(host.Held(part), manifests[part]); err != nil {
			return err
		}
	}
	return recover.AwaitData(host.Kubernetes)
}

func (s site) startKubelet(ctx context.Context) error {
	if s.has("/run/systemd/system") {
		_, _ = s.run(ctx, "systemctl", "enable", "kubelet") // for the next reboot; something else may start it
	}
	if err := s.phase(ctx, "kubelet-start"); err != nil {
		return err
	}
	if err := s.sync(flagsFile, "/var/lib/kubelet/config.yaml"); err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, kubeletLimit)
	defer cancel()
	request, err := http.NewRequestWithContext(waiting, http.MethodGet, s.kubelet, http.NoBody)
	if err != nil {
		return err
	}
	for transport := (&http.Transport{DisableKeepAlives: true}); waiting.Err() == nil; _ = deadline.Sleep(waiting, time.Second/4) {
		if response, err := transport.RoundTrip(request); err == nil {
			return response.Body.Close()
		}
	}
	return ctx.Err() // it may report its health elsewhere
}
