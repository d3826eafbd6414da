package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

const copyExample = `  # Make a second archive, or add what is new to it; this needs no key
  kubectl etcd copy archive second --keep-within 7d --keep-monthly 12

  # Encrypt all backups for a new key
  kubectl etcd copy archive rekeyed --identity archive-key.txt --identity new-key.txt --recipient age1…`

const copyLong = `Copies the archives in one location to another: a folder, s3://BUCKET/PREFIX, gs://… or azblob://….

Each run adds only what is new, and reads back what it wrote. It is safe to interrupt and repeat, also
while backups go on. FROM is only read. What is deleted or overwritten there stays in the copy, which
loses old backups only by the --keep rules that you give here and those that it has recorded.

It replaces damaged objects in the copy if FROM has them, and then judges the whole copy as backups does.
` + lateHelp + `

Without --recipient, it copies the encrypted bytes. With --recipient, it decrypts them with --identity
in memory, and encrypts them for only those keys, node files included. Later runs need the same keys.
Pass the new key file as a second --identity, so that a signed archive gets a new signing key too.

An agent can go on in the copy. For two logins to S3, add ?profile=NAME to a location.`

// copyOptions are the options of "kubectl etcd copy".
type copyOptions struct {
	*cli.Session
	cli.ArchiveFlags
	to             string
	etcd           string
	nodeRecipients []string
	keep           keepFlags
	dryRun         bool
	lateFlag
}

// NewCopyCommand builds "kubectl etcd copy".
func NewCopyCommand(s *cli.Session) *cobra.Command {
	o := &copyOptions{Session: s}
	c := &cobra.Command{
		Use: "copy FROM TO", Short: "Make a second archive, also for a new key",
		Long: copyLong, Example: copyExample, Args: cobra.MaximumNArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) < 2 {
				both := append(rerun.Each(args), rerun.Location, rerun.Location)[:2]
				return cli.Usagef("an argument is missing: name the archive, and then its copy").Hint("run this: %s", rerun.For(both...))
			}
			options, err := o.complete(args[0], args[1])
			if err != nil {
				return err
			}
			options.Now = deadline.ClockOf(c.Context())()
			return o.run(c.Context(), options)
		},
	}
	flags := c.Flags()
	flags.StringVar(&o.ArchiveName, "archive-name", "", "copy only the archives of the cluster with this `NAME`")
	flags.StringVar(&o.etcd, "etcd", "", "copy only the archives of the etcd with this `NAME`: main, events, …")
	flags.StringVar(&o.CAFile, "store-ca", "", "`FILE` with the CAs of both object stores (or "+cli.CAFileEnv+")")
	flags.StringArrayVar(&o.Identities, "identity", nil, "private key `FILE` that decrypts FROM; repeat it for several (or "+cli.IdentityEnv+")")
	flags.StringArrayVar(&o.Trusted, "trusted-writer", nil, "copy only backups signed with this public `KEY`, or file of keys (or "+cli.TrustedEnv+")")
	cli.AddCheck(flags, &o.Unprotected, rerun.Unprotected, "plain or unsigned backups may be forged")
	flags.StringArrayVar(&o.Recipients, "recipient", nil, "encrypt the copy for this public `KEY`, or file of keys; repeat it for several")
	flags.StringArrayVar(&o.nodeRecipients, "node-files-recipient", nil, "encrypt the node files for this public `KEY`, or file of keys, instead of --recipient")
	flags.StringVar(&o.SignKey, "sign-key", "", "sign what is encrypted anew with this private key `FILE` (or "+cli.SignKeyEnv+")")
	o.AddScratch(flags)
	o.keep.add(flags)
	o.addLate(flags)
	flags.BoolVar(&o.dryRun, "dry-run", false, "show what would be copied, and change nothing")
	s.Declare(c, "archive-name etcd store-ca identity trusted-writer recipient dry-run drop-rule late-after "+RuleFlags,
		cli.Mode{Name: "with --recipient", On: cli.With("recipient"), Uses: "node-files-recipient scratch-dir sign-key"})
	return c
}

