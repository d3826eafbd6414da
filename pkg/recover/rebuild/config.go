package rebuild

import (
	"cmp"
	"encoding/json"
	"errors"
	"net"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/cert"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const flagsFile = nodefiles.KubeletFlags

// document is a part of kubeadm's configuration. It keeps the fields that are not known here.
type document map[string]json.RawMessage

func (d document) text(field string) (text string) {
	_ = json.Unmarshal(d[field], &text) // it may be missing
	return text
}

func set[T any](d document, field string, value T) {
	d[field], _ = json.Marshal(value) // it has only plain values
}

// configure writes kubeadm's configuration of the node, with the cluster's own two ConfigMaps.
func (p *Plan) configure(m Survey, o *old) error {
	var cluster, kubelet document
	if err := errors.Join(input.UnmarshalYAML([]byte(o.Configuration), &cluster), input.UnmarshalYAML([]byte(o.Kubelet), &kubelet)); err != nil || cluster == nil {
		return refuse("use a backup from before they were edited", "the backup's ConfigMaps kubeadm-config and kubelet-config can't be read: %v", err)
	}
	var apiServer document
	var names []string
	_ = json.Unmarshal(cluster["apiServer"], &apiServer) // both may be missing
	_ = json.Unmarshal(apiServer["certSANs"], &names)
	if names = unique(append(names, p.servingNames(o)...)); names != nil {
		if apiServer == nil {
			apiServer = document{}
		}
		set(apiServer, "certSANs", names)
		set(cluster, "apiServer", apiServer)
	}
	if kubelet.text("resolvConf") == resolvedFile && !m.Resolved { // no pod would start
		delete(kubelet, "resolvConf")
	}
	for _, d := range []document{p.initConfiguration(m, o, cluster.text("apiVersion")), cluster, kubelet} {
		text, err := yaml.Marshal(d)
		if err != nil {
			return err
		}
		if d != nil {
			p.order.Config += "---\n" + string(text)
		}
	}
	p.requireKubeletFiles(kubelet)
	return nil
}

// servingNames returns the names under which clients may know the API server, and which kubeadm would not put into its
// certificate. Some may have been added by hand.
func (p *Plan) servingNames(o *old) (names []string) {
	if certificates, err := cert.ParseCertsPEM(o.files[path.Join(o.CertificatesDir, "apiserver.crt")].Data); err == nil {
		names = slices.Clone(certificates[0].DNSNames)
		for _, ip := range certificates[0].IPAddresses {
			names = append(names, ip.String())
		}
	}
	if p.Endpoint.Configured {
		return slices.DeleteFunc(names, o.hadHost)
	}
	host, _, _ := net.SplitHostPort(p.Endpoint.Address) // chooseIdentity has joined it
	return append(names, host)
}

type argument struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

func (p *Plan) initConfiguration(m Survey, o *old, apiVersion string) document {
	d, endpoint, registration := document{}, document{}, document{}
	_, text, _ := net.SplitHostPort(p.APIServer) // chooseIdentity has joined it
	port, _ := strconv.Atoi(text)                // 0 is kubeadm's default
	set(endpoint, "advertiseAddress", p.Address)
	set(endpoint, "bindPort", port)
	set(registration, "name", p.Node)
	if p.Socket != "" {
		set(registration, "criSocket", p.Socket)
	}
	if before := cmp.Or(o.node(o.name), o.node(p.Node)); before != nil { // a cluster of one node may have no taint
		set(registration, "taints", slices.DeleteFunc(append([]corev1.Taint{}, before.Spec.Taints...), passing))
	}
	flags, byName := p.kubeletFlags(o), map[string]string{}
	// Without the flag, the kubelet takes the address of the default route, or asks its cloud.
	if !slices.ContainsFunc(m.Addresses, func(a Address) bool { return a.Default && a.Prefix.Addr().String() == p.Address }) &&
		!slices.ContainsFunc(flags, func(f argument) bool { return f.Name == "node-ip" || f.Name == "cloud-provider" }) {
		flags = append(flags, argument{"node-ip", p.Address})
	}
	for _, f := range flags {
		byName[f.Name], p.KubeletFlags = f.Value, append(p.KubeletFlags, "--"+f.Name+"="+f.Value)
	}
	switch {
	case flags == nil:
	case apiVersion == "kubeadm.k8s.io/v1beta3":
		set(registration, "kubeletExtraArgs", byName)
	default:
		set(registration, "kubeletExtraArgs", flags)
	}
	set(d, "apiVersion", apiVersion)
	set(d, "kind", "InitConfiguration")
	set(d, "localAPIEndpoint", endpoint)
	set(d, "nodeRegistration", registration)
	return d
}

// passing reports whether a taint only says in which state the old machine was.
func passing(t corev1.Taint) bool {
	return strings.HasPrefix(t.Key, "node.") || t.Effect == corev1.TaintEffectNoExecute && t.TimeAdded != nil
}

var (
	flagsLine = regexp.MustCompile(`(?m)^KUBELET_KUBEADM_ARGS="?(.*?)"?\s*$`)
	// plainFlag matches what stays text in that file, also if a shell reads it.
	plainFlag = regexp.MustCompile(`^--[a-z][a-z0-9-]*(=[\w./:=,@%+<*\[\]-]*)?$`)
)

// kubeletFlags returns the old kubelet's flags, without those that describe its machine.
func (p *Plan) kubeletFlags(o *old) (flags []argument) {
	var words []string
	if line := flagsLine.FindSubmatch(o.files[flagsFile].Data); line != nil {
		words = strings.Fields(string(line[1]))
	}
	words = append(words, p.extraArgs(o)...)
	for _, f := range command.SplitArgs(words) {
		name, value, word := f.Name, f.Value, f.Word()
		switch {
		case slices.Contains([]string{"hostname-override", "container-runtime-endpoint", "image-service-endpoint", "pod-infra-container-image"}, name): // kubeadm sets them
		case !plainFlag.MatchString(word):
			p.warn(warning.Next, "the kubelet doesn't get its old flag %q, which is not plain text; add it to %s afterwards", word, flagsFile)
		case name == "provider-id":
			p.warn(warning.Next, "the kubelet doesn't get the old machine's --provider-id; if your cloud needs one, add it to %s afterwards", flagsFile)
		case name == "node-ip" && !slices.Contains(strings.Split(value, ","), p.Address):
			if flags = append(flags, argument{name, p.moveHost(value)}); strings.Contains(value, ",") {
				p.warn(warning.Next, "the old kubelet had two addresses in --node-ip; add the machine's second one to %s afterwards", flagsFile)
			}
		case name == "address":
			flags = append(flags, argument{name, p.moveHost(value)})
		default:
			flags = append(flags, argument{name, value})
		}
	}
	return mergeFlags(flags)
}
