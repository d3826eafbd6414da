//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/lab"
)

// edit returns the new content of a file, or nil to delete it.
type edit func(old []byte) []byte

func nothing([]byte) []byte { return nil }

func text(content string) edit { return func([]byte) []byte { return []byte(content) } }

func replace(from, to string) edit {
	return func(old []byte) []byte { return bytes.ReplaceAll(old, []byte(from), []byte(to)) }
}

func overwrite(offset, length int) edit {
	return func(old []byte) []byte {
		copy(old[offset:], bytes.Repeat([]byte{0x55}, length))
		return old
	}
}

// contentOf returns nil for a file that is missing.
func contentOf(file string) []byte {
	content, _ := os.ReadFile(file)
	return content
}

func setContent(file string, content []byte) error {
	if content == nil {
		return os.RemoveAll(file)
	}
	return os.WriteFile(file, content, 0o644) //nolint:gosec // a certificate that is put back must be readable if etcd is not root
}

// changeFiles returns the damage that change does to some files. It lasts while the first one stays so.
func (n *node) changeFiles(change func() error, paths ...string) (damage, error) {
	before := map[string][]byte{}
	for _, path := range paths {
		before[path] = contentOf(n.Path(path))
	}
	err := change()
	after := contentOf(n.Path(paths[0]))
	return damage{
		lasts: func() bool { return bytes.Equal(contentOf(n.Path(paths[0])), after) },
		undo: func(context.Context) (err error) {
			old := n.etcdPID()
			for path, content := range before {
				err = errors.Join(err, setContent(n.Path(path), content))
			}
			if paths[0] == lab.Manifest(lab.Etcd) && old != 0 { // the old process would count as well
				within(settleLimit, func() bool { return n.etcdPID() != old })
			}
			return err
		},
	}, err
}

func rewrite(path string, change edit) strike {
	return func(_ *world, _ context.Context, n *node) (damage, error) {
		return n.changeFiles(func() error { return setContent(n.Path(path), change(contentOf(n.Path(path)))) }, path)
	}
}

func copyFile(from, to string) strike {
	return func(w *world, ctx context.Context, n *node) (damage, error) {
		return rewrite(to, text(string(contentOf(n.Path(from)))))(w, ctx, n)
	}
}

// copyManifest leaves a backup with other settings in the kubelet's folder.
func (w *world) copyManifest(ctx context.Context, n *node) (damage, error) {
	older := replace("--snapshot-count=10000", "--snapshot-count=5000")(contentOf(n.manifest()))
	return rewrite(lab.Manifest(lab.Etcd)+".bak", text(string(older)))(w, ctx, n)
}

func reissue(path string, flaw lab.Flaw) strike {
	return func(_ *world, _ context.Context, n *node) (damage, error) {
		return n.changeFiles(func() error { return n.lab.Reissue(path, flaw) }, path+".crt", path+".key")
	}
}

// ownAuthority is a node on which kubeadm has made a second CA, and certificates of it.
func (*world) ownAuthority(_ context.Context, n *node) (damage, error) {
	return n.changeFiles(n.lab.NewAuthority, etcdPKI+"ca.crt", etcdPKI+"ca.key")
}

// addresses fills in the node's address for SELF, and that of a node which is not hit for OTHER.
func (w *world) addresses(n *node, text string) string {
	return strings.NewReplacer("SELF", n.address(), "OTHER", w.writer().address()).Replace(text)
}

func setFlag(pod, name, value string) strike {
	return func(w *world, _ context.Context, n *node) (damage, error) {
		set := func(p *corev1.Pod) { lab.SetFlags(p, "--"+name+"="+w.addresses(n, value)) }
		return n.changeFiles(func() error { return lab.Edit(n.Path(lab.Manifest(pod)), set) }, lab.Manifest(pod))
	}
}

// setProxy gives etcd a proxy that refuses every connection.
func (*world) setProxy(_ context.Context, n *node) (damage, error) {
	set := func(p *corev1.Pod) {
		p.Spec.Containers[0].Env = append(p.Spec.Containers[0].Env, corev1.EnvVar{Name: "HTTPS_PROXY", Value: "http://127.0.0.1:3128"})
	}
	return n.changeFiles(func() error { return lab.Edit(n.manifest(), set) }, lab.Manifest(lab.Etcd))
}

// filter takes a rule of nftables for the packets that arrive, and one for those that leave.
func filter(arriving, leaving string) strike {
	return func(w *world, _ context.Context, n *node) (damage, error) {
		return damage{undo: func(context.Context) error { return n.Filter("", "") }}, n.Filter(w.addresses(n, arriving), w.addresses(n, leaving))
	}
}

func (w *world) stopEtcd(ctx context.Context, n *node) (damage, error) {
	return damage{}, w.stop(ctx, []*node{n})
}

func (w *world) freezeEtcd(ctx context.Context, n *node) (damage, error) {
	return damage{}, w.freeze(ctx, []*node{n})
}

func (*world) freezeAPIServer(ctx context.Context, n *node) (damage, error) {
	pid := n.pidOf(lab.APIServer)
	if pid == 0 { // another failure keeps it from running
		return damage{lasts: func() bool { return false }, undo: func(context.Context) error { return nil }}, nil
	}
	return damage{
		lasts: func() bool {
			return bytes.Contains(contentOf(fmt.Sprintf("/proc/%d/root/proc/%d/status", n.PID(), pid)), []byte("(stopped)"))
		},
		undo: func(ctx context.Context) error { return n.run(ctx, fmt.Sprint("kill -CONT ", pid)) },
	}, n.run(ctx, fmt.Sprint("kill -STOP ", pid))
}

