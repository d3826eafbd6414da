package replace

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

const (
	// heldIn is where the printed steps keep etcd's manifest too, so either way can finish what the other has begun.
	heldIn = "manifests.held"
	// before joins the name of what is kept, and the ID of the member that came after it.
	before = ".before-"
)

// Survey is what a machine says about its etcd.
type Survey struct {
	Member   string // its --name
	Node     string // the machine's name
	PeerURLs []string
	DataDir  string
	Pod      bool     // the kubelet runs it
	Listens  bool     // for clients
	Kept     []string // the data and settings that replacements have set aside
}

// startedAs reports whether the machine's data was set aside for a member.
func (s Survey) startedAs(id etcd.ID) bool {
	return slices.ContainsFunc(s.Kept, func(path string) bool { return strings.HasSuffix(path, "/member"+before+id.String()) })
}

// site is the machine that this process runs on.
type site struct {
	host       node.Host
	kubernetes string // the folder /etc/kubernetes
	name       string
	dataDir    string
	logDir     string                      // empty if the log is in the folder member
	clients    []discover.CertificateFiles // the best first
	settings   discover.Settings           // only of a service
	recovers   nodecheck.RecoveryTest
	second     time.Duration // tests shorten the waits
}

// findSite reads the disk at root.
func findSite(root string, recovers nodecheck.RecoveryTest) (*site, error) {
	s := &site{kubernetes: filepath.Join(root, "etc", "kubernetes"), recovers: recovers, second: time.Second}
	pods := node.StaticPods{Kubernetes: s.kubernetes, HeldIn: heldIn}
	name, _ := os.Hostname() // the member's name will do
	s.name = strings.ToLower(name)
	local, err := discover.ReadNode(root)
	var c discover.LocalCluster
	if err == nil {
		c = local.Clusters[max(0, slices.IndexFunc(local.Clusters, func(c discover.LocalCluster) bool { return c.Name == "main" }))]
	}
	switch system := distro.Of(c.Distro); {
	case node.EtcdService.Runs(c.Distro) && !c.Remote:
		return s, s.useService(c, system)
	case c.Remote:
		return nil, errors.New("this node has no member: its etcd is on other hosts")
	case system.AddsOwnMembers():
		return nil, fmt.Errorf("%s adds its members itself", system.Name())
	case node.Pods.Runs(c.Distro) && c.Manifest == pods.Config(node.Etcd), exists(pods.Held(node.Etcd)):
		return s, s.usePod(pods)
	case err != nil:
		return nil, err
	}
	return nil, fmt.Errorf("etcd is run by %s, and not by kubeadm's %s", c.Manifest, pods.Config(node.Etcd))
}

func (s *site) usePod(pods node.StaticPods) (err error) {
	s.host = pods
	s.dataDir, err = pods.File(node.Etcd, "data-dir")
	if err != nil {
		return err
	}
	if dir := s.file(node.Etcd, "wal-dir"); dir != "" && filepath.Clean(dir) != filepath.Join(s.member(), "wal") {
		s.logDir = filepath.Clean(dir)
	}
	s.clients = []discover.CertificateFiles{
		{CA: s.file(node.APIServer, "etcd-cafile"), Cert: s.file(node.APIServer, "etcd-certfile"), Key: s.file(node.APIServer, "etcd-keyfile")},
		{CA: s.file(node.Etcd, "trusted-ca-file"), Cert: s.file(node.Etcd, "peer-cert-file"), Key: s.file(node.Etcd, "peer-key-file")},
	}
	return nil
}

func (s *site) useService(c discover.LocalCluster, system distro.System) (err error) {
	system.Unit = c.Unit
	s.dataDir, s.logDir, s.clients, s.settings = c.DataDir, c.Pods[0].LogDir, c.Certificates, c.Pods[0].Settings
	flags := map[string]string{}
	for flag, setting := range s.settings {
		flags[flag] = setting.Value
	}
	service := node.Service{
		Distro: system.ID, Unit: system.Service() + ".service", File: c.SettingsFile, DataDir: c.DataDir,
		Flags: map[node.Part]map[string]string{node.Etcd: flags},
	}
	if err := service.Check(s.kubernetes); err != nil {
		return err
	}
	s.host, err = node.EtcdService.Host(s.kubernetes, service)
	return err
}

func (s *site) member() string { return filepath.Join(s.dataDir, "member") }

func (s *site) setting(flag string) string { return s.host.Setting(node.Etcd, flag) }

func (s *site) peerURLs() []string {
	return strings.Split(s.setting("initial-advertise-peer-urls"), ",")
}

// file returns "" if the flag is not set, or the machine doesn't have the part.
func (s *site) file(part node.Part, flag string) string {
	path, _ := s.host.File(part, flag)
	return path
}

// heldConfig returns the file with etcd's settings while it is stopped.
func (s *site) heldConfig() string {
	if pods, ok := s.host.(node.StaticPods); ok {
		return pods.Held(node.Etcd)
	}
	return s.host.Config(node.Etcd)
}

func (s *site) survey(ctx context.Context) Survey {
	found := Survey{
		Member: s.setting("name"), Node: s.name, PeerURLs: s.peerURLs(), DataDir: s.dataDir, Pod: s.host.Pod(node.Etcd), Listens: s.listens(ctx),
	}
	for _, path := range []string{s.member(), s.logDir, s.heldConfig()} {
		entries, _ := os.ReadDir(filepath.Dir(path)) // the folder may be gone
		for _, entry := range entries {
			if strings.HasPrefix(entry.Name(), filepath.Base(path)+before) {
				found.Kept = append(found.Kept, filepath.Join(filepath.Dir(path), entry.Name()))
			}
		}
	}
	return found
}

// clientURL returns where etcd serves clients, with the name that its certificate has.
func (s *site) clientURL() *url.URL {
	first, _, _ := strings.Cut(s.setting("advertise-client-urls"), ",")
	u, _ := url.Parse(first) // etcd would not start with it
	return cmp.Or(u, &url.URL{})
}

func (s *site) listens(ctx context.Context) bool {
	conn, err := (&net.Dialer{Timeout: deadline.Scale(ctx, deadline.Default)}).DialContext(ctx, "tcp", s.clientURL().Host)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return err == nil
}

// clientTLS returns the first valid client certificate, or nil if etcd has no TLS.
func (s *site) clientTLS() (*tls.Config, error) {
	if s.clientURL().Scheme != "https" {
		return nil, nil
	}
	for _, files := range s.clients {
		if config, err := node.LoadTLS(files.CA, files.Cert, files.Key); err == nil && time.Now().Before(config.Certificates[0].Leaf.NotAfter) {
			return config, nil
		}
	}
	return nil, errors.New("its client certificates for etcd are missing, or have expired")
}

// dial connects to etcd. No key leaves the machine.
func (s *site) dial(ctx context.Context, protocol string) (net.Conn, error) {
	config, err := s.clientTLS()
	switch {
	case err != nil:
		return nil, err
	case config == nil:
		return (&net.Dialer{}).DialContext(ctx, "tcp", s.clientURL().Host)
	}
	config.NextProtos = []string{protocol}
	return (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", s.clientURL().Host)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
