package cli

import (
	"errors"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/errno"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

// Fault is an error as the user sees it.
type Fault struct {
	Message string
	Hints   []string // with the flags for the same cluster and archive
	Code    int
}

// ExplainedError is an error that was explained earlier, or on another machine.
type ExplainedError struct{ Fault }

func (e *ExplainedError) Error() string { return e.Message }

// Explain returns the message, the hints and the exit code of an error. path is the command that ran.
func (s *Session) Explain(err error, path string) Fault {
	if exit, ok := errors.AsType[ExitWith](err); ok {
		return Fault{Code: int(exit)}
	}
	if explained, ok := errors.AsType[*ExplainedError](err); ok {
		return explained.Fault
	}
	if readerGone(err) {
		return Fault{Code: ExitError}
	}
	f := Fault{Message: err.Error(), Code: exitCode(err)}
	if s.Verbosity == 0 {
		f.Message = withPlainCauses(err)
	}
	if f.Code == exitUnreachable || errors.Is(err, connect.ErrSearch) {
		f.Message = requestURL.ReplaceAllString(f.Message, ": ")
	}
	system := s.notedSystem()
	failure := hint.Failure{
		Err: errors.Join(err, kubernetesCause(err)), Command: strings.TrimPrefix(path, CommandName+" "),
		Flags: s.HintFlags, FoundArchive: s.archiveFound, Foreign: append(foreignHints(system), s.hintsBySSH()...),
	}
	ways := failure.Ways(hint.Own, hint.File)
	if ways == nil {
		ways = missingPath(failure)
	}
	hints := s.leadOut(slices.Concat(ways, snapshotHints(failure), lastHints(failure)))
	f.Hints = explainPlaceholders(hints, s.HintFlags, system)
	if len(f.Hints) > 0 { // the first way may have been a dead end
		f.Hints[0] = strings.TrimPrefix(f.Hints[0], "or ")
	}
	return f
}

// HintsOfMembers returns the ways out of the reason why members have failed, or nil.
func HintsOfMembers(err error) []command.Text {
	return hint.Failure{Err: err, Foreign: foreignHints(distro.System{})}.OfMembers()
}

// exitCode returns the exit code of the first case that fits.
func exitCode(err error) int {
	f := hint.Failure{Err: err}
	stopped, _ := errors.AsType[*maintain.StoppedError](err)
	switch {
	case isUsage(f):
		return ExitUsage
	case has[*discover.NotFoundError](err):
		return ExitNotFound
	case stopped != nil && !stopped.Next.IsZero():
		return ExitError
	case f.Is(tunnel.ErrUnreachable):
		return exitUnreachable
	case f.Ways(hint.Store, hint.Store) != nil && !f.Is(store.ErrLocation): // a store that fails says nothing about the data
		return ExitError
	case f.Is(store.ErrLocation):
		return ExitUsage
	case f.Is(store.ErrOrigin, store.ErrDamaged, store.ErrGap, segment.ErrDamaged, snapshot.ErrDamaged, restore.ErrHash, archive.ErrFork, restore.ErrGap):
		return ExitDamaged
	case f.Is(recover.ErrRefused, recover.ErrReturned):
		return ExitGivenUp
	}
	return ExitError
}

// isUsage reports whether the user has to change the command line.
func isUsage(f hint.Failure) bool {
	types := []func(error) bool{
		has[*UsageError], has[*connect.SeveralError], has[*connect.UnknownError], has[*past.SeveralPrefixesError],
		has[*source.NoUnitError], has[*source.MomentError], has[*source.WriterError], has[*source.NameError],
		has[*source.SeveralArchivesError], has[*source.SeveralFoundError], has[*source.SeveralTimelinesError],
	}
	return f.Is(source.ErrNoLocation, source.ErrNoTimes, source.ErrSigned) || slices.ContainsFunc(types, func(is func(error) bool) bool { return is(f.Err) })
}

// has reports whether err is of this type, or wraps an error that is.
func has[E error](err error) bool { return errors.As(err, new(E)) }

// requestURL matches how net/http names a request, with its whole query. The message already says what was
// requested, and from which server.
var requestURL = regexp.MustCompile(`: (?:Get|Post|Put|Patch|Delete) "[^"]*": `)

// readerGone reports whether the reader of standard output has ended, such as "| head". That needs no message. A
// broken connection does.
func readerGone(err error) bool {
	var path *fs.PathError
	return errors.As(err, &path) && path.Path == os.Stdout.Name() && errno.Is(path, syscall.EPIPE)
}
