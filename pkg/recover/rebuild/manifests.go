package rebuild

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const manifestsDir = nodecheck.Kubernetes + "/manifests"

// editFiles is the next step if the files need a change that a rebuild can't make.
const editFiles = "correct that in a copy of the node files, and pass it as a tar file with --node-files"

func parts() []node.Part {
	return []node.Part{node.Etcd, node.APIServer, node.ControllerManager, node.Scheduler}
}

func manifestFile(part node.Part) string {
	return node.StaticPods{Kubernetes: nodecheck.Kubernetes}.Config(part)
}

func manifestFiles() (paths []string) {
	for _, part := range parts() {
		paths = append(paths, manifestFile(part))
	}
	return paths
}

var etcdConfigFile = regexp.MustCompile(`(^|\s)--?config-file\b`)

func (o *old) parseManifests() (map[node.Part]*corev1.Pod, error) {
	pods := map[node.Part]*corev1.Pod{}
	for _, part := range parts() {
		pod, err := discover.ParseStaticPod(string(o.files[manifestFile(part)].Data))
		if err != nil {
			return nil, refuse(editFiles, "%s is not a pod: %v", manifestFile(part), err)
		}
		for _, c := range pod.Spec.Containers { // before any setting is read: that file would be looked for on this machine
			if part == node.Etcd && (slices.ContainsFunc(slices.Concat(c.Command, c.Args), etcdConfigFile.MatchString) ||
				slices.ContainsFunc(c.Env, func(v corev1.EnvVar) bool { return v.Name == "ETCD_CONFIG_FILE" })) {
				return nil, refuse(editFiles, "etcd has its settings in a --config-file, and a rebuild can change only flags")
			}
		}
		if discover.StaticContainer(pod) == nil {
			return nil, refuse(editFiles, "%s doesn't start %s", manifestFile(part), part)
		}
		pods[part] = pod
	}
	return pods, nil
}

// rewriteManifests gives the old manifests the node's name and address. It changes only the settings that say where the
// node is. The same words elsewhere must stay: an old address in --service-account-issuer is in every token.
func (p *Plan) rewriteManifests(o *old, size int64) error {
	p.order.Manifests = map[node.Part]string{}
	for _, part := range parts() {
		pod := o.pods[part].DeepCopy()
		p.movePod(pod, o)
		var err error
		switch part {
		case node.Etcd:
			err = p.moveEtcd(pod, size)
		case node.APIServer:
			err = p.moveAPIServer(pod, o)
		}
		if err != nil {
			return err
		}
		text := o.files[manifestFile(part)].Data
		if !reflect.DeepEqual(pod, o.pods[part]) {
			if text, err = yaml.Marshal(pod); err != nil {
				return err
			}
		}
		p.order.Manifests[part] = string(text)
		for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
			p.Images = unique(append(p.Images, c.Image))
		}
	}
	return nil
}

// movePod changes what all parts may have.
func (p *Plan) movePod(pod *corev1.Pod, o *old) {
	c := discover.StaticContainer(pod)
	editFlag(c, "bind-address", p.moveHost)
	editFlag(c, "master", p.moveURLs)
	for _, probe := range []*corev1.Probe{c.LivenessProbe, c.ReadinessProbe, c.StartupProbe} {
		if probe != nil && probe.HTTPGet != nil {
			probe.HTTPGet.Host = p.moveHost(probe.HTTPGet.Host)
		}
		if probe != nil && probe.TCPSocket != nil {
			probe.TCPSocket.Host = p.moveHost(probe.TCPSocket.Host)
		}
	}
	for i, v := range c.Env {
		if direct := input.List(v.Value, ","); strings.EqualFold(v.Name, "no_proxy") && slices.Contains(direct, o.address.String()) && !slices.Contains(direct, p.Address) {
			c.Env[i].Value += "," + p.Address
		}
	}
	for name, value := range pod.Annotations { // kubeadm join finds the members by them
		switch name {
		case "kubeadm.kubernetes.io/etcd.advertise-client-urls":
			pod.Annotations[name] = p.moveURLs(value)
		case "kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint":
			pod.Annotations[name] = p.APIServer
		}
	}
}

func (p *Plan) moveEtcd(pod *corev1.Pod, size int64) error {
	c, setting := discover.StaticContainer(pod), func(flag string) string { return discover.StaticSetting(pod, flag).Value }
	editFlag(c, "name", func(string) string { return p.Node })
	for _, flag := range []string{"initial-advertise-peer-urls", "listen-peer-urls", "advertise-client-urls", "listen-client-urls", "listen-client-http-urls", "listen-metrics-urls"} {
		editFlag(c, flag, p.moveURLs)
	}
	var cluster []string
	for _, peer := range input.List(setting("initial-advertise-peer-urls"), ",") {
		cluster = append(cluster, p.Node+"="+peer)
	}
	editFlag(c, "initial-cluster", func(string) string { return strings.Join(cluster, ",") })
	editFlag(c, "force-new-cluster", func(string) string { return "" }) // it would remove each node that joins
	c.Command, c.Args = withoutWord(c.Command, "--force-new-cluster"), withoutWord(c.Args, "--force-new-cluster")
	p.raiseQuota(pod, size)
	for _, flag := range []string{"listen-peer-urls", "listen-client-urls"} {
		for _, text := range input.List(setting(flag), ",") {
			if u, err := url.Parse(text); err == nil {
				p.addPort(u.Port())
			}
		}
	}
	p.order.DataDir, p.order.LogDir = discover.StaticFile(pod, "data-dir"), discover.StaticFile(pod, "wal-dir")
	peer, _ := url.Parse(setting("initial-advertise-peer-urls"))
	switch {
	case setting("name") != p.Node, peer == nil || peer.Hostname() == "" || strings.Contains(peer.Host, "$"):
		return refuse(editFiles, "%s has no plain --name and --initial-advertise-peer-urls", manifestFile(node.Etcd))
	case !path.IsAbs(p.order.DataDir), discover.HealthURL(pod) == "":
		return refuse(editFiles, "%s has no plain --data-dir and --listen-metrics-urls", manifestFile(node.Etcd))
	}
	for _, dir := range []string{p.order.DataDir, p.order.LogDir} {
		if dir != "" && (path.Clean(dir) == "/" || systemPlace.MatchString(path.Clean(dir)+"/")) {
			return refuse(editFiles, "etcd's manifest has its data in %s, which belongs to the system", dir)
		}
	}
	return nil
}

