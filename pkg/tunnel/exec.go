package tunnel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/remotecommand"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/client-go/util/exec"
	"k8s.io/klog/v2"
)

// Exec runs argv in a container of pod, without a shell, and writes its standard output to stdout. It
// never writes to stdout after it has returned. If container is empty, the pod's default container is
// used. If the exit code is not 0, Exec returns an *ExitError with the command's standard error. All
// other errors are *Error.
//
// Exec never starts a command twice: it tries another API server only if the previous one has not
// accepted the command.
func (d *Dialer) Exec(ctx context.Context, pod Pod, container string, argv []string, stdout io.Writer) error {
	return d.Pipe(ctx, pod, container, argv, nil, stdout)
}

// Pipe is like Exec, but the command reads its standard input from stdin.
func (d *Dialer) Pipe(ctx context.Context, pod Pod, container string, argv []string, stdin io.Reader, stdout io.Writer) error {
	c := &execution{target: target{pod: pod}, container: container, argv: argv, stdin: stdin}
	if len(argv) == 0 {
		return c.target.error(errors.New("no command"))
	}
	var outcome error
	err := d.eachServer(ctx, func(setup context.Context, s server) error {
		started, err := c.run(ctx, setup, s, stdout)
		if started {
			outcome = err
			return nil
		}
		return err
	})
	if err != nil {
		return c.target.setupError(err)
	}
	return outcome
}

// An execution is one command to run in a pod.
type execution struct {
	target    target
	container string
	argv      []string
	stdin     io.Reader // may be nil
}

// run runs the command through s until it ends or ctx ends. If setup ends before the API server has
// accepted the command, run gives up. started reports whether the API server has accepted it.
func (c *execution) run(ctx, setup context.Context, s server, stdout io.Writer) (started bool, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := context.AfterFunc(setup, func() { cancel(setup.Err()) })
	defer stop()

	out, stderr := &output{to: stdout, failed: cancel}, &tail{}
	defer out.close()
	a := &attempt{stop: stop}
	executor, err := a.executor(s, c)
	if err != nil {
		return false, err
	}
	ended, err := stream(ctx, executor, remotecommand.StreamOptions{Stdin: c.stdin, Stdout: out, Stderr: stderr})
	started = a.decide(false)
	switch {
	case started && ended:
		return true, c.outcome(ctx, a, err, stderr)
	case started:
		return true, c.target.error(err)
	case ended:
		return false, cmp.Or(a.spdy.refused, err)
	default:
		return false, s.gaveUp(err)
	}
}

// stream runs executor. If ctx ends first, it returns false and ctx's error without waiting for the
// executor, because client-go may block: for example, credential plugins ignore the context.
func stream(ctx context.Context, executor remotecommand.Executor, options remotecommand.StreamOptions) (ended bool, err error) {
	errs := make(chan error, 1)
	go func() {
		// Client-go logs errors that it can't return. This logger discards them.
		errs <- executor.StreamWithContext(klog.NewContext(ctx, klog.Logger{}), options)
	}()
	select {
	case err := <-errs:
		return true, err
	case <-ctx.Done():
		return false, context.Cause(ctx)
	}
}

// outcome returns the error of a command that was started, or nil.
func (c *execution) outcome(ctx context.Context, a *attempt, err error, stderr *tail) error {
	var exit exec.CodeExitError
	switch {
	case context.Cause(ctx) != nil:
		return c.target.error(context.Cause(ctx)) // the caller canceled, or a write to stdout failed
	case errors.As(err, &exit):
		return &exitError{Pod: c.target.pod, Argv: c.argv, Code: exit.Code, Stderr: stderr.String()}
	case a.statusMissing():
		return c.target.dropped(cmp.Or(err, errNoStatus))
	case err == nil:
		return nil
	case brokeWebSocket(err):
		return c.target.dropped(err)
	default:
		return c.target.refused(err.Error(), false)
	}
}

// brokeWebSocket reports whether remotecommand itself failed, and not the node. Neither kind of error has
// a type, so it compares the texts (remotecommand's errorstream.go and websocket.go).
func brokeWebSocket(err error) bool {
	return strings.HasPrefix(err.Error(), "error reading from error stream") || strings.Contains(err.Error(), "next reader: ")
}

// url returns the URL of the pod's exec subresource, with the command in the query.
func (c *execution) url(base *url.URL) *url.URL {
	u := base.JoinPath("api", "v1", "namespaces", c.target.pod.Namespace, "pods", c.target.pod.Name, "exec")
	query := url.Values{"command": c.argv, "stdout": {"true"}, "stderr": {"true"}}
	if c.stdin != nil {
		query.Set("stdin", "true")
	}
	if c.container != "" {
		query.Set("container", c.container)
	}
	u.RawQuery = query.Encode()
	return u
}

// attempt is an attempt to start a command through one API server.
type attempt struct {
	stop     func() bool   // ends the time limit for the start
	spdy     *spdyUpgrader // used if the API server doesn't support WebSocket
	deciding sync.Once
	started  bool // set once, by decide
}

// accepted is called when the API server accepts the command. If run has already given up,
// StreamWithContext closes the connection, because its context has ended.
func (a *attempt) accepted() {
	if a.decide(true) {
		a.stop()
	}
}

// decide sets whether the command counts as started. Only the first call has an effect. It returns the
// decision.
func (a *attempt) decide(started bool) bool {
	a.deciding.Do(func() { a.started = started })
	return a.started
}

// executor returns an executor that works like kubectl's: it uses WebSocket, and SPDY if the API server
// doesn't support that.
func (a *attempt) executor(s server, c *execution) (remotecommand.Executor, error) {
	config := rest.CopyConfig(s.config)
	config.Wrap(func(rt http.RoundTripper) http.RoundTripper { return acceptance{rt, a.accepted} })
	u := c.url(s.url)
	webSocket, err := remotecommand.NewWebSocketExecutor(config, http.MethodGet, u.String())
	if err != nil {
		return nil, err
	}
	upgrader, err := newSPDYUpgrader(config)
	if err != nil {
		return nil, fmt.Errorf("prepare SPDY: %w", err)
	}
	transport, err := rest.HTTPWrappersForConfig(config, upgrader)
	if err != nil {
		return nil, fmt.Errorf("prepare SPDY: %w", err)
	}
	fallback, err := remotecommand.NewSPDYExecutorForTransports(transport, spdy.NewUpgraderForStreaming(upgrader), http.MethodPost, u)
	if err != nil {
		return nil, err
	}
	a.spdy = upgrader
	return remotecommand.NewFallbackExecutor(webSocket, fallback, wantsSPDY)
}

// statusMissing reports whether the connection broke before the command's status arrived. Over SPDY,
// remotecommand returns no error in that case.
func (a *attempt) statusMissing() bool { return a.spdy.upgraded && !a.spdy.status.Load() }

// acceptance is a RoundTripper that calls accepted when the API server accepts the upgrade.
type acceptance struct {
	http.RoundTripper
	accepted func()
}

func (a acceptance) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := a.RoundTripper.RoundTrip(request)
	if err == nil && response.StatusCode == http.StatusSwitchingProtocols {
		a.accepted()
	}
	return response, err
}
