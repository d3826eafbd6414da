package backup

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// saveEncrypted is saveOnce for Options.Recipients.
func saveEncrypted(ctx context.Context, a *attempt, target *durable.File) (*Report, error) {
	if err := target.Rewind(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrWrite, err)
	}
	report, written, err := a.streamEncrypted(ctx, marked{target}, func(context.Context) {})
	if err != nil {
		return nil, err
	}
	file, err := os.Open(target.Temp())
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrWrite, err)
	}
	defer file.Close() //nolint:errcheck // only read
	plain, err := written.Open(file, report.Size)
	if err == nil {
		err = parallel.Copy(ctx, plain, io.Discard) // the next step leaves out the free pages
	}
	if err != nil {
		return nil, fmt.Errorf("%w: read it back: %w", ErrWrite, err)
	}
	base, err := snapshot.ReadBase(ctx, plain, plain.Size(), 0)
	if err != nil {
		return nil, fmt.Errorf("inspect snapshot: %w", err)
	}
	a.inspect(ctx, report, base.File)
	return report, nil
}

// streamEncrypted is stream to w, encrypted for Options.Recipients. bind gets the context of the writes that follow. A
// snapshot that fails gets no end, so age refuses it too.
func (a *attempt) streamEncrypted(ctx context.Context, w io.Writer, bind func(context.Context)) (*Report, *AgeWriter, error) {
	encrypted, err := NewAgeWriter(w, a.options.Recipients)
	if err != nil {
		return nil, nil, &finalError{fmt.Errorf("%w: %w", store.ErrKeys, err)}
	}
	report, err := a.stream(ctx, func(ctx context.Context) io.Writer {
		bind(ctx)
		return encrypted
	})
	if err != nil {
		return nil, nil, err
	}
	bind(ctx)
	if err := encrypted.Close(); err != nil {
		return nil, nil, err
	}
	report.Size, report.SHA256 = encrypted.Sum()
	return report, encrypted, nil
}
