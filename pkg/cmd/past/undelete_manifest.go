package past

import (
	"cmp"
	"context"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/manifest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// readManifests reads the objects of --manifest, and says what it has left out.
func (o *undeleteOptions) readManifests(ctx context.Context, namespace string) ([]history.Name, error) {
	reader := manifest.Reader{Namespace: namespace, Recursive: o.recursive, In: o.In}
	names, err := reader.Read(ctx, o.manifests)
	for _, skipped := range reader.Skipped[:min(len(reader.Skipped), planner.FewNames)] {
		o.Warn(warning.Shortfall("left out: %s", skipped.Error()))
	}
	if more := len(reader.Skipped) - planner.FewNames; more > 0 {
		o.Warn(warning.Shortfall("left out for such reasons: %s", etcd.Count(more, "more file")))
	}
	for _, skipped := range reader.Skipped {
		o.unreadFiles = append(o.unreadFiles, skipped.Error())
	}
	if len(reader.Skipped) > 0 && err == nil {
		o.Noticef("hint: correct what was left out, and run this again before etcd forgets its objects")
	}
	if folders := reader.Subfolders; len(folders) > 0 {
		o.Warn(warning.Note(warning.Chosen, "left out: %s, such as %s; to read all: %s", etcd.Count(len(folders), "subfolder"), folders[0], rerun.Add("--recursive")))
	}
	if folders := reader.Kustomizations; len(folders) > 0 {
		o.Warn(warning.Shortfall("a kustomization is left out, and may add objects or change their names; to follow it, give --manifest the output of: %s",
			command.Join([]string{"kubectl", "kustomize", folders[0]})))
	}
	if err != nil {
		return nil, cmp.Or(ctx.Err(), cli.RunThis(cli.Usagef("--manifest %v", err), rerun.Set("--manifest", rerun.File)))
	}
	return names, nil
}
