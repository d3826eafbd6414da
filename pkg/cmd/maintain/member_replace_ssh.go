package maintain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain/replace"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// onlySSH reports whether etcd is reached through the hosts of --ssh, because they include members that stay.
func onlySSH(l cli.Line) bool {
	return l.Has("ssh") && strings.Count(l.Value("ssh"), ",") >= max(1, len(l.Args)) && !cli.NamesNodes(l) && !l.Has("endpoints on-node etcd")
}

// runBySSH replaces members on their machines.
func (o *memberReplaceOptions) runBySSH(ctx context.Context, names []string) (err error) {
	if err := o.Complete(nil); err != nil {
		return err
	}
	c := &connect.Cluster{Cluster: discover.Cluster{Name: "main"}, Transport: connect.Direct}
	if !onlySSH(o.Line()) {
		o.AskOthers = true // the plan depends on every member
		c, err = o.ConnectToChange(ctx, o.UpkeepFlags, "change the members of", o.ownersWayInPlace)
		if err != nil {
			return o.explainUnreached(err)
		}
		defer func() { err = errors.Join(err, c.Close()) }()
		if c.Name == "events" {
			return command.WithHints(errors.New("nothing was changed: --ssh replaces only a machine's main etcd, not the one for Events"), replace.ByHand)
		}
	}
	machines, failed := o.openMachines(ctx, c, names)
	if len(machines) == 0 {
		return failed
	}
	for _, m := range machines {
		defer m.Close()
		if onlySSH(o.Line()) {
			c.Members = append(c.Members, &connect.Member{Source: m.Source()})
		}
	}
	overview, err := c.Observe(ctx, o.Timeout)
	if err != nil {
		return err
	}
	o.guard.Removes(names, true)
	if err := o.guard.Check(ctx, &o.Target, c, overview); err != nil {
		return err
	}
	facts := collect.MemberFacts(ctx, c, overview, o.Timeout)
	overview = facts.Overview
	engine := &replace.Cluster{
		Sources: facts.Sources, Strangers: facts.Strangers, Force: o.force, Timeout: o.Timeout, Wait: o.wait,
		Progress: o.showProgress, Notice: o.Warn,
	}
	engine.Machines, err = replace.Match(overview, machines, names)
	if err != nil {
		return cmp.Or(failed, err)
	}
	if failed != nil {
		o.Warn(warning.Advisory(warning.State, "%v", failed))
	}
	done := &replacement{Cluster: c.Name, Namespace: c.Namespace, machines: engine.Machines}
	done.Plan, err = engine.Plan(ctx, o.guard.Marked(overview))
	if err != nil {
		return err
	}
	return o.proposeBySSH(ctx, c, engine, done)
}

// ownersWayInPlace lets a service's member be replaced on its machine, because that changes no inventory.
func (o *memberReplaceOptions) ownersWayInPlace(c discover.Cluster) (how string, only bool) {
	o.found = c
	return c.Owner.Advice, c.Owner.Managed && !node.EtcdService.Runs(c.Distro)
}

func (o *memberReplaceOptions) explainUnreached(err error) error {
	if system := distro.Of(o.found.Distro); system.AddsOwnMembers() {
		return command.WithHints(fmt.Errorf("nothing was changed: %s adds its members itself, so --ssh can't replace one", system.Name()), replace.ByHand)
	}
	if _, owned := o.ownersWayInPlace(o.found); !owned && !o.OnNode && len(o.URLs) == 0 {
		o.Warn(warning.Note(warning.Verdict, "if --ssh names the machines of all members, this command needs no Kubernetes"))
	}
	return err
}

