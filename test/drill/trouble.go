//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/lab"
)

// trouble is why the operator is called.
type trouble struct {
	name  string
	needs needs
	hits  func(members int) int // how many nodes
	cause func(w *world, ctx context.Context, hit []*node) error

	fills    bool // it needs a small quota
	harmless bool // the cluster may be well all the same
}

func one(int) int           { return 1 }
func fewer(members int) int { return members / 2 }
func most(members int) int  { return members/2 + 1 }
func all(members int) int   { return members }

// troubles is the table that seeds choose from. An entry that is listed twice is twice as likely.
func troubles() []trouble {
	none := trouble{name: "none", needs: anywhere, hits: one, cause: func(*world, context.Context, []*node) error { return nil }, harmless: true}
	return []trouble{
		none, none,
		{name: "full-history", needs: anywhere, hits: all, cause: (*world).fillWithHistory, fills: true},
		{name: "full-data", needs: 0, hits: all, cause: (*world).fillWithData, fills: true},
		{name: "full-junk", needs: anywhere, hits: all, cause: (*world).fillWithJunk, fills: true},
		{name: "full-free-pages", needs: anywhere, hits: all, cause: (*world).fillWithFreePages, fills: true},
		{name: "alarm-only", needs: anywhere, hits: all, cause: (*world).leaveAlarm, fills: true},
		{name: "off-few", needs: several | anywhere, hits: fewer, cause: (*world).switchOff},
		{name: "off-most", needs: several, hits: most, cause: (*world).switchOff},
		{name: "stopped-most", hits: most, cause: (*world).stop},
		{name: "gone-one", needs: several, hits: one, cause: (*world).destroy},
		{name: "gone-most", needs: several, hits: most, cause: (*world).destroy},
		{name: "gone-newest", needs: several, hits: most, cause: (*world).destroyNewest},
		{name: "wiped-few", needs: several, hits: fewer, cause: (*world).wipe, harmless: true}, // a new leader may send it all data
		{name: "wiped-most", needs: several, hits: most, cause: (*world).wipe, harmless: true},
		{name: "wiped-all", needs: files, hits: all, cause: (*world).wipe},
		{name: "database-ahead", needs: notK3s, hits: all, cause: (*world).advanceDatabases},
		{name: "frozen-few", needs: several, hits: fewer, cause: (*world).freeze},
		{name: "frozen-most", hits: most, cause: (*world).freeze},
		{name: "disk-full", hits: one, cause: (*world).fillDisk},
		{name: "disk-tight", needs: files, hits: all, cause: (*world).leaveNoRoomForDefrag, fills: true},
		{name: "address-changed", hits: one, cause: (*world).changeAddress},
		{name: "address-half-changed", needs: files, hits: one, cause: (*world).changeAddressAndFiles},
		{name: "expired-one", needs: several, hits: one, cause: expire(false)},
		{name: "expired-all", hits: all, cause: expire(false)},
		{name: "expired-client", needs: files, hits: all, cause: expire(true)},
		{name: "certificates-copied", needs: several | onlyKubeadm, hits: one, cause: (*world).copyCertificates},
		{name: "learner-unstarted", hits: one, cause: (*world).leaveUnstartedLearner},
		{name: "learner-unpromoted", needs: notK3s, hits: one, cause: (*world).leaveRunningLearner},
		{name: "data-dir-changed", needs: filesIfAlone | notK3s, hits: one, cause: (*world).changeDataDir, harmless: true},
		{name: "volume-changed", needs: filesIfAlone | onlyKubeadm, hits: one, cause: (*world).changeVolume, harmless: true},
		{name: "restored-apart", needs: several, hits: all, cause: (*world).restoreApart},
		{name: "gone-all", needs: onlyKubeadm, hits: all, cause: (*world).loseAll},
		{name: "reset-one", needs: several | onlyKubeadm, hits: one, cause: (*world).reset},
		{name: "reset-all", needs: onlyKubeadm, hits: all, cause: (*world).reset},
	}
}

