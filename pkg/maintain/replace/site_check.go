package replace

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// logRoom is for the two files of its log that etcd allocates at once (server/v3 storage/wal, SegmentSizeBytes).
const logRoom = 2 * 64e6

// check returns what would keep the machine from joining. An obstacle without a fix is one that only the printed steps get
// past. size is that of the database.
func (s *site) check(ctx context.Context, want roster, size int64) []nodecheck.Obstacle {
	found := slices.Concat(nodecheck.Addresses(s.Runner()), nodecheck.Volume(s.Runner()), s.MemberCertificates(time.Now()), s.checkKubelet())
	add := func(err error, fix string) {
		if err != nil {
			found = append(found, nodecheck.Obstacle{Problem: err.Error(), Fix: fix})
		}
	}
	add(s.checkIdle(), "let that end first")
	if forced, _ := strconv.ParseBool(s.setting("force-new-cluster")); forced {
		add(errors.New("etcd has --force-new-cluster, so it would leave the cluster at its next start"), "delete that setting from "+s.Runner().Config(node.Etcd))
	}
	if s.Member == "" || s.ClientURL().Host == "" || !filepath.IsAbs(s.DataDir) {
		add(errors.New("etcd's settings lack a name, an advertised client URL or an absolute data directory"), "")
		return found
	}
	_, _, err := s.joiningSettings(s.Member + "=" + s.peerURLs()[0])
	add(err, "")
	dir := restore.WorkDir(s.DataDir)
	add(restore.CheckFree("the new data", size+logRoom, dir), "free space on that disk; the old data stays there, unless you move it")
	add(checkWritable(dir), "repair or replace that disk")
	if len(found) == 0 { // the others name the cause better
		_, err := s.askPeers(ctx, want)
		add(err, "check that it is a machine of this cluster, that it has the cluster's CA, and that no firewall blocks that port")
	}
	return found
}

// checkIdle returns an error if another command works on this machine's etcd.
func (s *site) checkIdle() error {
	underWay, err := s.recovers(s.Kubernetes)
	switch {
	case underWay:
		return errors.New("a recovery is under way")
	case node.Restarting.Held():
		return errors.New("tune --apply is restarting etcd")
	}
	return err
}

// checkKubelet finds what would keep the kubelet from stopping and starting etcd.
func (s *site) checkKubelet() (found []nodecheck.Obstacle) {
	if !s.Runner().Pod(node.Etcd) {
		return nil
	}
	if nodecheck.KubeletIsDown(filepath.Join(s.Kubernetes, "../..")) {
		found = append(found, nodecheck.Obstacle{Problem: "the kubelet doesn't run", Fix: "start it: systemctl start kubelet"})
	}
	files, _ := filepath.Glob(filepath.Join(s.Kubernetes, "manifests", "[^.]*")) // the pattern is valid
	files = slices.DeleteFunc(append(files, s.heldConfig()), func(file string) bool {
		pod, err := discover.ReadStaticPod(file)
		return err != nil || pod.Name != string(node.Etcd)
	})
	if len(files) > 1 {
		found = append(found, nodecheck.Obstacle{Problem: "etcd has several manifests: " + strings.Join(files, ", "), Fix: "move the wrong one to another folder"})
	}
	return found
}

func checkWritable(dir string) error {
	file, err := os.CreateTemp(dir, ".kubectl-etcd-")
	if err != nil {
		return err
	}
	return errors.Join(file.Close(), os.Remove(file.Name()))
}