// complete checks the arguments, and reads the copy's keys. The variable of --recipient doesn't count, because it is set for the
// writer of FROM.
func (o *copyOptions) complete(from, to string) (options store.CopyOptions, err error) {
	o.Location, o.to = from, to
	for _, location := range []string{from, to} {
		switch _, err := store.ParseLocation(location); {
		case err != nil && store.TypedAsOf(location) != "": // it has the way out
			return options, err
		case err != nil:
			return options, cli.Usagef("%s", err.Error()).Hint("write a folder, s3://BUCKET/PREFIX, https://HOST/BUCKET/PREFIX, gs://… or azblob://…")
		}
	}
	if _, err := store.ParseWritable(to); err != nil {
		return options, cli.Usagef("%s", err.Error()).Hint("leave out as-of in the second location")
	}
	o.HintFlags.Archive = o.ReadAgain()
	if err := errors.Join(o.keep.complete(), o.parseLate()); err != nil {
		return options, err
	}
	options.Keep, options.DropRules = o.keep.Rules, o.keep.Drop
	if len(o.Recipients) == 0 {
		return options, nil
	}
	o.Take(o.Getenv)
	keys, err := o.WriterKeys(o.ArchiveFlags, o.AskPassphrase)
	if err != nil {
		return options, err
	}
	options.Recipients, options.Signer = keys.Recipients, keys.Signer
	options.NodeRecipients, err = store.ParseRecipients(o.nodeRecipients)
	if err != nil {
		return options, cli.Usage(err).Hint("pass a public key (age1…), or a file that contains one: %s", rerun.Set("--node-files-recipient", rerun.Key))
	}
	options.ScratchDir, err = source.ScratchDir(o.ScratchDir)
	return options, err
}

func (o *copyOptions) run(ctx context.Context, options store.CopyOptions) (err error) {
	copying, err := source.PlanCopy(ctx, o.SourceSpec(o.ArchiveFlags, o.etcd), o.to, options)
	if missing, ok := errors.AsType[*os.PathError](err); ok && errors.Is(missing, store.ErrNotFound) { // its own hint needs --archive
		return command.WithHint(err, "mount the disk or share with this folder, or correct the path: %s", rerun.For(rerun.Dir, rerun.From(&o.to)))
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, copying.Close()) }()
	if err := o.checkMounted(copying); err != nil {
		return err
	}
	if !o.dryRun {
		o.Stepf("copying to %s", copying.To)
		if err := copying.Run(ctx, o.Transferred); err != nil {
			return withSignedHint(fmt.Errorf("copy to %s: %w", copying.To, err))
		}
	}
	shown := copied{flags: o.HintFlags}
	for _, one := range copying.Copies {
		a := copiedArchive{From: copying.From, To: copying.To, DryRun: o.dryRun, CopyReport: one.Report}
		if !o.dryRun {
			if err := o.judge(ctx, one, &a, options.Now); err != nil {
				return fmt.Errorf("the copy is made, but can't be checked: %w", err)
			}
		}
		shown.archives = append(shown.archives, a)
	}
	result := cli.ListOf("ArchiveCopy", shown.archives, func(a copiedArchive) string { return a.Archive.String() })
	return cmp.Or(o.Print(result, shown.view), shown.exit())
}

// judge adds the verdict on a copy to its result. began is when the source was listed.
func (o *copyOptions) judge(ctx context.Context, one *store.Copy, a *copiedArchive, began time.Time) error {
	memory, _ := source.ScratchDir(o.ScratchDir) // a copy must not depend on the cache folder
	survey, err := one.Target().TakeStock(ctx, memory, one.Cluster())
	if err != nil {
		return err
	}
	in, err := verdict.Inspect(ctx, one.Target(), survey)
	if err != nil {
		return err
	}
	a.Copy = one.Target().Location()
	a.outcome = judge(verdict.Facts{Freshness: o.freshnessIn(one.Source(), in.Pace, began), Listing: &in.Listing})
	for _, c := range survey.Timelines {
		for _, damage := range survey.Damage[c.Timeline.ID] {
			a.Damaged = append(a.Damaged, damage.Error())
		}
	}
	return nil
}

// checkMounted refuses to copy into the place of a share that is not mounted.
func (o *copyOptions) checkMounted(copying *source.Copying) error {
	place, err := store.ParseLocation(copying.To)
	if err != nil || place.Folder() == "" {
		return err
	}
	scratch, noMemory := source.ScratchDir(o.ScratchDir) // without it, only /etc/fstab says where a share should be
	for _, one := range copying.Copies {
		dir, err := filepath.Abs(filepath.Join(place.Folder(), one.Report.Archive.Name, one.Report.Archive.Etcd))
		if err != nil {
			return err
		}
		folder := backup.CheckMounted{Archive: dir, Scratch: scratch, Root: os.DirFS("/")}
		if err := cli.CheckMounted(folder); err != nil {
			return err
		}
		if noMemory == nil && !o.dryRun {
			_ = folder.Remember() // a copy must not depend on the cache folder
		}
	}
	return nil
}
