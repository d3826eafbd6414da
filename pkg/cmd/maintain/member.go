package maintain

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const memberExample = `  # List the members and the quorum, and how many members may fail
  kubectl etcd member list

  # Show how a lost member would be replaced
  kubectl etcd member replace node2 --dry-run`

const memberLong = `Lists, adds, promotes, removes and replaces etcd members, and moves the leadership.

Every change is shown with the quorum before and after it, and then asks for confirmation. A change
that would lose the quorum is refused.

MEMBER is a member's name or ID, or the name of its pod or node.`

// NewMemberCommand builds "kubectl etcd member".
func NewMemberCommand(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use: "member", Short: "List, add, remove and replace members",
		Long: memberLong, Example: memberExample, Args: cli.OnlyCommands,
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(newMemberListCommand(s), newMemberAddCommand(s), newMemberPromoteCommand(s), newMemberRemoveCommand(s),
		newMemberMoveCommand(s), newMemberReplaceCommand(s))
	return c
}

// memberChange is common to all commands that change members.
type memberChange struct {
	cli.Target
	cli.UpkeepFlags
	guard cli.Guard
	wait  time.Duration
	told  string // the last reported state of a step

	wish  maintain.Change
	found discover.Cluster // before it is opened
}

// membership is the plan of a change and its result.
type membership struct {
	Cluster   string                 `json:"cluster"`
	Namespace string                 `json:"namespace,omitempty"`
	Way       connect.Transport      `json:"way,omitempty"`
	Plan      maintain.MemberPlan    `json:"plan"`
	Report    *maintain.MemberReport `json:"report,omitempty"`
	// Environment has the settings to start a new member with. Promote is the command that gives it a vote.
	Environment []string       `json:"environment,omitempty"`
	Promote     string         `json:"promote,omitempty"`
	Next        []command.Step `json:"nextSteps,omitempty"`
	// GoOn is the command for the remaining step, if only the old member was removed.
	GoOn string `json:"goOn,omitempty"`
	// Machine has the commands that add a new machine with kubeadm.
	Machine []string `json:"newMachine,omitempty"`
	// Agent says how a new machine gets its agent.
	Agent   command.Text `json:"newAgent,omitzero"`
	Notes   []string     `json:"notes,omitempty"`
	planned maintain.ChangePlan
	system  distro.System
}

func (o *memberChange) addFlags(flags *pflag.FlagSet) {
	o.AddConsent(flags)
	o.AddFlags(flags)
}

