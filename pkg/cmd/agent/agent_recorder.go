package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	backupcmd "github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// This part of the package has what differs for the agent of --through-api, which needs no etcd and no node.

// addThroughAPI adds the flag to a command that records nothing itself.
func (o *agentOptions) addThroughAPI() {
	o.flags.BoolVar(&o.ThroughAPI, "through-api", false, "mean the agent that records objects, and not the one that backs up etcd")
}

// findCluster returns the etcd that the agents are for. With --through-api, it looks for none, and returns one that has only the
// recording's name in the archive.
func (o *agentOptions) findCluster(ctx context.Context) (discover.Cluster, *connect.Kubernetes, error) {
	if !o.ThroughAPI {
		cluster, k, err := agentsCluster(ctx, &o.Target)
		if o.WhyNoEtcd(err, false) != "" {
			err = cli.WithLastHint(err, command.Textf("for the agent that records objects instead, for undo: %s", rerun.Add("--through-api").Without("--yes")))
		}
		return cluster, k, err
	}
	cluster := discover.Cluster{Name: store.RecordingFolder}
	if o.Given("namespace") {
		return cluster, nil, cli.Usagef("this agent records all namespaces, so -n can't be used").Hints(
			command.Textf("run this: %s", rerun.Without("--namespace", "--yes")),
			command.Textf("or record one namespace without an agent: %s", recordYourself()))
	}
	k, err := o.WithoutSearch()
	if err != nil {
		return cluster, nil, err
	}
	return cluster, k, o.nameRecorder(ctx, k)
}

func recordYourself(more ...string) command.Command {
	record := []string{"backup", "--through-api", "--follow", "--archive", rerun.Location.String(), "--recipient", rerun.Key.String(), "--keep-within", "7d"}
	record = append(record, more...)
	return command.New(command.Kubernetes, record...)
}

// nameRecorder sets the agent's name and namespace to those of the installed one, or else to the defaults, as far as the user has
// given none.
func (o *agentOptions) nameRecorder(ctx context.Context, k *connect.Kubernetes) error {
	named, placed := o.flags.Changed("agent-name"), o.flags.Changed("agent-namespace")
	if !named {
		o.name = agent.RecorderName
	}
	if !placed {
		o.space = agent.RecorderNamespace
	}
	ctx, cancel := context.WithTimeout(ctx, connect.APITimeout)
	defer cancel()
	all, err := agent.Recorders(ctx, k.Roles, k.Apps)
	if apierrors.IsForbidden(err) {
		return command.WithHint(fmt.Errorf("only an administrator can manage this agent, because it has a ClusterRole: %w", err),
			"record one namespace without an agent: %s", recordYourself("-n", rerun.Namespace.String()))
	}
	if err != nil {
		return fmt.Errorf("look for an installed agent: %w", err)
	}
	found := 0
	name, space := o.name, o.space
	for _, d := range all {
		hasName, inPlace := !named || d.Name == name, !placed || d.Namespace == space
		if hasName && inPlace {
			found, o.name, o.space, o.recorder = found+1, d.Name, d.Namespace, d.Spec.Template
		}
	}
	if found > 1 {
		return cli.Usagef("this cluster has several agents that record it: choose one").Hints(
			command.Textf("see their names: %s", hint.SeeAgents), command.Textf("then run this: %s", rerun.Set("--agent-name", rerun.Agent)))
	}
	return nil
}

// checkRecorder refuses what a recording agent can't do.
func (o *agentOptions) checkRecorder() error {
	switch {
	case !o.ThroughAPI:
	case o.place.Folder() != "":
		return cli.Usagef("this agent mounts no folder of a node, so its archive must be in a bucket").Hint(
			"run this: %s", rerun.Set("--archive", rerun.Location).Without(o.Location, "--yes"))
	case o.NoEncryption:
		return cli.AgainWithout(cli.Usagef("a recording is always encrypted, because the API server shows Secrets as plain text"), "--no-encryption", "--yes")
	}
	return nil
}

// recorderOptions is options for a recording agent, except for what all agents have in common.
func (o *agentOptions) recorderOptions(ctx context.Context, options agent.Options, id store.ArchiveID, uid string) (agent.Options, error) {
	options.ThroughAPI, options.Args = true, o.archiveArgs(id.Name, uid)
	options.Image = cmp.Or(o.image, agent.OptionsOf(o.recorder.ObjectMeta, o.recorder.Spec).Image)
	if options.Image == "" {
		return options, o.imageMissing()
	}
	types, err := o.TypeNames(ctx, o.LeaveOut)
	if err != nil {
		return options, err
	}
	o.leavesOutAnew, o.LeaveOut = slices.Contains(o.LeaveOut, backupcmd.NoTypes), types
	o.keepLeavingOut(&options, leftOutBy(o.recorder.Spec))
	return options, nil
}

