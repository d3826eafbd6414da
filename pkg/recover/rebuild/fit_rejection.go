package rebuild

import (
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// Misfit is the kind of a [Rejection].
type Misfit string

// The reasons for which a rebuild can't use a set of files.
const (
	NoFiles      Misfit = "noFiles"
	Sealed       Misfit = "sealed"  // none of the private keys opens it
	Damaged      Misfit = "damaged" // or not from a trusted writer
	Denied       Misfit = "denied"  // it is an old version, which the store's keys may not read
	Incomplete   Misfit = "incomplete"
	Unsupported  Misfit = "unsupported" // no files can rebuild this kind of cluster
	ExternalCA   Misfit = "externalCA"
	OtherCA      Misfit = "otherCA"
	ExpiredCA    Misfit = "expiredCA"
	OtherVersion Misfit = "otherVersion"
	Unreadable   Misfit = "unreadable" // an API server with these files could not read an object
	OtherTokens  Misfit = "otherTokens"
)

// Rejection says why a set of files doesn't fit.
type Rejection struct {
	Origin  FilesOrigin `json:"origin,omitzero"`
	Reason  Misfit      `json:"reason"`
	Problem string      `json:"problem"`
	Next    string      `json:"next"` // the next step
	// System is the distribution that the backup is from, if [PlanMachine] has recognized one. Those have no node files.
	System distro.System `json:"-"`
	// Unlisted says why [PlanMachine] could not look for old versions of node files in the bucket.
	Unlisted error `json:"-"`

	passed int // checks
}

func (r *Rejection) Error() string {
	if r.Reason == NoFiles {
		return r.Problem
	}
	return fmt.Sprintf("the node files of %s can't be used: %s", r.Origin, r.Problem)
}

// unseen reports whether the set could not be opened.
func (r *Rejection) unseen() bool {
	return r.Reason == Sealed || r.Reason == Damaged || r.Reason == Denied
}

func reject(reason Misfit, next, format string, values ...any) *Rejection {
	return &Rejection{Reason: reason, Problem: fmt.Sprintf(format, values...), Next: next}
}

// Next steps that several rejections share.
const (
	nextTar      = "pass a tar file of a control plane node's /etc/kubernetes with --node-files"
	nextAdd      = "pass a tar file that has it, with the other files, in --node-files"
	nextVersions = "to read old versions, allow the store's keys s3:ListBucketVersions and s3:GetObjectVersion"
	nextSame     = "use files and a backup of the same cluster and time"
	nextByHand   = "set up the control plane in the way that it was first set up, and restore etcd before an API server starts"
)

// NotKubeadm returns the rejection of a backup that has neither node files nor a sign of kubeadm.
func NotKubeadm() *Rejection {
	return reject(NoFiles, nextByHand, "the backup contains only etcd's data, with no sign of kubeadm, and only kubeadm's clusters can be rebuilt")
}
