package past

import (
	"context"
	"errors"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// showMarks lets the client show which encrypted objects are being deleted.
func (u *undeleter) showMarks() {
	live, compared := u.client, !u.lists // a list has not needed the API server so far
	u.marks = undelete.ShowMarks(live, u.target.Prefix(), func(ctx context.Context, place registry.Object) ([]metav1.PartialObjectMetadata, int64, error) {
		api, err := u.api()
		if err != nil || !u.lists && u.mode == undelete.EtcdOnly {
			return nil, 0, errors.New("that needs this etcd's API server, or --encryption-config")
		}
		if !compared {
			if err := askOwner(ctx, api, u.cluster, live, u.target); err != nil {
				return nil, 0, err
			}
			compared = true
		}
		client, mapper, err := u.metadataAPI()
		if err != nil {
			return nil, 0, err
		}
		ctx, cancel := context.WithTimeout(ctx, max(u.Timeout, connect.APITimeout))
		defer cancel()
		return undelete.Going(ctx, client, mapper, place)
	})
	u.client = decrypting{u.marks, live}
}

// nameUnknownMarks warns of the encrypted objects whose deletion may have begun after a revision.
func (u *undeleter) nameUnknownMarks(ctx context.Context, after int64) {
	unknown, cause := u.marks.Unknown(ctx, after)
	var objects []undelete.Object
	for _, o := range unknown {
		if u.namespace == "" || o.Namespace == u.namespace {
			objects = append(objects, undelete.Object{Object: o})
		}
	}
	if len(objects) > 0 {
		u.Warn(warning.Advisory("it is not known whether the last, encrypted write of %s began a deletion: %s", nameSome(objects), etcd.Shorten(cause)))
	}
}

// onlyProven is [undelete.Waiting.Proven].
func (u *undeleter) onlyProven(ctx context.Context, plan *undelete.Plan) (*undelete.Plan, error) {
	api, err := u.api()
	if err != nil && u.mode == undelete.Direct {
		return nil, err
	}
	return undelete.OnlyProven(ctx, api, u.client, plan, u.mode), nil
}
