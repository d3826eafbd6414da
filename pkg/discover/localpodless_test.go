package discover

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// change changes a node's disk.
type change func(t *testing.T, root string)

// with adds the files of a fixture that the disk lacks.
func with(fixture string) change {
	return func(t *testing.T, root string) {
		err := fs.WalkDir(os.DirFS(onNode+fixture), ".", func(name string, entry fs.DirEntry, err error) error {
			if _, missing := os.Stat(filepath.Join(root, name)); err == nil && missing != nil && !entry.IsDir() {
				writeFile(t, filepath.Join(root, name), readFile(t, filepath.Join(onNode+fixture, name)))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func holding(name, content string) change {
	return func(t *testing.T, root string) { writeFile(t, filepath.Join(root, name), content) }
}

// edited writes a file with pairs of texts replaced. to may be from.
func edited(from, to string, pairs ...string) change {
	return func(t *testing.T, root string) {
		holding(to, strings.NewReplacer(pairs...).Replace(readFile(t, filepath.Join(root, from))))(t, root)
	}
}

func without(name string) change {
	return func(t *testing.T, root string) {
		if err := os.RemoveAll(filepath.Join(root, name)); err != nil {
			t.Fatal(err)
		}
	}
}

func moved(from, to string) change {
	return func(t *testing.T, root string) { move(t, filepath.Join(root, from), filepath.Join(root, to)) }
}

func enable(unit string) change {
	return holding("etc/systemd/system/multi-user.target.wants/"+unit, "")
}

func aged(names ...string) change {
	return func(t *testing.T, root string) {
		for _, name := range names {
			if err := os.Chtimes(filepath.Join(root, name), time.Unix(1e9, 0), time.Unix(1e9, 0)); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// runs adds a process of the node that works in dir.
func runs(pid int, dir string, argv ...string) change {
	return func(t *testing.T, root string) {
		needs.Unix(t, "the symbolic links of /proc")
		proc := filepath.Join(root, "proc", fmt.Sprint(pid))
		writeFile(t, filepath.Join(proc, "cmdline"), strings.Join(argv, "\x00")+"\x00\x00")
		if err := errors.Join(os.Symlink(dir, filepath.Join(proc, "cwd")), os.Symlink(root, filepath.Join(proc, "root"))); err != nil {
			t.Fatal(err)
		}
	}
}

// onDisk describes what ReadNode finds on a disk: a line for each cluster, or the error with its advice.
func onDisk(t *testing.T, changes ...change) string {
	root := t.TempDir()
	for _, apply := range changes {
		apply(t, root)
	}
	local, err := ReadNode(root)
	var lines []string
	if notFound, ok := errors.AsType[*NotFoundError](err); ok {
		lines = append(lines, notFound.Reason, notFound.Instead.String())
	} else if err != nil {
		t.Fatal(err)
	} else {
		for _, c := range local.Clusters {
			where := fmt.Sprint("on ", c.Servers)
			if !c.Remote {
				where = fmt.Sprintf("%s@%s %s in %s", c.MemberName, c.Pods[0].Node, c.URL, c.DataDir)
			}
			line := fmt.Sprintf("%s %s %s unit=%s file=%s", c.Distro, c.Name, where, c.Unit, c.Manifest+c.SettingsFile)
			if len(c.Certificates) > 0 {
				line += " as " + filepath.Base(c.Certificates[0].Cert)
			}
			lines = append(lines, line)
		}
		lines = append(lines, local.Notes...)
	}
	return strings.ReplaceAll(filepath.ToSlash(strings.Join(lines, "\n")), filepath.ToSlash(root), "")
}

const (
	k3sUnit      = "etc/systemd/system/k3s.service"
	k3sHome      = "var/lib/rancher/k3s"
	k3sYAML      = "etc/rancher/k3s/config.yaml"
	etcdUnit     = "etc/systemd/system/etcd.service"
	apiManifest  = "etc/kubernetes/manifests/kube-apiserver.yaml"
	k3sFound     = "k3s main node1-0a1b2c3d@node1 https://127.0.0.1:2379 in /var/lib/rancher/k3s/server/db/etcd unit=k3s.service file=/etc/rancher/k3s/config.yaml as client.crt"
	sprayFound   = "kubespray main etcd1@ https://127.0.0.1:2379 in /var/lib/etcd unit=etcd.service file=/etc/etcd.env as admin-node0.pem"
	kubeadmFound = "kubeadm main node1@node1 https://127.0.0.1:2379 in /srv/etcd unit= file=/etc/kubernetes/manifests/etcd.yaml as healthcheck-client.crt"
	remoteFound  = "external main on [https://10.9.0.1:2379 https://10.9.0.2:2379] unit= file= as apiserver-etcd-client.crt"
)

func TestMembersWithoutPods(t *testing.T) {
	k3s, spray, debian, kubeadm := with("k3s"), with("kubespray"), with("debian"), with("kubeadm")
	elsewhere := func(t *testing.T, root string) {
		moved(k3sHome, "data")(t, root)
		edited("data/server/db/etcd/config", "data/server/db/etcd/config", "/"+k3sHome, "/data")(t, root)
	}
	k3sElsewhere := strings.Replace(k3sFound, "/"+k3sHome, "/data", 1)
	events := edited("etc/etcd.env", "etc/etcd-events.env", "2379", "2383", "2380", "2382", "/var/lib/etcd", "/var/lib/etcd-events", "NAME=etcd1", "NAME=etcd1-events")
	const eventsFound = "\nkubespray events etcd1-events@ https://127.0.0.1:2383 in /var/lib/etcd-events unit=etcd-events.service file=/etc/etcd-events.env as admin-node0.pem"
	const rke2Manifests = "data/rke2/agent/pod-manifests"
	for name, test := range map[string]struct {
		changes []change
		want    string
	}{
		"k3s":                    {[]change{k3s}, k3sFound},
		"k3s without systemd":    {[]change{k3s, without(k3sUnit)}, strings.Replace(k3sFound, "k3s.service", "", 1)},
		"k3s, flag":              {[]change{k3s, elsewhere, edited(k3sUnit, k3sUnit, "'--node-name'", "-d /data --node-name"), holding(k3sYAML, "data-dir: /no")}, k3sElsewhere},
		"k3s, variable":          {[]change{k3s, elsewhere, holding(k3sUnit+".env", "K3S_DATA_DIR='/data'")}, k3sElsewhere},
		"k3s, config.yaml":       {[]change{k3s, elsewhere, holding(k3sUnit+".env", "K3S_DATA_DIR=/no"), holding(k3sYAML, "data-dir: /data/")}, k3sElsewhere},
		"k3s, config.yaml.d":     {[]change{k3s, elsewhere, holding(k3sYAML, "data-dir: /no"), holding(k3sYAML+".d/a.yml", "data-dir: /data"), holding(k3sYAML+".d/b.bak", "data-dir: /no")}, k3sElsewhere},
		"k3s, hidden flag":       {[]change{k3s, elsewhere, runs(7, "/data/server", "/opt/k3s server")}, k3sElsewhere},
		"k3s, --config":          {[]change{k3s, edited(k3sUnit, k3sUnit, "'--node-name'", "--config=/k.yaml --node-name")}, strings.Replace(k3sFound, "/"+k3sYAML, "/k.yaml", 1)},
		"k3s, IPv6":              {[]change{k3s, edited(k3sHome+"/server/db/etcd/config", k3sHome+"/server/db/etcd/config", "127.0.0.1", "[::1]")}, strings.Replace(k3sFound, "127.0.0.1", "[::1]", 1)},
		"k3s, wiped":             {[]change{k3s, without(k3sHome + "/server/db"), holding(k3sYAML, "cluster-init: true")}, strings.Replace(k3sFound, "node1-0a1b2c3d", "", 1)},
		"k3s, its etcd has data": {[]change{k3s, holding(k3sYAML, "datastore-endpoint: mysql://x"), holding(k3sHome+"/server/db/state.db", "")}, k3sFound},
		"k3s, no etcd role": {
			[]change{k3s, without(k3sHome + "/server/db"), holding(k3sHome+"/server/etc/k3s-etcd-server-load-balancer.json", `{"ServerAddresses": ["10.0.0.2:2379", "[fd00::3]:2379"]}`)},
			"k3s main on [https://10.0.0.2:2379 https://[fd00::3]:2379] unit=k3s.service file=/etc/rancher/k3s/config.yaml as client.crt",
		},
		"RKE2, stopped": {
			[]change{with("rke2"), without(rke2Manifests)},
			"rke2 main node0-3f1@node0 https://127.0.0.1:2379 in /data/rke2/server/db/etcd unit= file=/etc/rancher/rke2/config.yaml as client.crt",
		},
		"RKE2, no etcd role": {
			[]change{with("rke2"), with("moved"), moved(apiManifest, rke2Manifests+"/kube-apiserver.yaml"), without(rke2Manifests + "/etcd.yaml"), holding("etc/rancher/rke2/config.yaml.d/a.yaml", "disable-etcd: true\nserver: https://10.0.0.2:9345")},
			"rke2 main on [https://10.0.0.2:2379] unit= file=/etc/rancher/rke2/config.yaml as client.crt",
		},
		"kubespray, no node":      {[]change{spray}, sprayFound},
		"kubespray, no unit":      {[]change{spray, without(etcdUnit)}, strings.Replace(sprayFound, "etcd.service", "", 1)},
		"kubespray, a node":       {[]change{spray, with("external"), holding("etc/kubernetes/kubelet.conf", "")}, strings.Replace(sprayFound, "@", "@host0", 1)},
		"kubespray, node's files": {[]change{spray, moved("etc/ssl/etcd/ssl/admin-node0-key.pem", "etc/ssl/etcd/ssl/node-node0-key.pem")}, strings.Replace(sprayFound, "admin-", "node-", 1)},
		"kubespray, events in Docker": {
			[]change{spray, events, edited(etcdUnit, "etc/systemd/system/etcd-events.service", "etcd.env", "etcd-events.env", "bin/etcd", "bin/etcd-events")}, sprayFound + eventsFound,
		},
		"Debian":             {[]change{debian}, "external main deb@ http://127.0.0.1:2379 in /var/lib/etcd/default unit=etcd.service file=/etc/default/etcd"},
		"Debian, no systemd": {[]change{debian, without("lib"), holding("var/lib/etcd/default/x", "")}, "external main deb@ http://127.0.0.1:2379 in /var/lib/etcd/default unit= file=/etc/default/etcd"},
		"flags, and a port without TLS": {
			[]change{holding("etc/systemd/system/db.service", "[Service]\nWorkingDirectory=/srv\nExecStart=/opt/etcd --name a --cert-file a.crt --key-file a.key \\\n"+
				" --listen-client-urls http://127.0.0.1:2379,https://10.0.0.1:2379 --advertise-client-urls https://10.0.0.1:2379")},
			"external main a@ https://10.0.0.1:2379 in /srv/a.etcd unit=db.service file=/etc/systemd/system/db.service as a.crt",
		},
		"--config-file": {
			[]change{debian, holding("etc/default/etcd", "DAEMON_ARGS=--config-file /e.yml"), holding("e.yml", "name: b\ndata-dir: /b\nlisten-client-urls: http://[::]:4001")},
			"external main b@ http://[::1]:4001 in /b unit=etcd.service file=/e.yml",
		},
		"a script": {
			[]change{holding(etcdUnit, "[Service]\nExecStart=/start"), holding("start", "#!/bin/sh\nDIR=/c\nexec /bin/etcd --data-dir $DIR")},
			"external main default@ http://127.0.0.1:2379 in /c unit=etcd.service file=/etc/systemd/system/etcd.service",
		},
		"started by hand": {[]change{runs(7, "/root", "./etcd", "--name=d")}, "external main d@ http://127.0.0.1:2379 in /root/d.etcd unit= file="},
		"k0s": {
			[]change{with("k0s")},
			"k0s main controller0@ https://127.0.0.1:2379 in /var/lib/k0s/etcd unit=k0scontroller.service file=/etc/k0s/k0s.yaml as apiserver-etcd-client.crt",
		},
		"only an API server": {[]change{with("external")}, remoteFound},
		"an API server as a service": {
			[]change{holding("etc/systemd/system/api.service", "[Service]\nExecStart=/bin/kube-apiserver --etcd-servers=http://10.9.0.1:2379")}, "external main on [http://10.9.0.1:2379] unit= file=",
		},
		"kubeadm's etcd, on its own":  {[]change{kubeadm, without(apiManifest)}, kubeadmFound},
		"kubeadm after kubespray":     {[]change{kubeadm, spray, enable("etcd.service")}, kubeadmFound},
		"kubeadm after k3s":           {[]change{kubeadm, k3s}, kubeadmFound},
		"kubeadm after RKE2":          {[]change{kubeadm, with("rke2")}, kubeadmFound},
		"kubeadm beside k3s":          {[]change{kubeadm, k3s, runs(7, "/", "k3s server"), runs(8, "/", "kubelet", "--config="+kubeletConfig)}, kubeadmFound},
		"k3s after kubeadm":           {[]change{k3s, kubeadm, enable("kubelet.service"), runs(7, "/", "k3s server")}, k3sFound},
		"k3s after RKE2":              {[]change{k3s, with("rke2"), enable("k3s.service")}, k3sFound},
		"k3s beside Debian's package": {[]change{k3s, debian, enable("k3s.service"), runs(7, "/", "etcd", "--data-dir=/var/lib/etcd/default")}, k3sFound},
		"kubespray after k3s":         {[]change{spray, k3s, without(k3sUnit)}, sprayFound},
		"the newer data": {
			[]change{spray, k3s, holding("var/lib/etcd/member/wal/0.wal", ""), aged(k3sHome+"/server/db/etcd/member/wal", k3sHome+"/server/db/etcd/member/wal/0.wal")}, sprayFound,
		},
		"an API server beside Debian's package": {[]change{with("external"), debian, enable("etcd.service")}, remoteFound},
		"an API server after its member":        {[]change{with("external"), spray, edited("etc/etcd.env", "etc/etcd.env", "URLS=https://10.9.0.1", "URLS=https://10.9.0.7")}, remoteFound},
	} {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(test.want, onDisk(t, test.changes...)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestNodesWithoutEtcd(t *testing.T) {
	k3s, noEtcd := with("k3s"), without(k3sHome+"/server/db/etcd/member")
	noConfig, sqlite := without(k3sHome+"/server/db/etcd/config"), holding(k3sHome+"/server/db/state.db", "")
	for name, test := range map[string]struct {
		changes []change
		want    []string
	}{
		"SQLite":                     {[]change{k3s, noEtcd, noConfig, sqlite}, []string{"in SQLite, not in etcd", `"cluster-init: true" to /etc/rancher/k3s/config.yaml`, "systemctl restart k3s"}},
		"SQLite, and etcdctl":        {[]change{k3s, noEtcd, noConfig, sqlite, runs(7, "/", "k3s server"), with("debian"), enable("etcd.service")}, []string{"in SQLite"}},
		"PostgreSQL":                 {[]change{k3s, noEtcd, noConfig, holding(k3sUnit+".env", "K3S_DATASTORE_ENDPOINT=postgres://u:secret@db/k3s")}, []string{"(postgres), not in etcd", "pg_dump"}},
		"a flag that is hidden":      {[]change{k3s, noEtcd, noConfig, runs(7, "/", "k3s server")}, []string{"or it uses --datastore-endpoint"}},
		"an external etcd":           {[]change{k3s, noEtcd, holding(k3sYAML, "datastore-endpoint: https://e:2379\ndatastore-cafile: /ca")}, []string{"uses an external etcd", "--endpoints https://e:2379 --cacert "}},
		"an agent":                   {[]change{holding(k3sHome+"/agent/x", "")}, []string{"an agent node of k3s", "log in to a server node"}},
		"a server that was reset":    {[]change{k3s, holding("etc/systemd/system/k3s-agent.service", "[Service]\nExecStart=/bin/k3s agent"), enable("k3s-agent.service")}, []string{"an agent node of k3s"}},
		"k0s with kine":              {[]change{with("k0s"), edited("etc/k0s/k0s.yaml", "etc/k0s/k0s.yaml", "type: etcd", "type: kine")}, []string{"an SQL database", "k0s backup"}},
		"Talos":                      {[]change{with("moved"), holding("etc/os-release", "ID=talos")}, []string{"talosctl -n NODE etcd status", "/system/secrets/etcd/admin.key"}},
		"a package that was removed": {[]change{with("debian"), without("lib")}, []string{"not a control plane node"}},
		"kubeadm's member is ending": {
			[]change{with("kubeadm"), moved("etc/kubernetes/manifests", "etc/kubernetes/manifests.held"),
				runs(7, "/", "etcd", "--listen-client-urls=https://127.0.0.1:2379", "--trusted-ca-file="+kubeadmAuthority)}, []string{"manifest was moved away"},
		},
		"kubeadm's member was removed": {
			[]change{with("kubeadm"), without("etc/kubernetes/manifests/etcd.yaml"), holding("etc/kubernetes/pki/etcd/peer.crt", ""),
				edited(apiManifest, apiManifest, "127.0.0.1:2379", "127.0.0.1:2379,https://192.0.2.1:2379")}, []string{"manifest was moved away"},
		},
		"no environment file": {[]change{with("kubespray"), without("etc/etcd.env")}, []string{"its settings can't be read: /etc/etcd.env"}},
		"kubeadm's member is stopped": {
			[]change{with("kubeadm"), moved("etc/kubernetes/manifests", "etc/kubernetes/manifests.held"), with("kubespray"), enable("etcd.service"), with("k3s")}, []string{"manifest was moved away"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := onDisk(t, test.changes...)
			if wantParts(t, name, got, test.want); strings.Contains(got, "secret@") {
				t.Errorf("a password is shown: %s", got)
			}
		})
	}
}

// k3s writes no advertised peer URL after a member's first start.
func TestSettingsOfK3s(t *testing.T) {
	_, c := readOne(t, copyNode(t, "k3s"))
	pod := c.Pods[0]
	got := fmt.Sprint(pod.PeerURLs, pod.ClientURLs, pod.MetricsPort, " ", pod.Settings["quota-backend-bytes"].Value, " ", filepath.Base(c.Kubeconfig), " ", c.Owner.Managed)
	if want := "[https://10.0.0.11:2380] [https://10.0.0.11:2379] 2381 4294967296 k3s.yaml true"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFlagsOfK3s(t *testing.T) {
	root := copyNode(t, "k3s")
	holding(k3sYAML, "etcd-arg: [a=1]\ntls-san: [a]\nnode-name: file\nhttps-listen-port: 443")(t, root)
	holding(k3sYAML+".d/a.yaml", "etcd-arg+: b=2\ntls-san: []")(t, root)
	holding(k3sUnit+".env", "K3S_TOKEN=t\nK3S_NODE_NAME=never")(t, root)
	want := map[string][]string{"etcd-arg": {"a=1", "b=2"}, "node-name": {"file", "node1"}, "https-listen-port": {"443"}, "token": {"t"}}
	if _, c := readOne(t, root); !cmp.Equal(want, c.Flags) {
		t.Errorf("got %q", c.Flags)
	}
}

func TestCertificateWithoutLoopback(t *testing.T) {
	root := copyNode(t, "kubespray")
	pair := certs.NewAuthority("ca").Issue(certs.Leaf{CommonName: "etcd1", Names: []string{"10.9.0.1"}})
	writeFile(t, filepath.Join(root, "etc/ssl/etcd/ssl/member-node0.pem"), string(pair.CertPEM))
	if _, c := readOne(t, root); c.ServerName != "10.9.0.1" {
		t.Errorf("%s must have the name %q", c.URL, c.ServerName)
	}
}
