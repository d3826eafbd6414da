package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// completeFile checks the flags for a snapshot file.
func (o *Options) completeFile() (err error) {
	if err := o.Keep.completeRunning(o.Session); err != nil {
		return err
	}
	if cli.IsLocation(o.file) {
		return command.WithHint(errors.New("-f writes a file on this machine, and can't write to an address"),
			"upload the file afterwards, or back up into an archive in the bucket: %s", rerun.Set("--archive", rerun.Location).Without("--file"))
	}
	if info, err := os.Stat(o.file); err == nil && info.IsDir() || strings.HasSuffix(o.file, "/") {
		return command.WithHint(fmt.Errorf("%s is a folder; nothing was saved", o.file),
			"name a file in it; or change to that folder, and let the command name the file: %s", rerun.Without("--file", o.file))
	}
	if o.Getenv(cli.SignKeyEnv) != "" {
		o.Warn(warning.Note(warning.Chosen, "%s is only for archives, so this snapshot is not signed", cli.SignKeyEnv))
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

// runFile writes a snapshot to a file, or to standard output.
func (o *Options) runFile(ctx context.Context, c *connect.Cluster, sources []etcd.Source) error {
	o.Stepf("choosing a member for the snapshot")
	report, pruned, err := o.fileJob(c, sources).Run(ctx)
	o.EndStep()
	if err != nil {
		return explainBackup(ctx, c, err)
	}
	warnings, err := o.finishPruning(pruned)
	report.Warnings = slices.Concat(report.Warnings, warnings)
	result := saved{Report: report, Encrypted: o.Writer.Encrypts(), Pruned: pruned, Lacks: o.filesToSave(ctx, c, report.Member)}
	next := o.NextAfterBackup(c, result.Path)
	if result.Encrypted {
		next.Args = append(next.Args, "--identity", "FILE")
	}
	return o.callAfter(ctx, report.Doubtful, errors.Join(o.print(result, next), err))
}

// fileJob returns the job that the flags describe.
func (o *Options) fileJob(c *connect.Cluster, sources []etcd.Source) backup.FileJob {
	job := backup.FileJob{
		Options: o.snapshotOptions(c), Sources: sources, Etcd: c.Name, Keep: o.Keep.Rules, ClusterUID: o.uid, Now: o.Now,
		Begin:  func(path string, replaces []string) error { return o.beginFile(c.Name, path, replaces) },
		Notice: o.Warn,
	}
	job.Overwrite, job.Recipients, job.Rate = o.overwrite, o.Writer.Recipients, o.RateBytes
	job.OnEvent = o.snapshotProgress("checking the snapshot")
	if o.toStdout() {
		job.Out = o.Out
	} else {
		job.Path = o.file
	}
	if c.Node != nil && !c.Node.Remote && c.Members[0].Err == nil {
		job.OwnMember = c.Members[0].Name
	}
	return job
}

// beginFile announces a file. It checks a plain one again, once its name shows which files the rules will delete because of it.
func (o *Options) beginFile(etcdName, path string, replaces []string) error {
	if o.file == "" && !o.Writer.Encrypts() {
		if _, err := o.AdmitFile(o.ArchiveFlags, cli.SecretFile{Replaces: replaces}); err != nil {
			return err
		}
	}
	absolute, err := filepath.Abs(path)
	if err != nil {
		return fmt.Errorf("resolve %s: %w", path, err)
	}
	o.Detailf("saving a snapshot of %s to %s", etcdName, absolute)
	return nil
}
