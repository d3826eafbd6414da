package restore

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// other is a member of the new cluster that this plan does not build.
type other struct {
	Name    string   `json:"name"`
	Command []string `json:"command"` // builds it as part of the same cluster as this plan's members
}

// others returns the commands that build the other members. There are none if the plan was given its token,
// because then it is itself run by one of those commands.
func (o *restoreOptions) others(plan *restore.Plan, sourceArgs []string) []other {
	if plan.Complete() || o.token != "" {
		return nil
	}
	var others []other
	for _, target := range plan.Members {
		if !slices.ContainsFunc(plan.Build, func(built restore.Target) bool { return built.Name == target.Name }) {
			others = append(others, other{target.Name, o.commandFor(plan, sourceArgs, target.Name)})
		}
	}
	return others
}

// commandFor pins every value that another run could determine differently: the running cluster changes
// meanwhile, so --live becomes the values that it returned.
func (o *restoreOptions) commandFor(plan *restore.Plan, sourceArgs []string, name string) []string {
	argv := append([]string{"kubectl", "etcd", "restore"}, sourceArgs...)
	if o.outDir != "" {
		argv = append(argv, "--out-dir", absolute(o.outDir))
	} else {
		argv = append(argv, "--data-dir", absolute(o.dataDir)+"-"+strings.NewReplacer("/", "_", `\`, "_").Replace(name))
	}
	argv = append(argv, "--member", name, "--initial-cluster-token", plan.Token)
	if o.initialCluster != "" || o.live {
		argv = append(argv, "--initial-cluster", restore.InitialCluster(plan.Members))
	}
	bump := int64(0)
	if plan.Bump > 0 {
		bump = plan.NewRevision - plan.Snapshot.Contents.Revision
	}
	argv = append(argv, "--bump-revision", strconv.FormatInt(bump, 10))
	if o.targetVersion != "" {
		argv = append(argv, "--target-version", o.targetVersion)
	}
	if !o.clearAlarms && len(plan.Snapshot.Alarms) > 0 {
		argv = append(argv, "--clear-alarms=false")
	}
	return argv
}

// absolute returns a path that also works in another folder.
func absolute(path string) string {
	if whole, err := filepath.Abs(path); err == nil {
		return whole
	}
	return path
}
