package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"filippo.io/age"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Environment variables that correspond to the archive flags.
const (
	ArchiveEnv   = "KUBECTL_ETCD_ARCHIVE"
	RecipientEnv = "KUBECTL_ETCD_RECIPIENT"
	IdentityEnv  = "KUBECTL_ETCD_IDENTITY"
	SignKeyEnv   = "KUBECTL_ETCD_SIGN_KEY"
	CAFileEnv    = "KUBECTL_ETCD_CA_FILE"
	TrustedEnv   = "KUBECTL_ETCD_TRUSTED_WRITER"
)

// ArchiveFlags say where an archive is, how it is encrypted, and who signs it.
type ArchiveFlags struct {
	Location     string
	ArchiveName  string
	CAFile       string
	Recipients   []string
	NoEncryption bool
	SignKey      string
	Identities   []string
	Trusted      []string
	Unprotected  bool
	Timeline     string
	ScratchDir   string
}

// AddPlace adds the flags that say where the archive is.
func (f *ArchiveFlags) AddPlace(flags *pflag.FlagSet) {
	flags.StringVar(&f.Location, "archive", "", "`LOCATION` of the archive: a folder, s3://BUCKET/PREFIX, gs://… or azblob://… (or "+ArchiveEnv+")")
	flags.StringVar(&f.ArchiveName, "archive-name", "", "`NAME` of the cluster in the archive (default from the kubeconfig; when reading, the only one)")
	flags.StringVar(&f.CAFile, "store-ca", "", "CA `FILE` of the archive's object store (or "+CAFileEnv+")")
}

// AddWriter adds the flags of commands that write to an archive.
func (f *ArchiveFlags) AddWriter(flags *pflag.FlagSet) {
	f.AddPlace(flags)
	flags.StringArrayVar(&f.Recipients, "recipient", nil, "encrypt with this public `KEY`, or file of keys; repeat it for several (or "+RecipientEnv+")")
	flags.BoolVar(&f.NoEncryption, "no-encryption", false, "write the backup unencrypted, including all Secrets")
}

// AddReader adds the flags of commands that read an archive.
func (f *ArchiveFlags) AddReader(flags *pflag.FlagSet) {
	f.AddPlace(flags)
	flags.StringArrayVar(&f.Identities, "identity", nil, "private key `FILE` that decrypts the backup; repeat it for several (or "+IdentityEnv+")")
	flags.StringArrayVar(&f.Trusted, "trusted-writer", nil, "accept only backups signed with this public `KEY`, or file of keys; repeat it for several (or "+TrustedEnv+")")
	AddCheck(flags, &f.Unprotected, rerun.Unprotected, "plain or unsigned backups may be forged") // it works wherever --trusted-writer does
	flags.StringVar(&f.Timeline, "timeline", "", "`TIMELINE` to use, if the archive has several (see kubectl etcd backups)")
}

// AddArchiveEtcd adds --etcd to a command that reads only an archive.
func AddArchiveEtcd(flags *pflag.FlagSet, name *string) {
	flags.StringVar(name, "etcd", "", "`NAME` of the etcd in the archive: main, events, …")
}

// AddScratch adds --scratch-dir.
func (f *ArchiveFlags) AddScratch(flags *pflag.FlagSet) {
	flags.StringVar(&f.ScratchDir, "scratch-dir", "", "`DIR` for temporary files, which are encrypted (default the user's cache)")
}

// Take fills in unset flags from the environment.
func (f *ArchiveFlags) Take(getenv func(string) string) {
	f.Location = cmp.Or(f.Location, getenv(ArchiveEnv))
	f.CAFile = cmp.Or(f.CAFile, getenv(CAFileEnv))
	if len(f.Recipients) == 0 && !f.NoEncryption {
		f.Recipients = input.List(getenv(RecipientEnv), ",")
	}
	if len(f.Identities) == 0 {
		f.Identities = input.List(getenv(IdentityEnv), ",")
	}
	f.SignKey = cmp.Or(f.SignKey, getenv(SignKeyEnv))
	if len(f.Trusted) == 0 {
		f.Trusted = input.List(getenv(TrustedEnv), ",")
	}
}

// ReadAgain lists the given flags that make another command read the same archive.
func (f *ArchiveFlags) ReadAgain() []string { return f.archive().Args() }

// IdentityArgs returns the given flags that make another command decrypt the same snapshot file.
func (f *ArchiveFlags) IdentityArgs() []string {
	return source.Archive{Identities: f.Identities}.Args()
}

// WriterKeys reads the public keys to encrypt to, and the private key to sign with. passphrase is nil if nobody will be
// there to type one.
func (s *Session) WriterKeys(f ArchiveFlags, passphrase func(file string) (string, error)) (keys store.Keys, err error) {
	if keys.Recipients, err = s.WriterRecipients(f); err != nil || f.SignKey == "" {
		return keys, err
	}
	keys.Signer, err = store.ReadSigner(f.SignKey, passphrase)
	if err != nil {
		return keys, command.WithHints(err, hint.CreateSigner)
	}
	return keys, nil
}

