package health

import (
	"fmt"
	"io"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/logs"
)

// ReadLog reads a whole log of etcd in the place of a recording, with the same limit. It may be packed with gzip.
func ReadLog(from io.Reader) (logs.Digest, error) {
	d := logs.Digest{Program: logs.Etcd}
	text, err := unpacked(from)
	if err != nil {
		return d, err
	}
	d.Read(input.Text(text), time.Time{})
	if d.Last.IsZero() && len(d.Messages) == 0 {
		return d, fmt.Errorf("%w, and no log of etcd", ErrNotRecording)
	}
	return d, nil
}
