package rebuild

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// This part of the package chooses the node files with which a backup can become a control plane again.
//
// The data decides, not a clock: files fit if they have the key of the backup's CA, its minor version of Kubernetes,
// and the keys for every value that is encrypted at rest. So nobody can forge them without the CA's key, and a moment
// before a rotation finds the older files.

// FilesOrigin says where a set of files is from.
type FilesOrigin struct {
	Node string    `json:"node,omitempty"`
	Time time.Time `json:"time,omitzero"`
	Name string    `json:"name"` // of the object or the tar file
	// Removed is when the object was deleted or overwritten, if the files are from an old version in the bucket.
	Removed time.Time `json:"removed,omitzero"`
}

// String returns for example "node0 at 2026-01-02T12:00:00Z", or "files.tar".
func (o FilesOrigin) String() string {
	if o.Node == "" {
		return o.Name
	}
	text := o.Node + " at " + o.Time.UTC().Format(time.RFC3339)
	if !o.Removed.IsZero() {
		text += " (an old version in the bucket; deleted or overwritten at " + o.Removed.UTC().Format(time.RFC3339) + ")"
	}
	return text
}

// Fit is the answer of [ChooseFiles].
type Fit struct {
	// Files is nil if no set fits. In a CA's bundle, the certificate of the key is first, as kubeadm needs it.
	Files   *nodefiles.Set `json:"-"`
	Chosen  *FilesOrigin   `json:"chosen,omitempty"`
	Cluster *FitCluster    `json:"-"` // nil if no set fits
	// Caveats say what could not be checked, or won't work after a rebuild.
	Caveats []string `json:"caveats,omitempty"`
	// Rejected are the sets that were tried before the chosen one, newest first.
	Rejected []Rejection `json:"rejected,omitempty"`
	// Encrypted is the number of objects that are encrypted at rest.
	Encrypted int `json:"encrypted"`
	// Plugins are the KMS plugins that some of them need. Only their names were checked.
	Plugins []string `json:"kmsPlugins,omitempty"`
	// System is what kubeadm-config says, if there is no set to try: kubeadm, or for an external etcd kubespray or "external".
	System distro.System `json:"-"`
	// Unrecognised means that there is no set to try, and no kubeadm-config.
	Unrecognised bool `json:"-"`
}

// ChooseFiles returns the newest set that fits the last revision of data, which must not decrypt its values. Deleted sets
// come last. It opens no set after that one. now is only for the CAs' expiry.
// The error is that of reading; see [Fit.Err] for the answer.
func ChooseFiles(ctx context.Context, data past.Source, candidates []Candidate, now time.Time) (*Fit, error) {
	b, err := readBackup(ctx, data)
	if err != nil {
		return nil, err
	}
	r := &Fit{Encrypted: b.encrypted}
	if len(candidates) == 0 {
		r.System, err = b.system(ctx)
		r.Unrecognised = !r.System.Recognised()
		return r, err
	}
	var reserve *Fit // the newest set that lacks only the key of the tokens
	for _, c := range slices.SortedStableFunc(slices.Values(candidates), inTurn) {
		// Another version of a damaged object takes its place.
		r.Rejected = slices.DeleteFunc(slices.Clone(r.Rejected), func(r Rejection) bool { return r.Reason == Damaged && r.Origin.Name == c.Name })
		t := &trial{backup: b, now: now}
		err := t.run(ctx, c)
		rejection, rejected := errors.AsType[*Rejection](err)
		switch {
		case err == nil:
			return r.with(c, t), nil
		case !rejected:
			return nil, err
		case rejection.Reason == Damaged && slices.ContainsFunc(r.Rejected, func(r Rejection) bool { return r.Origin.Name == c.Name }):
			continue // it has overwritten a version that says more
		case rejection.Reason == OtherTokens && reserve == nil: // the tokens may have been invalid for years
			t.caveats = append(t.caveats, rejection.Problem+"; "+rejection.Next)
			reserve = r.with(c, t)
		}
		r.Rejected = append(r.Rejected, *rejection)
	}
	if reserve != nil {
		return reserve, nil
	}
	return r, nil
}

// with returns a copy of r in which a set is chosen.
func (r *Fit) with(c Candidate, t *trial) *Fit {
	chosen := *r
	chosen.Files, chosen.Chosen, chosen.Cluster, chosen.Caveats = t.set, new(c.origin()), t.view.cluster, t.caveats
	chosen.Plugins = t.view.plugins
	unseen := slices.DeleteFunc(slices.Clone(r.Rejected), func(r Rejection) bool { return !r.unseen() })
	if len(unseen) > 0 {
		chosen.Caveats = append(chosen.Caveats, fmt.Sprintf("%s of node files could not be opened, and may have later settings: %s; %s",
			etcd.Count(len(unseen), "newer set"), unseen[0].Problem, unseen[0].Next))
	}
	return &chosen
}

// Err returns nil if a set fits, and otherwise the result of [Fit.Closest].
func (r *Fit) Err() error {
	if closest := r.Closest(); closest != nil {
		return closest
	}
	return nil
}

// Closest returns the rejection that explains best why no set fits, or nil if one does. That is the newest set's if it
// could not be opened, or else that of the set that passed the most checks.
func (r *Fit) Closest() *Rejection {
	switch {
	case r.Files != nil:
		return nil
	case r.Unrecognised:
		return NotKubeadm()
	case len(r.Rejected) == 0:
		return reject(NoFiles, nextTar, "the backup contains only etcd's data, without the keys and manifests of a control plane node")
	case r.Rejected[0].unseen():
		return &r.Rejected[0]
	}
	return new(slices.MaxFunc(r.Rejected, func(a, b Rejection) int { return a.passed - b.passed }))
}
