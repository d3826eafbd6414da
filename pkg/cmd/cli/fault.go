package cli

import (
	"errors"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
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
	failure := Failure{Err: errors.Join(err, kubernetesCause(err)), path: path, flags: s.HintFlags, archiveFound: s.archiveFound, system: system}
	hints := s.leadOut(slices.Concat(hintRules.Hints(failure), snapshotHints(failure), lastHints(failure)))
	f.Hints = explainPlaceholders(hints, s.HintFlags, system)
	if len(f.Hints) > 0 { // the first way may have been a dead end
		f.Hints[0] = strings.TrimPrefix(f.Hints[0], "or ")
	}
	return f
}

// exitCode returns the exit code of the first case that fits.
func exitCode(err error) int {
	f := Failure{Err: err}
	stopped, _ := errors.AsType[*maintain.StoppedError](err)
	switch {
	case has[*UsageError](err), has[*connect.SeveralError](err), has[*connect.UnknownError](err), unclearSource(f):
		return ExitUsage
	case has[*discover.NotFoundError](err):
		return ExitNotFound
	case stopped != nil && !stopped.Next.IsZero():
		return ExitError
	case f.is(tunnel.ErrUnreachable):
		return exitUnreachable
	case StoreRules.Hints(f) != nil && !f.is(store.ErrLocation): // a store that fails says nothing about the data
		return ExitError
	case f.is(store.ErrLocation):
		return ExitUsage
	case f.is(store.ErrOrigin, store.ErrDamaged, store.ErrGap, segment.ErrDamaged, snapshot.ErrDamaged, restore.ErrHash, restore.ErrFork, restore.ErrGap):
		return ExitDamaged
	case f.is(recover.ErrRefused, recover.ErrReturned):
		return ExitGivenUp
	}
	return ExitError
}

// Failure is what a rule may look at. That is never the error's text.
type Failure struct {
	Err   error
	path  string // the command that ran
	flags command.Flags

	archiveFound bool          // as in Session
	system       distro.System // of the cluster, if it is known and has a row
}

// is reports whether the error is one of these.
func (f Failure) is(sentinels ...error) bool {
	return slices.ContainsFunc(sentinels, func(sentinel error) bool { return errors.Is(f.Err, sentinel) })
}

// given reports whether the user has given a flag, such as --on-node.
func (f Failure) given(flag string) bool {
	return slices.ContainsFunc(f.flags.Typed.Flags, func(typed []string) bool { return typed[0] == flag })
}

func (f Failure) inRestore() bool { return strings.HasSuffix(f.path, " restore") }

// inPast reports whether the command takes a moment in one flag or argument, not in the flags of a restore.
func (f Failure) inPast() bool {
	return slices.ContainsFunc([]string{" at", " history", " diff", " revert", " undelete"}, func(name string) bool { return strings.HasSuffix(f.path, name) })
}

// has reports whether err is of this type, or wraps an error that is.
func has[E error](err error) bool { return errors.As(err, new(E)) }

// A rule returns the next steps for a failure, or nil if it is about another one.
type rule func(Failure) []command.Text

// rules are tried in their order.
type rules []rule

// Hints returns the hints of the first rule that fits, or nil.
func (list rules) Hints(f Failure) []command.Text {
	for _, r := range list {
		if hints := r(f); hints != nil {
			return hints
		}
	}
	return nil
}

// is returns the rule for a sentinel.
func is(sentinel error, format string, values ...any) rule {
	return when(func(f Failure) bool { return f.is(sentinel) }, format, values...)
}

// when returns the rule for the failures that meet a condition.
func when(fits func(Failure) bool, format string, values ...any) rule {
	return func(f Failure) []command.Text {
		if !fits(f) {
			return nil
		}
		return Texts(format, values...)
	}
}

// ofType returns the rule for a type of error.
func ofType[E error](format string, values ...any) rule {
	return as(func(E) []command.Text { return Texts(format, values...) })
}

// as is ofType for hints that need the error's fields.
func as[E error](hints func(E) []command.Text) rule {
	return func(f Failure) []command.Text {
		if err, ok := errors.AsType[E](f.Err); ok {
			return hints(err)
		}
		return nil
	}
}

// and adds another hint to a rule.
func (r rule) and(hint command.Text) rule {
	return func(f Failure) []command.Text {
		if hints := r(f); hints != nil {
			return append(hints, hint)
		}
		return nil
	}
}

// Texts returns a list with one text.
func Texts(format string, values ...any) []command.Text {
	return []command.Text{command.Textf(format, values...)}
}

// requestURL matches how net/http names a request, with its whole query. The message already says what was
// requested, and from which server.
var requestURL = regexp.MustCompile(`: (?:Get|Post|Put|Patch|Delete) "[^"]*": `)

// readerGone reports whether the reader of standard output has ended, such as "| head". That needs no message. A
// broken connection does.
func readerGone(err error) bool {
	var path *fs.PathError
	return errors.As(err, &path) && path.Path == os.Stdout.Name() && errors.Is(path, syscall.EPIPE)
}
