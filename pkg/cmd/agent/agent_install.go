package agent

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	backupcmd "github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const installExample = `  # Back up continuously into a bucket, with the keys in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
  kubectl etcd agent install s3://bucket/etcd

  # Where etcd is hidden: record every change through the API server, for undo
  kubectl etcd agent install s3://bucket/prod --through-api

  # Change a setting, or upgrade to this version; all other settings stay
  kubectl etcd agent install --keep-within 7d --keep-daily 30`

const installLong = `Starts the continuous backup on the control plane nodes, and ends when the first backup was read back.
On kubeadm it includes the CA keys, so the bucket and archive-key.txt give full access to the cluster.

It tries the store, shows its plan, and asks. It creates the private key archive-key.txt, unless that
file exists or you give --recipient. It copies the store's keys from your variables into a Secret,
unless you give --env-from or --service-account. Without an image, it copies this program to the nodes.

By default, every change is kept for 48 hours, and one full backup per day for 14 days. The backups
are signed, and the key file names their writer.

On kubeadm's clusters, new agents also store their nodes' /etc/kubernetes, encrypted, so that the
cluster can be rebuilt.
On k3s and RKE2, keep the servers' token yourself. With an external etcd, the agents run beside the
API servers.

With --through-api it installs one pod that records all objects, and can read every Secret. That is
for undo where etcd is hidden. It needs an image. --leave-out adds up, and "none" ends its list.

Run it again to change settings, to upgrade, or after a node has joined.
The backup has no gap meanwhile. Settings that you leave out stay as they are, and only -o wide shows them.
Rules and keys add up: 0 ends a rule, as in --keep-daily 0, and --drop-recipient removes a key.
The archive records both, so they also outlast agent uninstall.
If the archive changes and you name recipients, only those are used.

