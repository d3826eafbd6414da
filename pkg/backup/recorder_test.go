package backup

import (
	"io"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// A segment ends early enough for its upload to fit into flush, and the first one at once.
func TestSegmentsEndBeforeFlush(t *testing.T) {
	now, ended := time.Now(), 0
	r := &recorder{
		flush: 10 * time.Second, spool: &spool{dir: t.TempDir(), max: 1 << 20}, now: func() time.Time { return now },
		seal: func(w io.Writer) (io.WriteCloser, error) { return unsealed{w}, nil },
		done: func(b sealedBody) { ended++; b.file.close() },
	}
	for i, want := range []time.Duration{time.Second, 8 * time.Second, 8 * time.Second} {
		committed, revision := now, byte(i+2)
		record := []byte{0x0a, 1, 'k', 0x10, 2, 0x18, revision, 0x20, revision - 1} // key, created, modified, version
		if err := r.take(segment.Change{Revision: segment.Revision(revision), Lower: now, Upper: now, Events: []segment.Event{{Record: record}}}); err != nil {
			t.Fatal(err)
		}
		for ended == i && now.Sub(committed) < time.Minute {
			now = now.Add(250 * time.Millisecond)
			if err := r.due(false); err != nil {
				t.Fatal(err)
			}
		}
		if got := now.Sub(committed); got != want {
			t.Errorf("segment %d has ended after %s, want %s", i, got, want)
		}
	}
}

type unsealed struct{ io.Writer }

func (unsealed) Close() error { return nil }
