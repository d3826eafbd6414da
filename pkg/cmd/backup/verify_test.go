package backup

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild/fittingtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// rebuildLab is a folder with an archive, a snapshot and keys of one cluster.
type rebuildLab struct {
	t   *testing.T
	dir string
}

// run runs a command line in which @ is the folder, and checks its exit code and what it prints.
func (l rebuildLab) run(line string, exit int, says ...string) {
	l.t.Helper()
	s, out, errOut := clitest.NewSession(nil)
	args := append(strings.Fields(line), "--kubeconfig", os.DevNull)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "@", l.dir)
	}
	root := cli.NewRoot(s, NewBackupCommand(s), NewVerifyCommand(s), NewBackupsCommand(s), NewPruneCommand(s), NewCopyCommand(s))
	code := s.Execute(l.t.Context(), root, args)
	printed := errOut.String() + out.String()
	l.t.Logf("$ %s\n%s", line, printed)
	if code != exit {
		l.t.Errorf("%s: exit code %d, want %d", line, code, exit)
	}
	for _, text := range says {
		if !strings.Contains(printed, text) {
			l.t.Errorf("%s: it doesn't say %q", line, text)
		}
	}
}

func (l rebuildLab) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l rebuildLab) key(name string) *age.X25519Recipient {
	identity, err := age.GenerateX25519Identity()
	l.must(err)
	l.must(os.WriteFile(filepath.Join(l.dir, name), []byte(identity.String()), 0o600))
	return identity.Recipient()
}

func (l rebuildLab) tar(name string, c *fittingtest.Cluster) {
	var tar bytes.Buffer
	l.must(c.Set("", time.Time{}).WriteTar(&tar))
	l.must(os.WriteFile(filepath.Join(l.dir, name), tar.Bytes(), 0o600))
}

// store adds a node's files to the archive, and returns the path of their object.
func (l rebuildLab) store(node string, c *fittingtest.Cluster, key age.Recipient) string {
	bucket, err := store.OpenBucket(l.t.Context(), filepath.Join(l.dir, "archive"), false)
	l.must(err)
	a, err := store.NewArchive(bucket, store.ArchiveID{Name: "c", Etcd: "main"}, store.Keys{})
	l.must(err)
	stored, _, err := (&nodefiles.Writer{Archive: a, Recipients: []age.Recipient{key}}).Put(l.t.Context(), c.Set(node, time.Now()))
	l.must(errors.Join(err, bucket.Close()))
	return filepath.Join(l.dir, "archive", "c", "main", stored.String())
}

func TestVerifySaysWhetherARebuildIsPossible(t *testing.T) {
	l, own, server := rebuildLab{t, t.TempDir()}, fittingtest.New(t), etcdtest.StartServer(t)
	for key, value := range own.Data {
		server.Put(t, key, value)
	}
	key, filesKey := l.key("key"), l.key("files-key")
	from := " --endpoints http://" + server.Etcd.Clients[0].Addr().String()
	l.run("backup --archive @/archive --archive-name c --recipient "+key.String()+from, 0)
	l.run("backup -f @/snapshot.db"+from, 0)
	l.tar("own.tar", own)
	l.tar("foreign.tar", fittingtest.New(t))
	const plain, deep = "verify --archive @/archive --identity @/key", "verify @/archive --identity @/key --deep --scratch-dir @"

	l.run(plain, 0, "etcd only: this backup can't rebuild", "if there are any")
	l.run(deep, 0, "etcd only", "1 object would be lost")
	l.run(deep+" --node-files @/own.tar", 0, "ok: a rebuild is possible")
	l.run("verify @/snapshot.db", 0, "is a complete snapshot", "etcd only", "1 object would be lost", plainTar)
	l.run("verify @/snapshot.db --deep --node-files @/own.tar -o json", 0, `"state": "possible"`)
	l.run("verify @/snapshot.db --node-files @/foreign.tar", cli.ExitFindings, "no rebuild", "is not the backup's CA")
	l.run("verify @/snapshot.db --node-files @/key", cli.ExitError, "read --node-files", plainTar)

	external := &fittingtest.Cluster{Files: map[string]string{}}
	for name, text := range own.Files {
		if name != "pki/ca.key" {
			external.Files[name] = text
		}
	}
	path := l.store("external", external, key)
	l.run(deep, 0, "etcd only", "external CA")
	l.must(os.Remove(path))

	l.store("node0", fittingtest.New(t), key)
	l.run(plain+" -o wide", 0, "not checked: whether a rebuild is possible", "1 decrypted and read")
	l.run(deep, cli.ExitFindings, "no rebuild", "node0 at")

	path = l.store("node1", own, filesKey)
	l.run(deep, 0, "not checked", "your keys don't open the node files", "add a second --identity")
	l.run(deep+" --identity @/files-key -o wide", 0, "ok: a rebuild is possible", "node1 at")
	l.run(deep+" --identity @/files-key -o jsonpath={.items[0].rebuild.state},{.items[0].rebuild.fit.chosen.node}", 0, "possible,node1")

	lost := filepath.Join(path, "../../../20200101T000000Z-00000bad")
	l.must(os.Mkdir(lost, 0o700))
	l.must(os.WriteFile(filepath.Join(lost, "base-0000000000000001-20200101T000000.000Z-00000bad.info"), []byte("junk"), 0o600))
	l.run(deep+" --identity @/files-key", cli.ExitDamaged, "warning: a rebuild is possible", "the archive is damaged")
	l.must(os.RemoveAll(lost))

	whole, err := os.ReadFile(path)
	l.must(err)
	whole[len(whole)/2] ^= 1
	l.must(os.WriteFile(path, whole, 0o600))
	l.run(plain+" --identity @/files-key", cli.ExitDamaged, "damaged: 1 set of node files")
	l.store("node2", own, key)
	l.run(deep+" --identity @/files-key", cli.ExitDamaged, "damaged: some node files, but a rebuild is possible")
}

func TestVerifySaysWhatToKeepOfAnExternalEtcd(t *testing.T) {
	l, own, server := rebuildLab{t, t.TempDir()}, fittingtest.New(t), etcdtest.StartServer(t)
	own.SetConfigMap(t, "kube-system/kubeadm-config", "ClusterConfiguration", "etcd: {external: {certFile: /etc/ssl/etcd/ssl/node-a.pem}}")
	for key, value := range own.Data {
		server.Put(t, key, value)
	}
	l.run("backup --archive @/archive --archive-name c --no-encryption --endpoints http://"+server.Etcd.Clients[0].Addr().String(), 0)
	l.run("verify @/archive --deep --scratch-dir @", 0, "keep your inventory")
}
