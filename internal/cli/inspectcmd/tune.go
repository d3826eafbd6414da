package inspectcmd

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/facts"
	"github.com/kubectl-etcd/kubectl-etcd/internal/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune"
)

const tuneExample = `  # Are the timeouts right for this network and these disks?
  kubectl etcd tune

  # What to set, flag by flag, and in which order to restart the members
  kubectl etcd tune --suggest
  kubectl etcd tune --suggest -o patch

  # Plan five members across a continent
  kubectl etcd tune --simulate rtt=130ms,fsync=8ms,members=5

  # Show every flag with its default and the source of each rule
  kubectl etcd tune --simulate rtt=2ms,fsync=6ms,members=3 -o wide`

const tuneLong = `Measures network round trips and disks, and recommends heartbeat-interval and election-timeout.

It changes nothing. With --suggest it checks every flag of etcd: the current value on each member, the
recommended value and the reason, how long a write takes with 1, 3, 5 and 7 members, and the order of
restarts.

With --relay, and with --on-node, round trips between all members are measured with TCP connections.
With a client certificate only, they are estimated from read requests through the leader. Without one,
only etcd's own long-term averages are available, and those are usually too high. Disk latency comes
from the members' metrics during --sample.

--simulate needs no cluster: rtt is the longest round trip between two members, fsync the p99 of the
slowest disk (optional), members the number of voters (default 3).

--for-version 3.8 lists the flags that are removed in that version.

In -o json durations are seconds; etcd's flags use milliseconds.`

// tuneOptions are the options of "kubectl etcd tune".
type tuneOptions struct {
	cli.Target
	simulate   string
	suggest    bool
	sample     time.Duration
	forVersion string

	version *tune.Minor // forVersion, parsed
}

// NewTuneCommand builds "kubectl etcd tune".
func NewTuneCommand(s *cli.Session) *cobra.Command {
	o := &tuneOptions{Target: cli.NewTarget(s)}
	c := &cobra.Command{
		Use: "tune [CLUSTER]", Short: "Recommend timeouts and other settings",
		Long: tuneLong, Example: tuneExample, GroupID: cli.GroupLook, Args: cobra.MaximumNArgs(1),
		Annotations: map[string]string{cli.SpecialFormat: "patch"},
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.complete(args); err != nil {
				return err
			}
			return o.run(c.Context())
		},
	}
	flags := c.Flags()
	flags.BoolVar(&o.suggest, "suggest", false, "check every flag, and recommend values")
	flags.DurationVar(&o.sample, "sample", 10*time.Second, "`TIME` to measure the disks; 0 to use only the members' existing metrics")
	flags.StringVar(&o.forVersion, "for-version", "", "list the flags that this `VERSION` of etcd no longer has, such as 3.8")
	flags.StringVar(&o.simulate, "simulate", "", "calculate without a cluster: `rtt=TIME,fsync=TIME,members=N`")
	o.AddFlags(flags)
	return c
}

func (o *tuneOptions) complete(args []string) error {
	if err := o.Complete(args); err != nil {
		return err
	}
	if o.sample < 0 {
		return cli.RunThis(cli.Usagef("--sample can't be negative"), rerun.Set("--sample", rerun.Duration))
	}
	if o.forVersion != "" {
		version, err := tune.ParseMinor(o.forVersion)
		if err != nil {
			return cli.RunThis(cli.Usagef("--for-version: %w", err), rerun.Set("--for-version", rerun.Version))
		}
		o.version = &version
	}
	if o.simulate != "" && (o.Name != "" || len(o.Endpoints) > 0 || o.OnNode || o.forVersion != "") {
		return cli.AgainWithout(cli.Usagef("--simulate doesn't use a cluster: leave out --for-version and the flags that choose a cluster"), "--for-version", "--endpoints", "--etcd", "--on-node", o.Name)
	}
	return nil
}

func (o *tuneOptions) run(ctx context.Context) (err error) {
	if o.simulate != "" {
		sim, err := parseSimulation(o.simulate)
		if err != nil {
			return cli.RunThis(cli.Usagef("--simulate %s: %w", o.simulate, err), rerun.Set("--simulate", rerun.Simulation))
		}
		o.suggest = true
		return o.print([]tuneReport{newSimulatedReport(sim)})
	}
	reached, err := o.Connect(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, connect.Close(reached)) }()
	if o.sample > 0 {
		o.NoticeTTY("measuring the disks for %s (--sample)", render.Duration(o.sample))
	}
	reports := make([]tuneReport, len(reached))
	for i, c := range reached { // one after the other, because parallel reads would slow each other
		reports[i] = o.measure(ctx, c)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	for i, c := range reached {
		if err := c.Refused(ctx); err != nil && !reports[i].measured() {
			return err
		}
	}
	return o.print(reports)
}

// readTime is enough for 40 reads through a follower that is 300 ms away: each takes two round trips.
const readTime = time.Minute

