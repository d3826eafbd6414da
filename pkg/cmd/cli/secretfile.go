package cli

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
)

// A SecretFile is a file that a command is about to write, with the cluster's Secrets or keys in it.
type SecretFile struct {
	Path     string   // "-" for standard output; empty if it gets a new name in the current folder
	Replaces []string // the files that it overwrites, or that rules will delete because of it
}

// AdmitFile decides whether a file may be written, and returns the keys to encrypt it for. Every command that writes a
// snapshot or a node's files calls it first.
//
// The file is encrypted if --recipient or its variable has a key. Otherwise it is plain, but that takes --no-encryption if
// anything shows that the user expects encryption.
func (s *Session) AdmitFile(f ArchiveFlags, file SecretFile) ([]age.Recipient, error) {
	redirected := s.redirectedTo(file)
	if redirected != nil {
		file.Path, _ = os.Readlink(durable.PartialPath(redirected)) // only Linux knows its name
	}
	if file.Path != "-" && (redirected == nil || file.Path != "") {
		if err := checkShare(filepath.Dir(file.Path)); err != nil {
			return nil, err
		}
	}
	f.Take(s.Getenv)
	var exposed error
	if redirected != nil {
		exposed = makePrivate(redirected)
	}
	switch {
	case len(f.Recipients) > 0 || f.NoEncryption:
		return s.WriterRecipients(f)
	case exposed != nil:
		return nil, command.WithHint(fmt.Errorf("other users could read every Secret in the file that standard output goes to: %w", exposed),
			"nothing was written; run umask 077 before you create that file, or encrypt it: %s", rerun.Set("--recipient", rerun.Key))
	}
	return nil, file.refusePlain()
}

// refusePlain returns an error if the user has reason to think that the file is encrypted.
func (file SecretFile) refusePlain() error {
	var mistake Mistake
	if at := slices.IndexFunc(file.Replaces, backup.IsAgeFile); at >= 0 {
		mistake = Usagef("--recipient is missing: a file with every Secret in plain text would take the place of %s, which is encrypted", file.Replaces[at])
	} else if looksEncrypted(file.Path) {
		mistake = Usagef("--recipient is missing: %s has the name of an encrypted file, and would contain secrets in plain text", file.Path)
	} else {
		return nil
	}
	return mistake.Hints(
		command.Textf("encrypt it with your public key: %s", rerun.Set("--recipient", rerun.Key)),
		command.Textf("or write plain text: %s", rerun.Add("--no-encryption")))
}

// looksEncrypted reports whether any extension of a name promises encryption, as in snapshot.db.age.tmp.
func looksEncrypted(path string) bool {
	extensions := strings.Split(strings.ToLower(filepath.Base(path)), ".")[1:]
	return slices.ContainsFunc(extensions, func(e string) bool { return slices.Contains([]string{"age", "gpg", "pgp", "enc", "encrypted"}, e) })
}

// redirectedTo returns standard output, if the file goes there and that is a regular file.
func (s *Session) redirectedTo(file SecretFile) *os.File {
	out, ok := s.Out.(*os.File)
	if !ok || file.Path != "-" {
		return nil
	}
	if info, err := out.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return out
}

// makePrivate gives a file that the shell has created the mode of those that we create.
func makePrivate(file *os.File) error {
	info, err := file.Stat()
	if err != nil || info.Mode().Perm()&0o077 == 0 {
		return err
	}
	return file.Chmod(info.Mode().Perm() &^ 0o077)
}

// checkShare refuses a folder on a share that is not mounted.
func checkShare(dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return fmt.Errorf("find the current folder: %w", err)
	}
	scratch, noMemory := source.ScratchDir("") // without it, only /etc/fstab says where a share should be
	folder := backup.CheckMounted{Archive: strings.TrimSuffix(dir, "/") + "/", Scratch: scratch, Root: os.DirFS("/")}
	if err := CheckMounted(folder); err != nil {
		return err
	}
	if noMemory == nil {
		_ = folder.Remember() // a backup must not depend on the cache folder
	}
	return nil
}

// CheckMounted refuses to write files or an archive into the place of a share that is not mounted.
func CheckMounted(folder backup.CheckMounted) error {
	err := folder.Check()
	switch {
	case err == nil:
		return nil
	case folder.InPod:
		return command.WithHint(err, "mount the share; or, to begin a new archive in this place: mkdir -p %s", command.Quote(folder.Archive))
	}
	return command.WithHint(err, "nothing was written. Mount the share; or, to use this disk: mkdir -p %s && touch %s",
		command.Quote(filepath.Clean(folder.Archive)), command.Quote(filepath.Join(folder.Archive, backup.LocalDiskConsent)))
}

// Decrypted returns the content of a file that may be encrypted for a key of --identity.
func (s *Session) Decrypted(f ArchiveFlags, file *os.File) (io.Reader, error) {
	if !backup.IsAgeFile(file.Name()) {
		return file, nil
	}
	identities, err := s.SourceSpec(f, "").Identities()
	if err != nil {
		return nil, err
	}
	plain, err := age.Decrypt(file, identities...)
	if err != nil {
		return nil, command.WithHint(fmt.Errorf("decrypt %s: %w", file.Name(), err), "pass its private key too: %s", rerun.Set("--identity", rerun.File))
	}
	return plain, nil
}