// troubleNamed returns the zero trouble for an unknown name.
func troubleNamed(name string) trouble {
	if g, ok := parseGenerated(name); ok {
		return g.trouble()
	}
	if at := slices.IndexFunc(troubles(), func(t trouble) bool { return t.name == name }); at >= 0 {
		return troubles()[at]
	}
	return trouble{}
}

// fill writes large objects into the namespace ci until etcd is full. After so many, it begins with the first again.
func (w *world) fill(ctx context.Context, objects int) error {
	return w.writer().at(ctx, "fill etcd", func(ctx context.Context, client *clientv3.Client) error {
		for ; ; w.builds++ {
			key, value := w.configMap("ci", fmt.Sprint("build-", w.builds%objects), largeObject)
			if _, err := w.judge.Put(ctx, client, key, value); errors.Is(err, rpctypes.ErrNoSpace) {
				return nil
			} else if err != nil {
				return err
			}
			time.Sleep(20 * time.Millisecond) // etcd knows its size only every 100 ms, and would grow far beyond a small quota
		}
	})
}

func (w *world) fillWithHistory(ctx context.Context, _ []*node) error { return w.fill(ctx, 3) }

// fillWithData fills etcd twice, because the first time leaves enough free pages for a defragmentation to help.
func (w *world) fillWithData(ctx context.Context, _ []*node) error {
	fill := func(ctx context.Context) error { return w.fill(ctx, math.MaxInt) }
	disarm := func(ctx context.Context) error {
		return w.writer().at(ctx, "disarm", func(ctx context.Context, client *clientv3.Client) error {
			_, err := client.AlarmDisarm(ctx, &clientv3.AlarmMember{})
			return err
		})
	}
	return inOrder(ctx, fill, w.defragment, disarm, fill)
}

func (w *world) fillWithJunk(ctx context.Context, hit []*node) error {
	w.unneeded = true
	return w.fillWithData(ctx, hit)
}

func (w *world) fillWithFreePages(ctx context.Context, _ []*node) error {
	if err := w.fill(ctx, 12); err != nil {
		return err
	}
	w.awaitArchive(ctx)
	return w.compact(ctx)
}

func (w *world) leaveAlarm(ctx context.Context, hit []*node) error {
	if err := w.fillWithFreePages(ctx, hit); err != nil {
		return err
	}
	return w.defragment(ctx)
}

func (w *world) switchOff(ctx context.Context, hit []*node) error {
	return each(hit, func(n *node) error { return n.SwitchOff(ctx) })
}

// heldManifest is where people move etcd's manifest to stop it.
const heldManifest = "/etc/kubernetes/etcd.yaml"

func (w *world) stop(ctx context.Context, hit []*node) error {
	return each(hit, func(n *node) error {
		if w.Layout.Unit() != "" {
			return n.systemctl(ctx, "stop")
		}
		return os.Rename(n.manifest(), n.Path(heldManifest))
	})
}

func (w *world) destroy(ctx context.Context, hit []*node) error {
	for _, n := range hit {
		n.gone = true
	}
	return w.switchOff(ctx, hit)
}

// destroyNewest destroys the only nodes that have the last writes.
func (w *world) destroyNewest(ctx context.Context, hit []*node) error {
	victims := w.victims
	defer func() { w.victims = victims }()
	w.victims = hit // the writes go there
	return offline(ctx, victims[len(hit):], func(n *node) error {
		if n != victims[len(hit)] {
			return nil
		}
		return errors.Join(w.work(ctx), w.destroy(ctx, hit))
	})
}

// loseAll destroys all machines. As many bare ones take their place, with other names and addresses.
func (w *world) loseAll(ctx context.Context, hit []*node) error {
	if err := errors.Join(w.secureWithFiles(ctx), w.destroy(ctx, hit)); err != nil {
		return err
	}
	w.victims = nil
	return each(hit, func(*node) error {
		n := w.nextNode()
		n.version = hit[0].version
		if err := w.unpack(n); err != nil {
			return err
		}
		w.victims = append(w.victims, n)
		return n.SwitchOn(ctx)
	})
}