// keepLeavingOut adds the types that were left out so far, unless the user starts a new list, and gives the agent the result.
func (o *agentOptions) keepLeavingOut(options *agent.Options, earlier []string) {
	if o.leavesOutAnew {
		earlier = nil
	}
	o.LeaveOut = slices.Compact(slices.Sorted(slices.Values(slices.Concat(o.LeaveOut, earlier))))
	if i := slices.Index(options.Args, "--leave-out"); i >= 0 {
		options.Args = slices.Delete(options.Args, i, i+2)
	}
	names := o.LeaveOut
	if o.leavesOutAnew { // or else the agent would keep the archive's list
		names = slices.Sorted(slices.Values(append(slices.Clone(names), backupcmd.NoTypes)))
	}
	if len(names) > 0 {
		options.Args = append(options.Args, "--leave-out", strings.Join(names, ","))
	}
}

// keepArchivesTypes lets the plan for a new agent show what the archive's last writer has left out, which the agent will do too.
func (o *installOptions) keepArchivesTypes(ctx context.Context, r *agent.Request) error {
	if !o.ThroughAPI || r.Archive == nil || len(o.recorder.Spec.Containers) > 0 {
		return nil
	}
	timelines, err := r.Archive.Timelines(ctx)
	for _, t := range slices.Backward(timelines) {
		c, err := r.Archive.Contents(ctx, t)
		if err != nil {
			return fmt.Errorf("read which types the archive leaves out: %w", err)
		}
		if n := len(c.Bases); n > 0 && c.Bases[n-1].Info.Recorded != nil {
			o.keepLeavingOut(&r.Options, c.Bases[n-1].Info.Recorded.Excluded)
			return nil
		}
	}
	if errors.Is(err, store.ErrDamaged) || errors.Is(err, store.ErrNotFound) { // the agent reports what is damaged
		return nil
	}
	return err
}

func leftOutBy(pod corev1.PodSpec) []string {
	return slices.DeleteFunc(strings.Split(agent.Flag(pod, "--leave-out"), ","), func(name string) bool { return name == "" || name == backupcmd.NoTypes })
}

// work names what the agents do, for a plan's header.
func (o *agentOptions) work(cluster discover.Cluster) string {
	if o.ThroughAPI {
		return "the recording of the objects"
	}
	return fmt.Sprintf("the continuous backup of etcd %q", cluster.Name)
}

// deed is work for a question, with one of two verbs.
func (o *agentOptions) deed(cluster discover.Cluster, backUp, record string) string {
	if o.ThroughAPI {
		return record + " the objects"
	}
	return fmt.Sprintf("%s etcd %q", backUp, cluster.Name)
}

// viewRecorder shows what will run, and what it may read.
func (o *installOptions) viewRecorder(s *render.Screen, p *agent.Plan) {
	where := "namespace " + p.Namespace
	if p.CreatesNamespace {
		where = "the new " + where
	}
	s.Fact("agent", "Deployment "+p.Name+" with one pod, in "+where)
	s.Fact("role", "list and watch all types, so "+cmp.Or(o.serviceAccount, "the agent")+" can read every Secret")
	switch {
	case len(o.LeaveOut) == 0:
		s.Note("to keep types out of the archive, add for example --leave-out secrets", render.Plain)
	case slices.Contains(o.LeaveOut, "secrets"):
		s.Fact("left out", strings.Join(o.LeaveOut, ", "))
	default:
		s.Fact("left out", strings.Join(o.LeaveOut, ", ")+"; Secrets are recorded")
	}
}

// viewRecording ends the result of an installation.
func (o *installOptions) viewRecording(s *render.Screen, r *agent.Result) {
	recorded := "changes are recorded in " + command.Quote(r.Backup.Archive)
	if len(r.Missing) > 0 {
		s.Result(render.Warn, "incomplete", recorded+", but see the warnings")
		return
	}
	s.Result(render.Good, "ok", recorded+", for undo; this is no backup of etcd")
	keyFile := "FILE"
	if len(o.key.identities) > 0 && len(o.Identities) < 2 {
		keyFile = o.key.file
	}
	s.Next("Later", "see what has happened: "+command.New(command.Kubernetes, "history", "--identity", keyFile).With(o.HintFlags))
}