// change checks the flags, plans, shows the plan, asks for confirmation, and runs it. next adds the
// steps that follow.
func (o *memberChange) change(ctx context.Context, refusal string, next func(*connect.Cluster, *membership)) (err error) {
	if err := o.Complete(nil); err != nil {
		return err
	}
	o.AskOthers = true // the plan depends on every member
	if o.wish.Removes() {
		o.guard.Removes([]string{*o.wish.Member}, o.wish.Adds())
	} else {
		o.guard.Removes(nil, o.wish.Adds())
	}
	c, err := o.ConnectToChange(ctx, o.UpkeepFlags, "change the members of", o.ownersWay)
	if err != nil {
		return o.unasked(ctx, o.explainSeveral(err))
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	overview, err := c.Observe(ctx, o.Timeout)
	if err != nil {
		return err
	}
	if system := o.ownerOf(ctx, c, overview); system.Known() {
		return o.asked(ctx, system, c, overview)
	}
	blocked := o.guard.Refusals(ctx, &o.Target, c, overview)
	facts := collect.MemberFacts(ctx, c, overview, o.Timeout)
	facts.Overview, facts.Blocked = o.guard.Marked(facts.Overview), blocked
	plan, err := maintain.PlanChange(ctx, o.wish, facts)
	if err != nil {
		return err
	}
	done := membership{Cluster: c.Name, Namespace: c.Namespace, Way: c.Transport, Notes: c.Notes, Plan: plan.MemberPlan, planned: plan}
	if !plan.Offer.IsZero() {
		done.Notes = append(slices.Clone(done.Notes), plan.Offer.With(o.HintFlags).String())
	}
	o.CompleteCommands(done.Plan.Refusals, done.Plan.Warnings)
	p := cli.Proposal{
		Result: render.Object{Kind: "MemberChange", Name: c.Name, Value: &done}, View: headed(c, viewMembership, &done),
		Idle: done.Plan.Empty(), Refusals: done.Plan.Refusals, NotDone: refusal, Question: question,
	}
	alreadyDone := p.Idle && len(p.Refusals) == 0
	if next != nil && alreadyDone && !o.DryRun {
		next(c, &done)
		o.addAgentStep(ctx, c, &done)
	}
	if agreed, err := o.Propose(ctx, o.UpkeepFlags, p); !agreed {
		return err
	}
	err = o.carryOut(ctx, c, facts.Sources, &done, next)
	return errors.Join(o.Print(p.Result, p.View), err)
}

// explainSeveral names the command for each etcd, if err says that there are several: the first may not have the member.
// kubespray ends a member's name with that of its etcd, which then decides.
func (o *memberChange) explainSeveral(err error) error {
	several, ok := errors.AsType[*connect.SeveralError](err)
	if !ok {
		return err
	}
	var hints []command.Text
	for _, name := range several.Clusters {
		way := command.Textf("for the etcd %s: %s", name, rerun.Set("--etcd", rerun.From(&name)))
		if o.wish.Member != nil && strings.HasSuffix(*o.wish.Member, "-"+name) {
			return command.WithHints(err, way)
		}
		hints = append(hints, way)
	}
	return command.WithHints(err, hints...)
}

func (o *memberChange) carryOut(ctx context.Context, c *connect.Cluster, sources []etcd.Source, done *membership, next func(*connect.Cluster, *membership)) error {
	var observeAgain func(context.Context) (etcd.Overview, error)
	if c.Transport == connect.OnNode || c.Transport == connect.PortForward || c.Transport == connect.Exec {
		observeAgain = o.observeAgain
	}
	run := maintain.MemberRun{Timeout: o.Timeout, Wait: o.wait, OnEvent: o.showEvent, OnNotice: o.Warn}
	report, err := done.planned.Run(ctx, sources, run, observeAgain)
	done.Report, done.GoOn = &report, o.resumeCommand(done.Plan, report)
	if next != nil {
		next(c, done)
		o.addAgentStep(ctx, c, done)
	}
	// After a step is done, the error's own advice to run the command again may be wrong.
	if stopped := new(maintain.StoppedError); err != nil && (len(report.Done) > 0 || !errors.As(err, &stopped)) {
		err = command.WithHint(err, "see which changes were made: %s", hint.SeeMembers)
	}
	return err
}

// resumeCommand returns the command that adds the new member if only the old one was removed.
func (o *memberChange) resumeCommand(plan maintain.MemberPlan, report maintain.MemberReport) string {
	if len(plan.Steps) == 0 || !report.Removed() || report.Added != nil {
		return ""
	}
	add := plan.Steps[len(plan.Steps)-1]
	if add.Action != maintain.ActionAdd {
		return ""
	}
	return command.New(command.Cluster, "member", "add", add.Member, "--peer-urls", strings.Join(add.PeerURLs, ",")).With(o.HintFlags)
}

// observeAgain looks at the members through new connections.
func (o *memberChange) observeAgain(ctx context.Context) (etcd.Overview, error) {
	o.showStep("waiting until all voters are healthy")
	c, err := o.ConnectToRead(ctx, "")
	if err != nil {
		return etcd.Overview{}, err
	}
	overview := etcd.Observe(ctx, c.Sources(), o.Timeout)
	return overview, c.Close()
}

// showEvent reports progress on stderr.
func (o *memberChange) showEvent(e maintain.MemberEvent) {
	number := fmt.Sprintf("%d/%d", e.Number, e.Of)
	switch {
	case e.Done:
		o.Detailf("%s done", number)
	case e.Waiting == "":
		o.showStep(number + " " + e.Step.String())
	default:
		o.showStep(number + " waiting to " + string(e.Step.Action) + " " + e.Step.Member + ": " + e.Waiting)
	}
}

// showStep doesn't repeat a state that is polled, because with -o wide each step stays as a line.
func (o *memberChange) showStep(text string) {
	if text != o.told {
		o.told = text
		o.Stepf("%s", text)
	}
}

// plainYAML matches what is safe in a manifest without quotes. YAML knows more line breaks than etcd rejects.
var plainYAML = regexp.MustCompile(`^[\w.:/=,%\[\]-]+$`)

// join adds the steps that start a new member: the settings that its etcd needs, the commands for a node with
// static pods, and kubeadm's procedure for a new machine.
func (o *memberChange) join(c *connect.Cluster, done *membership, node string) {
	added := done.Plan.Existing
	var list []etcd.Member
	if done.Report != nil {
		added, list = done.Report.Added, done.Report.List
	}
	if added == nil {
		return
	}
	if len(list) == 0 { // the member was already added
		list = done.planned.List
	}
	j := maintain.Joining{Member: *added, Node: node, InitialCluster: maintain.InitialCluster(list, added.ID, added.Name)}
	if added.Learner {
		j.Promote = command.New(command.Cluster, "member", "promote", added.ID.String(), "--yes").With(o.HintFlags)
	}
	done.Environment, done.Promote = j.Environment(), j.Promote
	if !plainYAML.MatchString(j.InitialCluster) {
		o.Warn(warning.Advisory(warning.Next, "a member's name or peer URL has unusual characters, so no steps for the manifest are printed; check them: %s",
			hint.SeeMembers))
		return
	}
	if done.system = collect.System(c); done.system.Known() {
		if done.system.Plain() {
			joinService(c, done, j)
		}
		return
	}
	layout := layoutFor(c.Cluster, added.PeerURLs)
	if layout == nil || layout.LogDir == "" && collect.LogsApart(c.Cluster) {
		return
	}
	j.Layout = maintain.Layout{Manifest: layout.Manifest, DataDir: layout.DataDir, DataDirFlag: layout.DataDirFlag, LogDir: layout.LogDir}
	j.Misleading = done.planned.Misleading
	done.Next = j.NodeSteps()
	if c.Distro == "kubeadm" && c.Name == "main" {
		done.Machine = []string{advice.PrintJoin}
	}
}

// layoutFor returns the paths of the etcd whose pod has these peer URLs, or those that all nodes have in common if
// there is no such pod.
func layoutFor(c discover.Cluster, peers []string) *restore.StepOptions {
	own := discover.Cluster{}
	for _, pod := range c.Pods {
		if slices.Equal(pod.PeerURLs, peers) {
			own.Pods = append(own.Pods, pod)
		}
	}
	if len(own.Pods) == 0 {
		own = c
	}
	return collect.Layout(own)
}

// nodeOf returns the node of the etcd pod with this name, or the name itself, because kubeadm names members after
// their nodes.
func nodeOf(c discover.Cluster, name string) string {
	at := slices.IndexFunc(c.Pods, func(p discover.Pod) bool { return p.Name == name || p.Node == name })
	if at < 0 {
		return name
	}
	return c.Pods[at].Node
}