// reset is a kubeadm reset that has not removed the node's member, which is only a warning there.
func (w *world) reset(ctx context.Context, hit []*node) error {
	if len(hit) == len(w.nodes) {
		if err := w.secureWithFiles(ctx); err != nil {
			return err
		}
	}
	return offline(ctx, hit, func(n *node) error { return n.lab.Reset() })
}

func (w *world) wipe(ctx context.Context, hit []*node) error {
	if len(hit) == len(w.nodes) {
		if err := w.secure(ctx); err != nil {
			return err
		}
		if w.Layout == judge.K3s { // a cluster that is lost in its first seconds can't be told from a new one
			time.Sleep(3 * time.Second)
		}
	}
	return offline(ctx, hit, func(n *node) error { return os.RemoveAll(n.lab.DataDir()) })
}

func (w *world) freeze(ctx context.Context, hit []*node) error {
	return each(hit, func(n *node) error {
		if n.frozen = true; w.Layout == judge.K3s { // the real one is one process with its etcd
			if err := n.run(ctx, "kill -STOP $(systemctl show k3s | sed -n s/^MainPID=//p)"); err != nil {
				return err
			}
		}
		return n.signalEtcd(ctx, "STOP")
	})
}

// hog keeps all but some bytes of a node's disk filled, as a log that grows does, until the node's free is called.
func (n *node) hog(left int64) error {
	if err := os.RemoveAll(n.Path(lab.Copies)); err != nil { // a real copy would need room
		return err
	}
	file, err := os.Create(n.Path("/var/lib/runaway.log"))
	if err != nil {
		return err
	}
	var size int64
	grow := func() {
		var disk syscall.Statfs_t
		for syscall.Fstatfs(int(file.Fd()), &disk) == nil {
			more := min(int64(disk.Bavail)*disk.Bsize-left, 1<<20) // a signal, or another writer, undoes the whole call
			if more <= 0 {
				return
			}
			if err := syscall.Fallocate(int(file.Fd()), 0, size, more); err == nil {
				size += more
			} else if !errors.Is(err, syscall.EINTR) {
				return
			}
		}
	}
	grow()
	var growing sync.WaitGroup
	stop := make(chan struct{})
	growing.Go(func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(50 * time.Millisecond):
				grow()
			}
		}
	})
	n.free = func() error {
		close(stop)
		growing.Wait()
		n.free = nil
		return errors.Join(file.Close(), os.Remove(file.Name()), n.lab.Install())
	}
	return nil
}

// fillDisk writes until the member on a full disk stays down. A starting etcd frees the end of its log for a moment, and
// may catch up in that room.
func (w *world) fillDisk(ctx context.Context, hit []*node) error {
	if err := hit[0].hog(0); err != nil {
		return err
	}
	for range 5 {
		if err := w.overflow(ctx, hit[0]); err != nil || !w.judge.Await(ctx, w.calm(), judge.State.Well).Well() {
			return err
		}
	}
	return nil
}

// overflow writes until a node's etcd has ended, or ends it.
func (w *world) overflow(ctx context.Context, n *node) error {
	pid := n.etcdPID()
	client, err := w.writer().judged().Client(ctx)
	if err != nil {
		return err
	}
	defer client.Close() //nolint:errcheck // no request is pending
	// The others go on for a while, so that it can't catch up. Without a process, it has ended already.
	for i := 0; pid != 0 && n.etcdPID() == pid || i < 10; i++ {
		if i == 20 { // its files have room that was reserved before, so the trouble shows at its next start
			return n.signalEtcd(ctx, "KILL")
		}
		short, cancel := context.WithTimeout(ctx, 2*time.Second)
		key, value := w.configMap("shop", fmt.Sprint("upload-", w.builds), largeObject)
		w.builds++
		_, err := w.judge.Put(short, client, key, value)
		if cancel(); err != nil && n.etcdPID() != pid && len(w.nodes) == 1 {
			break
		}
		time.Sleep(50 * time.Millisecond)
	}
	return nil
}

