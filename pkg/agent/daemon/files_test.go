package daemon_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent/daemon"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// disk is the root folder of a control plane node.
type disk struct {
	s          *site
	node, root string
}

const encrypting = `{apiVersion: v1, kind: Pod, spec: {volumes: [{name: enc, hostPath: {path: /etc/enc}}], containers: [{name: kube-apiserver,
  command: [kube-apiserver, --encryption-provider-config=/etc/enc/keys.yaml], volumeMounts: [{name: enc, mountPath: /etc/enc}]}]}}`

func (s *site) newDisk(node string) disk {
	d := disk{s, node, s.t.TempDir()}
	for _, name := range []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		d.manifest(name)
	}
	d.write("/etc/kubernetes/pki/ca.crt", "certificate")
	d.write("/etc/kubernetes/pki/ca.key", "-----BEGIN PRIVATE KEY-----")
	return d
}

func (d disk) manifest(name string) {
	d.write(nodefiles.Manifests+"/"+name+".yaml", fmt.Sprintf("{apiVersion: v1, kind: Pod, spec: {containers: [{name: %s}]}}", name))
}

// write replaces a file in one step.
func (d disk) write(name, text string) {
	d.s.t.Helper()
	file, fresh := filepath.Join(d.root, name), filepath.Join(d.root, "fresh")
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(fresh, []byte(text), 0o600), os.Rename(fresh, file)); err != nil {
		d.s.t.Fatal(err)
	}
}

func (d disk) remove(name string) {
	d.s.t.Helper()
	if err := os.Remove(filepath.Join(d.root, name)); err != nil {
		d.s.t.Fatal(err)
	}
}

// start starts an agent that stores the disk's files.
func (d disk) start(recipients []age.Recipient, change func(*daemon.Options)) *running {
	return d.s.start(0, func(o *daemon.Options) {
		if o.Node = d.node; change != nil {
			change(o)
		}
		o.Files = &agent.FileKeeper{
			Node: d.node, Root: d.root, Every: 100 * time.Millisecond, Patience: time.Hour, Log: func(text string, _ bool) { d.s.t.Log(d.node, text) },
			Writer: nodefiles.Writer{Archive: o.Backup.Archive, Recipients: recipients},
		}
	})
}

func (s *site) nodeFiles() []nodefiles.Stored {
	s.t.Helper()
	all, err := nodefiles.List(s.t.Context(), s.archive(store.Keys{}))
	if err != nil {
		s.t.Fatal(err)
	}
	return all
}

// wantVersions waits until an agent's files are stored, and the archive has so many versions.
func (s *site) wantVersions(r *running, n int) {
	s.t.Helper()
	s.until("the files are stored", func() bool { return len(s.nodeFiles()) >= n && r.Report().NodeFiles.Whole() })
	if all := s.nodeFiles(); len(all) != n {
		s.t.Fatalf("the archive has %v, want %d versions", all, n)
	}
}

func TestEachAgentStoresItsNode(t *testing.T) {
	s := newSite(t, 1)
	a, b := s.newDisk("a"), s.newDisk("b")
	s.wantVersions(a.start(s.keys.Recipients, patient), 1)
	standby := b.start(s.keys.Recipients, patient)
	s.wantVersions(standby, 2)
	b.write("/etc/kubernetes/audit.yaml", "new")
	s.wantVersions(standby, 3)

	standby.stop()
	standby = b.start(s.keys.Recipients, patient)
	s.wantVersions(standby, 3)
	if r := standby.Report().NodeFiles; r.Age == nil || r.Files != 7 {
		t.Errorf("after a restart it reports %+v", r)
	}

	standby.stop()
	other, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	standby = b.start([]age.Recipient{other.Recipient()}, patient)
	s.wantVersions(standby, 4)
	reader := s.archive(store.Keys{Identities: []age.Identity{other}})
	if err := agent.ReadBackFiles(t.Context(), reader, []string{"b"}, true); err != nil {
		t.Error(err)
	}
	if err := agent.ReadBackFiles(t.Context(), reader, []string{"a"}, true); !errors.Is(err, store.ErrSealed) {
		t.Errorf("with another key: %v", err)
	}

	if err := os.Rename(filepath.Join(s.dir, "test/main/nodes"), filepath.Join(t.TempDir(), "gone")); err != nil {
		t.Fatal(err)
	}
	s.wantVersions(standby, 2)
}

