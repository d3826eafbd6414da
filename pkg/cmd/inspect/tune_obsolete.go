package inspect

import (
	"context"
	"fmt"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune/rollout"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// obsolete is a flag with which an upgrade by kubeadm fails.
type obsolete struct {
	tune.Removal
	// Saved is false if kubeadm's configuration could not be read, and the flag was found on a member.
	Saved bool `json:"inClusterConfiguration"`
}

// findObsolete returns the flags in kubeadm's configuration that a known etcd refuses. If that can't be read, it returns
// those of the members that kubeadm has not set by itself.
func findObsolete(ctx context.Context, c *connect.Cluster, members []tune.Member, timeout time.Duration) (found []obsolete) {
	if canApply(c.Cluster) != nil {
		return nil
	}
	var flags rollout.Flags
	saved := false
	if c.Kubernetes != nil {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		read, err := rollout.Saved(ctx, c.Kubernetes.Client.CoreV1())
		flags, saved = read, err == nil
	}
	if !saved {
		flags = addedToKubeadms(members)
	}
	for _, r := range rollout.Obsolete(flags) {
		found = append(found, obsolete{r, saved})
	}
	return found
}

func addedToKubeadms(members []tune.Member) rollout.Flags {
	flags := rollout.Flags{}
	for _, m := range members {
		for name, setting := range m.Settings {
			if setting.From == tune.FromFlag && !rollout.KubeadmWrites(name) {
				flags[name] = setting.Value
			}
		}
	}
	return flags
}

// viewObsolete shows a flag, and the command that removes it.
func viewObsolete(s *render.Screen, o obsolete, flags command.Flags) {
	where := "kubeadm's configuration passes it to every version"
	if !o.Saved {
		where = "an upgrade fails if kubeadm's configuration has it too"
	}
	unset := command.New(command.Kubernetes, "tune", "--apply", "--unset", o.Flag)
	text := fmt.Sprintf("etcd %s doesn't start with --%s, and %s. Remove it before that upgrade: %s", o.In, o.Flag, where, unset.With(flags))
	if o.Saved && o.Level == tune.LevelCritical {
		s.Warning(text)
		return
	}
	cli.ViewWarning(s, warning.Note(warning.Next, "%s", text))
}
