package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// ErrNotReadBack means that the agents run, and no backup of theirs could be read back.
var ErrNotReadBack = hint.New("the first backup was not read back", hint.Outcome.Say("see each agent: %s", hint.SeeAgents))

// ReadBack says how the caller has read a backup.
type ReadBack string

// The ways.
const (
	WithKey    ReadBack = "decrypted" // with the user's key, unless the archive has no encryption
	ByChecksum ReadBack = "checksums" // without a key
	ByRecorder ReadBack = "agent"     // the caller can't reach the store, and the recorder has compared the checksums
	NotRead    ReadBack = "no"        // the caller can't reach the store
)

// writerLimit is how long the agents may take to choose a writer that stays.
const writerLimit = 90 * time.Second

// check waits for a backup that the new agents have written, and has it read back by its writer and by the caller.
func (in *Installer) check(ctx context.Context, p *Plan, set podSet, result *Result) error {
	in.Step("taking a full backup, and reading it back")
	writer, err := in.firstBackup(ctx, p, set, result)
	if err != nil {
		return err
	}
	if p.ThroughAPI && result.Backup.Verdict.Has(verdict.Incomplete) {
		result.Missing = append(result.Missing, result.Backup.Verdict.Why())
	}
	proof := cmp.Or(result.Proof, &Proof{Reason: "it is turned off"})
	if proof.Outcome == Failed {
		return fmt.Errorf("%w: %s", ErrNotReadBack, proof.Reason)
	}
	if result.ReadBack, err = readBack(ctx, p.request, writer); err != nil {
		return fmt.Errorf("%w: %w", ErrNotReadBack, err)
	}
	switch {
	case p.ThroughAPI && result.ReadBack == NotRead:
		result.ReadBack = ByRecorder
	case proof.Outcome != Passed && result.ReadBack == NotRead:
		result.Missing = append(result.Missing, "a backup is stored, but was not read back: this machine doesn't use the store, and the agent's proof didn't run: "+proof.Reason)
	case proof.Outcome == Skipped:
		result.Missing = append(result.Missing, "the agent's proof was skipped: "+proof.Reason)
	}
	return nil
}

// firstBackup makes the writer take a base of its own, and prove it. It returns the writer's report after that.
func (in *Installer) firstBackup(ctx context.Context, p *Plan, set podSet, result *Result) (*Report, error) {
	const mostTries = 3 // each may take as long as a full backup
	for tries, since := 0, time.Now(); ; {
		writer, err := in.writer(ctx, p, set, result)
		if err == nil {
			var report *Report
			if report, err = in.proveOnce(ctx, p, set, writer, result); err == nil {
				return report, nil
			}
			tries, since = tries+1, time.Now()
		}
		if tries == mostTries || time.Since(since) > writerLimit {
			return nil, fmt.Errorf("%w: %w", ErrNotReadBack, err)
		}
		if deadline.Sleep(ctx, pollEvery) != nil {
			return nil, ctx.Err()
		}
	}
}

func (in *Installer) proveOnce(ctx context.Context, p *Plan, set podSet, writer Agent, result *Result) (*Report, error) {
	if _, err := awaitWork[Report](ctx, in.Dial, writer, BasePath); err != nil {
		return nil, fmt.Errorf("the agent on %s: %w", writer.Node, err)
	}
	if !writer.Report.Proofs.Off {
		proof, err := writer.Prove(ctx, in.Dial)
		if err != nil {
			return nil, fmt.Errorf("the agent on %s: %w", writer.Node, err)
		}
		if result.Proof = &proof; proof.Outcome == Failed {
			return writer.Report, nil
		}
	}
	after, err := in.writer(ctx, p, set, result)
	if err == nil && (after.Pod != writer.Pod || after.Report.Base == nil || after.Report.Base.Writer == 0) {
		err = errors.New("the writer keeps changing")
	}
	return after.Report, err
}

