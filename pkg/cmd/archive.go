package cmd

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"

	"filippo.io/age"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Environment variables that correspond to the archive flags.
const (
	archiveEnv   = "KUBECTL_ETCD_ARCHIVE"
	recipientEnv = "KUBECTL_ETCD_RECIPIENT"
	identityEnv  = "KUBECTL_ETCD_IDENTITY"
	signKeyEnv   = "KUBECTL_ETCD_SIGN_KEY"
	caFileEnv    = "KUBECTL_ETCD_CA_FILE"
	trustedEnv   = "KUBECTL_ETCD_TRUSTED_WRITER"
)

// archiveFlags say where an archive is, how it is encrypted, and who signs it.
type archiveFlags struct {
	location     string
	archiveName  string
	caFile       string
	recipients   []string
	noEncryption bool
	signKey      string
	identities   []string
	trusted      []string
	timeline     string
	scratchDir   string
	access       store.Access // of the agent that writes it
	signed       bool         // its agent signs, whatever the archive contains now
	writesBack   bool         // what is read may get into the cluster, so a signed archive needs trusted
	anyLatest    bool         // the user didn't ask for the latest state, so the newest that can be read will do
}

func (f *archiveFlags) addPlace(flags *pflag.FlagSet) {
	flags.StringVar(&f.location, "archive", "", "`LOCATION` of the archive: a folder, s3://BUCKET/PREFIX, gs://… or azblob://… (or "+archiveEnv+")")
	flags.StringVar(&f.archiveName, "archive-name", "", "`NAME` of the cluster in the archive (default from the kubeconfig; when reading, the only one)")
	flags.StringVar(&f.caFile, "ca-file", "", "CA `FILE` of the archive's object store (or "+caFileEnv+")")
}

func (f *archiveFlags) addWriter(flags *pflag.FlagSet) {
	f.addPlace(flags)
	flags.StringArrayVar(&f.recipients, "recipient", nil, "encrypt with this public `KEY`, or file of keys; repeat it for several (or "+recipientEnv+")")
	flags.BoolVar(&f.noEncryption, "no-encryption", false, "store the archive unencrypted, including all Secrets")
}

func (f *archiveFlags) addReader(flags *pflag.FlagSet) {
	f.addPlace(flags)
	flags.StringArrayVar(&f.identities, "identity", nil, "private key `FILE` that decrypts the archive; repeat it for several (or "+identityEnv+")")
	flags.StringArrayVar(&f.trusted, "trusted-writer", nil, "accept only backups signed with this public `KEY`, or file of keys; repeat it for several (or "+trustedEnv+")")
	flags.StringVar(&f.timeline, "timeline", "", "`TIMELINE` to use, if the archive has several (see kubectl etcd backups)")
}

func (f *archiveFlags) addScratch(flags *pflag.FlagSet) {
	flags.StringVar(&f.scratchDir, "scratch-dir", "", "`DIR` for temporary files, which are encrypted (default the user's cache)")
}

// scratch returns the folder for temporary files, which are encrypted and have no name.
func (f *archiveFlags) scratch() (string, error) {
	dir := f.scratchDir
	if dir == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			return "", withHint(fmt.Errorf("find a folder for scratch files: %w", err), "choose a folder with free space: %s", command.Again("--scratch-dir", "DIR"))
		}
		dir = filepath.Join(cache, binaryName)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("make the scratch folder: %w", err)
	}
	return dir, nil
}

// take fills in unset flags from the environment.
func (f *archiveFlags) take(getenv func(string) string) {
	if f.location == "" {
		f.location = getenv(archiveEnv)
	}
	if f.caFile == "" {
		f.caFile = getenv(caFileEnv)
	}
	if len(f.recipients) == 0 && !f.noEncryption {
		f.recipients = splitList(getenv(recipientEnv))
	}
	if len(f.identities) == 0 {
		f.identities = splitList(getenv(identityEnv))
	}
	if f.signKey == "" {
		f.signKey = getenv(signKeyEnv)
	}
	if len(f.trusted) == 0 {
		f.trusted = splitList(getenv(trustedEnv))
	}
}

// readAgain lists the given flags that make another command read the same archive.
func (f *archiveFlags) readAgain() []string { return archiveArgs(f.archive()) }

func splitList(text string) (list []string) {
	for _, part := range strings.Split(text, ",") {
		if part = strings.TrimSpace(part); part != "" {
			list = append(list, part)
		}
	}
	return list
}

