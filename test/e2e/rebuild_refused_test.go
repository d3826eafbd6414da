//go:build e2e

package e2e

import (
	"archive/tar"
	"bytes"
	"maps"
	"path/filepath"
	"testing"
	"time"

	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
)

// wantRefusal checks that a rebuild is refused, and that no file of the machine's control plane has changed.
func (o *operator) wantRefusal(n *cluster.Node, flags, reason string) result {
	o.t.Helper()
	running := n.Running(cluster.Kubelet)
	folders := "/etc/kubernetes"
	if !running { // otherwise they change by themselves
		folders += " /var/lib/etcd /var/lib/kubelet"
	}
	files := func() string {
		list, err := n.Run(o.t.Context(), "find "+folders+` -printf '%p %m %s %C@\n' | sort`)
		must(o.t, err)
		return list
	}
	before := files()
	got := o.rebuild(flags, 7)
	wantWords(o.t, got.stderr, "nothing was changed", reason)
	if after := files(); after != before || n.Running(cluster.Kubelet) != running {
		o.t.Fatalf("%s has changed. Its kubelet ran: %t, and it had\n%s\nNow it has\n%s", n.Name, running, before, after)
	}
	return got
}

// refusesWhatIsInTheWay spoils a machine that could be rebuilt, in one way after the other.
func (o *operator) refusesWhatIsInTheWay(n *cluster.Node, flags string) {
	o.t.Helper()
	const kubeadm = "/usr/local/sbin/kubeadm"
	for _, spoil := range []struct{ script, undo, reason string }{
		{"mkdir -p /var/lib/etcd/member/snap && echo data >/var/lib/etcd/member/snap/db", "rm -r /var/lib/etcd/member", "it has etcd's data"},
		{"echo another >/etc/kubernetes/pki/ca.key", "rm /etc/kubernetes/pki/ca.key", "/etc/kubernetes/pki/ca.key differs"},
		{"ln -s /var/lib/kubelet /etc/kubernetes/pki/etcd", "rm /etc/kubernetes/pki/etcd", "/etc/kubernetes/pki/etcd is a link"},
		{
			"mv " + kubeadm + "{,.real} && printf '#!/bin/sh\\necho v1.30.0\\n' >" + kubeadm + " && chmod +x " + kubeadm,
			"mv " + kubeadm + "{.real,}", "v1.30.0",
		},
	} {
		shell(o.t, n, spoil.script)
		o.wantRefusal(n, flags, spoil.reason)
		shell(o.t, n, spoil.undo)
	}
}

// refusesBadFiles passes files that fit the backup as a tar, each time with one fault.
func (o *operator) refusesBadFiles(n *cluster.Node, flags string, set *nodefiles.Set) {
	t := o.t
	t.Helper()
	const certificate, key = "etc/kubernetes/pki/ca.crt", "etc/kubernetes/pki/ca.key"
	good := map[string][]byte{}
	for _, f := range set.Files {
		good[f.Path[1:]] = f.Data
	}
	for _, fault := range []struct {
		path   string
		data   []byte // nil leaves the file out
		reason string
	}{
		{"etc/kubernetes/../../var/lib/kubelet/stray", []byte("text"), "leaves its folder"},
		{"etc/kubernetes/large", make([]byte, nodefiles.Limit), "larger than 4 MiB"},
		{key, nil, "as with an external CA"},
		{certificate, expiredCopy(t, good[certificate], good[key]), "ca.crt expired on"},
	} {
		files := maps.Clone(good)
		if files[fault.path] = fault.data; fault.data == nil {
			delete(files, fault.path)
		}
		o.wantRefusal(n, flags+" --node-files "+tarOf(t, files), fault.reason)
	}
}

// expiredCopy returns a CA's certificate with the same key, which was valid until yesterday.
func expiredCopy(t *testing.T, certificate, key []byte) []byte {
	t.Helper()
	pair, err := certs.Parse(certificate, key)
	must(t, err)
	ca := pair.Cert
	ca.NotBefore, ca.NotAfter = time.Now().AddDate(-10, 0, 0), time.Now().AddDate(0, 0, -1)
	return certs.SelfSign(ca, pair.Key).CertPEM
}

func tarOf(t *testing.T, files map[string][]byte) (path string) {
	t.Helper()
	var packed bytes.Buffer
	w := tar.NewWriter(&packed)
	for name, data := range files {
		must(t, w.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(data))}))
		_, err := w.Write(data)
		must(t, err)
	}
	must(t, w.Close())
	path = filepath.Join(t.TempDir(), "files.tar")
	writeFile(t, path, packed.String())
	return path
}
