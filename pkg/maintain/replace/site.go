package replace

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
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

// site is the work on the machine that this process runs on.
type site struct {
	*nodecheck.Node
	recovers nodecheck.RecoveryTest
	second   time.Duration // tests shorten the waits
}

// findSite reads the disk at root.
func findSite(root string, recovers nodecheck.RecoveryTest) (*site, error) {
	n, err := nodecheck.ReadMember(root, heldIn)
	return &site{Node: n, recovers: recovers, second: time.Second}, err
}

func (s *site) member() string { return filepath.Join(s.DataDir, "member") }

func (s *site) setting(flag string) string { return s.Runner().Setting(node.Etcd, flag) }

// peerURLs returns only those that are set. A learner at an address that was assumed might never join.
func (s *site) peerURLs() []string {
	return strings.Split(s.setting("initial-advertise-peer-urls"), ",")
}

// heldConfig returns the file with etcd's settings while it is stopped.
func (s *site) heldConfig() string {
	if pods, ok := s.Runner().(node.StaticPods); ok {
		return pods.Held(node.Etcd)
	}
	return s.Runner().Config(node.Etcd)
}

func (s *site) survey(ctx context.Context) Survey {
	name, _ := os.Hostname() // the member's name will do
	found := Survey{
		Member: s.Member, Node: strings.ToLower(name), PeerURLs: s.peerURLs(), DataDir: s.DataDir, Pod: s.Runner().Pod(node.Etcd), Listens: s.listens(ctx),
	}
	for _, path := range []string{s.member(), s.LogDir, s.heldConfig()} {
		entries, _ := os.ReadDir(filepath.Dir(path)) // the folder may be gone
		for _, entry := range entries {
			if strings.HasPrefix(entry.Name(), filepath.Base(path)+before) {
				found.Kept = append(found.Kept, filepath.Join(filepath.Dir(path), entry.Name()))
			}
		}
	}
	return found
}

func (s *site) listens(ctx context.Context) bool {
	conn, err := (&net.Dialer{Timeout: deadline.Scale(ctx, deadline.Default)}).DialContext(ctx, "tcp", s.ClientURL().Host)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return err == nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
