package daemon

import (
	"context"
	"sync"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// startUploading lets an agent that doesn't write upload the changes that a writer has left on its node. No other agent has
// them. It runs beside the loop, and also while etcd is down.
func (a *Agent) startUploading(ctx context.Context) {
	if a.endUploads != nil {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for failed := false; ; {
			err := backup.UploadWaiting(ctx, a.options.Backup)
			if err != nil && !failed && ctx.Err() == nil {
				a.options.Log(Error, err.Error())
			}
			failed = err != nil
			if deadline.Sleep(ctx, a.ticks(uploadEvery)) != nil {
				return
			}
		}
	})
	a.endUploads = func() {
		cancel()
		running.Wait()
	}
}

func (a *Agent) stopUploading() {
	if a.endUploads != nil {
		a.endUploads()
		a.endUploads = nil
	}
}
