package restore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"filippo.io/age"
	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

const exportExample = `  # Write the newest captured state as a plain snapshot
  kubectl etcd export --archive archive --identity archive-key.txt --latest -f snapshot.db

  # Write the state of 15 minutes ago
  kubectl etcd export --archive archive --identity archive-key.txt --at 15m -f snapshot.db`

const exportLong = `Writes any captured state from an archive to a normal etcd snapshot, which etcdutl accepts.

The report says how far the result was proven to be identical to the cluster. The file contains every
Secret, in plain text unless you pass --recipient. It appears only when it is complete.

Add --bump-revision 1000000000 if k3s, RKE2 or Talos will restore the file. They let the revision go
back, and Kubernetes' clients then trust their old caches.

With FILE and -f, it reads another snapshot instead: a packed one, or one of k3s or RKE2 by its name.

With --node-files-out, it writes a tar of the keys and manifests that an agent has stored for its node: the
newest, or with --at those of that time. The tar contains the private keys of the cluster's CAs.

` + cli.FindsArchive

// exportOptions are the options of "kubectl etcd export".
type exportOptions struct {
	*cli.Session
	cli.ArchiveFlags
	momentFlags
	etcd     string
	file     string
	fromFile string
	tar      string
	node     string
	bump     int64
	now      func() time.Time

	wrongChecksum bool
	damagedData   bool
	encryptFor    []age.Recipient
}

// exported is the result of an export from an archive.
type exported struct {
	source.Written
	Encrypted bool `json:"encrypted,omitempty"`
}

// NewExportCommand builds "kubectl etcd export".
func NewExportCommand(s *cli.Session) *cobra.Command {
	o := &exportOptions{Session: s, now: time.Now}
	c := &cobra.Command{
		Use: "export [FILE | LOCATION]", Short: "Write any captured state to a snapshot file",
		Long: exportLong, Example: exportExample,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := o.RefuseNamespace("export", o.ReadAgain()); err != nil {
				return err
			}
			if o.bump < 0 {
				return cli.AgainWithout(cli.Usagef("--bump-revision can't be negative: a revision never goes back"), "--bump-revision")
			}
			if o.fromFile != "" && o.tar != "" {
				return cli.AgainWithout(cli.Usagef("only an archive has node files: leave out --from-file"), "--from-file")
			}
			if o.tar != "" {
				return o.exportFiles(c.Context())
			}
			if o.file == "" {
				return cli.RunThis(cli.Usagef("-f FILE is missing"), rerun.Set("--file", rerun.File))
			}
			if o.file == "-" {
				return cli.RunThis(cli.Usagef("export can't write to standard output: name a file"), rerun.Set("--file", rerun.File))
			}
			if err := o.admit(o.file); err != nil {
				return err
			}
			moment, err := o.parseMoment(o.Session, o.now())
			if err != nil {
				return err
			}
			if o.fromFile != "" {
				return o.exportSnapshot(c.Context(), moment)
			}
			if moment.IsZero() {
				return noMoment()
			}
			return o.run(c.Context(), moment)
		},
	}
	o.AddReader(c.Flags())
	o.addMoment(c.Flags())
	cli.AddArchiveEtcd(c.Flags(), &o.etcd)
	c.Flags().StringVarP(&o.file, "file", "f", "", "snapshot `FILE` to write; it must not exist")
	c.Flags().StringVar(&o.fromFile, "from-file", "", "snapshot `FILE` to read instead of an archive, or the name of a snapshot of k3s or RKE2")
	cli.AddCheck(c.Flags(), &o.wrongChecksum, rerun.WrongChecksum, wrongChecksumRisk)
	cli.AddCheck(c.Flags(), &o.damagedData, rerun.DamagedData, damagedDataRisk)
	cli.AddYesToFetch(c.Flags())
	c.Flags().Int64Var(&o.bump, "bump-revision", 0, "`NUMBER` to raise the revision by, above the highest in the archive")
	c.Flags().StringVar(&o.tar, "node-files-out", "", "write a node's keys and manifests to this tar `FILE`, and no snapshot; it must not exist")
	c.Flags().StringVar(&o.node, "node", "", "with --node-files-out: `NAME` of the node (default the one whose files are the newest)")
	c.Flags().StringArrayVar(&o.Recipients, "recipient", nil, "encrypt with this public `KEY`, or file of keys; repeat it for several (or "+cli.RecipientEnv+")")
	c.Flags().BoolVar(&o.NoEncryption, "no-encryption", false, "write plain text, even if the name ends in .age or "+cli.RecipientEnv+" is set")
	c.Flags().StringVar(&o.ScratchDir, "scratch-dir", "", "`DIR` for temporary files, such as the snapshot before it is encrypted (default the user's cache)")
	cli.TakeArgumentAs(c, func(arg string) string { return exportFlagFor(arg, c.Flags().Changed) })
	declareExport(s, c)
	return c
}