// raiseQuota makes room if the old etcd was full. The new one would take no write.
func (p *Plan) raiseQuota(pod *corev1.Pod, size int64) {
	const flag = "quota-backend-bytes"
	c, before := discover.StaticContainer(pod), discover.StaticSetting(pod, flag).Value
	bytes, err := strconv.ParseInt(cmp.Or(before, "0"), 0, 64)
	if err != nil || (restore.Quota{Bytes: bytes}).Holds(size+size/20) {
		return
	}
	needed := strconv.FormatInt(restore.QuotaNeeded(size), 10)
	switch {
	case before != "":
		editFlag(c, flag, func(string) string { return needed })
	case len(c.Args) > 0:
		c.Args = append(c.Args, "--"+flag+"="+needed)
	default:
		c.Command = append(c.Command, "--"+flag+"="+needed)
	}
	p.warn(warning.Cost, "the backup fills etcd's quota, so the manifest gets --%s=%s (%s); set that in kubeadm-config too",
		flag, needed, etcd.Size(restore.QuotaNeeded(size)))
}

func (p *Plan) moveAPIServer(pod *corev1.Pod, o *old) error {
	c := discover.StaticContainer(pod)
	editFlag(c, "advertise-address", p.moveHost)
	editFlag(c, "etcd-servers", p.moveURLs)
	_, port, _ := net.SplitHostPort(p.APIServer) // chooseIdentity has joined it
	p.addPort(port)
	var kept []string
	for _, override := range input.List(o.setting(node.APIServer, "etcd-servers-overrides"), ",") {
		resource, servers, _ := strings.Cut(override, "#")
		gone := !slices.ContainsFunc(strings.Split(servers, ";"), func(server string) bool {
			u, err := url.Parse(server)
			return err == nil && !local(u.Hostname()) && !o.hadHost(u.Hostname())
		})
		switch resource = path.Base(resource); {
		case !gone:
			kept = append(kept, override)
		case resource == "events", resource == "leases": // they are written anew
			p.warn(warning.Cost, "the separate etcd for %s is not rebuilt, so the API server stores them in the main one", resource)
		default:
			return refuse("restore that etcd elsewhere; then change --etcd-servers-overrides in a copy of the node files, and pass it with --node-files",
				"the API server keeps %s in another etcd of the old nodes, which is not in this backup", resource)
		}
	}
	editFlag(c, "etcd-servers-overrides", func(string) string { return strings.Join(kept, ",") })
	p.encryptedPods = nodecheck.EncryptsPods(o.files[discover.StaticFile(pod, "encryption-provider-config")].Data)
	p.EncryptsByHand = o.setting(node.APIServer, "encryption-provider-config") != "" && !strings.Contains(o.Configuration, "encryption-provider-config")
	return nil
}

func (p *Plan) addPort(text string) {
	if port, err := strconv.Atoi(text); err == nil && !slices.Contains(p.order.Ports, port) {
		p.order.Ports = append(p.order.Ports, port)
	}
}

// local reports whether a host means the same on every machine.
func local(host string) bool {
	address, _ := netip.ParseAddr(host) // it may be a name
	return host == "" || host == "localhost" || address.IsLoopback() || address.IsUnspecified() || strings.Contains(host, "$")
}

func (p *Plan) moveHost(host string) string {
	if local(host) {
		return host
	}
	return p.Address
}

// moveURLs moves a list of URLs. Several may become the same one.
func (p *Plan) moveURLs(list string) string {
	urls := strings.Split(list, ",")
	for i, text := range urls {
		if u, err := url.Parse(text); err == nil && strings.HasPrefix(u.Scheme, "http") && !local(u.Hostname()) {
			u.Host = strings.TrimSuffix(net.JoinHostPort(p.Address, u.Port()), ":")
			urls[i] = u.String()
		}
	}
	return strings.Join(unique(urls), ",")
}

// editFlag changes the value of a flag: in one word, in two, in a script, or in a variable of etcd. An empty value removes
// the flag.
func editFlag(c *corev1.Container, flag string, edit func(string) string) {
	c.Command, c.Args = command.EditFlags(c.Command, flag, edit), command.EditFlags(c.Args, flag, edit)
	for i, v := range c.Env {
		if v.Name == "ETCD_"+strings.ToUpper(strings.ReplaceAll(flag, "-", "_")) && v.Value != "" {
			c.Env[i].Value = edit(v.Value)
		}
	}
}

func withoutWord(words []string, word string) []string {
	return slices.DeleteFunc(words, func(w string) bool { return w == word })
}