// measure collects the same facts as health, and nothing else.
func (o *tuneOptions) measure(ctx context.Context, c *connect.Cluster) tuneReport {
	collected := health.Collect(ctx, health.Sources{
		Members: facts.Members(c), Timeout: o.Timeout, ReadTime: readTime, Sample: o.sample, Now: time.Now,
		Archive: func(context.Context) health.Fact[health.Archive] { return health.Unknown[health.Archive]("not asked") },
	})
	found := facts.Tune(ctx, c, collected, o.Timeout, o.Log)
	report := newTuneReport(found)
	report.Cluster, report.Namespace, report.Way, report.Facts = c.Name, c.Namespace, c.Transport, &found
	report.Notes = slices.Concat(unlistedSilence(collected), report.Notes)
	if o.version != nil {
		report.ForVersion, report.Removed = o.forVersion, removedFlags(found, *o.version)
	}
	return report
}

// removedFlags returns the flags of each member that a version does not have. If a member's specification is
// unknown, it uses the command line of its process.
func removedFlags(facts tune.Facts, version tune.Minor) []memberRemovals {
	all := []memberRemovals{}
	for _, m := range facts.Members {
		removed := memberRemovals{Member: m.Name, Flags: []tune.Removal{}}
		switch {
		case m.Unread == "":
			removed.Flags = tune.Lint(m.Settings, version)
		case m.Running != nil:
			removed.Flags = tune.Lint(m.Running, version)
		default:
			removed.Missing = m.Unread
		}
		if len(removed.Flags) > 0 || removed.Missing != "" {
			all = append(all, removed)
		}
	}
	return all
}

// tuneReport is the advice for one cluster, for -o json and for the view.
type tuneReport struct {
	Cluster    string            `json:"cluster,omitempty"`
	Namespace  string            `json:"namespace,omitempty"`
	Way        connect.Transport `json:"way,omitempty"`
	Simulated  *simulation       `json:"simulated,omitempty"`
	Facts      *tune.Facts       `json:"facts,omitempty"` // what was measured; nil: simulated
	ForVersion string            `json:"forVersion,omitempty"`
	Removed    []memberRemovals  `json:"removedFlags,omitempty"`
	tune.Advice
	KubeadmPatch    string            `json:"kubeadmPatch,omitempty"`
	ManifestPatches map[string]string `json:"manifestPatches,omitempty"` // by member
}

// memberRemovals are the flags of one member that a version does not have.
type memberRemovals struct {
	Member  string         `json:"member"`
	Flags   []tune.Removal `json:"flags"`
	Missing string         `json:"notMeasured,omitempty"` // why its flags are unknown
}

func newSimulatedReport(sim simulation) tuneReport {
	r := newTuneReport(sim.facts())
	r.Simulated, r.Cluster, r.ManifestPatches = &sim, "simulated", nil
	return r
}

func newTuneReport(facts tune.Facts) tuneReport {
	advice := tune.Advise(facts, tune.Options{})
	r := tuneReport{Advice: advice, KubeadmPatch: tune.KubeadmPatch(advice.Changes()), ManifestPatches: map[string]string{}}
	for _, m := range facts.Members {
		if patch := tune.ManifestPatch(m, advice.Changes()); patch != "" && m.Unread == "" {
			r.ManifestPatches[m.Name] = patch
		}
	}
	return r
}

// measured reports whether any member answered.
func (r tuneReport) measured() bool {
	return r.Facts == nil || slices.ContainsFunc(r.Facts.Members, func(m tune.Member) bool { return m.Version != "" })
}

func (o *tuneOptions) print(reports []tuneReport) error {
	switch {
	case o.Format.Special == "patch":
		return o.printPatches(reports)
	case o.Format.Structured():
		list := render.List{Kind: "ClusterAdviceList"}
		for _, r := range reports {
			list.Items = append(list.Items, render.Object{Kind: "ClusterAdvice", Name: r.Cluster, Value: r})
		}
		return o.Format.Print(o.Out, list)
	}
	screen := o.Screen()
	for i, r := range reports {
		if i > 0 {
			screen.Line()
		}
		viewTune(screen, r, o.suggest || screen.Wide, o.HintFlags)
	}
	return screen.Flush()
}

// printPatches prints only the patches to apply.
func (o *tuneOptions) printPatches(reports []tuneReport) error {
	screen := o.Screen()
	for _, r := range reports {
		if len(r.Changes()) == 0 {
			o.Noticef("%s: nothing to change", r.Cluster)
			continue
		}
		screen.Line(render.Cell{Text: "# " + r.Cluster + ": kubeadm's ClusterConfiguration"})
		viewLines(screen, "", r.KubeadmPatch)
		for _, member := range slices.Sorted(maps.Keys(r.ManifestPatches)) {
			screen.Line(render.Cell{Text: "# static pod of " + member})
			viewLines(screen, "", r.ManifestPatches[member])
		}
		for i, line := range restartLines(r.Steps) {
			if i == 0 {
				screen.Line(render.Cell{Text: "# " + restartsTitle})
			}
			screen.Line(render.Cell{Text: "# " + line})
		}
	}
	return screen.Flush()
}
