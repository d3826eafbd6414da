package check

import (
	"crypto"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// credential is a flag whose files a part reads at its start, or a certificate's flag with that of its key.
type credential struct {
	part      node.Part
	flag, key string
	parse     func(file, key string) error // as the part does
}

// credentials returns those of a node, except for the certificates of etcd and of the API server's own connections.
func credentials(host node.Host) []credential {
	all := []credential{
		{node.APIServer, "service-account-key-file", "", parsePublicKeys},
		{node.APIServer, "service-account-signing-key-file", "", parsePrivateKey},
		{node.APIServer, "kubelet-client-certificate", "kubelet-client-key", checksReadPair},
		{node.APIServer, "kubelet-certificate-authority", "", parseClientRoots},
		{node.APIServer, "proxy-client-cert-file", "proxy-client-key-file", parsePair},
		{node.APIServer, "requestheader-client-ca-file", "", parseBundle},
		{node.APIServer, "audit-webhook-config-file", "", parseKubeconfig("")},
		{node.APIServer, "authentication-token-webhook-config-file", "", parseKubeconfig("")},
		{node.APIServer, "authorization-webhook-config-file", "", parseKubeconfig("")},
		{node.ControllerManager, "root-ca-file", "", parseBundle},
		{node.ControllerManager, "service-account-private-key-file", "", parsePrivateKey},
	}
	if host.Setting(node.APIServer, "oidc-issuer-url") != "" {
		all = append(all, credential{node.APIServer, "oidc-ca-file", "", parseBundle})
	}
	if signsRequests(host) { // with an external CA, kubeadm leaves these flags empty
		for _, signer := range []string{"", "kubelet-serving-", "kubelet-client-", "kube-apiserver-client-", "legacy-unknown-"} {
			flag := "cluster-signing-" + signer
			all = append(all, credential{node.ControllerManager, flag + "cert-file", flag + "key-file", parseSigner})
		}
	}
	for _, part := range []node.Part{node.ControllerManager, node.Scheduler} {
		if host.Setting(part, "config") == "" { // otherwise the scheduler ignores the flag
			all = append(all, credential{part, "kubeconfig", "", parseKubeconfig(host.Setting(part, "master"))})
		}
		all = append(all,
			credential{part, "authentication-kubeconfig", "", parseKubeconfig("")}, credential{part, "authorization-kubeconfig", "", parseKubeconfig("")},
			credential{part, "client-ca-file", "", parseBundle}, credential{part, "requestheader-client-ca-file", "", parseBundle},
			credential{part, "tls-cert-file", "tls-private-key-file", parsePair})
	}
	return all
}

// signsRequests reports whether the controller that signs certificates is on (IsControllerEnabled in
// k8s.io/controller-manager's app/helper.go).
func signsRequests(host node.Host) bool {
	setting := host.Setting(node.ControllerManager, "controllers")
	names := strings.Split(setting, ",")
	for _, name := range names {
		if plain, off := strings.CutPrefix(name, "-"); plain == "csrsigning" || plain == "certificatesigningrequest-signing-controller" {
			return !off
		}
	}
	return setting == "" || slices.Contains(names, "*")
}

// Credentials finds the keys, certificates and kubeconfigs that Kubernetes' parts could not use after a restart. A part keeps
// running when such a file is lost or damaged, but would then start with neither the new data nor the old.
func Credentials(host node.Host) (found []Obstacle) {
	named := map[string]bool{} // several flags may name one file
	for _, c := range credentials(host) {
		files, key := []string{checksFile{c.part, c.flag}.on(host)}, ""
		if c.key != "" {
			key = checksFile{c.part, c.key}.on(host)
		}
		if c.flag == "service-account-key-file" { // during a rotation, it is repeated; of other flags, the last one counts
			files = host.Files(c.part, c.flag)
		}
		for _, path := range files {
			if !filepath.IsAbs(path) || c.key != "" && !filepath.IsAbs(key) || named[path] || named[key] { // it is not set, or a variable
				continue
			}
			if f, bad := c.problem(path, key); bad != "" {
				named[bad], found = true, append(found, f)
			}
		}
	}
	return append(found, unverifiedSigner(host)...)
}

// problem returns what is wrong with a file and its key, and the file to blame. That is empty if they can be used.
func (c credential) problem(path, key string) (_ Obstacle, bad string) {
	err := c.parse(path, key)
	unread, isUnread := errors.AsType[*fs.PathError](err)
	switch {
	case err == nil, errors.Is(err, fs.ErrPermission): // only root can recover, and it may read everything
		return Obstacle{}, ""
	case isUnread && errors.Is(err, fs.ErrNotExist):
		return NewObstacle(CertificateKind, fmt.Sprintf("%s can't start, because %s is missing", c.part, unread.Path), "put that file back"), unread.Path
	case key != "":
		return NewObstacle(CertificateKind, fmt.Sprintf("%s can't use %s with the key %s: %v", c.part, path, key, err), "put that certificate and its key back"), path
	}
	return NewObstacle(CertificateKind, fmt.Sprintf("%s can't use %s: %v", c.part, path, err), "put that file back"), path
}

// unverifiedSigner finds that the API server would reject the tokens that it signs, with which the controllers log in.
func unverifiedSigner(host node.Host) []Obstacle {
	path, files := checksFile{node.APIServer, "service-account-signing-key-file"}.on(host), host.Files(node.APIServer, "service-account-key-file")
	private, _ := keyutil.PrivateKeyFromFile(path) // a file that can't be read is a finding of its own
	signer, ok := private.(crypto.Signer)
	if !ok || len(files) == 0 {
		return nil
	}
	for _, public := range files {
		keys, err := keyutil.PublicKeysFromFile(public)
		if err != nil || slices.ContainsFunc(keys, func(key any) bool {
			known, ok := key.(interface{ Equal(crypto.PublicKey) bool })
			return ok && known.Equal(signer.Public())
		}) {
			return nil
		}
	}
	return []Obstacle{NewObstacle(CertificateKind,
		fmt.Sprintf("%s lacks the public key of %s, so %s would reject the tokens that it signs", strings.Join(files, " and "), path, node.APIServer),
		"put back both files as the cluster had them")}
}

// parseWith reads a file, and returns the error of a parser for its content.
func parseWith[T any](path string, parse func([]byte) (T, error)) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if len(text) == 0 {
		return errors.New("the file is empty")
	}
	_, err = parse(text)
	return err
}