// signerHint is for a writer's key that can't be used.
var signerHint = command.Textf("--sign-key needs a private key file, --trusted-writer its public key; create a key pair: %s", command.New(command.Nothing, "keygen", "--signing", "-f", "FILE"))

// writerKeys are the public keys to encrypt to, and the private key to sign with. From then on, a folder that can't keep
// the archive private gives a warning.
func (f *archiveFlags) writerKeys(s *session) (keys store.Keys, err error) {
	f.access.OnShared = func(err error) {
		s.notice("warning: %v; check that the options of its mount keep other users from reading the archive", err)
	}
	if keys.Recipients, err = f.writerRecipients(s); err != nil || f.signKey == "" {
		return keys, err
	}
	if keys.Signer, err = store.ReadSigner(f.signKey); err != nil {
		return keys, withHints(err, signerHint)
	}
	return keys, nil
}

// writerRecipients returns the keys to encrypt for. It returns none only with --no-encryption.
func (f *archiveFlags) writerRecipients(s *session) ([]age.Recipient, error) {
	if f.noEncryption {
		if len(f.recipients) > 0 {
			return nil, againWithout(usagef("--no-encryption and --recipient can't be combined: leave out --no-encryption"), "--no-encryption")
		}
		return nil, nil
	}
	if len(f.recipients) == 0 {
		return nil, usagef("--recipient is required, because an archive contains every Secret (--no-encryption stores them as plain text)").hints(
			command.Textf("create a key, and keep the file away from the archive: %s", createKey),
			command.Textf("then pass the public key that it prints: %s", command.Again("--recipient", "KEY")))
	}
	recipients, err := store.ParseRecipients(f.recipients)
	if err != nil {
		return nil, badRecipient(err)
	}
	if len(recipients) == 1 {
		s.notice("warning: if you lose this one private key, the archive can't be read; create a second key, and add it with --recipient: %s",
			command.New(command.Nothing, "keygen", "-f", "second-key.txt"))
	}
	return recipients, nil
}

// badRecipient returns the usage error for a value of --recipient that can't be used.
func badRecipient(err error) error {
	return mistake{err}.hint("pass a public key (age1…), or a file that contains one: %s", command.Again("--recipient", "KEY").Without("--yes"))
}

// badArchiveName returns the usage error for a name that no new archive can have.
func badArchiveName(err error) error {
	return mistake{err}.hint("choose another name: %s", command.Again("--archive-name", "NAME").Without("--yes"))
}

// trustedWriters are the public keys of the writers whose objects are accepted.
func (f *archiveFlags) trustedWriters() ([]ed25519.PublicKey, error) {
	trusted, err := store.ParseWriters(f.trusted)
	if err != nil {
		return nil, mistake{err}.hints(signPublicHint)
	}
	return trusted, nil
}

// askPassphrase prompts for a passphrase at a terminal, without echoing it.
func (s *session) askPassphrase(file string) (string, error) {
	in, ok := s.In.(*os.File)
	if !ok || !render.Detect(s.ErrOut, s.getenv, s.colors).TTY {
		return "", errors.New("it is protected by a passphrase, and there is no terminal to ask for it")
	}
	_, _ = fmt.Fprintf(s.ErrOut, "passphrase of %s: ", render.Clean(file))
	word, err := term.ReadPassword(int(in.Fd()))
	_, _ = fmt.Fprintln(s.ErrOut)
	return string(word), err
}

// openBucket opens the archive's storage location.
func (f *archiveFlags) openBucket(ctx context.Context, create bool) (*store.Bucket, error) {
	if f.location == "" {
		return nil, again(usagef("--archive is missing: say where the archive is, in a folder or in object storage"), "--archive", "s3://BUCKET/PREFIX")
	}
	ca, err := f.readCA()
	if err != nil {
		return nil, err
	}
	return store.OpenBucketWith(ctx, f.location, create, store.Access{CA: slices.Concat(ca, f.access.CA), Env: f.access.Env, OnShared: f.access.OnShared})
}

// maxCAFile is several times the size of all public roots together.
const maxCAFile = 4 << 20

