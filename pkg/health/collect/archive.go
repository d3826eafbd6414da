package collect

import (
	"context"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Archive returns what the listing of an archive shows. cluster is the one that it should be of; its zero value stands for any.
func Archive(ctx context.Context, a *store.Archive, cluster store.Identity) (health.Archive, error) {
	survey, err := a.Survey(ctx)
	if err != nil {
		return health.Archive{}, err
	}
	in, err := verdict.Inspect(ctx, a, survey)
	found := health.Archive{Location: a.Location(), Faults: in.Faults, Listing: in.Listing}
	if err != nil || in.Live == nil {
		return found, err
	}
	found.LastBase, found.LastCapture, found.Every = in.Live.Bases[len(in.Live.Bases)-1].Time, in.Pace.Newest, in.Pace.Every
	if v := survey.Verified[in.Live.Timeline.ID]; v != nil && v.Faults == 0 {
		found.LastVerify = v.At
	}
	archived := in.Live.Timeline.Identity
	found.OtherCluster = cluster.KubeSystemUID != "" && archived.KubeSystemUID != "" && !cluster.Same(archived)
	return found, nil
}
