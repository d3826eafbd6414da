package backupcmd

import (
	"github.com/kubectl-etcd/kubectl-etcd/internal/base/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
)

// completeFile checks the flags for a snapshot file. The variables are for archives: a job that has them set must go on
// writing files that etcdutl reads.
func (o *Options) completeFile() (err error) {
	if err := o.Keep.completeRunning(o.Session); err != nil {
		return err
	}
	if o.Getenv(cli.SignKeyEnv) != "" {
		o.Noticef("note: %s is only for archives, so this snapshot is not signed", cli.SignKeyEnv)
	}
	if len(o.Recipients) > 0 {
		o.Writer.Recipients, err = o.WriterRecipients(o.ArchiveFlags)
		return err
	}
	if o.Getenv(cli.RecipientEnv) != "" && !o.NoEncryption {
		o.Noticef("note: %s is only for archives, so this snapshot is not encrypted; to encrypt it: %s",
			cli.RecipientEnv, rerun.Set("--recipient", rerun.Key).With(o.HintFlags))
	}
	return nil
}
