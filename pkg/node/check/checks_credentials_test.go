package check

import (
	"encoding/base64"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/client-go/util/keyutil"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// kubeadmFlags are kubeadm's flags with credentials. DIR stands for the folder of the files.
var kubeadmFlags = map[node.Part]string{
	node.APIServer: "--service-account-key-file=DIR/sa.pub --service-account-signing-key-file=DIR/sa.key --requestheader-client-ca-file=DIR/front.crt " +
		"--kubelet-client-certificate=DIR/kubelet.crt --kubelet-client-key=DIR/kubelet.key " +
		"--proxy-client-cert-file=DIR/proxy.crt --proxy-client-key-file=DIR/proxy.key",
	node.ControllerManager: "--kubeconfig=DIR/manager.conf --authentication-kubeconfig=DIR/manager.conf --authorization-kubeconfig=DIR/manager.conf " +
		"--client-ca-file=DIR/ca.crt --root-ca-file=DIR/ca.crt --cluster-signing-cert-file=DIR/ca.crt --cluster-signing-key-file=DIR/ca.key " +
		"--requestheader-client-ca-file=DIR/front.crt --service-account-private-key-file=DIR/sa.key --controllers=*,bootstrapsigner",
	node.Scheduler: "--kubeconfig=DIR/scheduler.conf",
}

func kubeconfigWith(user string) string {
	return "{current-context: c, contexts: [{name: c, context: {cluster: c, user: u}}], clusters: [{name: c, cluster: {server: 'https://127.0.0.1:1'}}], " +
		"users: [{name: u, user: {" + user + "}}]}"
}

// credentialFiles returns new files for kubeadmFlags.
func credentialFiles(t *testing.T) map[string]string {
	authority, files := certs.NewAuthority("kubernetes"), map[string]string{}
	for _, name := range []string{"ca", "kubelet", "proxy", "sa"} {
		pair := authority.Issue(certs.Leaf{})
		files[name+".crt"], files[name+".key"] = string(pair.CertPEM), string(pair.KeyPEM)
	}
	files["sa.pub"], files["front.crt"] = files["sa.crt"], string(authority.CertPEM) // API servers accept a certificate as the public key
	delete(files, "sa.crt")
	encode := func(name string) string { return base64.StdEncoding.EncodeToString([]byte(files[name])) }
	files["manager.conf"] = kubeconfigWith(fmt.Sprintf("client-certificate-data: %s, client-key-data: %s", encode("proxy.crt"), encode("proxy.key")))
	files["scheduler.conf"] = kubeconfigWith("client-certificate: scheduler.pem, client-key: scheduler.pem")
	files["scheduler.pem"] = files["proxy.crt"] + files["proxy.key"]
	return files
}

// credentialProblems returns the problems of a node with these files. more are added to kubeadm's flags.
func credentialProblems(t *testing.T, files map[string]string, more map[node.Part]string) (problems []string) {
	needs.Linux(t, "the paths of a node")
	host := node.StaticPods{Kubernetes: t.TempDir()}
	for name, text := range files {
		writeFile(t, filepath.Join(host.Kubernetes, name), text)
	}
	for part, flags := range kubeadmFlags {
		words := strings.Fields(strings.ReplaceAll(fmt.Sprint(part, " ", flags, " ", more[part]), "DIR", host.Kubernetes))
		writeFile(t, host.Config(part), "kind: Pod\nspec:\n  containers:\n  - command: ['"+strings.Join(words, "', '")+"']\n")
	}
	for _, f := range Credentials(host) {
		problems = append(problems, f.Problem)
	}
	return problems
}

func TestEveryDamagedCredentialIsNamed(t *testing.T) {
	good, other := credentialFiles(t), credentialFiles(t)
	for name, text := range good {
		damages := map[string]string{"missing": "", "empty": "", "cut": text[:len(text)/3], "zeros": strings.Repeat("\x00", len(text)), "text": "hello\n"}
		if strings.HasSuffix(name, ".key") || name != "front.crt" && strings.HasSuffix(name, ".crt") || name == "sa.pub" {
			damages["another one"] = other[name]
		}
		if strings.HasPrefix(name, "kubelet.") { // the API server starts with any content
			damages = map[string]string{"missing": ""}
		}
		for damage, text := range damages {
			files := maps.Clone(good)
			files[name] = text
			if damage == "missing" {
				delete(files, name)
			}
			want := strings.Replace(name, ".pem", ".conf", 1)
			if found := credentialProblems(t, files, nil); len(found) != 1 || !strings.Contains(found[0], want) {
				t.Errorf("%s, %s: %q", name, damage, found)
			}
		}
	}
}

func TestCredentialsThatKubernetesAccepts(t *testing.T) {
	good, other := credentialFiles(t), credentialFiles(t)
	private, err := keyutil.MakeEllipticPrivateKeyPEM()
	if err != nil {
		t.Fatal(err)
	}
	const noSigner = "--cluster-signing-cert-file= --cluster-signing-key-file="
	const plugin = "exec: {apiVersion: client.authentication.k8s.io/v1, interactiveMode: Never, command: in-the-pod}"
	type flags = map[node.Part]string
	for name, test := range map[string]struct {
		files map[string]string // an empty one is removed
		flags flags
	}{
		"kubeadm's":                   {},
		"an external CA":              {map[string]string{"ca.key": ""}, flags{node.ControllerManager: noSigner}},
		"no signing controller":       {map[string]string{"ca.key": ""}, flags{node.ControllerManager: "--controllers=*,-csrsigning"}},
		"a private key as the public": {files: map[string]string{"sa.pub": string(private), "sa.key": string(private)}},
		"no access to kubelets":       {map[string]string{"kubelet.key": "x"}, flags{node.APIServer: "--kubelet-certificate-authority=" + os.DevNull}},
		"two keys in a file":          {files: map[string]string{"sa.pub": other["sa.pub"] + good["sa.pub"]}},
		"a rotation":                  {map[string]string{"new.pub": other["sa.pub"]}, flags{node.APIServer: "--service-account-key-file=DIR/new.pub"}},
		"comments and CRLF":           {files: map[string]string{"sa.key": "# old\r\n" + strings.ReplaceAll(good["sa.key"], "\n", "\r\n")}},
		"a key among the CAs":         {files: map[string]string{"front.crt": good["front.crt"] + good["ca.key"] + other["front.crt"]}},
		"a token":                     {files: map[string]string{"scheduler.conf": kubeconfigWith("token: a")}},
		"a plugin":                    {files: map[string]string{"scheduler.conf": kubeconfigWith(plugin)}},
		"paths inside the pod":        {files: map[string]string{"scheduler.conf": kubeconfigWith("client-certificate: /in/pod/a, client-key: /in/pod/b")}},
		"a scheduler's config":        {map[string]string{"scheduler.conf": ""}, flags{node.Scheduler: "--config=DIR/config.yaml"}},
		"a server as a flag":          {map[string]string{"scheduler.conf": "{}"}, flags{node.Scheduler: "--master=https://127.0.0.1:1"}},
		"a flag that is overridden":   {map[string]string{"scheduler.conf": ""}, flags{node.Scheduler: "--kubeconfig=DIR/manager.conf"}},
	} {
		files := maps.Clone(good)
		maps.Copy(files, test.files)
		maps.DeleteFunc(files, func(_, text string) bool { return text == "" })
		if found := credentialProblems(t, files, test.flags); found != nil {
			t.Errorf("%s: %q", name, found)
		}
	}
}

func TestParseCAs(t *testing.T) {
	good, path := credentialFiles(t), filepath.Join(t.TempDir(), "ca.crt")
	for text, accepted := range map[string][]string{
		good["ca.crt"] + good["front.crt"]:                                                {"etcd-cafile", "client-ca-file"},
		good["ca.crt"] + good["ca.key"]:                                                   {"client-ca-file"},
		good["ca.crt"] + "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n": nil,
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, flag := range []string{"etcd-cafile", "client-ca-file"} {
			if err := parseCAs(FileFlag{Name: flag, File: path}); (err == nil) != slices.Contains(accepted, flag) {
				t.Errorf("--%s, want only %q: %v", flag, accepted, err)
			}
		}
	}
}
