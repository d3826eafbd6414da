package restore

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

const (
	wrongChecksumRisk = "a value may be wrong"
	damagedDataRisk   = "objects may be broken or missing"
)

// addSource adds the flags that choose what is restored.
func (o *restoreOptions) addSource(flags *pflag.FlagSet) {
	flags.StringVarP(&o.fromFile, "from-file", "f", "", "snapshot `FILE` or data directory; - is standard input")
	flags.StringVar(&o.fromDataDir, "from-data-dir", "", "data `DIR` of a stopped member to restore from")
	flags.StringVar(&o.fromLogDir, "from-wal-dir", "", "`DIR` with the write-ahead log of that data directory, if etcd ran with --wal-dir")
	cli.AddCheck(flags, &o.skipHashCheck, rerun.NoChecksum, "a copy of member/snap/db has none")
	cli.AddCheck(flags, &o.wrongChecksum, rerun.WrongChecksum, wrongChecksumRisk)
	cli.AddCheck(flags, &o.damagedData, rerun.DamagedData, damagedDataRisk)
	o.AddReader(flags)
	o.addMoment(flags)
}

// hasSource reports whether a backup is restored. A moment alone means an archive that has to be found.
func (o *restoreOptions) hasSource() bool { return o.spec.NamesBackup() || !o.moment.IsZero() }

// findSource looks for the archive if the user has given only a moment.
func (o *restoreOptions) findSource(ctx context.Context) error {
	if o.spec.NamesBackup() || o.moment.IsZero() {
		return nil
	}
	return missingArchive(o.FindArchive(ctx, &o.spec))
}

// missingArchive adds the next step to the error of a search that has found no archive.
func missingArchive(err error) error {
	if missing, ok := errors.AsType[*source.NotFoundError](err); ok {
		return cli.RunThis(cli.Usagef("the backup to restore is missing: name a snapshot file, or add --archive LOCATION\n%s", missing.Why),
			rerun.Set("--archive", rerun.Location))
	}
	return err
}

// takePlace moves the argument into the option for a file or an archive.
func (o *restoreOptions) takePlace(args []string) error {
	switch {
	case len(args) == 0:
	case source.KindOf(args[0]) == source.KindArchive && o.Location == "":
		o.Location, args = args[0], args[1:]
	case source.KindOf(args[0]) == source.KindSnapshot && o.fromFile == "" && (cli.IsLocation(args[0]) || source.IsNativeName(args[0])):
		o.fromFile, args = args[0], args[1:]
	}
	if len(args) > 0 && !cli.IsLocation(args[0]) && !cli.IsFile(args[0]) {
		args[0] = "./" + args[0] // the argument can only be a file
	}
	_, err := cli.TakePlace(args, &o.fromFile, &o.Location)
	return err
}

// completeSource checks the flags and the argument that choose the source.
func (o *restoreOptions) completeSource(args []string) (err error) {
	if err := o.takePlace(args); err != nil {
		return err
	}
	switch {
	case o.fromDataDir != "" && (o.fromFile != "" || o.Location != ""):
		return cli.AgainWithout(cli.Usagef("--from-data-dir, --from-file and --archive can't be combined: keep only one of them"), "--from-data-dir")
	case o.fromFile != "" && o.Location != "":
		return cli.AgainWithout(cli.Usagef("--from-file and --archive can't be combined: keep only one of them"), "--from-file", o.fromFile)
	}
	if o.moment, err = o.parseMoment(o.Session, o.now()); err != nil {
		return err
	}
	o.spec, err = o.FileSpec(o.ArchiveFlags, o.Name, o.fromFile, o.fromDataDir)
	if err != nil {
		return err
	}
	o.spec.LogDir, o.spec.SkipHashCheck, o.spec.WrongChecksum = o.fromLogDir, o.skipHashCheck, o.wrongChecksum
	o.spec.DamagedData = o.damagedData
	switch o.spec = o.spec.For(o.moment); {
	case o.fromLogDir != "" && !o.spec.NamesDataDir():
		return cli.AgainWithout(cli.Usagef("leave out --from-wal-dir: it works only with a data directory"), "--from-wal-dir")
	case o.spec.NamesArchive() && o.moment.IsZero():
		return noMoment()
	}
	return nil
}

// open builds the snapshot to restore, on the target's disk. A dry run does too, so that it refuses the same.
func (o *restoreOptions) open(ctx context.Context) (*source.Restorable, error) {
	o.Stepf("reading and checking the backup")
	dir := restore.WorkDir(o.outDir + o.dataDir) // one of them is empty
	if o.dryRun {
		return source.Preview(ctx, o.spec, o.moment, dir)
	}
	restore.Sweep(o.outDir + o.dataDir) // the plan counts the free space
	return source.Snapshot(ctx, o.spec, o.moment, dir)
}

// sourceArgs returns the flags that make another command restore the same state. place may change each path.
func (o *restoreOptions) sourceArgs(from *source.Restorable, archive source.Archive, place func(string) string) (argv []string) {
	switch {
	case o.fromFile == "-" || o.spec.Fetches():
		argv = append([]string{"--from-file", o.fromFile}, o.IdentityArgs()...)
	case o.fromFile != "":
		argv = append([]string{"--from-file", place(o.fromFile)}, o.IdentityArgs()...)
	case o.fromDataDir != "":
		argv = []string{"--from-data-dir", place(o.fromDataDir)}
	default:
		argv = archive.Args()
	}
	if o.fromLogDir != "" {
		argv = append(argv, "--from-wal-dir", place(o.fromLogDir))
	}
	if o.skipHashCheck {
		argv = append(argv, "--overrule", "no-checksum")
	}
	if o.wrongChecksum {
		argv = append(argv, "--overrule", string(rerun.WrongChecksum))
	}
	if o.damagedData {
		argv = append(argv, "--overrule", string(rerun.DamagedData))
	}
	if from.Revision > 0 {
		argv = append(argv, "--to-revision", strconv.FormatInt(from.Revision, 10))
	}
	return argv
}

// sourceArgsElsewhere is sourceArgs for another machine, which has neither this folder nor this environment.
func (o *restoreOptions) sourceArgsElsewhere(from *source.Restorable) []string {
	argv := o.sourceArgs(from, from.Plan.Pinned(o.spec.Archive), absolute)
	if at := slices.Index(argv, "--archive"); at >= 0 && from.Plan != nil {
		argv[at+1] = from.Plan.Location()
	}
	return argv
}

// archivePlan is the output of --dry-run for an archive.
type archivePlan struct {
	Archive  string    `json:"archive"`
	Timeline string    `json:"timeline"`
	Revision int64     `json:"revision"`
	Base     int64     `json:"base"`
	Segments int       `json:"segments"`
	Bytes    int64     `json:"bytes"`
	Newest   int64     `json:"newestRevision"`
	Until    time.Time `json:"newestTime"`

	Undone *restore.LossReport `json:"undone"`
}

// archivePlanOf returns the result of a dry run for an archive.
func archivePlanOf(from *source.Restorable) render.Object {
	p := from.Plan
	plan := archivePlan{
		p.Archive.Location(), string(p.Timeline.ID), int64(p.Revision), int64(p.Chain.Base.Info.Last), len(p.Chain.Segments),
		p.Bytes, int64(p.Newest), p.NewestTime, from.Loss,
	}
	return render.Object{Kind: "ArchiveRestorePlan", Name: plan.Timeline, Value: plan}
}
