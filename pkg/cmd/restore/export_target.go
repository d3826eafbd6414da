package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// admit decides whether the file is encrypted.
func (o *exportOptions) admit(path string) (err error) {
	o.encryptFor, err = o.AdmitFile(o.ArchiveFlags, cli.SecretFile{Path: path})
	return err
}

func (o *exportOptions) encrypts() bool { return len(o.encryptFor) > 0 }

// plainDir returns the folder for the plain database. That of an encrypted file may be on a share, and gets no plain text.
func (o *exportOptions) plainDir() (string, error) {
	if o.encrypts() || o.ScratchDir != "" {
		return source.ScratchDir(o.ScratchDir)
	}
	return filepath.Dir(o.file), nil
}

// writeSnapshot writes the file of -f. build makes the snapshot in an empty file, which it changes in place.
func (o *exportOptions) writeSnapshot(ctx context.Context, build func(*os.File) error) error {
	file, err := durable.Create(o.file, false)
	if err != nil {
		return err
	}
	defer file.Discard()
	if !o.encrypts() {
		if err := build(file.Handle()); err != nil {
			return hintAtSpace(err, rerun.Set("--file", rerun.File))
		}
		return file.Commit()
	}
	dir, err := o.plainDir()
	if err != nil {
		return err
	}
	plain, err := durable.CreateTemp(dir)
	if err != nil {
		return fmt.Errorf("make a scratch file: %w", err)
	}
	defer durable.CloseTemp(plain) //nolint:errcheck // a scratch file
	if err := build(plain); err != nil {
		return hintAtSpace(err, rerun.Set("--scratch-dir", rerun.Dir))
	}
	return o.commit(ctx, file, func(w io.Writer) error { return durable.Copy(ctx, w, io.NewSectionReader(plain, 0, math.MaxInt64)) })
}

func hintAtSpace(err error, elsewhere rerun.Line) error {
	if errors.Is(err, restore.ErrNoSpace) {
		return command.WithHint(err, "nothing was written; choose a disk with more space: %s", elsewhere)
	}
	return err
}

// commit fills a file, encrypted if there are keys, and gives it its name.
func (o *exportOptions) commit(ctx context.Context, file *durable.File, fill func(io.Writer) error) error {
	if !o.encrypts() {
		if err := fill(file); err != nil {
			return err
		}
		return file.Commit()
	}
	encrypted, err := backup.NewAgeWriter(file, o.encryptFor)
	if err != nil {
		return cli.BadRecipient(err)
	}
	if err := errors.Join(fill(encrypted), encrypted.Close()); err != nil {
		return err
	}
	size, _ := encrypted.Sum()
	plain, err := encrypted.Open(file.Handle(), size)
	if err == nil {
		err = durable.Copy(ctx, io.Discard, plain)
	}
	if err != nil {
		return fmt.Errorf("read the encrypted file back: %w", err)
	}
	return file.Commit()
}

// kind names the file of -f in the verdict.
func (o *exportOptions) kind() string {
	if o.encrypts() {
		return "encrypted snapshot"
	}
	return "snapshot"
}