// A listing doesn't show that an object is damaged, or in cold storage.
func TestUnreadableFilesAreStoredAgain(t *testing.T) {
	s := newSite(t, 1)
	r := s.newDisk("a").start(s.keys.Recipients, nil)
	s.wantVersions(r, 1)
	stored := s.nodeFiles()[0]
	disk{s, "a", s.dir}.write("test/main/"+stored.String(), strings.Repeat("\x00", int(stored.Size)))
	s.wantVersions(r, 2)
}

func TestIncompleteFilesDoNotBecomeTheNewest(t *testing.T) {
	s := newSite(t, 1)
	d := s.newDisk("a")
	r := d.start(s.keys.Recipients, nil)
	s.wantVersions(r, 1)
	says := func(problem string) *agent.FilesReport {
		t.Helper()
		s.until("it says "+problem, func() bool {
			files := r.Report().NodeFiles
			return strings.Contains(files.Problem+files.Waiting, problem)
		})
		s.writerOf(s.put())
		if all := s.nodeFiles(); len(all) != 1 || !r.Report().Ready {
			t.Fatalf("the archive has %v, and the agent says %+v", all, r.Report())
		}
		return r.Report().NodeFiles
	}
	d.remove(nodefiles.Manifests + "/kube-apiserver.yaml")
	if fault := says("no readable manifest of kube-apiserver").Problem; fault != "" {
		t.Errorf("a recovery would degrade the backup: %s", fault)
	}
	// A look may see a part of two changes in a row. In this order, no such part is a new and complete set.
	d.remove("/etc/kubernetes/pki/ca.key")
	d.manifest("kube-apiserver")
	says("a CA's private key is gone")
	d.write(nodefiles.Manifests+"/kube-apiserver.yaml", encrypting)
	if m := says("/etc/enc/keys.yaml is in a folder").Unmounted; m == nil || m.Path != "/etc/enc" {
		t.Errorf("it asks for the mount %+v", m)
	}
	d.write("/etc/enc/keys.yaml", "keys")
	d.write("/etc/kubernetes/pki/ca.key", "-----BEGIN PRIVATE KEY-----")
	s.wantVersions(r, 2)
}

// Without a backup of this etcd, the archive may be another cluster's, or the empty folder of a share.
func TestFilesFollowTheBackupOfTheirEtcd(t *testing.T) {
	s := newSite(t, 1)
	r := s.newDisk("a").start(s.keys.Recipients, func(o *daemon.Options) { o.Backup.ScratchDir = filepath.Join(os.DevNull, "no") })
	s.until("it waits", func() bool { return strings.Contains(r.Report().NodeFiles.Waiting, "no full backup") })
	r.stop()
	if all := s.nodeFiles(); len(all) > 0 {
		t.Errorf("the archive has %v", all)
	}
}

// A drill's nodes may have the names of the real ones.
func TestRestoredCopyStoresNoFiles(t *testing.T) {
	s := newSite(t, 1)
	sameCluster := func(o *daemon.Options) { o.Backup.KubeSystemUID, o.Backup.Flush = "uid", time.Second }
	s.wantVersions(s.newDisk("a").start(s.keys.Recipients, sameCluster), 1)

	drill := &site{t: t, cluster: etcdtest.Start(t, 1, etcdtest.Options{}), dir: s.dir, keys: s.keys}
	drill.raw = drill.cluster.Open(0).Raw()
	drill.put()
	drill.start(0, sameCluster)
	drill.writerOf(drill.put())
	s.writerOf(s.put()) // the original goes on
	d := drill.newDisk("a")
	d.write("/etc/kubernetes/drill.yaml", "other")
	r := d.start(s.keys.Recipients, sameCluster)
	drill.until("it knows that it is a copy", func() bool { return strings.Contains(r.Report().NodeFiles.Waiting, "restored copy") })
	if all := s.nodeFiles(); len(all) != 1 {
		t.Errorf("the archive has %v", all)
	}
}
