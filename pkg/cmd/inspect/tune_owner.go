package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune/rollout"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// ownedError means that a cluster's distribution has its own configuration for etcd.
type ownedError struct{ cluster discover.Cluster }

func (e *ownedError) Error() string { return e.cluster.Distro + " has its own configuration for etcd" }

// start runs the command. A distribution's own lines need no way to its nodes, so for them it doesn't matter if there is none.
func (o *tuneOptions) start(c *cobra.Command, args []string) error {
	err := o.complete(args)
	if o.parsed {
		if cluster, system, overview := o.peek(c.Context()); system.Known() {
			return o.leaveToOwner(c.Context(), system, cluster, overview)
		}
	}
	if err != nil {
		return err
	}
	return o.run(c.Context())
}

// peek returns the distribution behind --on-node or --endpoints, if it has a row. It asks no member of another one on a node,
// nor endpoints without TLS.
func (o *tuneOptions) peek(ctx context.Context) (cluster discover.Cluster, system distro.System, overview etcd.Overview) {
	if !o.OnNode && len(o.URLs) == 0 {
		return cluster, system, overview
	}
	options, err := o.ConnectOptions()
	if err != nil || !o.OnNode && (options.Files.Cert == "" || len(o.ssh) > 0 && !distro.ByPath(options.Files.CA).Known()) {
		return cluster, system, overview
	}
	options.ReadOnly, options.Notice = true, func(warning.Warning) {}
	if o.OnNode {
		options.Name = cmp.Or(o.Name, "main")
		options.Admit = func(c discover.Cluster) error {
			if cluster, system = c, collect.SystemOf(c); !system.Known() {
				return errors.ErrUnsupported
			}
			return nil
		}
	}
	c, err := connect.OpenOne(ctx, options)
	if err != nil {
		return cluster, system, overview
	}
	defer c.Close() //nolint:errcheck // it was only read
	overview = etcd.Observe(ctx, c.Sources(), o.Timeout)
	return c.Cluster, collect.Recognise(ctx, c, overview, o.Timeout), overview
}

// unreached prints a distribution's own lines, if that is why the nodes were not reached. Otherwise it returns err.
func (o *tuneOptions) unreached(ctx context.Context, err error) error {
	if owned, ok := errors.AsType[*ownedError](err); ok {
		return o.leaveToOwner(ctx, collect.SystemOf(owned.cluster), owned.cluster, etcd.Overview{})
	}
	if absent, ok := errors.AsType[*discover.NotFoundError](err); ok && len(o.given) > 0 {
		if system := distro.Of(absent.Distro); system.ID == distro.Talos || system.ID == distro.K0s {
			_, failed := o.printOwnersSteps(system, discover.Cluster{Name: "main"}, etcd.Overview{}, o.given)
			return cmp.Or(failed, err)
		}
	}
	return err
}

// leaveToOwner prints how to set the flags. Unless all members have them, its error says that nothing was changed.
func (o *tuneOptions) leaveToOwner(ctx context.Context, system distro.System, c discover.Cluster, overview etcd.Overview) error {
	flags := o.given
	if len(flags) == 0 {
		var r tuneReport
		if err := o.advise(ctx, o.yes, func(reports []tuneReport) error { r = reports[0]; return nil }); err != nil {
			return err
		}
		if err := o.ShowPlan(func(s *render.Screen) { viewUnmeasured(s, r); viewAdvice(s, r) }); err != nil {
			return err
		}
		if len(r.pods) > 0 {
			c.Pods = r.pods
		}
		if flags, overview = suggestedFlags(r.Advice), r.overview; len(flags) == 0 && r.Level != tune.LevelKeep {
			return command.WithHint(errors.New("nothing was changed, because no value is suggested"),
				"print the lines for %s with values of your own: %s", system.Place(), rerun.Set("--set", rerun.Flag))
		}
	}
	left, err := o.printOwnersSteps(system, c, overview, flags)
	if err != nil || !left {
		return err
	}
	c.Owner.Kind = system.Name()
	if err = cli.ManagedBy(c, "configure"); system.ID == distro.External {
		err = fmt.Errorf("a service on each member's machine configures etcd %q", c.Name)
	}
	return command.WithHint(err, "nothing was changed; follow the steps above")
}