func parsePublicKeys(path, _ string) error { return parseWith(path, keyutil.ParsePublicKeysPEM) }
func parsePrivateKey(path, _ string) error { return parseWith(path, keyutil.ParsePrivateKeyPEM) }
func parseBundle(path, _ string) error     { return parseWith(path, cert.ParseCertsPEM) }

func parsePair(path, key string) error {
	_, err := tls.LoadX509KeyPair(path, key)
	return err
}

// checksReadPair only reads the files, as a client of Kubernetes does at its start. It parses them for each connection.
func checksReadPair(path, key string) error {
	return rest.LoadTLSFiles(&rest.Config{TLSClientConfig: rest.TLSClientConfig{CertFile: path, KeyFile: key}})
}

// parseClientRoots parses the CAs of a client of Kubernetes, which accepts an empty file.
func parseClientRoots(path, _ string) error {
	_, err := rest.TLSConfigFor(&rest.Config{TLSClientConfig: rest.TLSClientConfig{CAFile: path}})
	return err
}

// parseSigner is setCA in Kubernetes' pkg/controller/certificates/signer/ca_provider.go.
func parseSigner(path, key string) error {
	pair, err := tls.LoadX509KeyPair(path, key)
	if err == nil && len(pair.Certificate) > 1 {
		return fmt.Errorf("it signs only with a file that has one certificate, and this one has %d", len(pair.Certificate))
	}
	return err
}

// parseKubeconfig returns a parser that makes a client's settings, and connects to nothing. server is the flag --master.
func parseKubeconfig(server string) func(path, _ string) error {
	return func(path, _ string) error {
		if !checksOnNode(path) {
			return nil
		}
		config, err := input.KubeconfigFile(path)
		if err != nil {
			if errors.As(err, new(*fs.PathError)) {
				return err
			}
			return errors.New("it is not a kubeconfig") // err might quote a key
		}
		if err := clientcmd.ResolveLocalPaths(config); err != nil {
			return err
		}
		if slices.ContainsFunc(clientcmd.GetConfigFileReferences(config), func(named *string) bool { return *named != "" && !checksOnNode(*named) }) {
			return nil
		}
		overrides := &clientcmd.ConfigOverrides{}
		overrides.ClusterInfo.Server = server
		client, err := clientcmd.NewNonInteractiveClientConfig(*config, "", overrides, nil).ClientConfig()
		if clientcmd.IsEmptyConfig(err) { // its text advises a variable
			return errors.New("it names no server")
		}
		if err != nil {
			return err
		}
		client.ExecProvider, client.AuthProvider = nil, nil // the plugins are in the pod
		if err := rest.LoadTLSFiles(client); err != nil {
			return err
		}
		if _, err := rest.TLSConfigFor(client); err != nil || client.CertFile == "" || client.KeyFile == "" {
			return err
		}
		return parsePair(client.CertFile, client.KeyFile) // the part would start, but could not log in
	}
}

// checksOnNode reports whether the node has a file's folder. Otherwise the path may be valid only inside the pod.
func checksOnNode(path string) bool {
	_, err := os.Stat(filepath.Dir(path))
	return err == nil
}
