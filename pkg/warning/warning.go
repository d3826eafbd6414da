// Package warning gives every warning a type, which decides the exit code. The warnings of a cron job are never read, so
// only an [Advisory] or a [Note] may end with 0. If a result would be wrong, or data lost or leaked, refuse instead of warning.
package warning

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// A Warning is a message that may contain commands. In JSON it is a string.
type Warning struct {
	text      command.Text
	shortfall bool
	note      bool
}

// Advisory returns a warning after which the result is still all that was asked for. The reason makes the caller say
// why, and is not printed. The other arguments are those of [command.Textf].
func Advisory(_ Reason, format string, values ...any) Warning {
	return Warning{text: command.Textf(format, values...)}
}

// Note is an [Advisory] with a quieter label, for what is usual but changes what the reader does. A doubt about the result
// is a [Shortfall].
func Note(_ Reason, format string, values ...any) Warning {
	return Warning{text: command.Textf(format, values...), note: true}
}

// Shortfall returns a warning that the result is less than was asked for. The command goes on, and then exits with 1.
func Shortfall(format string, values ...any) Warning {
	return Warning{text: command.Textf(format, values...), shortfall: true}
}

// AdvisoryLine returns an [Advisory] with its label, for a stream of notices that are only text, such as a node's log.
func AdvisoryLine(reason Reason, format string, values ...any) string {
	return Advisory(reason, format, values...).Line()
}

// Line returns the message after its label.
func (w Warning) Line() string {
	if w.note {
		return "note: " + w.String()
	}
	return "warning: " + w.String()
}

// IsNote reports whether w is a [Note].
func (w Warning) IsNote() bool { return w.note }

// IsShortfall reports whether w is a [Shortfall].
func (w Warning) IsShortfall() bool { return w.shortfall }

// IsZero reports whether there is no warning.
func (w Warning) IsZero() bool { return w.text.IsZero() }

// Text returns the message.
func (w Warning) Text() command.Text { return w.text }

// With returns w with flags for its commands.
func (w Warning) With(flags command.Flags) Warning {
	w.text = w.text.With(flags)
	return w
}

// String returns the message as the user reads it.
func (w Warning) String() string { return w.text.String() }

// MarshalText implements [encoding.TextMarshaler].
func (w Warning) MarshalText() ([]byte, error) { return w.text.MarshalText() }

// UnmarshalText reads an [Advisory]. A shortfall belongs to the run that has found it, and must not be stored or sent.
func (w *Warning) UnmarshalText(text []byte) error {
	w.shortfall, w.note = false, false
	return w.text.UnmarshalText(text)
}

// In reports whether a list has a warning with the same message.
func (w Warning) In(list []Warning) bool { return slices.Contains(Strings(list), w.String()) }

// Strings returns the message of each warning.
func Strings(list []Warning) (messages []string) {
	for _, w := range list {
		messages = append(messages, w.String())
	}
	return messages
}
