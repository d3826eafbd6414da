package cli

import (
	"errors"
	"slices"
	"sync"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Warn prints a warning or a note on stderr. After a shortfall, the command can't exit with 0.
func (s *Session) Warn(w warning.Warning) {
	w = w.With(s.HintFlags)
	s.Heed(w)
	screen := s.ScreenOn(s.ErrOut)
	ViewWarning(screen, w)
	_ = screen.Flush() // like Noticef
}

// Heed lets warnings decide the exit code, for a command that shows them in a log of its own. [Session.Warn] and
// [Session.Print] call it.
func (s *Session) Heed(warnings ...warning.Warning) {
	s.shortfalls.mu.Lock()
	defer s.shortfalls.mu.Unlock()
	for _, w := range warnings {
		if w.IsShortfall() && !w.In(s.shortfalls.list) {
			s.shortfalls.list = append(s.shortfalls.list, w)
		}
	}
}

// Shortfalls returns what the result lacks so far.
func (s *Session) Shortfalls() []warning.Warning {
	s.shortfalls.mu.Lock()
	defer s.shortfalls.mu.Unlock()
	return slices.Clone(s.shortfalls.list)
}

type shortfalls struct {
	mu   sync.Mutex
	list []warning.Warning
}

// errIncomplete ends a command that has had a shortfall, and no other error.
var errIncomplete = errors.New("the result stands, but it is not all that was asked for; see the warning above")