LOCATION is s3://BUCKET/PREFIX, https://HOST/BUCKET/PREFIX for another S3 server, gs://…, azblob://…,
or a folder on the nodes. Exit code 3 means that the backup runs, but something is missing.`

// installOptions are the options of "kubectl etcd agent install".
type installOptions struct {
	agentOptions
	yes, copyCredentials, untried bool
	copyProxy, sign               bool

	key      archiveKey
	signing  signing
	way      storeWay
	fallback string // for the plan; empty if nothing replaces the image
}

func newAgentInstallCommand(s *cli.Session) *cobra.Command {
	return (&installOptions{agentOptions: newAgentOptions(s)}).command()
}

func (o *installOptions) command() *cobra.Command {
	c := &cobra.Command{
		Use: "install [LOCATION]", Short: "Start or change the continuous backup", Long: installLong, Example: installExample,
		Args: cobra.MaximumNArgs(1),
		RunE: cli.Run(o.complete, o.run),
	}
	o.addAgentFlags(c.Flags())
	cli.AddYes(o.flags, &o.yes)
	o.flags.BoolVar(&o.DryRun, "dry-run", false, "try the store and show the plan, and change nothing")
	o.flags.StringVar(&o.image, "image", o.ReleaseImage, "container `IMAGE` that contains kubectl-etcd; without one, this program is copied to the nodes")
	o.flags.StringArrayVar(&o.Identities, "identity", nil, "private key `FILE` to create or use (default "+defaultKeyFile+", or "+cli.IdentityEnv+")")
	o.flags.BoolVar(&o.copyCredentials, "copy-credentials", false, "copy your keys for the store also from an AWS profile, or over the installed agent's")
	o.flags.BoolVar(&o.sign, "sign", true, "sign the backups; an archive that is not signed yet needs this flag")
	o.flags.BoolVar(&o.copyProxy, "copy-proxy", false, "give the agents your proxy for the store (HTTPS_PROXY)")
	o.flags.BoolVar(&o.untried, "skip-store-check", false, "don't use the store from this machine, because only the nodes can reach it")
	cli.AddCheck(o.flags, &o.force, rerun.Owner, "Argo CD, Flux or Cluster API would undo it")
	o.addDefrag(o.flags, "add a CronJob that defragments the members that need it")
	o.addBackupFlags(o.flags, "follow", "dry-run", "scratch-dir", "cluster-uid")
	o.AddSomeFlags(o.flags, findFlags+" helper-image program")
	declareInstall(o.Session, c)
	return c
}

func (o *installOptions) complete(args []string) error {
	if len(args) > 0 && o.Given("store-node-files") && slices.Contains([]string{".tar", ".tgz", ".gz"}, path.Ext(args[0])) {
		return cli.AgainWithout(cli.Usagef("--store-node-files takes no file, because the agents read the nodes' own"), args[0])
	}
	if len(args) > 0 && o.Location != "" {
		return cli.AgainWithout(cli.Usagef("both %s and --archive name a location: leave out one", cli.WithoutPassword(args[0])), "--archive", "--yes")
	}
	if len(args) > 0 {
		o.Location = args[0]
	}
	if !o.sign && o.signFrom != "" {
		return cli.AgainWithout(cli.Usagef("--sign=false can't be combined with --sign-key-from: leave out one"), "--sign", "--yes")
	}
	if o.copyCredentials && (o.envFrom != "" || o.serviceAccount != "") {
		return cli.AgainWithout(cli.Usagef("--copy-credentials can't be combined with --env-from or --service-account: leave out one"), "--copy-credentials", "--yes")
	}
	if err := o.completeHeartbeat(); err != nil {
		return err
	}
	return o.Target.Complete(nil)
}

func (o *installOptions) run(ctx context.Context) (err error) {
	site, err := o.openSite(ctx, o.flags)
	if err != nil {
		return err
	}
	defer site.shells.Close(ctx)
	if err := o.settle(site); err != nil {
		return err
	}
	var installed *corev1.PodSpec
	if template := site.installed.Template(); template != nil {
		installed = &template.Spec
	}
	if err := o.completeFiles(ctx, site.cluster, site.k, installed); err != nil {
		return err
	}
	request, err := o.request(ctx, site)
	if bucket := request.Store.Bucket; bucket != nil {
		defer func() { err = errors.Join(err, bucket.Close()) }()
	}
	if err != nil {
		return err
	}
	if err := o.respectClusterAPI(site, request.Options); err != nil {
		return err
	}
	o.describeArchive(ctx, site, request.Options)
	o.Stepf("checking the plan with the API server")
	plan, err := site.Plan(ctx, request, site.installed)
	if err != nil {
		return err
	}
	plan.Warnings, plan.Credentials = slices.Concat(plan.Warnings, site.warnings), o.way.login
	if plan.Program == "" && request.CopyIfNotPulled {
		o.fallback = fallback(ctx, o.Builds(), o.NodeProgram(o.Program), podsOn(site.cluster, request.Options.Node))
	}
	if agreed, err := o.Propose(ctx, cli.UpkeepFlags{DryRun: o.DryRun, Yes: o.yes}, cli.Proposal{
		Result:   render.Object{Kind: "AgentPlan", Name: plan.Name, Value: plan},
		View:     func(s *render.Screen) { o.viewPlan(s, site, plan) },
		Question: fmt.Sprintf("%s of context %q like this?", o.deed(site.cluster, "Back up", "Record"), o.ContextName()),
	}); !agreed {
		return err
	}
	if err := o.key.save(o.Session); err != nil {
		return err
	}
	result, err := site.Install(ctx, plan)
	if err != nil {
		if ctx.Err() != nil && o.ThroughAPI {
			o.Warn(warning.Note(warning.Verdict, "the agent may already run. Run this again to finish"))
		} else if ctx.Err() != nil {
			o.Warn(warning.Note(warning.Verdict, "the nodes may already have the program, and agents may run. Run this again to finish"))
		}
		return site.explain(err, o.HintFlags)
	}
	o.key.addLocation(o.Session)
	return o.print(site, result)
}

// request tries the store, and returns what to install. The caller closes its bucket, also after an error.
func (o *installOptions) request(ctx context.Context, site *agentSite) (r agent.Request, err error) {
	if err := o.completePlace(ctx, site.Client.CoreV1(), site.installed); err != nil {
		return r, err
	}
	options, id, err := o.options(ctx, site.cluster, site.k)
	if err != nil {
		return r, err
	}
	if site.nodes = options.Nodes; options.Node == "" {
		site.Nodes = slices.DeleteFunc(site.Nodes, func(n agent.Node) bool { return slices.Contains(options.Nodes.Except, n.Name) })
	}
	if o.CAFile == "" {
		options.StoreCA = site.installed.Options().StoreCA
	}
	r = agent.Request{
		Options: options, Load: o.programFor(site.cluster, options.Node), EtcdImage: imageOn(site.cluster, o.HelperImage),
		CopyIfNotPulled: o.mayCopy(site), HasKey: o.NoEncryption || len(o.key.identities) > 0,
	}
	if o.Program != "" && !o.flags.Changed("image") {
		r.Options.Image = ""
	}
	if err := o.addHeartbeat(ctx, site, &r); err != nil {
		return r, err
	}
	if o.defrag {
		if err := refuseOwnedDefrag(site.cluster); err != nil {
			return r, err
		}
		r.DefragSchedule, r.DefragArgs = o.schedule, o.defragArgs(o.flags, site.cluster)
	}
	o.Stepf("trying the store %s", o.place)
	r.Store, err = site.TryStore(ctx, agent.StoreRequest{Location: o.place, Options: options, Untried: o.untried, NeverDeletes: o.Keep.All})
	if err != nil {
		return r, o.explainStore(err)
	}
	if err := o.checkCredentials(r.Store.Credentials); err != nil {
		return r, err
	}
	o.place = r.Store.Location
	if err := o.handOver(ctx, site, &r); err != nil {
		return r, err
	}
	if err := o.protect(ctx, site, id, &r); err != nil {
		return r, err
	}
	if err := o.keepArchivesTypes(ctx, &r); err != nil {
		return r, err
	}
	err = o.checkRecord(ctx, &r)
	return r, err
}

// mayCopy reports whether the program is copied to the nodes if they can't pull the image.
func (o *installOptions) mayCopy(site *agentSite) bool {
	lasts := !site.nodes.Replaced || o.force
	return !o.ThroughAPI && !o.flags.Changed("image") && lasts
}

// secretVariables names the keys of each kind of store in an agent's Secret.
const secretVariables = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for s3://, AZURE_STORAGE_KEY or a service principal for azblob://, " +
	"the content of a key file as GOOGLE_APPLICATION_CREDENTIALS_JSON for gs://"

// explainStore adds the hints that only install has to a failure of the store.
func (o *installOptions) explainStore(err error) error {
	hints := hint.Failure{Err: err}.Ways(hint.Store, hint.Store)
	try, _ := errors.AsType[*store.TryError](err)
	switch {
	case try != nil && try.Step == "delete" && !errors.Is(err, store.ErrUnreachable) && !errors.Is(err, store.ErrUnavailable):
		hints = []command.Text{
			command.Textf("the agents delete old backups, so allow these keys to delete"),
			command.Textf("if the bucket is protected, let them keep all backups: %s", rerun.Add("--keep-all").Without(backupcmd.KeepNames...)),
		}
	case errors.Is(err, store.ErrUnreachable):
		hints = append(hints, command.Textf("if only the nodes can reach it: %s", rerun.Add("--skip-store-check")))
	case errors.Is(err, store.ErrNoKeys) && o.envFrom != "":
		hints = []command.Text{
			command.Textf("add the store's keys to Secret %s: %s", o.envFrom, secretVariables),
			command.Textf("or copy yours: %s", rerun.Add("--copy-credentials").Without("--env-from")),
			command.Textf("if the nodes have a login of their own: %s", rerun.Add("--skip-store-check")),
		}
	case errors.Is(err, store.ErrNoKeys), errors.Is(err, store.ErrNoStaticKeys):
		hints = append(hints, otherCredentials...)
	case hints != nil && o.envFrom != "" && !o.flags.Changed("env-from"):
		hints = append(hints, command.Textf("these were the installed agent's keys; to replace them with yours: %s", rerun.Add("--copy-credentials")))
	case hints == nil:
		return err
	}
	return command.WithHints(fmt.Errorf("%w; nothing was changed", err), hints...)
}

// otherCredentials are the ways to give an agent credentials that are not the caller's.
var otherCredentials = []command.Text{
	command.Textf("to use keys in a Secret: %s", rerun.Set("--env-from", rerun.Secret).Without("--copy-credentials")),
	command.Textf("to use a workload identity: %s", rerun.Set("--service-account", rerun.Account).Without("--copy-credentials")),
}

func (o *installOptions) print(site *agentSite, result *agent.Result) error {
	err := o.Print(render.Object{Kind: "AgentInstallation", Name: result.Plan.Name, Value: result}, func(s *render.Screen) { o.viewInstalled(s, site, result) })
	if err == nil && len(result.Missing) > 0 {
		return cli.ExitWith(cli.ExitFindings)
	}
	return err
}
