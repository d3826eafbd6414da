package inspect

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/top"
)

// This part of the package has the command top, which shows what fills etcd.

const topExample = `  # What fills etcd?
  kubectl etcd top

  # Which objects in a snapshot are the largest?
  kubectl etcd top snapshot.db --by object

  # What grew in the last twelve hours?
  kubectl etcd top --archive archive --identity archive-key.txt --since 12h`

const topLong = `Shows what fills etcd: a table by resource, namespace, object or client, how much of the database is live
data, history and free pages, and the largest cause. It adds a remedy if half of the quota is used, or with
-o wide. On a large etcd, it can slow down writes; reading a snapshot FILE on another machine can't.

It reads the running etcd, a snapshot FILE, a data directory or an archive. For an archive, it shows what
grew between --since and --until. With one of them and no --archive, it reads the agent's archive.

Writes are counted in the history that etcd already has. A client is the field manager of an object.
Keys that are not Kubernetes' objects are listed by their prefix. Encrypted values count by their size.

Of a running etcd, it reads one follower: a large one through a snapshot, in an encrypted temporary file.
That also works while etcd is read-only. Where etcd is hidden, it shows the API server's counts by resource.`

// options are the options of "kubectl etcd top".
type options struct {
	cli.Target
	cli.ArchiveFlags
	file, by, since, until string
	limit                  int

	spec        source.Spec
	first, last source.Moment // of --since and --until
}

// result is what top prints.
type result struct {
	Source string `json:"source"` // the member, the file or the archive that was read
	*top.Report
}

// NewTopCommand builds "kubectl etcd top".
func NewTopCommand(s *cli.Session) *cobra.Command {
	o := &options{Target: cli.NewTarget(s)}
	c := &cobra.Command{
		Use: "top [CLUSTER | FILE]", Short: "Show what fills etcd",
		Long: topLong, Example: topExample, Args: cobra.MaximumNArgs(1),
		ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault),
		RunE:              cli.Run(o.complete, o.run),
	}
	flags := c.Flags()
	flags.StringVar(&o.by, "by", string(top.ByResource), "one row for each `KIND`: resource, namespace, object or client")
	flags.StringVar(&o.file, "from-file", "", "snapshot `FILE` or data directory to read; the same as the argument")
	flags.IntVar(&o.limit, "limit", 15, "`NUMBER` of rows; 0 shows all; without this flag, a terminal shows only those that fit")
	flags.StringVar(&o.since, "since", "", "read an archive from this `TIME` or revision, such as 12h (default the last full backup)")
	flags.StringVar(&o.until, "until", "", "read an archive up to this `TIME` or revision (default the archive's end)")
	o.AddReader(flags)
	o.AddScratch(flags)
	o.AddFlags(flags)
	o.AddKeyReading(flags)
	declareTop(s, c)
	return c
}

func (o *options) complete(args []string) (err error) {
	now := time.Now()
	if !slices.Contains([]top.By{top.ByResource, top.ByNamespace, top.ByObject, top.ByClient}, top.By(o.by)) {
		return cli.RunThis(cli.Usagef("--by %q is not one of resource, namespace, object, client", o.by), rerun.Set("--by", rerun.Choice))
	}
	if o.limit < 0 {
		return cli.RunThis(cli.Usagef("--limit must be 0 or more"), rerun.Set("--limit", rerun.Number))
	}
	if o.first, err = o.EarlierFlag("--since", o.since, now); err != nil {
		return err
	}
	if o.last, err = o.EarlierFlag("--until", o.until, now); err != nil {
		return err
	}
	if args, err = o.takePlace(args); err != nil {
		return err
	}
	name := o.Name
	if len(args) > 0 {
		name = cmp.Or(name, args[0])
	}
	o.spec, err = o.FileSpec(o.ArchiveFlags, name, o.file, "")
	if err != nil {
		return err
	}
	o.spec = o.spec.For(o.first, o.last)
	switch {
	case o.file != "" && o.spec.NamesArchive():
		return cli.AgainWithout(cli.Usagef("both %s and --archive are given: leave out one", o.file), "--archive")
	case o.file != "" && o.since+o.until != "":
		return cli.AgainWithout(cli.Usagef("--since and --until work only with --archive: leave them out"), "--since", "--until")
	case (o.spec.NamesBackup() || o.since+o.until != "") && *o.Kube.Namespace != "":
		return cli.RunThis(cli.Usagef("top counts all namespaces: leave out -n"), rerun.Without("--namespace"))
	case o.spec.NamesBackup():
		return nil
	}
	return o.Complete(args)
}

// takePlace moves an argument that is a file, a data directory or an archive into its option. What exists on the disk
// counts as one of them even if it looks like an etcd's name.
func (o *options) takePlace(args []string) (rest []string, err error) {
	if len(args) == 0 || args[0] == "main" || args[0] == "events" {
		return args, nil
	}
	if o.file != "" {
		return nil, cli.AgainWithout(cli.Usagef("both %s and --from-file are given: leave out one", args[0]), "--from-file")
	}
	switch kind := source.KindOf(args[0]); {
	case kind == source.KindUnknown || kind == source.KindArchive && o.Location != "":
		return cli.TakePlace(args, &o.file, &o.Location)
	case kind != source.KindSnapshot && o.Location == "":
		o.Location = args[0]
	default:
		o.file = args[0]
	}
	return nil, nil
}

func (o *options) run(ctx context.Context) (err error) {
	var r result
	rows := top.Options{By: top.By(o.by), Limit: o.limit}
	switch {
	case o.file != "":
		r.Source = o.file
		o.Stepf("reading %s", o.file)
		err = source.ReadDatabase(ctx, o.spec, func(db *snapshot.Database) (err error) {
			r.Report, err = top.File(ctx, db, rows)
			return err
		})
	case o.spec.NamesArchive() || o.since+o.until != "":
		if err := o.FindArchive(ctx, &o.spec); err != nil {
			return err
		}
		err = source.ReadPeriod(ctx, o.spec, o.first, o.last, func(p *source.Period) (err error) {
			r.Source = p.Location
			r.Report, err = top.Growth(ctx, p, rows)
			return err
		})
	default:
		r, err = o.live(ctx, rows)
	}
	if err != nil {
		return withHints(err)
	}
	return o.print(r)
}

// withHints replaces those hints of package cli that name the flags of a restore.
func withHints(err error) error {
	if _, ok := errors.AsType[*source.OrderError](err); ok {
		return cli.BadOrder(err)
	}
	if errors.Is(err, archive.ErrAfterLatest) || errors.Is(err, archive.ErrClocks) || errors.Is(err, restore.ErrNotCaptured) {
		return command.WithHint(err, "choose times or revisions for --since and --until from this list: %s", hint.SeeBackups)
	}
	return err
}

func (o *options) print(r result) error {
	for i, f := range r.Findings {
		r.Findings[i].Remedy = f.Remedy.With(o.HintFlags)
	}
	return o.Print(render.Object{Kind: "SpaceReport", Name: r.Source, Value: r}, func(s *render.Screen) {
		if !o.Given("limit") {
			r = fitted(s, r, o.HintFlags)
		}
		view(s, r, o.HintFlags)
	})
}
