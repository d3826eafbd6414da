package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// errSuperseded ends the capture of a recording whose timeline is no longer the one that readers take.
var errSuperseded = errors.New("another writer has opened a newer timeline and has stopped, so this one opens another")

// apiOrigin reads ArchiveOptions.Recorder. A writer can't read its archive, so it doesn't know what an earlier one has missed. Each
// capture therefore opens a timeline, and readers compare its first base with the end of the one before it.
type apiOrigin struct{ *session }

func (s apiOrigin) identify(ctx context.Context) (identity, error) {
	if !s.options.Archive.Encrypts() {
		return identity{}, errors.New("a recording must be encrypted, because the API server shows Secrets as plain text")
	}
	id, err := s.options.Recorder.Identify(ctx)
	if want := s.options.KubeSystemUID; err == nil && want != "" && id.KubeSystemUID != want {
		err = fmt.Errorf("%w: this backup was set up for a kube-system with the UID %s, and here it is %q", store.ErrOtherCluster, want, id.KubeSystemUID)
	}
	return identity{Identity: id}, err
}

func (apiOrigin) chooseTip(_ context.Context, _ []*tip, current *tip) (*tip, error) {
	return current, nil
}

func (s apiOrigin) resume(ctx context.Context) error {
	if err := s.keepScope(); err != nil {
		return err
	}
	head, err := s.options.Recorder.Head(ctx)
	if err != nil {
		return err
	}
	was := s.tip.point
	s.timeline, s.point, s.parent = s.tip.timeline.ID, Point{Revision: head, Cluster: etcd.ID(s.identity.Cluster), Time: s.began}, nil
	switch {
	case was.Revision == 0:
		return s.openTimeline(ctx, store.First, "there was nothing before")
	case head < was.Revision-maxAhead:
		return s.openTimeline(ctx, store.Fork, fmt.Sprintf("the cluster is at revision %d, and had been at %d", head, was.Revision))
	case s.follows || len(s.tip.contents.Segments) > 0:
		return s.openTimeline(ctx, store.Gap, fmt.Sprintf("of the changes after revision %d, only the result is known", was.Revision))
	}
	s.notifyTimeline(s.tip.timeline, false)
	return nil
}

// maxAhead is how far a recording may be ahead of its cluster, because it has stored late changes with the next revisions.
const maxAhead = 100

// keepScope refuses a writer that would record other namespaces than the archive has, and lets it leave out the same types.
func (s apiOrigin) keepScope() error {
	if s.tip.point.Revision == 0 {
		return nil
	}
	bases := s.tip.contents.Bases
	recorded := bases[len(bases)-1].Info.Recorded
	if recorded != nil && recorded.Namespace == s.options.Recorder.Namespace() {
		if kept := s.options.Recorder.KeepLeavingOut(recorded.Excluded); len(kept) > 0 {
			s.warn(warning.Note(warning.Chosen, "this archive goes on leaving out %s; to end that, add --leave-out none", strings.Join(kept, ", ")))
		}
		return nil
	}
	return command.WithHint(fmt.Errorf("archive %s has other namespaces than this recording", s.options.Archive.Location()),
		"give this one its own name: %s", rerun.Set("--archive-name", rerun.ArchiveName))
}

func (s apiOrigin) capture(ctx context.Context, take func(segment.Record) error) error {
	after := segment.Progress{Revision: s.point.Revision, Time: s.point.Time}
	err := s.options.Recorder.Changes(ctx, after, s.identity.Identity, take, s.reportState)
	if errors.Is(err, apiserver.ErrOtherHistory) {
		return fmt.Errorf("%w: %w", ErrFork, err)
	}
	return err
}

func (s apiOrigin) reportState(state apiserver.RecordState) {
	if state.Lost != nil {
		s.notify(Notice{Capture: &CaptureEvent{Lost: state.Lost}})
		return
	}
	event := &CaptureEvent{Connected: "the API server", Head: state.Head}
	for _, l := range state.Failing {
		event.Failing = append(event.Failing, l.Type)
		s.warn(warning.Advisory(warning.Endless, "%s are not recorded now: %s", l.Type, l.Failure))
	}
	s.notify(Notice{Capture: event})
}

// storeBase lists all objects at the last revision that the store has, so that the base continues the changes without a hole.
func (s apiOrigin) storeBase(ctx context.Context) (*BaseNotice, error) {
	at, started := segment.Progress{Revision: s.point.Revision, Time: s.point.Time}, s.options.Now()
	if s.up != nil && s.up.lastPut() > at.Revision {
		at = s.up.lastStored()
	}
	objects, err := s.listAll(ctx, at)
	if err != nil {
		return nil, err
	}
	defer objects.Close() //nolint:errcheck // scratch files
	mark := store.Mark{Revision: at.Revision, Time: at.Time.UTC().Truncate(time.Millisecond), Writer: s.writer}
	info := store.Info{
		Last: at.Revision, Floor: at.Revision, Keys: objects.Objects, Started: started, Member: "the API server",
		Identity: s.identity.document(), Recorded: &objects.Recorded,
	}
	sum := sha256.New()
	info.StoredSize, info.StoredSHA256, err = s.options.Archive.PutBase(ctx, s.timeline, mark, func(w io.Writer) error {
		limited := &throttled{ctx: ctx, w: w, limiter: limiter(s.options.Rate)}
		return objects.Write(ctx, io.MultiWriter(limited, sum, byteCounter{&info.Size}))
	})
	if err == nil {
		info.SHA256, info.Finished = hex.EncodeToString(sum.Sum(nil)), s.options.Now()
		err = s.options.Archive.CommitBase(ctx, s.timeline, mark, info)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errStore, err)
	}
	notice := &BaseNotice{Mark: mark, Info: info, Timeline: s.timeline}
	for _, l := range objects.Failures {
		notice.Warnings = append(notice.Warnings, warning.Shortfall("%s are not in it: %s", l.Type, l.Failure))
	}
	return notice, nil
}

// listAll returns the objects for a base. Readers take an incomplete base in place of an earlier one, and a recorder's pod replaces
// the old one as soon as it has any. So a type that has worked so far gets a second try, and a base that lacks most types is refused.
func (s apiOrigin) listAll(ctx context.Context, at segment.Progress) (*apiserver.Base, error) {
	const pause = 5 * time.Second
	for tried := false; ; tried = true {
		objects, err := s.options.Recorder.Base(ctx, at, s.options.ScratchDir)
		if err != nil {
			return nil, err
		}
		failed := objects.Recorded.Failed
		isNew := slices.ContainsFunc(failed, func(name string) bool { return !slices.Contains(s.failedTypes, name) })
		switch {
		case len(failed) > len(objects.Recorded.Types):
			return nil, errors.Join(fmt.Errorf("%s can't be listed: %s", store.FirstOf(failed), objects.Failures[0].Failure), objects.Close())
		case tried || !isNew:
			s.failedTypes = failed
			return objects, nil
		}
		if err := errors.Join(objects.Close(), deadline.Sleep(ctx, pause)); err != nil {
			return nil, err
		}
	}
}

// byteCounter adds up what is written to it.
type byteCounter struct{ sum *int64 }

func (c byteCounter) Write(p []byte) (int, error) {
	*c.sum += int64(len(p))
	return len(p), nil
}
