package cmd

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/rerun"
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

// writerKeys reads the public keys to encrypt to, and the private key to sign with.
func (s *session) writerKeys(f archiveFlags) (keys store.Keys, err error) {
	if keys.Recipients, err = s.writerRecipients(f); err != nil || f.signKey == "" {
		return keys, err
	}
	if keys.Signer, err = store.ReadSigner(f.signKey); err != nil {
		return keys, withHints(err, signerHint)
	}
	return keys, nil
}

// writerRecipients returns the keys to encrypt for. It returns none only with --no-encryption.
func (s *session) writerRecipients(f archiveFlags) ([]age.Recipient, error) {
	if f.noEncryption {
		if len(f.recipients) > 0 {
			return nil, againWithout(usagef("--no-encryption and --recipient can't be combined: leave out --no-encryption"), "--no-encryption")
		}
		return nil, nil
	}
	if len(f.recipients) == 0 {
		return nil, usagef("--recipient is required, because an archive contains every Secret (--no-encryption stores them as plain text)").hints(
			command.Textf("create a key, and keep the file away from the archive: %s", createKey),
			command.Textf("then pass the public key that it prints: %s", rerun.Set("--recipient", rerun.Key)))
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
	return usage(err).hint("pass a public key (age1…), or a file that contains one: %s", rerun.Set("--recipient", rerun.Key))
}

// badArchiveName returns the usage error for a name that no new archive can have.
func badArchiveName(err error) error {
	return usage(err).hint("choose another name: %s", rerun.Set("--archive-name", rerun.ArchiveName))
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

// archiveAgain is the command line that the user typed, for one archive.
func archiveAgain(id store.ArchiveID) rerun.Line {
	return rerun.Set("--archive-name", rerun.From(&id.Name)).Set("--etcd", rerun.From(&id.Etcd))
}

// seeDamage lists what is damaged in an archive.
var seeDamage = command.New(command.Archive, "verify")

// signPublicHint is for a signed archive that is read without a trusted writer.
var signPublicHint = command.Textf("print the public key of your signing key: ssh-keygen -y -f SIGN-KEY; then pass it: %s", rerun.Set("--trusted-writer", rerun.Key))
