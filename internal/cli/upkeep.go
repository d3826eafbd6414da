package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// UpkeepFlags are the flags of commands that change a running etcd.
type UpkeepFlags struct {
	DryRun        bool
	Yes           bool
	overrideOwner bool
}

// AddConsent adds --dry-run, --yes and --override-owner.
func (f *UpkeepFlags) AddConsent(flags *pflag.FlagSet) {
	flags.BoolVar(&f.DryRun, "dry-run", false, "show the plan, and change nothing")
	AddYes(flags, &f.Yes)
	AddOverrideOwner(flags, &f.overrideOwner)
}

// AddOverrideOwner adds --override-owner.
func AddOverrideOwner(flags *pflag.FlagSet, override *bool) {
	flags.BoolVar(override, "override-owner", false, "continue even if another tool manages this etcd (OpenShift's operator, etcd-manager, RKE2, …)")
}

// NothingDone shows how to carry out the plan of a dry run.
func (f UpkeepFlags) NothingDone(s *render.Screen, idle bool, refusals []maintain.Refusal) {
	if f.DryRun && !idle && len(refusals) == 0 {
		s.Line(render.Cell{Text: "nothing was changed; run the command again without --dry-run to do it", Tone: render.Dim})
	}
}

// UpkeepAdvice returns the owner's own way to free space and disarm alarms.
func UpkeepAdvice(o discover.Owner) string { return cmp.Or(o.Upkeep, o.Advice) }

// errManagedBy returns an error if another tool manages this etcd, or nil. how is that tool's own way.
func errManagedBy(c discover.Cluster, what, how string) error {
	if !c.Owner.Managed {
		return nil
	}
	return WithHints(ManagedBy(c, what), command.Textf("%s", how), OverrideHint)
}

// ManagedBy returns the refusal to change an etcd that another tool manages.
func ManagedBy(c discover.Cluster, what string) error {
	return fmt.Errorf("%s manages etcd %q: use its own procedure to %s it", c.Owner.Kind, c.Name, what)
}

var OverrideHint = command.Textf("to do it anyway: %s", rerun.Add("--override-owner"))

// ObserveEach observes the members of every selected cluster.
func (t *Target) ObserveEach(ctx context.Context, seen func(*connect.Cluster, etcd.Overview)) (err error) {
	clusters, err := t.Connect(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, connect.Close(clusters)) }()
	for _, c := range clusters {
		overview, err := c.Observe(ctx, t.Timeout)
		if err != nil {
			return err
		}
		seen(c, overview)
	}
	return nil
}

// Place returns the name of the cluster for a confirmation prompt.
func (t *Target) Place(c *connect.Cluster) string {
	switch c.Transport {
	case connect.Direct:
		return "etcd at " + c.Name
	case connect.OnNode:
		return fmt.Sprintf("etcd %q of this node", c.Name)
	}
	return fmt.Sprintf("etcd %q of context %q", c.Name, t.ContextName())
}

// ContextName returns the kubeconfig context that is used.
func (s *Session) ContextName() string {
	if name := *s.Kube.Context; name != "" {
		return name
	}
	raw, err := s.Kube.ToRawKubeConfigLoader().RawConfig()
	if err != nil {
		return ""
	}
	return raw.CurrentContext
}

// Refused returns an error with the first reason why a plan can't be carried out, and the next step for each
// reason.
func Refused(what string, refusals []maintain.Refusal) error {
	hints := []command.Text{refusals[0].Instead}
	for _, r := range refusals[1:] {
		hints = append(hints, command.Textf("%s: %s", r.Reason, r.Instead))
	}
	return WithHints(fmt.Errorf("%s: %s", what, refusals[0].Reason), hints...)
}

// PlanScreen returns where a plan is shown before the confirmation prompt: stdout, unless the output
// is machine-readable.
func (s *Session) PlanScreen() *render.Screen {
	if s.Format.Structured() {
		return s.ScreenOn(s.ErrOut)
	}
	return s.Screen()
}

// Unread returns why no member can be read. If all of them answer now, it gives the caller's reasons.
func Unread(ctx context.Context, c *connect.Cluster, timeout time.Duration, reasons ...error) error {
	overview, errs := etcd.Observe(ctx, c.Sources(), timeout), []error{ctx.Err(), c.Refused(ctx), ErrNoVoter}
	for i, m := range c.Members {
		answers := slices.ContainsFunc(overview.Members, func(v etcd.MemberView) bool { return v.Source == m.Name && v.Status != nil })
		if answers && errors.Is(c.CheckMember(ctx, i, timeout), etcd.ErrOutvoted) {
			return fmt.Errorf("%s: %w", m.Name, etcd.ErrOutvoted)
		}
	}
	for _, m := range overview.Members {
		if m.Err != nil {
			errs, reasons = append(errs, fmt.Errorf("%s: %w", m.Name, m.Err)), nil
		}
	}
	return errors.Join(append(errs, reasons...)...)
}