// exportFlagFor returns the flag that the argument stands for. It is read, unless only the file to write is missing.
func exportFlagFor(arg string, given func(flag string) bool) string {
	switch kind := source.KindOf(arg); {
	case kind == source.KindArchive || kind == source.KindFolder:
		return "archive"
	case given("file") || cli.IsLocation(arg):
		return "from-file"
	case kind == source.KindUnknown || given("archive") || given("from-file") || given("latest") || given("at"):
		return "file"
	}
	return "from-file"
}

func (o *exportOptions) run(ctx context.Context, moment source.Moment) (err error) {
	if _, err := os.Lstat(o.file); err == nil {
		return fmt.Errorf("%s: %w", o.file, os.ErrExist)
	}
	spec := o.SourceSpec(o.ArchiveFlags, o.etcd)
	spec.DamagedData = o.damagedData
	if err := o.FindArchive(ctx, &spec); err != nil {
		return err
	}
	plan, err := source.PlanArchive(ctx, spec, moment)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, plan.Close()) }()
	o.Stepf("writing %s", o.file)
	m := exported{Encrypted: o.encrypts()}
	err = o.writeSnapshot(ctx, func(database *os.File) (err error) {
		m.Written, err = plan.Write(ctx, database, o.bump)
		return err
	})
	if err != nil {
		return err
	}
	archive := spec.Archive.AsGiven()
	archive.Timeline = plan.Timeline.ID
	again := append(archive.Args(), "--to-revision", fmt.Sprint(m.Moment.Revision))
	if o.damagedData {
		again = append(again, "--overrule", string(rerun.DamagedData))
	}
	system, steps := exportedSteps(ctx, o.file, m.RaisedTo != 0, again, o.now())
	return o.Print(render.Object{Kind: "Export", Name: filepath.Base(o.file), Value: m}, func(s *render.Screen) {
		s.Header(plan.Archive.Location())
		viewMoment(s, plan)
		viewMade(s, m.Made)
		o.viewWritten(s, stateName(s, plan), m.RaisedTo)
		if !viewExportedSteps(s, system, steps) && m.RaisedTo == 0 { // or else it is meant for another tool
			o.viewNext(s)
		}
	})
}

// viewWritten shows the result of an export. raisedTo is 0 if the revision was not raised.
func (o *exportOptions) viewWritten(s *render.Screen, state string, raisedTo int64) {
	if raisedTo != 0 {
		s.Fact("raised to", fmt.Sprintf("revision %d; earlier ones count as compacted", raisedTo))
	}
	if !o.encrypts() {
		s.Fact("contains", "every Secret; the file is not encrypted")
	}
	s.Gap()
	s.Result(render.Good, "ok", o.kind()+" of "+state+" in "+o.file)
}

func (o *exportOptions) viewNext(s *render.Screen) {
	next := hint.Restore(o.file)
	if o.encrypts() {
		next.Args = append(next.Args, "--identity", "FILE")
	}
	s.Next("Next", "to make data directories from it: "+next.String())
}
