package backup

import (
	"context"
	"fmt"
	"os"
	"slices"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// checkOverwrite refuses to replace a cluster's snapshot with one of another cluster, or of an etcd that has lost its data.
// An archive has the same guard.
func (j FileJob) checkOverwrite(ctx context.Context) error {
	if !j.Overwrite || j.Out != nil {
		return nil
	}
	if info, err := os.Stat(j.Path); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	id, err := Identify(ctx, sourcesFrom(j.Sources, j.From), j.ClusterUID)
	if err != nil {
		return err
	}
	if !id.NoNamespace && id.Fingerprint == "" { // it was not found out; in an etcd with several clusters, it never is
		if old, _ := clusterUIDs(ctx, j.Path); len(slices.Compact(old)) == 1 { // a damaged file may be replaced
			return command.WithHint(fmt.Errorf("%s is not replaced, because it is not known whether etcd still has its cluster: kube-system can't be read", j.Path),
				"write to another file: %s", j.toAnotherFile())
		}
	}
	if !id.NoNamespace {
		return j.checkSameCluster(ctx, id.KubeSystemUID)
	}
	named, _ := clusterUIDs(ctx, j.Path)                              // a damaged file may be replaced
	lost := IsAgeFile(j.Path) && (len(named) > 0 || id.Revision <= 1) // all that can be known without its key
	if old, err := snapshot.Open(ctx, j.Path); err == nil {
		lost = old.Contents.Kubernetes && !old.Contents.Partial
	}
	if !lost {
		return nil
	}
	return command.WithHint(fmt.Errorf("%s is not replaced, because etcd may have lost its data: it has no namespace kube-system", j.Path),
		"restore etcd first; or write to another file: %s", j.toAnotherFile())
}

func (j FileJob) toAnotherFile() rerun.Line {
	return rerun.Set("--file", rerun.File).Without("--overwrite", j.Path)
}

// checkSameCluster refuses to replace a snapshot whose namespace kube-system has another UID, unless the user has named the
// new one. An API server that finds etcd empty creates that namespace again within a minute.
func (j FileJob) checkSameCluster(ctx context.Context, uid string) error {
	if uid == "" || uid == j.ClusterUID {
		return nil
	}
	old, _ := clusterUIDs(ctx, j.Path) // a damaged file may be replaced
	if len(old) == 0 || slices.Contains(old, uid) {
		return ctx.Err()
	}
	err := fmt.Errorf("%s is not replaced, because etcd may have lost its data, or is of another cluster: "+
		"its namespace kube-system has the UID %s, and the file's has %s", j.Path, uid, old[0])
	return command.WithHint(err, "restore etcd first; or write to another file: %s", j.toAnotherFile())
}

// recipientsWithCluster returns the keys for a file that a later job may replace. They also note its cluster, because
// checkOverwrite can't decrypt it.
func (j FileJob) recipientsWithCluster(ctx context.Context) []age.Recipient {
	keys := slices.Clone(j.Recipients)
	if len(keys) == 0 {
		return nil
	}
	id, err := Identify(ctx, sourcesFrom(j.Sources, j.From), j.ClusterUID)
	if err != nil {
		j.Notice(warning.Note(warning.Detour, "it is not known which cluster this is, so a later --overwrite can't check that: %s", etcd.Shorten(err)))
	} else if id.KubeSystemUID != "" {
		keys[0] = withCluster(keys[0], id.KubeSystemUID)
	}
	return keys
}