// readCA returns the content of --ca-file; nil without that flag.
func (f *archiveFlags) readCA() ([]byte, error) {
	if f.caFile == "" {
		return nil, nil
	}
	file, err := os.Open(f.caFile)
	if err != nil {
		return nil, fmt.Errorf("read --ca-file: %w", err)
	}
	defer file.Close() //nolint:errcheck // only read
	ca, err := io.ReadAll(io.LimitReader(file, maxCAFile))
	if err != nil {
		return nil, fmt.Errorf("read --ca-file: %w", err)
	}
	ca = bytes.TrimPrefix(ca, []byte("\ufeff"))
	if !x509.NewCertPool().AppendCertsFromPEM(ca) {
		return nil, fmt.Errorf("read --ca-file: %w", store.ErrCA)
	}
	return ca, nil
}

// read opens an archive to read from: the one that is named, or the only one there.
func (f *archiveFlags) read(ctx context.Context, s *session, etcdName string, keys store.Keys) (_ *store.Archive, _ func() error, err error) {
	bucket, err := f.openBucket(ctx, false)
	if err != nil {
		return nil, nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, bucket.Close())
		}
	}()
	id, err := f.which(ctx, bucket, etcdName)
	if err != nil {
		return nil, nil, err
	}
	a, err := store.NewArchive(bucket, id, keys)
	if err != nil {
		return nil, nil, mistake{err}.hint("see which archives there are: %s", command.New(command.Nothing, "backups", "--archive", "LOCATION"))
	}
	s.notice("reading archive %s in %s", id, bucket)
	if f.writesBack && !a.Origin().Proven {
		s.notice("note: the backup's signature is not checked; --trusted-writer KEY accepts only backups signed with that key; nothing to do if your backups are not signed")
	}
	return a, bucket.Close, nil
}

func (f *archiveFlags) which(ctx context.Context, bucket *store.Bucket, etcdName string) (store.ArchiveID, error) {
	all, err := store.Archives(ctx, bucket)
	if err != nil {
		return store.ArchiveID{}, err
	}
	etcdName = etcdName[strings.LastIndexByte(etcdName, '/')+1:] // archives have no namespaces
	var names []string
	matching := slices.DeleteFunc(slices.Clone(all), func(id store.ArchiveID) bool {
		return f.archiveName != "" && id.Name != f.archiveName || etcdName != "" && id.Etcd != etcdName
	})
	if f.archiveName == "" && etcdName == "" && len(matching) > 1 { // if the archives all belong to one cluster, use the main etcd's
		name := matching[0].Name
		same := !slices.ContainsFunc(matching, func(id store.ArchiveID) bool { return id.Name != name })
		if main := (store.ArchiveID{Name: name, Etcd: "main"}); same && slices.Contains(matching, main) {
			return main, nil
		}
	}
	for _, id := range all {
		names = append(names, id.String())
	}
	switch len(matching) {
	case 0:
		if named, err := store.NewArchive(bucket, store.ArchiveID{Name: f.archiveName, Etcd: cmp.Or(etcdName, "main")}, store.Keys{}); err == nil {
			if _, err := named.Timelines(ctx); errors.Is(err, fs.ErrPermission) { // the list leaves out other users' folders
				return store.ArchiveID{}, err
			}
		}
		if len(all) == 0 {
			return store.ArchiveID{}, withHint(fmt.Errorf("there is no archive in %s: %w", bucket, store.ErrNotFound), "correct the location, or take a first backup there: %s", takeBase)
		}
		return store.ArchiveID{}, withHint(fmt.Errorf("this archive is not in %s: %w", bucket, store.ErrNotFound),
			"choose one of %s: %s", strings.Join(names, ", "), archiveAgain(all[0]))
	case 1:
		return matching[0], nil
	}
	return store.ArchiveID{}, usagef("there are %d archives in %s: %s", len(matching), bucket, strings.Join(names, ", ")).hint(
		"choose one: %s", archiveAgain(matching[0]))
}

// archiveAgain is the command line that the user typed, for one archive.
func archiveAgain(id store.ArchiveID) command.Command {
	return command.Again("--archive-name", id.Name, "--etcd", id.Etcd)
}

// seeDamage lists what is damaged in an archive.
var seeDamage = command.New(command.Archive, "verify")

// signPublicHint is for a signed archive that is read without a trusted writer.
var signPublicHint = command.Textf("print the public key of your signing key: ssh-keygen -y -f SIGN-KEY; then pass it: %s", command.Again("--trusted-writer", "KEY"))