// openMachines returns the hosts of --ssh that have an etcd, and why the others can't be used. {node} stands for the nodes of
// the named members.
func (o *memberReplaceOptions) openMachines(ctx context.Context, c *connect.Cluster, names []string) ([]*replace.Machine, error) {
	var pods []discover.Pod
	if cli.NamesNodes(o.Line()) {
		overview := etcd.Observe(ctx, c.Sources(), o.Timeout)
		for _, name := range names {
			view, _ := maintain.FindMember(overview, name) // an earlier run may have removed it
			pods = append(pods, discover.Pod{Node: cmp.Or(view.Node, nodeOf(c.Cluster, cmp.Or(view.Name, name)))})
		}
	}
	targets := o.ssh.Targets(o.Session, pods)
	slices.SortFunc(targets, func(a, b node.Target) int { return strings.Compare(a.Name, b.Name) })
	targets = slices.CompactFunc(targets, func(a, b node.Target) bool { return a.Name == b.Name })
	if len(targets) == 0 {
		return nil, command.WithHint(errors.New("the names for {node} are not known"), "name the machine: %s", rerun.Set("--ssh", rerun.Login))
	}
	user, password, err := o.Login()
	if err != nil {
		return nil, err
	}
	program, err := o.Builds().Load(ctx, o.NodeProgram(o.Program), nil)
	if err != nil {
		return nil, err
	}
	var telling sync.Mutex
	machines, failed := replace.Open(ctx, targets, program, etcd.Options{Username: user, Password: password, Logger: o.Log}, func(text string) {
		telling.Lock()
		defer telling.Unlock()
		o.Stepf("%s", text)
	})
	switch err = errors.Join(failed...); {
	case err == nil || ctx.Err() != nil || node.CannotRun(err):
		return machines, err
	case errors.As(err, new(*replace.MachineError)):
		return machines, command.WithHints(err, replace.ByHand)
	}
	unreached := slices.IndexFunc(targets, func(t node.Target) bool {
		return !slices.ContainsFunc(machines, func(m *replace.Machine) bool { return m.Login == t.Name })
	})
	hinted, _ := errors.AsType[*command.HintedError](cli.LoginHint(err, targets[unreached]))
	return machines, command.WithHints(err, append(hinted.Hints, command.Textf("if the machine is gone, %s", replace.ByHand))...)
}

// proposeBySSH shows the plan, asks, and runs it.
func (o *memberReplaceOptions) proposeBySSH(ctx context.Context, c *connect.Cluster, engine *replace.Cluster, done *replacement) error {
	o.CompleteCommands(done.Plan.Refusals, done.Plan.Warnings)
	p := cli.Proposal{
		Result: render.Object{Kind: "MemberChange", Name: done.Cluster, Value: done}, View: headed(c, viewReplacement, done),
		Idle: len(done.Plan.Steps) == 0, Refusals: done.Plan.Refusals, NotDone: "not replaced", Question: question,
	}
	if agreed, err := o.Propose(ctx, o.UpkeepFlags, p); !agreed {
		return err
	}
	report, err := engine.Run(ctx, done.Plan)
	done.Report = &report
	for _, m := range engine.Machines {
		done.Kept = append(done.Kept, keptFiles{m.Login, m.Kept})
	}
	if err != nil {
		again := rerun.For(rerun.Each(done.names())...) // an old ID is gone
		if slices.ContainsFunc(report.Done, func(s replace.Step) bool { return s.Action == maintain.ActionRemove }) {
			again = again.Without(rerun.Running.Flag())
		}
		done.GoOn = again.With(o.HintFlags)
	}
	if errors.As(err, new(*replace.MachineError)) {
		err = command.WithHint(err, "find the cause on that machine, as root: %s", command.New(command.Nothing, "status", "--on-node"))
	}
	return errors.Join(o.Print(p.Result, p.View), err)
}

func (o *memberReplaceOptions) showProgress(e replace.Event) {
	if e.Waiting == "" {
		o.showStep(fmt.Sprintf("%d/%d %s", e.Number, e.Of, e.Step))
		return
	}
	o.showEvent(maintain.MemberEvent{Number: e.Number, Of: e.Of, Step: e.Step.MemberStep, Waiting: e.Waiting})
}
