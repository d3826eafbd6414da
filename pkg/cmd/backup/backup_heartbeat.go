package backup

import (
	"context"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/heartbeat"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Heartbeat is what --heartbeat-url or its variable asks for.
type Heartbeat struct {
	flag string

	Address heartbeat.Address // zero without a URL
	Off     bool
	// File has the URL instead, in an agent's pod.
	File string
	// From is the name of the flag or the variable; empty if neither is set.
	From string
}

// Complete parses the flag, or else the variable.
func (h *Heartbeat) Complete(getenv func(string) string) (err error) {
	text, from := h.flag, "--"+cli.HeartbeatFlag
	if text == "" {
		text, from = getenv(cli.HeartbeatEnv), cli.HeartbeatEnv
	}
	if text == "" {
		return nil
	}
	h.From, h.Off = from, text == cli.HeartbeatOff
	if h.Off {
		return nil
	}
	h.Address, err = heartbeat.Parse(text)
	if err != nil {
		return cli.Usagef("%s is neither a URL nor %s: %w", from, cli.HeartbeatOff, err).Hint("correct it, and run this again: %s", rerun.Same())
	}
	return nil
}

// refuseForPipe returns the error for -f -. The program behind the pipe may still fail after it has read everything.
func (h *Heartbeat) refuseForPipe() error {
	off := cli.HeartbeatOff
	return cli.Usagef("-f - can't be combined with %s, because this command can't see whether the snapshot gets stored", h.From).Hint(
		"call the URL in your script after the whole pipeline has succeeded, and run: %s", rerun.Set("--"+cli.HeartbeatFlag, rerun.From(&off)))
}

// NewCaller returns the heartbeat of a continuous backup, or nil if it has none.
func (o *Options) NewCaller(log *FollowLog) (*heartbeat.Caller, error) {
	address := func() (heartbeat.Address, error) { return o.Heartbeat.Address, nil }
	if file := o.Heartbeat.File; file != "" {
		address = func() (heartbeat.Address, error) { return heartbeat.ReadFile(file) }
	} else if o.Heartbeat.Address.IsZero() {
		return nil, nil
	}
	ca, err := source.ReadCA(o.CAFile)
	if err != nil {
		return nil, err
	}
	return &heartbeat.Caller{Address: address, CA: ca, Log: func(text string, problem bool) {
		event := "heartbeat"
		if problem {
			event = "warning"
		}
		log.Line(o.Now(), event, text, nil)
	}}, nil
}

// callAfter calls the heartbeat after a single backup whose result is shown, if that ends with exit code 0 and is not doubtful.
// It returns failure, which is the backup's. A service that fails doesn't fail the backup: its own alarm follows.
func (o *Options) callAfter(ctx context.Context, doubtful bool, failure error) error {
	sound := failure == nil && !doubtful && len(o.Shortfalls()) == 0
	if !sound || o.Heartbeat.Address.IsZero() {
		return failure
	}
	var ca []byte
	if o.toArchive() {
		ca, _ = source.ReadCA(o.CAFile) // the backup has just read it
	}
	o.Stepf("calling the heartbeat")
	err := heartbeat.Call(ctx, o.Heartbeat.Address, ca, deadline.Scale(ctx, 5*time.Second))
	o.EndStep()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		o.Warn(warning.Advisory(warning.State, "the backup is saved, but its heartbeat has failed: %s", err.Error()))
	}
	return nil
}
