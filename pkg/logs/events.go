package logs

import (
	"regexp"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// Event is a change in the life of a program or of etcd's cluster.
type Event struct {
	At   time.Time
	Kind EventKind
	Text string // the last words, or the ID of the member that came or went
}

// EventKind says what has happened.
type EventKind string

// The kinds.
const (
	Started EventKind = "started"
	Stopped EventKind = "stopped" // by a signal
	Failed  EventKind = "failed"
	Elected EventKind = "elected" // this member
	Added   EventKind = "added"
	Removed EventKind = "removed"
)

const mostEvents = 100

// run is what the earlier lines of a log say about the next.
type run struct {
	announced bool      // "Running: " was seen, and "starting an etcd server" not yet
	starting  bool      // it replays its history, with changes of members that are long past
	failed    time.Time // when it last logged a fatal error
	hasFailed bool
}

var becameLeader = regexp.MustCompile(`\bbecame leader at term \d+$`)

// follow adds the event in a line. It reports whether the line only repeats a fatal error, as Go does with a panic.
func (d *Digest) follow(r *run, line Line, since time.Time) (repeated bool) {
	event := Event{At: line.At}
	switch {
	case line.Level == Fatal && r.hasFailed && line.At.Sub(r.failed) <= time.Second:
		return true
	case line.Level == Fatal:
		event.Kind, event.Text = Failed, strings.TrimSuffix(input.HideSecrets(head(line.Text))+": "+tail(line.Error), ": ")
		r.failed, r.hasFailed = line.At, true
	case line.Text == "Running: ":
		event.Kind, *r = Started, run{announced: true, starting: true}
	case line.Text == "starting an etcd server" && !r.announced: // within k3s
		event.Kind, *r = Started, run{starting: true}
	case line.Text == "starting an etcd server":
		r.announced = false
	case strings.HasSuffix(line.Text, "ready to serve client requests"):
		d.Ready, r.starting = line.At, false
	case line.Text == "received signal; shutting down":
		event.Kind = Stopped
	case becameLeader.MatchString(line.Text):
		event.Kind = Elected
	case line.Text == "added member" && !r.starting:
		event.Kind, event.Text = Added, line.Peer
	case line.Text == "removed member" && !r.starting:
		event.Kind, event.Text = Removed, line.Peer
	}
	if event.Kind != "" && !line.At.Before(since) {
		d.Events = append(d.Events[max(0, len(d.Events)-mostEvents+1):], event)
	}
	return false
}