func (w *world) leaveNoRoomForDefrag(ctx context.Context, hit []*node) error {
	if err := w.fillWithFreePages(ctx, hit); err != nil {
		return err
	}
	return each(hit, func(n *node) error { return n.hog(6 * largeObject) })
}

func (w *world) changeAddress(ctx context.Context, hit []*node) error {
	return offline(ctx, hit, func(n *node) error {
		n.oldAddress, n.lab.Address = n.lab.Address, "10.9.0.77"
		return nil
	})
}

// changeAddressAndFiles forgets only etcd's member list.
func (w *world) changeAddressAndFiles(ctx context.Context, hit []*node) error {
	if err := w.changeAddress(ctx, hit); err != nil {
		return err
	}
	return offline(ctx, hit, func(n *node) error { return n.lab.Readdress(n.oldAddress) })
}

// expire restarts the nodes too, because open connections outlive their certificates. But a start of k3s would renew them.
func expire(onlyClient bool) func(*world, context.Context, []*node) error {
	return func(w *world, ctx context.Context, hit []*node) error {
		change := func(n *node) error { return n.lab.Expire(onlyClient) }
		if w.Layout == judge.K3s {
			return each(hit, change)
		}
		return offline(ctx, hit, change)
	}
}

// copyCertificates gives a node those of another one, as somebody does who copies the whole folder.
func (w *world) copyCertificates(ctx context.Context, hit []*node) error {
	const dir = "/etc/kubernetes/pki/etcd"
	return offline(ctx, hit, func(n *node) error {
		return errors.Join(os.RemoveAll(n.Path(dir)), os.CopyFS(n.Path(dir), os.DirFS(w.writer().Path(dir))))
	})
}

// leaveUnstartedLearner is a kubeadm join on a machine that has died at once.
func (w *world) leaveUnstartedLearner(ctx context.Context, _ []*node) error {
	n, err := w.addNode()
	if n.gone = true; err == nil {
		_, _, err = w.addLearner(ctx, n)
	}
	return err
}

// leaveRunningLearner is a kubeadm join that was interrupted before its last step.
func (w *world) leaveRunningLearner(ctx context.Context, _ []*node) error {
	n, err := w.addNode()
	if err != nil {
		return err
	}
	_, flags, err := w.addLearner(ctx, n)
	if err == nil && w.Layout == judge.Kubespray { // which sets up etcd and the control plane apart
		err = w.markControlPlane(ctx, n, w.sponsor(n))
	}
	if err != nil {
		return err
	}
	return errors.Join(n.lab.Configure(n.version, flags...), n.SwitchOn(ctx))
}

const (
	dataVolume = "etcd-data"
	wrongDir   = "/var/lib/etcd-new"
)

// misedit changes etcd's settings, so that etcd doesn't find its data.
func (w *world) misedit(ctx context.Context, n *node, set func(dir string) error) error {
	if len(w.nodes) == 1 {
		if err := w.secure(ctx); err != nil {
			return err
		}
	}
	n.mend = func() error { return set(w.Layout.DataDir()) }
	return n.edit(ctx, func() error { return set(wrongDir) })
}

// changeDataDir leaves a pod's volume as it is, so the data is in the container.
func (w *world) changeDataDir(ctx context.Context, hit []*node) error {
	return w.misedit(ctx, hit[0], func(dir string) error { return hit[0].setFlags("--data-dir=" + dir) })
}

func (w *world) changeVolume(ctx context.Context, hit []*node) error {
	return w.misedit(ctx, hit[0], func(dir string) error {
		return lab.Edit(hit[0].manifest(), func(etcd *corev1.Pod) {
			etcd.Spec.Volumes[slices.IndexFunc(etcd.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == dataVolume })].HostPath.Path = dir
		})
	})
}

// restoreApart restores each node with etcdutl's defaults, which makes it a cluster of its own.
func (w *world) restoreApart(ctx context.Context, _ []*node) error {
	if err := w.secure(ctx); err != nil {
		return err
	}
	return w.restoreByHand(ctx, false)
}