// ownersRollout is what --apply prints for a distribution with its own configuration.
type ownersRollout struct {
	Flags rollout.Flags  `json:"flags"`
	Patch distro.Patch   `json:"patch"`
	Next  []command.Step `json:"nextSteps"`
}

// printOwnersSteps reports whether there are any.
func (o *tuneOptions) printOwnersSteps(system distro.System, c discover.Cluster, overview etcd.Overview, flags rollout.Flags) (left bool, err error) {
	machines := collect.Machines(c, system, overview)
	if len(machines) == 0 {
		machines = []distro.Machine{{Node: "NODE"}}
	}
	restarts, err := rollout.OwnersPlan(system, machines, c.Pods, flags)
	if err = errors.Join(err, rollout.CheckLimits(flags), rollout.CheckRoom(flags, overview)); err != nil {
		return false, err
	}
	r := ownersRollout{Flags: flags, Patch: system.Patch(flags.Settings()), Next: system.TuneSteps(restarts, hint.SeeStatus.With(o.HintFlags))}
	if _, set := flags.Quota(); set && system.Plain() && len(overview.Members) == 0 { // k3s and RKE2 do that when they start
		r.Next = append(r.Next, command.Step{
			ID: "disarm", Title: "Only if etcd was full: clear the alarm", Where: "on " + machines[0].Name(), On: []string{machines[0].Name()},
			Commands: []string{command.New(command.Nothing, "alarm", "disarm", "--on-node").String()},
		})
	} else if set && rollout.Full(overview) {
		r.Next = append(r.Next, command.Step{ID: "disarm", Title: "Clear the alarm", Where: "here", Commands: []string{command.New(command.Cluster, "alarm", "disarm").With(o.HintFlags)}})
	}
	return len(r.Next) > 0, o.Print(render.Object{Kind: "OwnersRollout", Name: c.Name, Value: r}, func(s *render.Screen) {
		if len(r.Next) == 0 {
			s.Result(render.Good, "ok", "the members have these settings; there is nothing to change")
			return
		}
		viewPatch(s, r.Patch)
		title := "to set them, while all members are healthy, on one machine at a time:"
		switch playbook := system.Playbook(); {
		case playbook != "":
			s.Title("then run, with your inventory file for INVENTORY:")
			s.Command(playbook)
			title = "or, until kubespray's next run, on one host at a time:"
		case len(c.Pods) == 1 && len(machines) == 1:
			title = "to set them (Kubernetes' API is down during the restart):"
		}
		cli.ViewSteps(s, title, r.Next)
	})
}

func suggestedFlags(advice tune.Advice) rollout.Flags {
	flags := rollout.Flags{}
	for _, change := range advice.Changes() {
		flags[change.Flag] = change.Value
	}
	return flags
}

// newOwnersReport is newTuneReport for a distribution with its own configuration.
func newOwnersReport(found tune.Facts, system distro.System) tuneReport {
	heartbeat, election := system.Timing()
	r := tuneReport{Advice: tune.Advise(found, tune.Options{Usual: tune.Timing{Heartbeat: heartbeat, Election: election}}), system: system}
	if flags := suggestedFlags(r.Advice); len(flags) > 0 {
		r.Patch = new(system.Patch(flags.Settings()))
	}
	return r
}

func viewPatch(s *render.Screen, p distro.Patch) {
	s.Title("the lines for " + p.Where + ":")
	s.Command(strings.Join(p.Lines, "\n"))
}

// viewOwnersPatch shows the patch of -o patch, which may be saved as it is.
func viewOwnersPatch(s *render.Screen, r tuneReport) {
	s.Line(render.Cell{Text: "# " + r.Cluster + ": " + r.Patch.Where})
	for _, line := range r.Patch.Lines {
		s.Line(render.Cell{Text: line})
	}
	s.Line(render.Cell{Text: "# then " + cmp.Or(r.system.Playbook(), "on one machine after the other: "+r.system.Restart())})
}
