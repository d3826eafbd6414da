package cmd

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
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

// fault is an error as the user sees it.
type fault struct {
	message string
	hints   []string // with the flags for the same cluster and archive
	code    int
}

// explain returns the message, the hints and the exit code of an error. path is the command that ran.
func (s *session) explain(err error, path string) fault {
	if exit, ok := errors.AsType[exitWith](err); ok {
		return fault{code: int(exit)}
	}
	if readerGone(err) {
		return fault{code: exitError}
	}
	f := fault{message: err.Error(), code: exitCode(err)}
	if f.code == exitUnreachable {
		f.message = requestURL.ReplaceAllString(f.message, ": ")
	}
	hints := hintRules.hints(failure{errors.Join(err, kubernetesCause(err)), path, s.hintFlags})
	for _, hint := range append(hints, explainPlaceholders(hints, s.hintFlags)...) {
		f.hints = append(f.hints, hint.With(s.hintFlags).String())
	}
	return f
}

// exitCode returns the exit code of the first case that fits.
func exitCode(err error) int {
	f := failure{err: err}
	stopped, _ := errors.AsType[*maintain.StoppedError](err)
	switch {
	case has[*usageError](err), has[*connect.SeveralError](err), has[*connect.UnknownError](err), unclearSource(f):
		return exitUsage
	case has[*discover.NotFoundError](err):
		return exitNotFound
	case stopped != nil && !stopped.Next.IsZero():
		return exitError
	case f.is(tunnel.ErrUnreachable):
		return exitUnreachable
	case storeRules.hints(f) != nil && !f.is(store.ErrLocation): // a store that fails says nothing about the data
		return exitError
	case f.is(store.ErrLocation):
		return exitUsage
	case f.is(store.ErrOrigin, store.ErrDamaged, store.ErrGap, segment.ErrDamaged, snapshot.ErrDamaged, restore.ErrHash, restore.ErrFork, restore.ErrGap):
		return exitDamaged
	case f.is(recover.ErrRefused, recover.ErrReturned):
		return exitGivenUp
	}
	return exitError
}

// failure is what a rule may look at. That is never the error's text.
type failure struct {
	err   error
	path  string // the command that ran
	flags command.Flags
}

// is reports whether the error is one of these.
func (f failure) is(sentinels ...error) bool {
	return slices.ContainsFunc(sentinels, func(sentinel error) bool { return errors.Is(f.err, sentinel) })
}

func (f failure) inRestore() bool { return strings.HasSuffix(f.path, " restore") }

// has reports whether err is of this type, or wraps an error that is.
func has[E error](err error) bool { return errors.As(err, new(E)) }

// A rule returns the next steps for a failure, or nil if it is about another one.
type rule func(failure) []command.Text

// rules are tried in their order.
type rules []rule

// hints returns the hints of the first rule that fits, or nil.
func (list rules) hints(f failure) []command.Text {
	for _, r := range list {
		if hints := r(f); hints != nil {
			return hints
		}
	}
	return nil
}

// is returns the rule for a sentinel.
func is(sentinel error, format string, values ...any) rule {
	return func(f failure) []command.Text {
		if !f.is(sentinel) {
			return nil
		}
		return texts(format, values...)
	}
}

// ofType returns the rule for a type of error.
func ofType[E error](format string, values ...any) rule {
	return as(func(E) []command.Text { return texts(format, values...) })
}

// as is ofType for hints that need the error's fields.
func as[E error](hints func(E) []command.Text) rule {
	return func(f failure) []command.Text {
		if err, ok := errors.AsType[E](f.err); ok {
			return hints(err)
		}
		return nil
	}
}

// and adds another hint to a rule.
func (r rule) and(hint command.Text) rule {
	return func(f failure) []command.Text {
		if hints := r(f); hints != nil {
			return append(hints, hint)
		}
		return nil
	}
}

// texts returns a list with one text.
func texts(format string, values ...any) []command.Text {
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
