// Package process runs a server for a test, as a child process that stops when the test ends.
package process

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// Serve starts a server on a free address (127.0.0.1:PORT), and waits until ready returns no error.
// command returns the server's command line for the address.
func Serve(t testing.TB, command func(address string) *exec.Cmd, ready func(ctx context.Context, address string) error) (address string) {
	t.Helper()
	var failed error
	for range 3 { // another process may take the port before the server does
		address := FreeAddress(t)
		p := Start(t, command(address))
		err := p.Until(t.Context(), func(ctx context.Context) error { return ready(ctx, address) })
		if err == nil {
			return address
		}
		failed = errors.Join(failed, err)
	}
	t.Fatal(failed)
	return ""
}

// FreeAddress returns 127.0.0.1:PORT with a port that is free at the moment.
func FreeAddress(t testing.TB) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if err := listener.Close(); err != nil {
		t.Fatal(err)
	}
	return listener.Addr().String()
}

// Process is a server that was started.
type Process struct {
	name  string
	cmd   *exec.Cmd
	ended chan struct{} // closed when the process has ended
}

// Start starts cmd and captures its output, which is shown if the test fails.
func Start(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr = &log, &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p := &Process{name: filepath.Base(cmd.Path), cmd: cmd, ended: make(chan struct{})}
	go func() {
		defer close(p.ended)
		_ = cmd.Wait() // the process is killed, so its exit code means nothing
	}()
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("%v\n%s", cmd.Args, log.String())
		}
	})
	return p
}

// Kill ends the process, and waits for that.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill() // an error means that it has already ended
	<-p.ended
}

// Until waits until ready returns no error, for at most half a minute.
func (p *Process) Until(ctx context.Context, ready func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for {
		err := ready(ctx)
		select {
		case <-p.ended: // another process must have answered
			return fmt.Errorf("wait for %s: it ended", p.name)
		default:
		}
		if err == nil {
			return nil
		}
		select {
		case <-p.ended:
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w", p.name, err)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// Answers returns an error unless a GET of location is answered with 200.
func Answers(ctx context.Context, location string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, location, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("get %s: %s", location, response.Status)
	}
	return errors.Join(err, response.Body.Close())
}
