package inspect

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// observeAndRecord also writes the file of --record. It creates that first, so that a wrong path costs no measurement.
func (o *healthOptions) observeAndRecord(ctx context.Context) (health.Recording, error) {
	if o.record == "" {
		return o.observe(ctx)
	}
	failed := func(err error) error {
		return command.WithHint(fmt.Errorf("write the recording: %w", err), "choose another file: %s", rerun.Set("--record", rerun.File))
	}
	file, err := durable.Create(o.record, false)
	if err != nil {
		return health.Recording{}, failed(err)
	}
	defer file.Discard()
	r, err := o.observe(ctx)
	if err != nil {
		return r, err
	}
	text, err := health.MarshalRecording(r, append(health.SecretsIn(os.Environ()), o.Secrets()...)...)
	if err != nil {
		return r, fmt.Errorf("write the recording: %w", err)
	}
	_, err = file.Write(text)
	if err == nil {
		err = file.Commit()
	}
	if err != nil {
		return r, failed(err)
	}
	o.Noticef("recorded in %s; read it before you publish it: it has names, addresses, flags and log lines",
		command.Quote(o.record))
	return r, nil
}

// replayFile judges the file of --replay.
func (o *healthOptions) replayFile() (err error) {
	defer func() { // the rules rely on what every collector ensures, such as that a healthy member has a status
		if cause := recover(); cause != nil {
			err = o.unreadable(fmt.Errorf("%w: its facts don't fit together (%v)", health.ErrDamagedRecording, cause))
		}
	}()
	file, err := os.Open(o.replay)
	if err != nil {
		return o.unreadable(errors.Unwrap(err))
	}
	defer file.Close()    //nolint:errcheck // it was only read
	var text bytes.Buffer // it may be a pipe
	r, skipped, err := health.ReadRecording(io.TeeReader(file, &text))
	if errors.Is(err, health.ErrNotRecording) && o.upgradeTo == nil { // logs can't answer that
		return o.replayLogs(&text)
	}
	if err != nil {
		return o.unreadable(err)
	}
	if len(o.moreLogs) > 0 {
		return cli.AgainWithout(cli.Usagef("--replay checks every etcd in its file: leave out %s", o.moreLogs[0]), o.moreLogs[0])
	}
	o.adopt(r.Options)
	if err := o.parseOptions(); err != nil {
		return o.unreadable(fmt.Errorf("%w, or is from a newer program: %s", health.ErrDamagedRecording, err.Error()))
	}
	o.Warn(warning.Note(warning.Chosen, "recorded at %s%s; its fixes are for that cluster and time", render.Time(r.At), placeOf(r)))
	if skipped != "" {
		o.Warn(warning.Advisory(warning.Detour, "version %.40q has recorded facts that this program doesn't judge, such as %q", r.Program, skipped))
	}
	return o.report(r)
}

// placeOf says which node the findings of a recording call "this node". With --ssh, each finding names its own.
func placeOf(r health.Recording) string {
	for _, c := range r.Clusters {
		if seen := c.Facts.Observation; seen != nil && seen.Node != nil && len(seen.Visits) == 0 {
			return fmt.Sprintf(`, on %.80q ("this node")`, cmp.Or(seen.Node.MemberName, seen.Own))
		}
	}
	return ""
}

// adopt takes the flags of a recorded run, unless the user has given others.
func (o *healthOptions) adopt(recorded health.RecordedOptions) {
	if o.Given("before-upgrade") { // what the recorded run has left out must not turn a no into a yes
		recorded.Check, recorded.Skip = nil, nil
	} else if !o.Given("check") && !o.Given("fail-on") {
		o.beforeUpgrade = recorded.BeforeUpgrade
	}
	if !o.Given("check") && !o.Given("skip") {
		o.checks, o.skip = recorded.Check, recorded.Skip
	}
	if !o.Given("fail-on") {
		o.failOn = cmp.Or(recorded.FailOn, o.failOn)
	}
	o.set = slices.Concat(recorded.Set, o.set)
}

func (o *healthOptions) unreadable(err error) error {
	err = fmt.Errorf("replay %s: %w", command.Quote(o.replay), err)
	if errors.Is(err, health.ErrNewerRecording) {
		return command.WithHint(err, "install the newest kubectl etcd, then run this again: %s", rerun.Same())
	}
	return command.WithHint(err, "check that you named the right file; this writes a new one: %s", command.New(command.Nothing, "health", "--record", "FILE"))
}
