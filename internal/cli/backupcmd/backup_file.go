package backupcmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/archive/mounted"
	"github.com/kubectl-etcd/kubectl-etcd/internal/base/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/internal/base/warning"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// completeFile checks the flags for a snapshot file. The variables are for archives: a job that has them set must go on
// writing files that etcdutl reads.
func (o *Options) completeFile() (err error) {
	if err := o.Keep.completeRunning(o.Session); err != nil {
		return err
	}
	if cli.IsLocation(o.file) {
		return cli.WithHint(errors.New("-f writes a file on this machine, and can't write to an address"),
			"upload the file afterwards, or back up into an archive in the bucket: %s", rerun.Set("--archive", rerun.Location).Without("--file"))
	}
	if info, err := os.Stat(o.file); err == nil && info.IsDir() || strings.HasSuffix(o.file, "/") {
		return cli.WithHint(fmt.Errorf("%s is a folder; nothing was saved", o.file),
			"name a file in it; or change to that folder, and let the command name the file: %s", rerun.Without("--file", o.file))
	}
	if o.Getenv(cli.SignKeyEnv) != "" {
		o.Noticef("note: %s is only for archives, so this snapshot is not signed", cli.SignKeyEnv)
	}
	if len(o.Recipients) > 0 {
		o.Writer.Recipients, err = o.WriterRecipients(o.ArchiveFlags)
		return err
	}
	if why := o.looksEncrypted(); why != "" && !o.NoEncryption {
		o.Warn(warning.Advisory("this snapshot is not encrypted, %s; to encrypt it: %s", why, rerun.Set("--recipient", rerun.Key)))
	}
	if o.Getenv(cli.RecipientEnv) != "" && !o.NoEncryption {
		o.Noticef("note: %s is only for archives, so this snapshot is not encrypted; to encrypt it: %s",
			cli.RecipientEnv, rerun.Set("--recipient", rerun.Key).With(o.HintFlags))
	}
	return nil
}

// looksEncrypted says why the user may expect an encrypted file, or is empty.
func (o *Options) looksEncrypted() string {
	if info, err := os.Stat(o.file); err == nil && info.Mode().IsRegular() && o.overwrite && isEncrypted(o.file) {
		return "unlike the one that it replaces"
	}
	if filepath.Ext(o.file) == ".age" {
		return "despite its name"
	}
	return ""
}

// checkShare refuses to write the first file into the place of a share that is not mounted, as for an archive. If that folder
// is in use all the same, it returns a warning.
func (o *Options) checkShare() (warnings []warning.Warning, err error) {
	if o.toStdout() {
		return nil, nil
	}
	dir, err := filepath.Abs(filepath.Dir(o.file))
	if err != nil {
		return nil, fmt.Errorf("find the current folder: %w", err)
	}
	scratch, noMemory := source.ScratchDir("") // without it, only /etc/fstab says where a share should be
	folder := mounted.Folder{Archive: dir + "/", Scratch: scratch, Root: os.DirFS("/")}
	if point := folder.Unmounted(); point != "" {
		cause := fmt.Errorf("the folder %s is on the wrong disk: nothing is mounted at %s", dir, point)
		if files, _ := os.ReadDir(dir); len(files) == 0 { // it may not exist
			return nil, cli.WithHint(cause, "nothing was saved. Mount the share; or, to use this disk: touch %s", command.Quote(filepath.Join(dir, ".keep")))
		}
		o.Warn(warning.Advisory("%v", cause))
		warnings = append(warnings, warning.Advisory("%v", cause))
	}
	if noMemory == nil {
		_ = folder.Remember() // a backup must not depend on the cache folder
	}
	return warnings, nil
}
