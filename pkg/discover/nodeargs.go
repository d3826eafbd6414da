package discover

import (
	"cmp"
	"encoding/json"
	"net"
	"path"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// nodeArgs are the flags of a server of k3s or RKE2, with those from its config files, and its variables. The node's
// kubelet can write them, so they never choose a path.
type nodeArgs struct {
	flags command.ProgramFlags
	env   map[string]string // without the prefix K3S_ or RKE2_
}

// readNodeArgs reads a node's annotations (k3s pkg/nodeconfig/nodeconfig.go). It returns false if there are none.
func readNodeArgs(node *corev1.Node) (nodeArgs, bool) {
	for _, program := range []string{"rke2", "k3s"} {
		var words []string
		if node == nil || json.Unmarshal([]byte(node.Annotations[program+".io/node-args"]), &words) != nil {
			continue
		}
		args, env := nodeArgs{flags: command.ParseFlags(command.JoinPassed(words)), env: map[string]string{}}, map[string]string{}
		_ = json.Unmarshal([]byte(node.Annotations[program+".io/node-env"]), &env) // it is optional
		for name, value := range env {
			args.env[strings.TrimPrefix(name, strings.ToUpper(program)+"_")] = value
		}
		return args, true
	}
	return nodeArgs{}, false
}

// value returns the last value of a flag that has these names, or "".
func (a nodeArgs) value(names ...string) (value string) {
	for _, f := range a.flags {
		for _, name := range names {
			if f.Name == name {
				value = f.Value
			}
		}
	}
	return value
}

func (a nodeArgs) isTrue(name string) bool {
	return Settings{name: {Value: a.value(name)}}.isTrue(name)
}

// passed returns the flags that a flag such as --etcd-arg passes on.
func (a nodeArgs) passed(name string) (flags []option) {
	for _, f := range a.flags {
		if f.Name != name || !strings.Contains(f.Value, "=") {
			continue
		}
		for _, inner := range command.Passed([]string{f.Value}) {
			flags = append(flags, option{inner.Name, inner.Value})
		}
	}
	return flags
}

// home returns the --data-dir that the node claims to have, or "" for the default.
func (a nodeArgs) home() string {
	env := a.env["DATA_DIR"]
	if len(path.Base(env)) == 64 && path.Base(path.Dir(env)) == "data" { // older releases put the folder of their programs there
		env = ""
	}
	return cmp.Or(a.value("data-dir", "d"), env)
}

// loopback returns the one loopback address on which the server listens. It is of the family of the first service CIDR,
// which by default is that of the node's address.
func (a nodeArgs) loopback(nodeIP string) string {
	for _, f := range a.flags {
		if f.Name == "service-cidr" {
			nodeIP, _, _ = strings.Cut(f.Value, ",")
			break
		}
	}
	if strings.Contains(nodeIP, ":") {
		return "::1"
	}
	return "127.0.0.1"
}

// NodeSettings returns the settings of the member on a Node of k3s or RKE2, without its data directory. It returns nil
// if the Node lacks etcd's label, or doesn't show its flags.
func NodeSettings(node *corev1.Node) Settings {
	args, shown := readNodeArgs(node)
	if _, labelled := node.Labels[etcdLabel]; !shown || !labelled {
		return nil
	}
	return args.etcdSettings(node, "")
}

// etcdSettings returns what k3s and RKE2 write into etcd's config file (k3s pkg/etcd/etcd.go, ETCD.cluster). home is
// their --data-dir. If it is not known, the files have their paths below it, and data-dir is missing.
func (a nodeArgs) etcdSettings(node *corev1.Node, home string) Settings {
	annotation := func(name string) string {
		return cmp.Or(node.Annotations["etcd.rke2.cattle.io/"+name], node.Annotations["etcd.k3s.cattle.io/"+name])
	}
	ip := annotation("node-address")
	if net.ParseIP(ip) == nil {
		ip = clientNode(node).HostIP
	}
	urls := func(scheme string, port int, hosts ...string) string {
		var all []string
		for _, host := range hosts {
			if host != "" {
				all = append(all, address{scheme, host, port}.String())
			}
		}
		return strings.Join(all, ",")
	}
	loopback, tls := a.loopback(ip), path.Join(home, "server/tls/etcd")
	values := map[string]string{
		"name":                        annotation("node-name"),
		"listen-client-urls":          urls("https", 2379, loopback, ip),
		"advertise-client-urls":       urls("https", 2379, ip),
		"listen-peer-urls":            urls("https", 2380, loopback, ip),
		"initial-advertise-peer-urls": urls("https", 2380, ip),
		"listen-metrics-urls":         urls("http", 2381, loopback),
		"listen-client-http-urls":     urls("https", 2382, loopback),

		"client-cert-auth": "true", "trusted-ca-file": tls + "/server-ca.crt",
		"cert-file": tls + "/server-client.crt", "key-file": tls + "/server-client.key",
		"peer-client-cert-auth": "true", "peer-trusted-ca-file": tls + "/peer-ca.crt",
		"peer-cert-file": tls + "/peer-server-client.crt", "peer-key-file": tls + "/peer-server-client.key",

		"heartbeat-interval": "500", "election-timeout": "5000", "snapshot-count": "10000",
		"experimental-initial-corrupt-check": "true", "experimental-watch-progress-notify-interval": "5s",
	}
	if home != "" {
		values["data-dir"] = path.Join(home, rancherData)
	}
	if a.isTrue("etcd-expose-metrics") {
		values["listen-metrics-urls"] = urls("http", 2381, loopback, ip)
	}
	for _, f := range a.passed("etcd-arg") {
		values[f.name] = f.value
	}
	settings := Settings{}
	for name, value := range values {
		settings.addValue(name, value, FromFile)
	}
	return settings
}

// rancherData is etcd's data directory, below the --data-dir of k3s or RKE2.
const rancherData = "server/db/etcd"
