package cmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/internal/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// upkeepFlags are the flags of commands that change a running etcd.
type upkeepFlags struct {
	dryRun        bool
	yes           bool
	overrideOwner bool
}

func (f *upkeepFlags) addConsent(flags *pflag.FlagSet) {
	flags.BoolVar(&f.dryRun, "dry-run", false, "show the plan, and change nothing")
	addYes(flags, &f.yes)
	addOverrideOwner(flags, &f.overrideOwner)
}

func addOverrideOwner(flags *pflag.FlagSet, override *bool) {
	flags.BoolVar(override, "override-owner", false, "continue even if another tool manages this etcd (OpenShift's operator, etcd-manager, RKE2, …)")
}

// nothingDone shows how to carry out the plan of a dry run.
func (f upkeepFlags) nothingDone(s *render.Screen, idle bool, refusals []maintain.Refusal) {
	if f.dryRun && !idle && len(refusals) == 0 {
		s.Line(render.Cell{Text: "nothing was changed; run the command again without --dry-run to do it", Tone: render.Dim})
	}
}

// upkeepAdvice returns the owner's own way to free space and disarm alarms.
func upkeepAdvice(o discover.Owner) string { return cmp.Or(o.Upkeep, o.Advice) }

// errManagedBy returns an error if another tool manages this etcd, or nil. how is that tool's own way.
func errManagedBy(c discover.Cluster, what, how string) error {
	if !c.Owner.Managed {
		return nil
	}
	return withHints(managedBy(c, what), command.Textf("%s", how), overrideHint)
}

func managedBy(c discover.Cluster, what string) error {
	return fmt.Errorf("%s manages etcd %q: use its own procedure to %s it", c.Owner.Kind, c.Name, what)
}

var overrideHint = command.Textf("to do it anyway: %s", rerun.Add("--override-owner"))

// observeEach observes the members of every selected cluster.
func (t *target) observeEach(ctx context.Context, seen func(*connect.Cluster, etcd.Overview)) (err error) {
	clusters, err := t.connect(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, connect.Close(clusters)) }()
	for _, c := range clusters {
		overview, err := c.Observe(ctx, t.timeout)
		if err != nil {
			return err
		}
		seen(c, overview)
	}
	return nil
}

// place returns the name of the cluster for a confirmation prompt.
func (t *target) place(c *connect.Cluster) string {
	switch c.Transport {
	case connect.Direct:
		return "etcd at " + c.Name
	case connect.OnNode:
		return fmt.Sprintf("etcd %q of this node", c.Name)
	}
	return fmt.Sprintf("etcd %q of context %q", c.Name, t.contextName())
}

// contextName returns the kubeconfig context that is used.
func (s *session) contextName() string {
	if name := *s.kube.Context; name != "" {
		return name
	}
	raw, err := s.kube.ToRawKubeConfigLoader().RawConfig()
	if err != nil {
		return ""
	}
	return raw.CurrentContext
}

// refused returns an error with the first reason why a plan can't be carried out, and the next step for each
// reason.
func refused(what string, refusals []maintain.Refusal) error {
	hints := []command.Text{refusals[0].Instead}
	for _, r := range refusals[1:] {
		hints = append(hints, command.Textf("%s: %s", r.Reason, r.Instead))
	}
	return withHints(fmt.Errorf("%s: %s", what, refusals[0].Reason), hints...)
}

func viewRefusals(s *render.Screen, refusals []maintain.Refusal, warnings []command.Text) {
	for _, r := range refusals {
		s.Say(2, s.State("refused", render.Bad), render.Cell{Text: ": " + r.Reason})
	}
	for _, warning := range warnings {
		s.Say(2, s.State("warning", render.Warn), render.Cell{Text: ": " + warning.Mark(render.Whole)})
	}
}

// planScreen returns where a plan is shown before the confirmation prompt: stdout, unless the output
// is machine-readable.
func (s *session) planScreen() *render.Screen {
	if s.format.Structured() {
		return s.screenOn(s.ErrOut)
	}
	return s.screen()
}
