// Package backup takes snapshots of an etcd cluster and keeps a continuous archive of it.
//
// SaveFile and WriteTo take one snapshot, from the member that it disturbs least, and try the next
// member if one fails. TakeBase adds a snapshot (a "base") to an archive. Follow also adds every
// change between the bases, so that any moment can be restored.
//
// While a snapshot is open, etcd can't reuse the pages that it reads, and its database grows. The
// package watches this and stops before the member reaches its quota. A snapshot file appears under
// its name only when it is complete and verified.
//
// The writer of an archive misses one kind of restore at first: another tool's, with the same cluster ID, after which the
// last captured revision changed the same keys to values of the same length.
package backup

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

var (
	// ErrQuota means that the snapshot was stopped because the member's database grew towards its
	// quota.
	ErrQuota = hint.New("stopped before the quota",
		hint.Plain.Say("nothing was saved: etcd grows during a backup, and its database is nearly full. Free space first: %s",
			command.New(command.Cluster, "defrag")))
	// ErrStalled means that a member sent nothing for too long.
	ErrStalled = hint.New("snapshot stalled",
		hint.Outcome.Say("nothing was saved. Choose a healthy member from this list: %s; then back it up: %s", hint.SeeStatus, hint.FromMember))
	// ErrNoMember means that no member gave a snapshot. Each member's Failure is joined to it.
	ErrNoMember = hint.New("no member gave a snapshot", hint.Permission.Choose(waysWithoutMembers))
	// ErrWrite means that the snapshot could not be written to its destination.
	ErrWrite = hint.New("write snapshot", hint.Outcome.Choose(waysToWrite))
)

// Failure is why a member gave no snapshot.
type Failure struct {
	Member string
	Err    error
}

func (f Failure) Error() string { return f.Member + ": " + f.Err.Error() }

func (f Failure) Unwrap() error { return f.Err }

// Options configures a snapshot.
type Options struct {
	Path string // the file to write; it must not exist, unless Overwrite is set
	// Overwrite replaces an existing file once the new one is complete, unless that is doubtful.
	Overwrite bool
	// Recipients are the public keys that SaveFile and WriteTo encrypt for, with age. No plain text is then written, and
	// the Report has the size and the SHA-256 of the encrypted bytes.
	Recipients []age.Recipient
	// Rate limits how many bytes of the snapshot are read per second; 0 means no limit.
	Rate int64
	// From is the name of the only member to use. If it is empty, the best one is chosen; see rank.
	From string
	// Doubt is a reason that the caller has to doubt the snapshot; it may be zero.
	Doubt warning.Warning
	// Unreached are the members that can't be connected to. They are reported with those that fail
	// later.
	Unreached []Failure
	// AbortAtQuota is the share of its quota that the member's database may reach before the stream is stopped, because
	// etcd can't reuse freed pages while a snapshot is open. 0 means 0.9; a negative value means never. See guard for a
	// database that is above it from the start.
	AbortAtQuota float64
	// OnEvent receives every start, retry and progress, one event at a time; it may be nil.
	OnEvent func(Event)

	Timeout time.Duration // of one Status call; 0 means 5 s
	// PollEvery is how often the size of the member's database is checked; 0 means 1 s.
	PollEvery time.Duration
	// StallAfter is how long a member may send nothing before the next one is tried; 0 means 60 s.
	StallAfter time.Duration

	// These are for bases.
	background bool   // it runs in the background, so it is paced
	witnessed  bool   // other members' snapshots may confirm it
	scratchDir string // for those
}

// Event reports the progress of a snapshot.
type Event struct {
	Source string // member
	Bytes  int64  // so far
	Total  int64  // 0 if unknown
	Retry  error  // why Source failed, if another member is tried next
	Note   string // a message for the user, such as a doubt about the member
}

// Report describes a snapshot that was taken.
type Report struct {
	Path          string         `json:"path"`
	Member        string         `json:"member"`
	MemberID      etcd.ID        `json:"memberID"`
	ClusterID     etcd.ID        `json:"clusterID"`
	ServerVersion string         `json:"serverVersion"`
	Size          int64          `json:"size"`               // in bytes, with the sha256 at its end
	SHA256        string         `json:"sha256"`             // of the whole file, as sha256sum prints it
	Contents      *etcd.Contents `json:"contents,omitempty"` // nil when written to a stream
	Started       time.Time      `json:"started"`
	Duration      time.Duration  `json:"duration"` // this is also how long etcd's pages were pinned
	Tries         int            `json:"tries"`
	// WithoutQuorum means that the member knew no leader. Warnings explains the consequences.
	WithoutQuorum bool `json:"withoutQuorum,omitempty"`
	// Doubtful means that the snapshot may lack data, or have wrong data. It must replace and delete nothing.
	Doubtful bool `json:"doubtful,omitempty"`
	// Warnings are reasons to doubt the snapshot: its member is CORRUPT, leaderless or behind, or
	// another member failed.
	Warnings []warning.Warning `json:"warnings,omitempty"`
}

