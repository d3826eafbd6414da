package check

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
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
)

// k3sFlags are the values of k3s's own flags.
type k3sFlags map[string][]string

func (f k3sFlags) last(name string) string { return cmp.Or(f[name][max(0, len(f[name])-1):]...) }

// passed returns the value of a flag that a list such as etcd-arg passes on.
func (f k3sFlags) passed(list, name string) string { return command.Passed(f[list]).Value(name) }

// readK3s makes n a server of k3s. It returns why that can't be recovered.
func (n *Node) readK3s(c discover.LocalCluster) error {
	own, system := k3sFlags(c.Flags), n.Service.System()
	is := func(flag string) bool {
		set, _ := strconv.ParseBool(own.last(flag)) // k3s would not start with another value
		return set
	}
	if is("disable-apiserver") {
		return errors.New("this server of k3s runs etcd, but no API server")
	}
	flags := node.K3sFlags(system.Home())
	maps.Copy(flags[node.Etcd], n.Service.Flags[node.Etcd])
	server := flags[node.APIServer]
	if is("secrets-encryption") {
		server["encryption-provider-config"] = K3sEncryption(system)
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
	n.Kind, n.Service.Flags, n.Service.Resets, n.Service.Bootstrap = node.K3s, flags, is("cluster-reset"), BootstrapKey(token)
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
	n.Member = fmt.Sprintf("%s-%.4x", n.Service.Node, sha256.Sum256([]byte(address)))
	n.Service.Flags[node.Etcd]["listen-metrics-urls"] = "http://" + net.JoinHostPort(loopback.Hostname(), "2381")
	return nil
}