// WriterRecipients returns the keys to encrypt for. It returns none only with --no-encryption.
func (s *Session) WriterRecipients(f ArchiveFlags) ([]age.Recipient, error) {
	if f.NoEncryption {
		if len(f.Recipients) > 0 {
			return nil, AgainWithout(Usagef("--no-encryption and --recipient can't be combined: leave out --no-encryption"), "--no-encryption")
		}
		return nil, nil
	}
	if len(f.Recipients) == 0 {
		return nil, Usagef("--recipient is required, because an archive contains every Secret (--no-encryption stores them as plain text)").Hints(
			command.Textf("create a key, and keep the file away from the archive: %s", hint.CreateKey),
			command.Textf("then pass the public key that it prints: %s", rerun.Set("--recipient", rerun.Key)))
	}
	recipients, err := store.ParseRecipients(f.Recipients)
	if err != nil {
		return nil, BadRecipient(err)
	}
	if len(recipients) == 1 {
		s.Warn(warning.Advisory(warning.State, "if you lose this one private key, the backup can't be read; create a second key, and add it with --recipient: %s",
			command.New(command.Nothing, "keygen", "-f", "second-key.txt")))
	}
	return recipients, nil
}

// BadRecipient returns the usage error for a value of --recipient that can't be used.
func BadRecipient(err error) error {
	return Usage(err).Hint("pass a public key (age1…), or a file that contains one: %s", rerun.Set("--recipient", rerun.Key))
}

// BadArchiveName returns the usage error for a name that no new archive can have.
func BadArchiveName(err error) error {
	return Usage(err).Hint("choose another name: %s", rerun.Set("--archive-name", rerun.ArchiveName))
}

// AskPassphrase prompts for a passphrase at a terminal, without echoing it.
func (s *Session) AskPassphrase(file string) (string, error) {
	in, ok := s.In.(*os.File)
	if !ok || !render.Detect(s.ErrOut, s.Getenv, s.Colors).TTY {
		return "", command.WithHints(errors.New("it is protected by a passphrase, and there is no terminal to ask for it"),
			command.Textf("run this in a terminal, and don't redirect its standard error; a script needs a key without a passphrase"))
	}
	s.EndStep()
	_, _ = fmt.Fprintf(s.ErrOut, "passphrase of %s: ", render.Clean(file))
	word, err := term.ReadPassword(int(in.Fd()))
	_, _ = fmt.Fprintln(s.ErrOut)
	return string(word), err
}

// NewestBackup returns the func that finds a cluster's newest backup, in the archive of f or from its agent.
func (t *Target) NewestBackup(f *ArchiveFlags, c *connect.Cluster, now func() time.Time) func(context.Context) health.Fact[health.Archive] {
	return func(ctx context.Context) health.Fact[health.Archive] {
		return collect.NewestBackup(f.Archived(ctx, t.Session, c), collect.Backups(ctx, c, t.NodeRoot, t.Timeout), now())
	}
}

// Archived returns the archive's contents for a cluster.
func (f *ArchiveFlags) Archived(ctx context.Context, s *Session, c *connect.Cluster) health.Fact[health.Archive] {
	unknown := health.Unknown[health.Archive]
	if f.Location == "" {
		return unknown("no --archive was given")
	}
	quiet := *s
	quiet.ErrOut = &bytes.Buffer{} // the check names the archive
	etcdName := c.Name
	if c.Transport == connect.Direct {
		etcdName = "" // with --endpoints the name is an address
	}
	a, err := quiet.OpenListing(ctx, *f, etcdName)
	if folder, ok := errors.AsType[*source.SnapshotsError](err); ok {
		files, pace := collect.FilesOf(folder.Files, etcdName)
		if len(files) > 0 {
			return health.Known(health.Archive{Location: folder.Folder, LastBase: pace.Newest, LastCapture: pace.Newest, Every: pace.Every, Files: true})
		}
		err = fmt.Errorf("%s has no snapshot of this etcd: %w", folder.Folder, store.ErrNotFound)
	}
	if errors.Is(err, store.ErrNotFound) && (etcdName == "" || etcdName == "main") { // many don't back up their other etcds
		return health.Known(health.Archive{Location: WithoutPassword(f.Location)})
	}
	if errors.Is(err, store.ErrNotFound) {
		return unknown(etcd.Shorten(err))
	}
	unread := func(err error) health.Fact[health.Archive] {
		return health.Fact[health.Archive]{Value: health.Archive{Location: WithoutPassword(f.Location)}, Reason: etcd.Shorten(err)}
	}
	if err != nil {
		return unread(err)
	}
	defer func() { _ = a.Close() }() // it was only read
	if a.ID().Etcd == store.RecordingFolder {
		return health.Known(health.Archive{Location: WithoutPassword(f.Location)}) // there is no backup of etcd
	}
	found, err := collect.Archive(ctx, a.Archive, identityOf(ctx, c, a.ID()))
	if err != nil {
		return unread(err)
	}
	return health.Known(found)
}

// identityOf returns the cluster whose backups an archive should have, as far as etcd shows it. An etcd for events shows nothing.
func identityOf(ctx context.Context, c *connect.Cluster, archive store.ArchiveID) store.Identity {
	var sources []etcd.Source
	for _, m := range c.Members {
		if m.Err == nil && archive.Etcd == "main" {
			sources = append(sources, m.Source)
		}
	}
	id, _ := backup.Identify(ctx, sources, "") // other checks report members that don't answer
	return store.Identity{KubeSystemUID: id.KubeSystemUID}
}
