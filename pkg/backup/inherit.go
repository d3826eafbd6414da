package backup

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// A writer that ends while the store is away leaves its waiting changes in the scratch folder. This file lets the next one
// inherit them.

// inheritEvery is how often a running writer looks for the files of one that has ended after it began.
const inheritEvery = time.Minute

// UploadWaiting uploads the changes that earlier writers have left in ScratchDir. It needs no etcd. It returns the store's
// first error, and the rest then stays for the next call. TakeBase and Follow do this themselves.
func UploadWaiting(ctx context.Context, options ArchiveOptions) error {
	options = options.withDefaults()
	notify := func(n Notice) {
		n.Time = options.Now()
		options.OnNotice(n)
	}
	warn := func(w warning.Warning) { notify(Notice{Warning: w}) }
	admitted := sync.OnceValue(func() error { // no reader would take them from a writer that has lost its signing key
		ctx, cancel := context.WithTimeout(ctx, putTimeout)
		defer cancel()
		return admit(ctx, options.Archive, func(store.Identity) error { return nil })
	})
	err := waitingIn(options.ScratchDir, options.Archive).Claim(ctx, warn, func(file *waitingFile) error {
		ctx, cancel := context.WithTimeout(ctx, putTimeout)
		defer cancel()
		err := admitted()
		if err == nil {
			err = putInherited(ctx, options.Archive, file)
		}
		if err != nil {
			file.Leave()
			return err
		}
		file.Remove()
		notify(inheritedNotice(file, 0))
		return nil
	})
	if err != nil {
		return fmt.Errorf("upload the changes that an earlier writer left: %w", err)
	}
	return nil
}

func putInherited(ctx context.Context, a *store.Archive, file *waitingFile) error {
	e := file.Envelope
	err := a.PutSegment(ctx, store.TimelineID(e.Timeline), e, file.Body())
	if errors.Is(err, store.ErrExists) { // as in uploader.put
		e.Writer = segment.WriterID(rand.Uint32())
		err = a.PutSegment(ctx, store.TimelineID(e.Timeline), e, file.Body())
	}
	return err
}

func inheritedNotice(file *waitingFile, stillWaiting int) Notice {
	e := file.Envelope
	return Notice{Inherited: &SegmentNotice{Summary: e.Summary, Writer: e.Writer, Bytes: e.Body.Size, Waiting: stillWaiting}}
}

// uploadWaiting is UploadWaiting for a session that goes on whatever the result is.
func (s *session) uploadWaiting(ctx context.Context) {
	if err := UploadWaiting(ctx, s.options); err != nil && ctx.Err() == nil {
		s.warn(warning.Advisory(warning.Endless, "%v; they stay for the next try", err))
	}
}

func (s *session) warn(w warning.Warning) { s.notify(Notice{Warning: w}) }

// inherit claims the files of earlier writers for the next capture. That starts where they end, and doesn't wait for their
// upload: the store may still refuse it.
func (s *session) inherit(ctx context.Context) error {
	s.disinherit()
	return waitingIn(s.options.ScratchDir, s.options.Archive).Claim(ctx, s.warn, func(file *waitingFile) error {
		s.inherited = append(s.inherited, file)
		return nil
	})
}

// disinherit gives up the files that no capture has taken.
func (s *session) disinherit() {
	for _, file := range s.inherited {
		file.Leave()
	}
	s.inherited = nil
}

// inheritLater uploads what a writer leaves that still ran when this one began.
func (s *session) inheritLater(ctx context.Context) error {
	for deadline.Sleep(ctx, inheritEvery) == nil {
		if !s.up.busy() {
			s.uploadWaiting(ctx)
		}
	}
	return ctx.Err()
}

// extend moves the tip to the end of the files that continue it. They are sorted.
func (p *tip) extend(files []*waitingFile) {
	for _, file := range files {
		e := file.Envelope
		next := p.point.Revision + 1
		if e.Timeline == string(p.timeline.ID) && e.Summary.First <= next && next <= e.Summary.Last {
			p.point = Point{Revision: e.Summary.Last, Change: e.Summary.LastChange, Time: e.Summary.LastTime, Cluster: etcd.ID(e.Identity.Cluster)}
			p.before = segment.Digest{} // a digest covers the signature, which is made at the upload
		}
	}
}
