package backup

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

// completeFile checks the flags for a snapshot file.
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
	if err := o.completeRate(); err != nil {
		return err
	}
	file := cli.SecretFile{Path: o.file}
	if o.overwrite && !o.toStdout() {
		file.Replaces = []string{o.file}
	}
	o.Writer.Recipients, err = o.AdmitFile(o.ArchiveFlags, file)
	return err
}

// admitToSeries checks a plain file again, once its name shows which files the rules will delete because of it.
func (o *Options) admitToSeries(path string) error {
	if o.file != "" || o.Writer.Encrypts() {
		return nil
	}
	_, err := o.AdmitFile(o.ArchiveFlags, cli.SecretFile{Replaces: backup.Siblings(path)})
	return err
}
