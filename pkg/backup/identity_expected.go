package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Expected is the cluster that the user means to back up, and what is known about the etcd without asking it.
type Expected struct {
	UID       string // of the namespace kube-system
	FromAPI   string // the UID that the API server has given, if any
	IsMain    bool   // the etcd is the one with the cluster's namespaces
	ToArchive bool
	From      string // as in [Options]
}

// Check refuses an etcd that is not known to be that of the cluster. Other errors are those of [Identify].
func (e Expected) Check(ctx context.Context, sources []etcd.Source) error {
	var id Identity
	if e.IsMain { // another etcd has no namespaces, or those of a hosted cluster
		var err error
		id, err = Identify(ctx, sourcesFrom(sources, e.From), e.UID)
		if err != nil {
			return err
		}
	}
	if err := e.compare(id); err != nil {
		return command.WithHint(err, "nothing was saved. Check that the kubeconfig or the addresses lead to the right etcd; to back up this one anyway: %s",
			rerun.Without("--cluster-uid", "--overwrite"))
	}
	return nil
}

// compare returns why an etcd doesn't pass.
func (e Expected) compare(id Identity) error {
	for _, found := range []string{e.FromAPI, id.KubeSystemUID} {
		if found != "" && found != e.UID {
			return fmt.Errorf("this etcd is of another cluster: its namespace kube-system has the UID %s, and --cluster-uid is %s", found, e.UID)
		}
	}
	encrypted := id.Fingerprint != ""
	switch {
	case id.NoNamespace:
		return errors.New("this etcd has no namespace kube-system for --cluster-uid: it is empty, only for Events, or of another cluster")
	case e.FromAPI != "" || id.KubeSystemUID != "":
		return nil
	case e.ToArchive && (encrypted || !e.IsMain): // the UID names the cluster, and the archive compares etcd with its earlier backups
		return nil
	case encrypted:
		return errors.New("--cluster-uid can't be checked, because the namespace kube-system is encrypted in etcd")
	case !e.IsMain:
		return errors.New("--cluster-uid can't be checked, because only the main etcd has the namespace kube-system")
	}
	return errors.New("--cluster-uid can't be checked, because the namespace kube-system can't be read in etcd")
}
