package files_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
)

var noon = time.Date(2026, 7, 25, 12, 0, 0, 0, time.UTC)

const (
	apiServer  = nodefiles.Manifests + "/kube-apiserver.yaml"
	privateKey = "-----BEGIN RSA PRIVATE KEY-----"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// pod returns a manifest. A mount is HOST, HOST:CONTAINER or HOST:CONTAINER:TYPE.
func pod(command string, mounts ...string) string {
	var inside, volumes []string
	for i, m := range mounts {
		host, rest, _ := strings.Cut(m, ":")
		at, kind, _ := strings.Cut(rest, ":")
		if at == "" {
			at = host
		}
		inside = append(inside, fmt.Sprintf("{name: v%d, mountPath: %s}", i, at))
		volumes = append(volumes, fmt.Sprintf("{name: v%d, hostPath: {path: %s, type: %q}}", i, host, kind))
	}
	return fmt.Sprintf("kind: Pod\nspec:\n  containers: [{command: ['%s'], volumeMounts: [%s]}]\n  volumes: [%s]\n",
		strings.Join(strings.Fields(command), "', '"), strings.Join(inside, ", "), strings.Join(volumes, ", "))
}

// files are contents by path. "-> TARGET" is a link.
type files map[string]string

func (f files) with(more files) files {
	all := maps.Clone(f)
	maps.Copy(all, more)
	return all
}

func (f files) write(t *testing.T) (root string) {
	t.Helper()
	root = t.TempDir()
	for name, content := range f {
		name = filepath.Join(root, name)
		must(t, os.MkdirAll(filepath.Dir(name), 0o700))
		if target, link := strings.CutPrefix(content, "-> "); !link {
			must(t, os.WriteFile(name, []byte(content), 0o600))
		} else if err := os.Symlink(target, name); err != nil {
			t.Skipf("no links here: %v", err)
		}
	}
	return root
}

func (f files) collect(t *testing.T) *nodefiles.Set {
	t.Helper()
	set, err := nodefiles.Collect(f.write(t), "node0", noon)
	must(t, err)
	return set
}

func contents(set *nodefiles.Set) files {
	all := files{}
	for _, f := range set.Files {
		all[f.Path] = string(f.Data)
	}
	return all
}

func plainNode() files {
	return files{
		apiServer:                    pod("kube-apiserver --client-ca-file=/etc/kubernetes/pki/ca.crt", "/etc/kubernetes/pki"),
		"/etc/kubernetes/pki/ca.crt": "ca",
		"/etc/kubernetes/pki/ca.key": privateKey,
		"/etc/kubernetes/admin.conf": "admin",
		nodefiles.KubeletFlags:       "flags",
	}
}

// busyNode returns the files that belong into a node's set, and others.
func busyNode() (wanted, others files) {
	wanted = plainNode().with(files{
		apiServer: pod(`kube-apiserver --encryption-provider-config /enc/enc.yaml --admission-control-config-file=/opt/admit/config.yaml
			--requestheader-client-ca-file=/opt/pki/front-proxy-ca.crt --audit-log-path=/etc/kubernetes/audit/trail.json
			--tls-sni-cert-key=/opt/pki/a.crt,/opt/pki/a.key:a.test --oidc-ca-file=/etc/ssl/certs/oidc.pem
			--kubelet-certificate-authority=/etc/ssl/certs/ca-certificates.crt --service-account-issuer=https://a.test/opt/pki/x --in-image=/usr/x`,
			"/srv/secret:/enc", "/opt/admit", "/srv/hook:/hook", "/opt/pki", "/etc/kubernetes/audit", "/etc/ssl/certs", "/etc/localtime::File", "/run/kms"),
		nodefiles.Manifests + "/haproxy.yaml": pod("haproxy", "/etc/haproxy/haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:FileOrCreate", "/run/xtables.lock"),
		nodefiles.Manifests + "/etcd.yaml":    pod("etcd --data-dir=/var/lib/etcd", "/var/lib/etcd"),
		nodefiles.Manifests + "/notes":        "not a pod",
		"/srv/secret/enc.yaml":                "keys",
		"/opt/admit/config.yaml":              "plugins:\n- path: image.yaml # was /opt/admit/old.yaml\n",
		"/opt/admit/image.yaml":               `{"kubeConfigFile": "/hook/kubeconfig"}`,
		"/srv/hook/kubeconfig":                "client-key: client.key\nserver: https://hook.test/check",
		"/srv/hook/client.key":                "client",
		"/opt/pki/front-proxy-ca.crt":         "front",
		"/opt/pki/front-proxy-ca.key":         "front key",
		"/opt/pki/a.crt":                      "a",
		"/opt/pki/a.key":                      "a key",
		"/etc/ssl/certs/oidc.pem":             "oidc",
		"/etc/haproxy/haproxy.cfg":            "log /dev/log",
		"/etc/kubernetes/audit/policy.yaml":   "policy",
	})
	others = files{}
	for _, name := range strings.Fields(`/etc/kubernetes/tmp/old /etc/kubernetes/recover/journal.json /etc/kubernetes/kubeadm.log
		/etc/kubernetes/audit/trail.json /etc/kubernetes/audit/trail-2026-07-25T12-00-00.000.json /etc/ssl/certs/ca-certificates.crt
		/etc/localtime /run/xtables.lock /var/lib/etcd/member/snap/db /opt/admit/old.yaml /opt/pki/x /usr/x /srv/secret/other`) {
		others[name] = "other"
	}
	return wanted, others
}

func TestCollectTakesWhatPodsName(t *testing.T) {
	wanted, others := busyNode()
	set := wanted.with(others).collect(t)
	if diff := cmp.Diff(wanted, contents(set)); diff != "" || len(set.LeftOut) > 0 {
		t.Errorf("left out %v; (-want +got)\n%s", set.LeftOut, diff)
	}
}

func TestCollectFollowsLinksBelowTheRoot(t *testing.T) {
	node := plainNode().with(files{
		"/etc/kubernetes/ssl": "-> /data/ssl", "/data/ssl/x.crt": "x", "/data/ssl/back": "-> /etc/kubernetes",
		"/etc/kubernetes/up": "-> ../../../../../etc/kubernetes/admin.conf", "/etc/kubernetes/all": "-> /",
		"/etc/kubernetes/logs": "-> /var/log/pods", "/var/log/pods/out": "log",
		"/etc/kubernetes/loop": "-> loop", "/etc/kubernetes/pki/sa.key": "-> /not/mounted",
	})
	set := node.collect(t)
	if diff := cmp.Diff(plainNode().with(files{"/etc/kubernetes/ssl/x.crt": "x", "/etc/kubernetes/up": "admin"}), contents(set)); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
	want := []nodefiles.Omission{{Path: "/etc/kubernetes/pki/sa.key", Why: nodefiles.Missing, Irreplaceable: true}, {Path: "/etc/kubernetes/loop", Why: nodefiles.Unreadable, Irreplaceable: false}}
	if !slices.Equal(set.LeftOut, want) {
		t.Errorf("left out %+v", set.LeftOut)
	}
}

func TestCollectSaysWhatIsLeftOut(t *testing.T) {
	encrypts := pod("kube-apiserver --encryption-provider-config=/opt/enc.yaml", "/opt")
	big := strings.Repeat("x", 3<<20)
	for name, test := range map[string]struct {
		more    files
		without string
		want    []nodefiles.Omission
	}{
		"external CA":  {without: "/etc/kubernetes/pki/ca.key"},
		"no manifests": {without: apiServer, want: []nodefiles.Omission{{Path: nodefiles.Manifests, Why: nodefiles.Missing, Irreplaceable: true}}},
		"not mounted":  {more: files{apiServer: encrypts}, want: []nodefiles.Omission{{Path: "/opt/enc.yaml", Why: nodefiles.Missing, Irreplaceable: true}}},
		"keys first": {
			more: files{apiServer: encrypts, "/opt/enc.yaml": big + "x", "/etc/kubernetes/a.db": big},
			want: []nodefiles.Omission{{Path: "/etc/kubernetes/a.db", Why: nodefiles.TooLarge, Irreplaceable: false}},
		},
		"keys too large": {more: files{apiServer: encrypts, "/opt/enc.yaml": big + big}, want: []nodefiles.Omission{{Path: "/opt/enc.yaml", Why: nodefiles.TooLarge, Irreplaceable: true}}},
	} {
		node := plainNode().with(test.more)
		delete(node, test.without)
		if set := node.collect(t); !slices.Equal(set.LeftOut, test.want) || set.Size() > nodefiles.Limit || len(set.Files) < 4 {
			t.Errorf("%s: %d files of %d bytes, left out %+v", name, len(set.Files), set.Size(), set.LeftOut)
		}
	}
	if _, err := nodefiles.Collect(t.TempDir(), "node0", noon); err == nil || !strings.Contains(err.Error(), "/etc/kubernetes is not found") {
		t.Errorf("a bare machine: %v", err)
	}
}

func podsOf(node files) (pods []corev1.Pod) {
	for _, content := range node {
		if pod, err := discover.ParseStaticPod(content); err == nil {
			pods = append(pods, *pod)
		}
	}
	return pods
}

func TestOutside(t *testing.T) {
	busy, _ := busyNode()
	for _, test := range []struct {
		node files
		want []nodefiles.Need
	}{
		{plainNode(), nil},
		{files{"a": pod("kube-apiserver --encryption-provider-config=/in/k/enc.yaml", "/opt:/in")}, []nodefiles.Need{{"/opt/k/enc.yaml", "/opt"}}},
		{busy, []nodefiles.Need{
			{"/etc/haproxy/haproxy.cfg", "/etc/haproxy/haproxy.cfg"}, {"/etc/ssl/certs/oidc.pem", "/etc/ssl/certs"},
			{"/opt/admit", "/opt/admit"}, {"/opt/pki", "/opt/pki"}, {"/srv/hook", "/srv/hook"}, {"/srv/secret", "/srv/secret"},
		}},
	} {
		if got := nodefiles.Outside(podsOf(test.node)); !slices.Equal(got, test.want) {
			t.Errorf("got %v, want %v", got, test.want)
		}
	}
}
