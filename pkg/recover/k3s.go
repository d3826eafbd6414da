package recover

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// k3sFlags are the values of k3s's own flags.
type k3sFlags map[string][]string

func (f k3sFlags) last(name string) string { return cmp.Or(f[name][max(0, len(f[name])-1):]...) }

// passed returns the value of a flag that a list such as etcd-arg passes on.
func (f k3sFlags) passed(list, name string) string { return command.Passed(f[list]).Value(name) }

// readK3s makes n a server of k3s. It returns why that can't be recovered.
func (n *Node) readK3s(c discover.LocalCluster) error {
	own, system := k3sFlags(c.Flags), n.service.System()
	is := func(flag string) bool {
		set, _ := strconv.ParseBool(own.last(flag)) // k3s would not start with another value
		return set
	}
	if is("disable-apiserver") {
		return errors.New("this server of k3s runs etcd, but no API server")
	}
	flags := node.K3sFlags(system.Home())
	maps.Copy(flags[node.Etcd], n.service.Flags[node.Etcd])
	server := flags[node.APIServer]
	if is("secrets-encryption") {
		server["encryption-provider-config"] = nodecheck.K3sEncryption(system)
	}
	for _, flag := range []string{"encryption-provider-config", "etcd-prefix"} {
		server[flag] = cmp.Or(own.passed("kube-apiserver-arg", flag), server[flag])
	}
	flags[node.Etcd]["quota-backend-bytes"] = cmp.Or(own.passed("etcd-arg", "quota-backend-bytes"), flags[node.Etcd]["quota-backend-bytes"]) // it may have been raised since the start
	server["etcd-servers"], server["bind-address"], server["secure-port"] = c.URL, own.last("bind-address"), own.last("https-listen-port")
	token := own.last("token")
	if text, err := os.ReadFile(own.last("token-file")); err == nil {
		token = string(text)
	}
	n.kind, n.service.Flags, n.service.Resets, n.service.Bootstrap = node.K3s, flags, is("cluster-reset"), nodecheck.BootstrapKey(token)
	if len(n.PeerURLs) > 0 {
		return nil
	}
	return n.assumeK3sMember(c)
}

// assumeK3sMember describes the member that k3s would make, on a server whose folder db was deleted. Its name is the same
// at each call: a server that can't join makes a new one every few seconds.
func (n *Node) assumeK3sMember(c discover.LocalCluster) error {
	own := k3sFlags(c.Flags)
	address, _, _ := strings.Cut(cmp.Or(own["node-ip"]...), ",")
	if address == "" {
		found, err := utilnet.ChooseHostInterface()
		if err != nil || own.last("flannel-iface") != "" {
			return fmt.Errorf("%s is gone, and k3s has no node-ip, so the member's address is not known", filepath.Join(n.DataDir, "config"))
		}
		address = found.String()
	}
	loopback, err := url.Parse(c.URL)
	if err != nil {
		return err
	}
	n.PeerURLs = []string{"https://" + net.JoinHostPort(address, "2380")}
	n.Member = fmt.Sprintf("%s-%.4x", n.service.Node, sha256.Sum256([]byte(address)))
	n.service.Flags[node.Etcd]["listen-metrics-urls"] = "http://" + net.JoinHostPort(loopback.Hostname(), "2381")
	return nil
}

// copiedAtStart returns the bytes that k3s needs to start with the data of a snapshot of this size. It copies its whole
// data directory, which then has the old data, the new, and the snapshot.
func (n *Node) copiedAtStart(size int64) int64 {
	if n.kind != node.K3s {
		return 0
	}
	room := 2 * size
	_ = filepath.WalkDir(n.DataDir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !strings.Contains(path, "/recover/received/") && path != n.SnapshotPath() {
			if info, err := entry.Info(); err == nil { // a running etcd deletes old logs
				room += info.Size()
			}
		}
		return nil
	})
	return room
}
