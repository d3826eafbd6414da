package recover

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// endsWith returns the error of a recovery whose one node sends this result.
func endsWith(t *testing.T, result string) error {
	t.Helper()
	n := &Remote{shell: func(_ context.Context, _ string, _ io.Reader, out io.Writer) error {
		_, err := io.WriteString(out, `{"Result":`+result+"}\n")
		return err
	}}
	_, err := FollowNodes(t.Context(), []*Remote{n}, time.Minute, func(string) {})
	return err
}

func codesOf(err error) string { return fmt.Sprint(remoteFailed(err).Codes) }

// The caller gets the node's sentinels, whatever the message says.
func TestSentinelsArrive(t *testing.T) {
	sent := []error{errors.New("nothing was changed: start its kubelet"), errors.Join(ErrRefused, ErrKubelet)}
	for _, s := range sentinels {
		sent = append(sent, fmt.Errorf("in other words: %w", s.err))
	}
	for _, err := range sent {
		text, _ := json.Marshal(result{failure: remoteFailed(err)})
		if got := endsWith(t, string(text)); got == nil || got.Error() != err.Error() || codesOf(got) != codesOf(err) {
			t.Errorf("%s arrives as %v", text, got)
		}
	}
}

// A bare machine has answered, so the login is not the problem.
func TestBareMachineArrives(t *testing.T) {
	text, _ := json.Marshal(result{failure: remoteFailed(&discover.NotFoundError{Reason: "there is no static pod"})})
	if got := endsWith(t, string(text)); !errors.As(got, new(*discover.NotFoundError)) {
		t.Errorf("%s arrives as %v", text, got)
	}
}

func TestResultsOfOtherVersions(t *testing.T) {
	for result, want := range map[string]string{
		`{"Error":"nothing was changed: node1: not enough disk space","Proof":null}`: "[]",
		`{"Error":"x","Codes":["refused","locked"]}`:                                 "[refused locked]",
		`{"Error":"x","Codes":["of-a-newer-program","refused"]}`:                     "[refused]",
	} {
		if got := codesOf(endsWith(t, result)); got != want {
			t.Errorf("%s: %s, want %s", result, got, want)
		}
	}
}

// A short request fails with the shell's error, and the node's sentinels.
func TestFailedRequest(t *testing.T) {
	for _, test := range []struct{ stdout, stderr, want string }{
		{"Welcome\n" + `{"Error":"x","Codes":["other"]}` + "\n", "exit code 1", "[other]"},
		{`{"Error":"x","Codes":[]}`, "nothing was changed", "[]"},
		{"", "nothing was changed: a second manifest", "[]"},
	} {
		broke := errors.New(test.stderr)
		n := &Remote{shell: func(_ context.Context, _ string, _ io.Reader, out io.Writer) error {
			_, _ = io.WriteString(out, test.stdout)
			return broke
		}}
		if err := n.ask(t.Context(), request{Op: opLook}, n); !errors.Is(err, broke) || codesOf(err) != test.want {
			t.Errorf("%+v: %v with %s", test, err, codesOf(err))
		}
	}
	var out strings.Builder
	if err := ServeCaller(t.Context(), "no JSON", nil, &out, nil); err == nil || !strings.HasSuffix(out.String(), `"Codes":[]}`+"\n") {
		t.Errorf("Serve returns %v, and writes %q", err, out.String())
	}
}

// A node that can't start its job again fails each request. If that counted as news of the job, the caller would wait
// forever.
func TestFailedFollowIsNoNews(t *testing.T) {
	broke := errors.New("exit code 1")
	f := follower{Remote: &Remote{shell: func(ctx context.Context, _ string, _ io.Reader, out io.Writer) error {
		_ = ServeCaller(ctx, "no JSON", nil, out, nil)
		return broke
	}}}
	if result, err := f.read(t.Context()); result != nil || !errors.Is(err, broke) || f.started || !f.heard.IsZero() {
		t.Errorf("result %v, error %v, started %t, heard at %v", result, err, f.started, f.heard)
	}
}
