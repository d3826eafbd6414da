package backup

import (
	"crypto/sha256"
	"fmt"
	"hash"
	"io"
	"sync"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// ErrSpoolFull means that the store accepted nothing for so long that the changes waiting for it
// reached SpoolMax.
var ErrSpoolFull = hint.New("too many changes wait to be uploaded",
	hint.Plain.Say("the archive could not be reached for too long; when it can be reached again, take a new full backup: %s", rerun.Same()))

// spool keeps captured changes until they are in the archive. Those of an encrypted archive are in
// folder, and outlive the process. Others are encrypted with a key in memory, and end with it.
type spool struct {
	dir    string
	folder *waitingFolder // may be nil
	max    int64
	warn   func(warning.Warning)
	warned sync.Once

	mu   sync.Mutex
	used int64
}

// reserve counts n bytes towards max.
func (s *spool) reserve(n int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.used+n > s.max {
		return fmt.Errorf("%w: %d bytes wait for the store", ErrSpoolFull, s.used)
	}
	s.used += n
	return nil
}

func (s *spool) release(n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used -= n
}

// almostFull reports whether less than a tenth of max is free.
func (s *spool) almostFull() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used > s.max-s.max/10
}

// notKept warns, once, that a file will end with this process.
func (s *spool) notKept(err error) {
	s.warned.Do(func() {
		s.warn(warning.Advisory(warning.Detour, "changes that wait for the store may not outlive this writer: %v", err))
	})
}

// spoolFile is the body of one segment. It is in either named or scratch.
type spoolFile struct {
	spool   *spool
	named   *waitingFile
	scratch *durable.Scratch
	size    int64
	sum     hash.Hash
}

func (s *spool) create() (*spoolFile, error) {
	f := &spoolFile{spool: s, sum: sha256.New()}
	var err error
	if s.folder != nil {
		f.named, err = s.folder.Create()
		if err == nil {
			return f, nil
		}
		s.notKept(err)
	}
	f.scratch, err = durable.NewScratch(s.dir)
	if err != nil {
		return nil, fmt.Errorf("make a spool file: %w", err)
	}
	return f, nil
}

type content interface {
	io.Writer
	io.ReaderAt
}

func (f *spoolFile) content() content {
	if f.named != nil {
		return f.named
	}
	return f.scratch
}

func (f *spoolFile) Write(p []byte) (int, error) {
	if err := f.spool.reserve(int64(len(p))); err != nil {
		return 0, err
	}
	n, err := f.content().Write(p)
	f.spool.release(int64(len(p) - n))
	f.size += int64(n)
	f.sum.Write(p[:n])
	if err != nil {
		err = fmt.Errorf("write to the spool: %w", err)
	}
	return n, err
}

func (f *spoolFile) body() segment.Body {
	return segment.Body{Size: f.size, SHA256: segment.Digest(f.sum.Sum(nil))}
}

func (f *spoolFile) reader() io.Reader { return io.NewSectionReader(f.content(), 0, f.size) }

// keep makes the file outlive the process, if that is possible.
func (f *spoolFile) keep(e *segment.Envelope) {
	if f.named == nil || f.kept() {
		return
	}
	if err := f.named.Keep(e); err != nil {
		f.spool.notKept(err)
	}
}

func (f *spoolFile) kept() bool { return f.named != nil && f.named.Envelope != nil }

// sync makes a kept file survive a power cut.
func (f *spoolFile) sync() {
	if !f.kept() {
		return
	}
	if err := f.named.Sync(); err != nil {
		f.spool.notKept(err)
	}
}

// leave closes the file, and deletes it unless it is kept.
func (f *spoolFile) leave() {
	if f.kept() {
		f.named.Leave()
		return
	}
	f.close()
}

// close deletes the file.
func (f *spoolFile) close() {
	f.spool.release(f.size)
	f.size = 0
	if f.named != nil {
		f.named.Remove()
		return
	}
	_ = f.scratch.Close() // it has no name, so this deletes it
}
