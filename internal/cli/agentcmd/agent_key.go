package agentcmd

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/backupcmd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

const defaultKeyFile = "archive-key.txt"

// archiveKey is the private key with which install reads the first backup.
type archiveKey struct {
	file       string
	identities []age.Identity      // none if the user has only given a public key
	fresh      *age.X25519Identity // the new key, until it is saved
}

// chooseKey finds or makes the archive's key. Without a recipient, it becomes the recipient.
func (o *installOptions) chooseKey() (err error) {
	if o.NoEncryption {
		_, err := o.WriterRecipients(o.ArchiveFlags)
		return err
	}
	files, named := o.Identities, len(o.Identities) > 0
	if !named {
		files = []string{defaultKeyFile}
	}
	o.key.file = strings.Join(files, ", ")
	if _, err := os.Lstat(files[0]); errors.Is(err, fs.ErrNotExist) && len(files) == 1 && len(o.Recipients) == 0 {
		if o.key.fresh, err = age.GenerateX25519Identity(); err != nil {
			return fmt.Errorf("make a key: %w", err)
		}
		o.key.identities, o.Recipients = []age.Identity{o.key.fresh}, []string{o.key.fresh.Recipient().String()}
		return nil
	}
	needed := named || len(o.Recipients) == 0 // otherwise the file is only used if it happens to fit
	if o.key.identities, err = store.ReadIdentities(files, o.AskPassphrase); err != nil && needed {
		return err
	}
	if len(o.Recipients) == 0 {
		if o.Recipients = recipientsOf(o.key.identities); len(o.Recipients) == 0 {
			return cli.Usagef("%s is an SSH key: name its public key too", o.key.file).Hint("run this: %s", rerun.Set("--recipient", rerun.Key))
		}
	}
	recipients, err := store.ParseRecipients(o.Recipients)
	if err != nil {
		return cli.BadRecipient(err)
	}
	switch opens, err := opensFor(o.key.identities, recipients); {
	case err != nil:
		return cli.BadRecipient(fmt.Errorf("%w: %w", store.ErrKeys, err))
	case !opens && needed:
		public := append(rerun.Each(recipientsOf(o.key.identities)), rerun.Key)[0]
		return cli.Usagef("%s is not the private key of any recipient", o.key.file).Hint(
			"to encrypt with that key from now on, name its public key: %s", rerun.Set("--recipient", public))
	case !opens:
		o.key.identities = nil
	}
	return nil
}

// recipientsOf returns the public keys of age's own kinds of private keys.
func recipientsOf(identities []age.Identity) (recipients []string) {
	for _, identity := range identities {
		switch key := identity.(type) {
		case *age.X25519Identity:
			recipients = append(recipients, key.Recipient().String())
		case *age.HybridIdentity:
			recipients = append(recipients, key.Recipient().String())
		}
	}
	return recipients
}

// opensFor reports whether one of the identities decrypts what is encrypted for the recipients.
func opensFor(identities []age.Identity, recipients []age.Recipient) (bool, error) {
	var sealed bytes.Buffer
	w, err := age.Encrypt(&sealed, recipients...)
	if err != nil {
		return false, err
	}
	if err := w.Close(); err != nil {
		return false, err
	}
	_, err = age.Decrypt(&sealed, identities...)
	return err == nil, nil
}

// save writes a new key to its file.
func (k archiveKey) save(s *cli.Session) error {
	if k.fresh == nil {
		return nil
	}
	if err := backupcmd.WriteKey(k.file, backupcmd.KeyFileText(k.fresh, time.Now())); err != nil {
		return cli.WithHint(fmt.Errorf("save the private key: %w; nothing was changed", err), "choose another file: %s", rerun.Set("--identity", rerun.File))
	}
	s.Noticef("saved the private key in %s", k.file)
	return nil
}

// text describes the key in a plan.
func (k archiveKey) text(plain bool, recipients int) string {
	switch {
	case plain:
		return "none: the archive is not encrypted, and contains every Secret"
	case k.fresh != nil:
		return "creates " + k.file + "; the cluster gets only its public key"
	case len(k.identities) > 0 && recipients == 1:
		return "the one in " + k.file + "; the cluster gets only its public key"
	}
	return "encrypts for " + etcd.Count(recipients, "recipient")
}
