package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// checkClusterUID refuses an etcd that is not known to be the one of --cluster-uid.
func (o *Options) checkClusterUID(ctx context.Context, c *connect.Cluster, sources []etcd.Source) error {
	if o.uid == "" {
		return nil
	}
	var fromAPI string
	if c.Kubernetes != nil {
		fromAPI, _ = c.Kubernetes.UID(ctx) // without it, etcd has to show the UID
	}
	isMain := len(o.URLs) > 0 || c.Name == "main"
	if o.toArchive() && o.archiveEtcd != "" {
		isMain = o.archiveEtcd == "main"
	}
	var id backup.Identity
	if isMain { // another etcd has no namespaces, or those of a hosted cluster
		var err error
		id, err = backup.Identify(ctx, o.chosen(sources), o.uid)
		if err != nil {
			return explainBackup(ctx, c, err)
		}
	}
	if err := o.otherCluster(fromAPI, id, isMain); err != nil {
		return cli.WithHint(err, "nothing was saved. Check that the kubeconfig or the addresses lead to the right etcd; to back up this one anyway: %s",
			rerun.Without("--cluster-uid", "--overwrite"))
	}
	return nil
}

// otherCluster returns why an etcd doesn't pass --cluster-uid. fromAPI is the UID that its API server gave, if any.
func (o *Options) otherCluster(fromAPI string, id backup.Identity, isMain bool) error {
	for _, found := range []string{fromAPI, id.KubeSystemUID} {
		if found != "" && found != o.uid {
			return fmt.Errorf("this etcd is of another cluster: its namespace kube-system has the UID %s, and --cluster-uid is %s", found, o.uid)
		}
	}
	encrypted := id.Fingerprint != ""
	switch {
	case id.NoNamespace:
		return errors.New("this etcd has no namespace kube-system for --cluster-uid: it is empty, only for Events, or of another cluster")
	case fromAPI != "" || id.KubeSystemUID != "":
		return nil
	case o.toArchive() && (encrypted || !isMain): // the UID names the cluster, and the archive compares etcd with its earlier backups
		return nil
	case encrypted:
		return errors.New("--cluster-uid can't be checked, because the namespace kube-system is encrypted in etcd")
	case !isMain:
		return errors.New("--cluster-uid can't be checked, because only the main etcd has the namespace kube-system")
	}
	return errors.New("--cluster-uid can't be checked, because the namespace kube-system can't be read in etcd")
}

// checkOverwrite refuses to replace a cluster's snapshot with one of another cluster, or of an etcd that has lost its data.
// An archive has the same guard.
func (o *Options) checkOverwrite(ctx context.Context, c *connect.Cluster, sources []etcd.Source) error {
	if info, err := os.Stat(o.file); !o.overwrite || o.toStdout() || err != nil || !info.Mode().IsRegular() {
		return nil
	}
	id, err := backup.Identify(ctx, o.chosen(sources), o.uid)
	if err != nil {
		return explainBackup(ctx, c, err)
	}
	if !id.NoNamespace && id.Fingerprint == "" { // it was not found out; in an etcd with several clusters, it never is
		if old, _ := backup.ClusterUIDs(ctx, o.file); len(slices.Compact(old)) == 1 { // a damaged file may be replaced
			return cli.WithHint(fmt.Errorf("%s is not replaced, because it is not known whether etcd still has its cluster: kube-system can't be read", o.file),
				"write to another file: %s", rerun.Set("--file", rerun.File).Without("--overwrite", o.file))
		}
	}
	if !id.NoNamespace {
		return o.checkSameCluster(ctx, id.KubeSystemUID)
	}
	named, _ := backup.ClusterUIDs(ctx, o.file)                              // a damaged file may be replaced
	lost := backup.IsAgeFile(o.file) && (len(named) > 0 || id.Revision <= 1) // all that can be known without its key
	if old, err := snapshot.Open(ctx, o.file); err == nil {
		lost = old.Contents.Kubernetes && !old.Contents.Partial
	}
	if !lost {
		return nil
	}
	return cli.WithHint(fmt.Errorf("%s is not replaced, because etcd may have lost its data: it has no namespace kube-system", o.file),
		"restore etcd first; or write to another file: %s", rerun.Set("--file", rerun.File).Without("--overwrite", o.file))
}

// checkSameCluster refuses to replace a snapshot whose namespace kube-system has another UID, unless the user has named the
// new one. An API server that finds etcd empty creates that namespace again within a minute.
func (o *Options) checkSameCluster(ctx context.Context, uid string) error {
	if uid == "" || uid == o.uid {
		return nil
	}
	old, _ := backup.ClusterUIDs(ctx, o.file) // a damaged file may be replaced
	if len(old) == 0 || slices.Contains(old, uid) {
		return ctx.Err()
	}
	err := fmt.Errorf("%s is not replaced, because etcd may have lost its data, or is of another cluster: "+
		"its namespace kube-system has the UID %s, and the file's has %s", o.file, uid, old[0])
	return cli.WithHint(err, "restore etcd first; or write to another file: %s", rerun.Set("--file", rerun.File).Without("--overwrite", o.file))
}

// recipientsOfFile returns the keys for a file that --overwrite may replace later. They also note its cluster, because
// checkOverwrite can't decrypt it.
func (o *Options) recipientsOfFile(ctx context.Context, sources []etcd.Source) []age.Recipient {
	keys := slices.Clone(o.Writer.Recipients)
	if len(keys) == 0 {
		return nil
	}
	id, err := backup.Identify(ctx, o.chosen(sources), o.uid)
	if err != nil {
		o.Noticef("note: it is not known which cluster this is, so a later --overwrite can't check that: %s", etcd.Shorten(err))
	} else if id.KubeSystemUID != "" {
		keys[0] = backup.WithCluster(keys[0], id.KubeSystemUID)
	}
	return keys
}
