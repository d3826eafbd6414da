package replace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// Waits, in seconds.
const (
	kubeletTime = 25 // at worst, the kubelet reads the manifests every 20 seconds
	steadyTime  = 3  // an etcd that can't join listens for a moment too
)

// changeLimit is how long etcd may take to stop, or to start.
const changeLimit = 3 * time.Minute

// stop keeps etcd from running, if it is no member.
func (s *site) stop(ctx context.Context, want roster) error {
	list, err := s.askPeers(ctx, want)
	if err := cmp.Or(err, s.checkIdle()); err != nil {
		return err
	}
	if slices.ContainsFunc(list, func(m etcd.Member) bool { return overlap(m.PeerURLs, s.peerURLs()) }) {
		return errors.New("it is a member, so it was not stopped")
	}
	if err := os.MkdirAll(filepath.Dir(s.heldConfig()), 0o700); err != nil {
		return err
	}
	for began := time.Now(); ; {
		stopped, err := s.Runner().Hold(node.Etcd)
		late := time.Since(began) > kubeletTime*s.second
		// A crashing pod may have no process just now. Until the kubelet has noticed, it could start with its old flags.
		staysStopped := stopped && (late || !s.Runner().Pod(node.Etcd))
		if err != nil || staysStopped {
			return err
		}
		if late {
			if err := s.Runner().Kill(node.Etcd); err != nil {
				return err
			}
		}
		if deadline.Sleep(ctx, s.second) != nil {
			return errors.New("etcd doesn't stop, although it was killed")
		}
	}
}

// start runs etcd as a learner that was added after stop.
func (s *site) start(ctx context.Context, want roster, id etcd.ID) error {
	list, err := s.askPeers(ctx, want)
	if err := cmp.Or(err, s.checkIdle()); err != nil {
		return err
	}
	if !slices.ContainsFunc(list, func(m etcd.Member) bool { return m.ID == id && m.Learner && overlap(m.PeerURLs, s.peerURLs()) }) {
		return fmt.Errorf("%s is no learner at this machine's address", id)
	}
	if suffix := before + id.String(); !exists(s.member() + suffix) {
		for _, change := range s.preparations(maintain.InitialCluster(list, id, s.Member), suffix) {
			if err := change(); err != nil {
				return err
			}
		}
	}
	last, began := s.Runner().Latest(node.Etcd), time.Now()
	if err := s.Runner().Release(node.Etcd); err != nil {
		return err
	}
	return s.awaitStart(ctx, last, began)
}

// preparations returns the changes between the old member and the new one, in their order.
func (s *site) preparations(initialCluster, suffix string) []func() error {
	return []func() error{
		s.checkStopped,
		func() error { return s.configure(initialCluster, suffix) },
		func() error { return os.MkdirAll(s.DataDir, 0o700) },
		func() error { return s.Runner().Claim(s.DataDir) },
		func() error { return setAside(s.LogDir, suffix) }, // not into it: etcd deletes that folder when it begins a log
		func() error { return setAside(s.member(), suffix) },
		func() error { return ensure(s.member() + suffix) },
	}
}

func (s *site) checkStopped() error {
	if stopped, err := s.Runner().Hold(node.Etcd); stopped || err != nil {
		return err
	}
	return errors.New("something has started etcd again")
}

func (s *site) configure(initialCluster, suffix string) error {
	old, joining, err := s.joiningSettings(initialCluster)
	if err != nil || old == joining {
		return err
	}
	if err := node.WriteFile(s.heldConfig()+suffix, old); err != nil {
		return err
	}
	return node.Rewrite(s.heldConfig(), joining)
}

func setAside(path, suffix string) error {
	if _, err := os.Lstat(path); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return node.Rename(path, path+suffix)
}

// ensure makes a folder durably, unless something has its name.
func ensure(path string) error {
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	return durable.SyncDir(filepath.Dir(path))
}

// awaitStart waits until etcd keeps listening. last is its run before it was released.
//
// A kubelet that has not reached an API server since it started deletes no pod (pkg/kubelet, deletePod), and a static pod
// waits for the earlier one with its name. That is so after a reboot, if the node's API server uses only this member.
func (s *site) awaitStart(ctx context.Context, last node.Run, began time.Time) error {
	pods, mayRestart := s.Runner().(node.StaticPods)
	var exits node.Exits
	watching, stop := context.WithCancel(ctx)
	watched := make(chan struct{})
	go func() { exits.Watch(watching, s.Runner(), node.Etcd); close(watched) }()
	defer func() { stop(); <-watched }()
	var restart error
	for steady := 0; !exits.Repeated(time.Now()) && deadline.Sleep(ctx, s.second) == nil; {
		if s.listens(ctx) {
			steady++
			if steady == steadyTime {
				return nil
			}
			continue
		}
		steady = 0
		if mayRestart && time.Since(began) > kubeletTime*s.second && s.Runner().Latest(node.Etcd) == last {
			mayRestart, restart = false, pods.RestartKubelet()
		}
	}
	return errors.Join(errors.New("etcd doesn't start: "+cmp.Or(s.Runner().LastWords(began), "it has logged no error")), restart)
}
