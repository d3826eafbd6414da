package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	backupcmd "github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const defaultKeyFile = "archive-key.txt"

// archiveKey is the private key with which install reads the first backup.
type archiveKey struct {
	file       string
	identities []age.Identity      // none if the user has only given a public key
	fresh      *age.X25519Identity // the new key, until it is saved

	opening []keyFile            // the files with a key for the archive
	archive store.KeyFileArchive // for their comments

	earlier []string // the installed agents' recipients, if they change
	untried bool     // the archive has encrypted backups of other agents, and there are no identities to try
	locked  bool     // the archive has backups that identities don't open
}

// keyFile is a file of --identity.
type keyFile struct {
	path       string
	identities []age.Identity
	text       []byte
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
	var read []keyFile
	for _, path := range files {
		identities, text, err := store.ReadKeyFile(path, o.AskPassphrase)
		if err != nil && needed {
			return err
		}
		read, o.key.identities = append(read, keyFile{path, identities, text}), append(o.key.identities, identities...)
	}
	if len(o.Recipients) == 0 {
		if o.Recipients = store.KeyFileRecipients(o.key.identities); len(o.Recipients) == 0 {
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
		public := append(store.KeyFileRecipients(o.key.identities), "with its public key")[0]
		return cli.Usagef("%s is not the private key of any recipient", o.key.file).Hint(
			"to encrypt for that key too, add --recipient %s", public)
	case !opens:
		o.key.identities = nil
	}
	o.key.opening = slices.DeleteFunc(read, func(f keyFile) bool {
		opens, _ := opensFor(f.identities, recipients) // it has just worked with these recipients
		return !opens
	})
	return nil
}

// noteChange remembers the installed agents' recipients if the new ones differ.
func (k *archiveKey) noteChange(had, next []string) {
	if len(withoutKeys(had, next))+len(withoutKeys(next, had)) > 0 {
		k.earlier = had
	}
}

// missesEarlier reports whether the archive's oldest encrypted backup needs another private key.
func (k archiveKey) missesEarlier(ctx context.Context, a *store.Archive) (bool, error) {
	if len(k.identities) == 0 {
		return false, nil
	}
	timelines, _ := a.Timelines(ctx) // the plan reports its errors
	for _, t := range timelines {
		c, err := a.Contents(ctx, t)
		if err != nil {
			return false, fmt.Errorf("check that %s opens the earlier backups: %w", k.file, err)
		}
		for _, b := range slices.DeleteFunc(c.Bases, func(b store.Base) bool { return !b.Sealed }) {
			switch r, err := a.OpenBase(ctx, t.ID, b); {
			case err == nil:
				return false, r.Close()
			case errors.Is(err, store.ErrSealed):
				return true, nil
			case !errors.Is(err, store.ErrDamaged) && !errors.Is(err, store.ErrNotFound): // or pruned just now
				return false, fmt.Errorf("check that %s opens the earlier backups: %w", k.file, err)
			}
		}
	}
	return false, nil
}

// viewEarlier says which other keys the user has to keep.
func (k archiveKey) viewEarlier(s *render.Screen) {
	const keep = "keep the old key too: the earlier backups and node files are not encrypted again"
	switch {
	case len(k.earlier) > 0:
		s.Note(keep+", and need the private key of "+strings.Join(k.earlier, " or "), render.Warn)
	case k.locked:
		s.Note(keep+", and "+k.file+" doesn't open them", render.Warn)
	case k.untried:
		s.Note("if the archive had another key so far, "+keep, render.Warn)
	}
}

// describeArchive sets what the key files are to say about the archive. Call it when o.place is complete.
func (o *installOptions) describeArchive(ctx context.Context, site *agentSite, options agent.Options) {
	pod := options.Template().Spec
	uid, _ := site.k.UID(ctx) // without it, the archive's name identifies the cluster
	o.key.archive = store.KeyFileArchive{
		Location: o.place.String(), Cluster: uid, CA: []byte(options.StoreCA), Writer: options.Writer,
		ID: store.ArchiveID{Name: agent.Flag(pod, "--archive-name"), Etcd: agent.ArchiveEtcd(pod)},
	}
}

// writersOf returns the writer that each key file names last for an archive; "" if it names the archive without one.
func (k archiveKey) writersOf(place store.Location, id store.ArchiveID) (writers []string) {
	for _, f := range k.opening {
		for _, noted := range slices.Backward(store.KeyFileArchives(f.text)) {
			if noted.ID == id && noted.Location == place.String() {
				writers = append(writers, noted.Writer)
				break
			}
		}
	}
	return writers
}

// lacking returns the user's key files that don't name the archive yet.
func (k archiveKey) lacking() (paths []string) {
	for _, f := range k.opening {
		if !k.archive.In(f.text) {
			paths = append(paths, f.path)
		}
	}
	return paths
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

// addLocation adds the archive's location to the key files that existed. Call it once the archive has a backup, because
// readers take the newest comment. The backup works without it, so a failure is only a note.
func (k archiveKey) addLocation(s *cli.Session) {
	for _, path := range k.lacking() {
		if err := store.AppendToKeyFile(path, k.archive); err != nil {
			flags := "--archive " + command.Quote(k.archive.Location)
			if k.archive.Writer != "" {
				flags += " --trusted-writer " + command.Quote(k.archive.Writer)
			}
			s.Warn(warning.Note(warning.Next, "the archive's location was not added to %s: %v; keep this with the key: %s", path, err, flags))
		} else {
			s.Noticef("added the archive's location to %s; update your copies of that file", path)
		}
	}
}

// save writes a new key to its file, with the archive's location.
func (k archiveKey) save(s *cli.Session) error {
	if k.fresh == nil {
		return nil
	}
	if err := backupcmd.WriteKey(k.file, append(backupcmd.KeyFileText(k.fresh, time.Now()), k.archive.Comment()...)); err != nil {
		return command.WithHint(fmt.Errorf("save the private key: %w; nothing was changed", err), "choose another file: %s", rerun.Set("--identity", rerun.File))
	}
	s.Noticef("saved the private key in %s", k.file)
	return nil
}

// changes returns the existing files to which addLocation adds a comment.
func (k archiveKey) changes() []string {
	return slices.DeleteFunc(k.lacking(), func(path string) bool { return store.KeyFileWritable(path) != nil })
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