// background runs a program on the node until the damage is undone.
func (n *node) background(ctx context.Context, line string) (damage, error) {
	out, err := n.Shell(ctx, "setsid "+line+" >/dev/null 2>&1 & echo $!").Output()
	pid := strings.TrimSpace(string(out))
	return damage{
		lasts: func() bool { return len(contentOf(fmt.Sprintf("/proc/%d/root/proc/%s/cmdline", n.PID(), pid))) > 0 },
		undo:  func(ctx context.Context) error { return n.run(ctx, "kill -KILL "+pid) },
	}, err
}

// secondEtcd is the etcd of a package, which has taken a port while the member was stopped.
func secondEtcd(address string) strike {
	return func(_ *world, ctx context.Context, n *node) (damage, error) {
		return n.whileStopped(ctx, fmt.Sprintf("%s --data-dir=/tmp/default --listen-peer-urls=http://127.0.0.1:7001 "+
			"--listen-client-urls=http://%s --advertise-client-urls=http://%[2]s", lab.Image(n.version), address), "test -d /tmp/default/member")
	}
}

// delaySync lets each fdatasync of etcd wait.
func delaySync(delay string) strike {
	return func(_ *world, ctx context.Context, n *node) (damage, error) {
		if _, err := exec.LookPath("strace"); err != nil {
			return damage{}, fmt.Errorf("%w; install the package strace", err)
		}
		return n.background(ctx, fmt.Sprintf("strace -f -p %d -e trace=fdatasync -e inject=fdatasync:delay_enter=%s", n.etcdPID(), delay))
	}
}

func (*world) mountReadOnly(_ context.Context, n *node) (damage, error) {
	dir := n.lab.DataDir()
	undo := func(ctx context.Context) error {
		return offline(ctx, []*node{n}, func(*node) error { return syscall.Unmount(dir, 0) })
	}
	return damage{undo: undo}, errors.Join(
		syscall.Mount(dir, dir, "", syscall.MS_BIND, ""), syscall.Mount("", dir, "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY, ""),
	)
}

// disown lets etcd run as a user of its own, who owns all its files but one.
func disown(path string) strike {
	const user = 1500
	return func(_ *world, ctx context.Context, n *node) (damage, error) {
		asUser := func(p *corev1.Pod) { p.Spec.SecurityContext = &corev1.PodSecurityContext{RunAsUser: new(int64(user))} }
		own := func(ctx context.Context) error { // also what another repair has made since
			return exec.CommandContext(ctx, "chown", "-R", fmt.Sprint(user), n.lab.DataDir(), n.Path(etcdPKI)).Run()
		}
		return damage{undo: own}, errors.Join(own(ctx), os.Chown(n.Path(path), 0, 0), lab.Edit(n.manifest(), asUser))
	}
}

// spoil changes the files in the data directory that match a pattern.
func spoil(pattern string, change edit) strike {
	return func(_ *world, _ context.Context, n *node) (_ damage, err error) {
		files, _ := filepath.Glob(n.Path(n.layout.DataDir()) + pattern) // the pattern is valid
		for _, file := range files {
			err = errors.Join(err, setContent(file, change(contentOf(file))))
		}
		return damage{}, err
	}
}

// takePart lets a node that is off confirm some writes.
func (w *world) takePart(ctx context.Context, n *node) error {
	return inOrder(ctx, n.SwitchOn, w.awaitWell, func(ctx context.Context) error { return w.lead(ctx, w.writer()) }, w.work, w.awaitWell, n.SwitchOff)
}

// loseDatabase lets the member take a snapshot first. Before that, its log alone has everything.
func (w *world) loseDatabase(ctx context.Context, n *node) (damage, error) {
	if err := errors.Join(n.setFlags("--snapshot-count=5"), w.takePart(ctx, n), n.setFlags("--snapshot-count=10000")); err != nil {
		return damage{}, err
	}
	return spoil("/member/snap/db", nothing)(w, ctx, n)
}

func copyData(ctx context.Context, from, to string) error {
	return errors.Join(os.RemoveAll(to), exec.CommandContext(ctx, "cp", "-a", from, to).Run())
}

// rollBack is a virtual machine that was taken back to a snapshot of its disk.
func (w *world) rollBack(ctx context.Context, n *node) (damage, error) {
	const earlier = lab.Laptop + "/earlier"
	return damage{}, errors.Join(copyData(ctx, n.lab.DataDir(), earlier), w.takePart(ctx, n), copyData(ctx, earlier, n.lab.DataDir()))
}

// cloneData gives a node the data directory of another member.
func (w *world) cloneData(ctx context.Context, n *node) (damage, error) {
	time.Sleep(time.Second) // the last writes reach its database
	from := w.writer()
	return damage{}, errors.Join(from.signalEtcd(ctx, "STOP"), copyData(ctx, from.lab.DataDir(), n.lab.DataDir()), from.signalEtcd(ctx, "CONT"))
}

// cutPower switches a node off without the packets that would close its connections.
func (*world) cutPower(ctx context.Context, n *node) (damage, error) {
	return damage{}, errors.Join(n.Filter("drop", "drop"), n.SwitchOff(ctx), n.Filter("", ""))
}
