package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// lossLimit ends the search in a bucket's versions. Those of a month take 700 requests.
const lossLimit = 5 * time.Minute

// pinAsOf makes as-of an absolute time in the arguments and in the archive's variable. So printed commands and other machines
// get the time that this command has used.
func (s *Session) pinAsOf(args []string, now time.Time) []string {
	getenv := s.Getenv
	s.Getenv = func(name string) string {
		if name == ArchiveEnv {
			return source.PinAsOf(getenv(name), now)
		}
		return getenv(name)
	}
	args = slices.Clone(args)
	for i, arg := range args {
		if arg == "--" { // the rest is another program's
			break
		}
		args[i] = source.PinAsOf(arg, now)
	}
	return args
}

// openedArchives are the archives in buckets that a command has tried to read.
type openedArchives struct {
	mu   sync.Mutex
	list []source.Archive
}

// noteOpened remembers an archive for explainLoss, and says once if its bucket is read as it was.
func (s *Session) noteOpened(a source.Archive) {
	l, err := store.ParseLocation(a.Location)
	if err != nil || l.Folder() != "" {
		return
	}
	s.opened.mu.Lock()
	defer s.opened.mu.Unlock()
	if slices.ContainsFunc(s.opened.list, func(other source.Archive) bool { return other.Location == a.Location }) {
		return
	}
	s.opened.list = append(s.opened.list, a)
	if at := l.AsOf(); !at.IsZero() {
		s.Noticef("reading the bucket as it was at %s", at.Format(time.RFC3339Nano))
	}
}

// explainLoss adds to the fault of a command that has missed backups whether their bucket has old versions of them.
func (s *Session) explainLoss(ctx context.Context, err error, f Fault) Fault {
	failure := hint.Failure{Err: err}
	gone, damaged := failure.Is(store.ErrNotFound), f.Code == ExitDamaged
	tooEarly := failure.Is(store.ErrNoBase) || has[*source.BeginsError](err) // a writer may have begun the archive again
	if missed := gone || damaged || tooEarly; !missed || len(s.opened.list) == 0 {
		return f
	}
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, lossLimit))
	defer cancel()
	s.Stepf("looking for old versions in the bucket; Ctrl-C skips that")
	for _, a := range s.opened.list {
		began, before, unknown := a.FindLoss(ctx, damaged)
		switch {
		case !began.IsZero():
			nothingLeft := gone || has[*source.NoBaseError](err)
			if nothingLeft && !has[*source.NoTimelineError](err) { // its hints are for an archive that never existed, or can be repaired
				f.Hints = nil
			}
			f.Message = strings.TrimPrefix(fmt.Sprintf("%s\nbackups were deleted or overwritten from %s on, and the bucket has their old versions",
				f.Message, began.Format(time.RFC3339)), "\n")
			f.Hints = slices.Concat(s.waysBefore(a, before), f.Hints)
			return f
		case unknown != nil && (gone || damaged):
			f.Hints = append(f.Hints, wayToUnknownVersions(unknown))
		}
	}
	return f
}

// FindVersions adds to a survey what the bucket's old versions show. If they show a loss, the command's verdict
// says so, and its error doesn't say it again.
func (s *Session) FindVersions(ctx context.Context, survey *store.Survey) {
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, lossLimit))
	defer cancel()
	if len(s.opened.list) > 0 && !survey.IsSound() { // a folder has none
		s.Stepf("looking for old versions in the bucket")
	}
	if err := survey.FindVersions(ctx); err == nil && !survey.IsSound() || !survey.Lost.Versions.Began.IsZero() {
		s.opened.list = nil
	}
}

// waysBefore returns the command that reads an archive at the location that it had before a loss.
func (s *Session) waysBefore(a source.Archive, location string) []string {
	location = input.WithoutLogin(location)
	arguments := slices.Clone(s.HintFlags.Typed.Arguments)
	line := rerun.Set("--archive", rerun.From(&location))
	if i := slices.Index(arguments, input.WithoutLogin(a.Location)); i >= 0 {
		arguments[i] = location
		line = rerun.For(rerun.Each(arguments)...)
	}
	if a.Found() && a.Name != "" {
		line = line.Set("--archive-name", rerun.From(&a.Name))
	}
	way := command.Textf("read the bucket as it was before: %s", line).With(s.HintFlags)
	if a.Use.Writes() {
		place := source.Archive{Location: location, Name: a.Name, CAFile: a.CAFile}
		way = command.Textf("see the bucket as it was before: %s", hint.SeeBackups).With(command.Flags{Archive: place.Args()})
	}
	ways := []string{way.String()}
	if a.UsesAgentKeys() {
		ways = append(ways, "that doesn't use the agent's keys for the store, so set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY first")
	}
	return ways
}

// wayToUnknownVersions returns the hint for a bucket whose versions can't be listed.
func wayToUnknownVersions(why error) string {
	switch {
	case errors.Is(why, errors.ErrUnsupported):
		return "if backups were deleted and the bucket keeps versions, bring those back with the store's own tools"
	case errors.Is(why, store.ErrDenied):
		return "if backups were deleted, the bucket may have old versions; to find out, allow these keys s3:ListBucketVersions and s3:GetObjectVersion"
	}
	return "if backups were deleted, the bucket may have old versions, but the search didn't finish; to read them, add ?as-of= and an earlier time to the location"
}
