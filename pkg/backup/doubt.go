package backup

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/hashes"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// This file decides whether a snapshot is doubtful: it may lack data, or have wrong data. Such a snapshot is still saved,
// because it may be the last copy. But it replaces and deletes nothing, and each sign of damage is a shortfall.

// attempts yields an attempt for each candidate, with the error of its confirm. One whose hash could not be compared
// comes after those that are confirmed. A candidate is compared only once its turn has come. An attempt with witnesses
// comes first, and is compared only after its stream.
func attempts(ctx context.Context, candidates []candidate, sources []etcd.Source, options Options) iter.Seq2[*attempt, error] {
	return func(yield func(*attempt, error) bool) {
		if a := witnessed(ctx, candidates, options); a != nil {
			if !yield(a, nil) {
				return
			}
			if !a.again {
				candidates = candidates[1:]
			}
		}
		var later []*attempt
		for _, c := range candidates {
			a := &attempt{candidate: c, options: options}
			err := a.confirm(ctx, sources)
			waits := a.unknown != nil || len(later) > 0 && !a.confirmed
			if err == nil && waits {
				later = append(later, a)
			} else if !yield(a, err) {
				return
			}
		}
		for _, a := range later {
			if !yield(a, nil) {
				return
			}
		}
	}
}

// confirm compares the member's hash with those of the others. It returns an error if another member should give the snapshot.
func (a *attempt) confirm(ctx context.Context, sources []etcd.Source) error {
	c := &a.candidate
	if c.agreement == etcd.Agrees && !c.withoutQuorum {
		at := slices.IndexFunc(sources, func(s etcd.Source) bool { return s.Name == c.Name })
		verdict := hashes.Confirm(ctx, sources, at, hashes.Current, a.options.Timeout)
		c.agreement, a.confirmed = verdict.Agreement, verdict.Confirmed
		if ctx.Err() == nil {
			a.unknown, a.doubt = verdict.Unknown, verdict.Err()
		}
	}
	if c.agreement == etcd.Outvoted && a.options.From == "" {
		return etcd.ErrOutvoted
	}
	return nil
}

// doubts returns the reasons to doubt a snapshot that the member gives now.
func (a *attempt) doubts(ctx context.Context) []warning.Warning {
	doubts, name := a.signs(ctx), a.candidate.Name
	if !a.options.Doubt.IsZero() {
		doubts = append(doubts, a.options.Doubt)
	}
	switch {
	case a.doubt != nil:
		doubts = append(doubts, warning.Advisory(warning.Detour,
			"%s: %v, so this snapshot replaces and deletes nothing; if the members are only slow, raise --timeout",
			name, a.doubt))
	case a.unknown != nil:
		note := warning.Note(warning.Detour, "the data of %s was not compared with the others': %s", name, etcd.Shorten(a.unknown))
		a.options.OnEvent(Event{Source: name, Note: note.Line()})
	}
	return doubts
}

// signs returns what shows that the member lacks data, or has wrong data.
func (a *attempt) signs(ctx context.Context) (doubts []warning.Warning) {
	c := a.candidate
	switch {
	case c.agreement == etcd.Outvoted:
		doubts = append(doubts, warning.Shortfall("%s has other data than the majority; to back up theirs, leave out --from", c.Name))
	case c.agreement == etcd.Disputed:
		doubts = append(doubts, warning.Shortfall("the members have different data, and no majority agrees, so %s's may be wrong; back up every member, "+
			"one after the other, with --from", c.Name))
	case c.hasCorruptAlarm(c.status.MemberID):
		doubts = append(doubts, warning.Shortfall("%s has the alarm CORRUPT: its data differs from the other members'; back up another member, too, "+
			"with --from", c.Name))
	case c.hasCorruptAlarm(0):
		doubts = append(doubts, warning.Shortfall("the cluster has the alarm CORRUPT: its members' data differ, and %s's may be wrong; back up every member, "+
			"one after the other, with --from", c.Name))
	}
	var late error
	if c.withoutQuorum {
		doubts = append(doubts, c.leaderlessWarnings()...)
	} else {
		late = a.catchUp(ctx)
		if late == nil {
			return doubts
		}
	}
	switch {
	case c.lag > maxLag:
		doubts = append(doubts, warning.Shortfall("%s is %d raft entries behind: the latest writes are missing; to get them, "+
			"back up another member with --from", c.Name, c.lag))
	case len(doubts) == 0:
		doubts = append(doubts, warning.Shortfall("the latest writes may be missing, because %s could not confirm that it has them (%v); "+
			"to get them, back up another member with --from", c.Name, late))
	}
	return doubts
}

// catchUp waits until the member has applied every write that the cluster has acknowledged. A snapshot has only what
// its member has applied, and a linearizable read waits for the rest.
func (a *attempt) catchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, a.options.Timeout)
	defer cancel()
	return a.candidate.Client.Health(ctx)
}

// leaderlessWarnings explains what a snapshot of a member without a quorum contains. A member
// applies only what a quorum has committed (raft, section 5.3), and streams what it applied. So
// everything in the snapshot was committed, but later writes may be missing.
func (c candidate) leaderlessWarnings() []warning.Warning {
	return []warning.Warning{
		warning.Shortfall("%s knows no leader: this is the state that it had applied by itself, up to revision %d", c.Name, c.status.Revision),
		warning.Advisory(warning.Verdict, "all of it was committed by a quorum once, though perhaps never acknowledged to the client that wrote it"),
		warning.Advisory(warning.Verdict, "later writes that the other members acknowledged may be missing, and this member can't detect that: "+
			"before you restore it, see if another member, or its data directory, has a higher revision; if the others still have a quorum, "+
			"this snapshot is out of date"),
	}
}

// inspect adds to a report what the database in its snapshot shows. Zeros that another member has too were written so.
func (a *attempt) inspect(ctx context.Context, report *Report, file *snapshot.File) {
	report.Contents, report.Warnings = &file.Contents, append(report.Warnings, a.formerMembers(ctx, file.Members)...)
	if !file.Doubt.IsZero() && !a.confirmed {
		report.Doubtful = true
		report.Warnings = append(report.Warnings, warning.Shortfall("%s; write that object again, or restore an earlier backup", file.Doubt))
	}
	if !file.Gaps.IsZero() && !a.confirmed {
		report.Doubtful = true
		report.Warnings = append(report.Warnings, warning.Shortfall("%s; objects may be missing, or out of date", file.Gaps))
	}
}

// publish gives a snapshot its name. A doubtful one gets another name if it would replace a file.
func publish(target *durable.File, report *Report, path string) error {
	report.Path = path
	if report.Doubtful {
		if _, err := os.Lstat(path); !errors.Is(err, os.ErrNotExist) {
			report.Path = besideOf(path, report.Started)
			report.Warnings = append(report.Warnings, warning.Shortfall("%s was not replaced, because this snapshot may lack data that it has", path))
		}
		target.Divert(report.Path)
	}
	if err := target.Commit(); err != nil {
		return fmt.Errorf("%w: %w", ErrWrite, err)
	}
	return nil
}

// besideOf returns the name for a doubtful snapshot next to path, such as snapshot-20260102T120000.000Z-doubtful.db.
func besideOf(path string, at time.Time) string {
	dir, name := filepath.Split(path)
	end := strings.LastIndex(name, ".db")
	if end < 0 {
		end = len(name) - len(filepath.Ext(name))
	}
	return dir + name[:end] + at.UTC().Format("-20060102T150405.000Z") + "-doubtful" + name[end:]
}