// writer asks the new agents, notes their state in result, and returns the one that writes.
func (in *Installer) writer(ctx context.Context, p *Plan, set podSet, result *Result) (Agent, error) {
	pods, err := in.podsOf(ctx, set)
	if err != nil {
		return Agent{}, err
	}
	pods = slices.DeleteFunc(pods, func(pod corev1.Pod) bool {
		absent := slices.Contains(p.LeftOut, nodeOf(pod)) && !hasCondition(pod, corev1.PodReady)
		return !set.isCurrent(pod) || pod.DeletionTimestamp != nil || absent
	})
	result.Backup = Judge(Ask(ctx, in.Dial, pods, deadline.Scale(ctx, askLimit)))[0]
	result.Backup.Recording = p.ThroughAPI
	writer, found := result.Backup.Writer()
	if !found {
		return writer, fmt.Errorf("no agent writes: %s", strings.Join(result.Backup.Reasons, "; "))
	}
	return writer, nil
}

// CheckStored compares the checksums of a writer's newest base and segment. A recorder does that when it is asked for its base.
func CheckStored(ctx context.Context, a *store.Archive, writer Report) error {
	_, err := readBack(ctx, Request{Archive: a}, &writer)
	return err
}

// readBack reads the writer's newest base and segment from the store.
func readBack(ctx context.Context, r Request, writer *Report) (ReadBack, error) {
	if r.Archive == nil {
		return NotRead, nil
	}
	timeline, id := store.TimelineID(writer.Base.Timeline), segment.WriterID(writer.Base.Writer)
	bases, segments, err := awaitSegment(ctx, r.Archive, timeline, id, writer.Flush)
	if err != nil {
		return NotRead, err
	}
	if len(bases) == 0 {
		return NotRead, fmt.Errorf("the agent on %s has stored a full backup, and this machine doesn't find it in %s", writer.Node, r.Archive.Location())
	}
	base, segments := bases[len(bases)-1], segments[max(len(segments)-1, 0):]
	if !r.HasKey {
		err = r.Archive.CheckStored(ctx, timeline, base)
		for _, s := range segments {
			err = errors.Join(err, r.Archive.CheckSegment(ctx, timeline, s))
		}
		return ByChecksum, err
	}
	err = readBase(ctx, r.Archive, timeline, base)
	for _, s := range segments {
		err = errors.Join(err, readSegment(ctx, r.Archive, timeline, s))
	}
	return WithKey, err
}

// awaitSegment returns the objects of a writer once it has a segment. An etcd without changes gives none, so it
// waits only for one flush.
func awaitSegment(ctx context.Context, a *store.Archive, timeline store.TimelineID, id segment.WriterID, flush time.Duration) ([]store.Base, []store.Segment, error) {
	for end := time.Now().Add(min(flush, time.Minute)); ; {
		c, err := a.Contents(ctx, store.Timeline{ID: timeline})
		if err != nil {
			return nil, nil, err
		}
		segments := slices.DeleteFunc(c.Segments, func(s store.Segment) bool { return s.Writer != id })
		if len(segments) > 0 || time.Now().After(end) {
			return slices.DeleteFunc(c.Bases, func(b store.Base) bool { return b.Writer != id }), segments, nil
		}
		if deadline.Sleep(ctx, pollEvery) != nil {
			return nil, nil, ctx.Err()
		}
	}
}

func readBase(ctx context.Context, a *store.Archive, timeline store.TimelineID, b store.Base) error {
	r, err := a.OpenBase(ctx, timeline, b)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, r) // its end is checked
	return errors.Join(err, r.Close())
}

func readSegment(ctx context.Context, a *store.Archive, timeline store.TimelineID, s store.Segment) error {
	r, err := a.OpenSegment(ctx, timeline, s)
	if err != nil {
		return err
	}
	for err == nil {
		_, err = r.Next()
	}
	if err == io.EOF { //nolint:errorlint // a wrapped one is a broken connection
		err = nil
	}
	return errors.Join(err, r.Close())
}