// SaveFile writes a snapshot to options.Path. The file appears only when it is complete and
// verified (durable.File). If a member fails, the next one starts from the beginning.
//
// Errors are ErrWrite together with the system's own (fs.ErrExist, fs.ErrPermission,
// syscall.ENOSPC), which no other member could fix; ErrQuota; ErrNoMember; and the context's.
func SaveFile(ctx context.Context, sources []etcd.Source, options Options) (*Report, error) {
	target, err := durable.Create(options.Path, options.Overwrite)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrWrite, err)
	}
	defer target.Discard()
	report, err := run(ctx, sources, options, func(ctx context.Context, a *attempt) (*Report, error) {
		if len(options.Recipients) > 0 {
			return saveEncrypted(ctx, a, target)
		}
		return saveOnce(ctx, a, target)
	})
	if err != nil {
		return nil, err
	}
	if err := publish(target, report, options.Path); err != nil {
		return nil, err
	}
	return report, nil
}

// saveOnce writes the snapshot of one member from the start of the file, and inspects it.
func saveOnce(ctx context.Context, a *attempt, target *durable.File) (*Report, error) {
	if err := target.Rewind(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrWrite, err)
	}
	sum := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	buffered := bufio.NewWriterSize(marked{target}, 256<<10) // the kernel needs much less time for fewer writes
	report, err := a.stream(ctx, func(context.Context) io.Writer { return io.MultiWriter(buffered, sum) })
	if err == nil {
		err = buffered.Flush()
	}
	if err != nil {
		return nil, err
	}
	file, err := snapshot.InspectFile(ctx, target.Temp(), sum.Sum32())
	if err != nil {
		return nil, fmt.Errorf("inspect snapshot: %w", err)
	}
	a.inspect(ctx, report, file)
	return report, nil
}

// WriteTo streams one snapshot to w. After the first byte it can't retry. It returns when ctx ends
// or the quota is near, even while a Write to w blocks; that Write may then still be running.
func WriteTo(ctx context.Context, sources []etcd.Source, w io.Writer, options Options) (*Report, error) {
	return run(ctx, sources, options, func(ctx context.Context, a *attempt) (report *Report, err error) {
		out := &cancelableWriter{w: marked{w}}
		if len(options.Recipients) > 0 {
			report, _, err = a.streamEncrypted(ctx, out, func(ctx context.Context) { out.withContext(ctx) })
		} else {
			report, err = a.stream(ctx, out.withContext)
		}
		if err != nil && out.begun {
			return nil, &finalError{err}
		}
		return report, err
	})
}

// run calls try with each candidate in order until one returns a report.
func run(ctx context.Context, sources []etcd.Source, options Options, try func(context.Context, *attempt) (*Report, error)) (*Report, error) {
	options = options.withDefaults()
	if options.From != "" {
		for _, f := range options.Unreached {
			if f.Member == options.From {
				return nil, errors.Join(ErrNoMember, f)
			}
		}
		options.Unreached = nil // only one member is wanted
	}
	candidates, failures, err := choose(ctx, sources, options)
	if err != nil {
		return nil, err
	}
	failures = slices.Concat(options.Unreached, failures)
	if options.From == "" { // those that have not answered are not waited for again
		sources = nil
		for _, c := range candidates {
			sources = append(sources, c.Source)
		}
	}
	tries, left := 0, len(candidates)
	for a, err := range attempts(ctx, candidates, sources, options) {
		candidate := a.candidate
		left--
		if err != nil {
			failures = append(failures, Failure{candidate.Name, err})
			continue
		}
		report, err := try(ctx, a)
		if errors.Is(err, errUnwitnessed) && ctx.Err() == nil {
			options.OnEvent(Event{Source: candidate.Name, Note: err.Error() + ", so the members compare their hashes"})
			a.again, left = true, left+1
			continue
		}
		tries++
		if err == nil {
			report.Tries = tries
			for _, f := range failures {
				report.Warnings = append(report.Warnings, warning.Advisory(warning.Detour, "%s gave no snapshot: %s", f.Member, etcd.Shorten(f.Err)))
			}
			return report, nil
		}
		failure := Failure{candidate.Name, err}
		if isFinal(ctx, err) {
			return nil, failure
		}
		failures = append(failures, failure)
		if left > 0 {
			options.OnEvent(Event{Source: candidate.Name, Retry: failure})
		}
	}
	reasons := []error{ErrNoMember}
	for _, f := range failures {
		reasons = append(reasons, f)
	}
	return nil, errors.Join(reasons...)
}

// finalError is an error after which no other member is tried.
type finalError struct{ error }

func (e *finalError) Unwrap() error { return e.error }

func isFinal(ctx context.Context, err error) bool {
	return ctx.Err() != nil || errors.As(err, new(*finalError)) || errors.Is(err, ErrWrite) || errors.Is(err, ErrQuota)
}

func (o Options) withDefaults() Options {
	o.AbortAtQuota = cmp.Or(o.AbortAtQuota, 0.9)
	if o.OnEvent == nil {
		o.OnEvent = func(Event) {}
	}
	for field, value := range map[*time.Duration]time.Duration{
		&o.Timeout: 5 * time.Second, &o.PollEvery: time.Second, &o.StallAfter: time.Minute,
	} {
		if *field <= 0 {
			*field = value
		}
	}
	return o
}
