package restore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
)

// newDatabase is NewFile for a large file that will be synced.
func newDatabase(path string, fill func(*os.File) error) error {
	return NewFile(path, func(file *os.File) error {
		defer durable.WriteBack(file)()
		return fill(file)
	})
}

// cloneFile is copyFile within the kernel, where there is that. File systems with reflinks then copy nothing.
func cloneFile(ctx context.Context, from string, to *os.File) error {
	file, err := os.Open(from)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // only read
	for err == nil {
		if err = ctx.Err(); err == nil {
			_, err = io.CopyN(to, file, 64<<20)
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// sameFile returns an error unless two files have the same bytes.
func sameFile(ctx context.Context, original, path string) error {
	from, err := os.Open(original)
	if err != nil {
		return err
	}
	defer from.Close() //nolint:errcheck // only read
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // only read
	c := &comparer{with: file}
	if err := parallel.Copy(ctx, from, c); err != nil {
		return err
	}
	if n, _ := file.Read(make([]byte, 1)); n > 0 {
		return c.differs()
	}
	return nil
}

// comparer accepts only the bytes that it reads from another source.
type comparer struct {
	with   io.Reader
	buffer bytes.Buffer
	offset int64
}

func (c *comparer) Write(p []byte) (int, error) {
	c.buffer.Reset()
	if _, err := io.CopyN(&c.buffer, c.with, int64(len(p))); err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	if !bytes.Equal(p, c.buffer.Bytes()) {
		return 0, c.differs()
	}
	c.offset += int64(len(p))
	return len(p), nil
}

func (c *comparer) differs() error {
	return fmt.Errorf("its database differs from the first member's after byte %d", c.offset)
}
