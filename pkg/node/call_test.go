package node

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

type (
	question struct{ Secret string }
	reply    struct{ Text string }
)

var (
	errKnown, errUnknown = errors.New("known"), errors.New("unknown")

	testCall = Call[question, reply]{Args: []string{"serve", "a test"}, Sentinels: Sentinels{{Code: "known", Err: errKnown}}}
)

// serving returns a node that answers with do. Its side of the call shares no context with the caller.
func serving(do func(context.Context, question) (reply, error)) Callee {
	return Callee{Program: "/program", Shell: func(_ context.Context, _ string, in io.Reader, out io.Writer) error {
		return testCall.Serve(context.Background(), in, out, do)
	}}
}

func echo(_ context.Context, q question) (reply, error) { return reply{q.Secret}, nil }

func TestACallPassesALoginScript(t *testing.T) {
	t.Parallel()
	var script string
	node := serving(func(ctx context.Context, q question) (reply, error) {
		return reply{fmt.Sprint(q.Secret, deadline.Timeout(ctx))}, nil
	})
	noisy := Callee{Program: node.Program, Shell: func(ctx context.Context, text string, in io.Reader, out io.Writer) error {
		script = text
		_, _ = io.WriteString(out, "{\"Body\":{\"Text\":\"welcome\"}}\nan open line")
		err := node.Shell(ctx, text, iotest.OneByteReader(in), out)
		_, _ = io.WriteString(out, "logout\n")
		return err
	}}
	got, err := testCall.Ask(deadline.With(t.Context(), time.Minute), noisy, time.Minute, question{"two\nlines "})
	if err != nil || got.Text != "two\nlines 1m0s" || script != "exec /program serve 'a test'" {
		t.Errorf("got %q and %v from the script %q", got, err, script)
	}
}

func TestErrorsKeepTheirIdentity(t *testing.T) {
	t.Parallel()
	arrives := func(sent error) error {
		_, got := testCall.Ask(t.Context(), serving(func(context.Context, question) (reply, error) { return reply{}, sent }), time.Minute, question{})
		if !Answered(got) || got.Error() != sent.Error() {
			t.Fatalf("%v arrives as %v", sent, got)
		}
		return got
	}
	if got := arrives(fmt.Errorf("both: %w, %w", errKnown, errUnknown)); !errors.Is(got, errKnown) || errors.Is(got, errUnknown) {
		t.Errorf("got %#v", got)
	}
	if got := arrives(errors.New(errKnown.Error())); errors.Is(got, errKnown) {
		t.Error("its words have made an error a sentinel")
	}
	got := arrives(&ByHandError{System: distro.System{ID: distro.K3s}, Err: &ManagedError{discover.Owner{Kind: "kOps"}}})
	if byHand, ok := errors.AsType[*ByHandError](got); !ok || byHand.System.ID != distro.K3s {
		t.Errorf("by hand: %+v", byHand)
	}
	if managed, ok := errors.AsType[*ManagedError](got); !ok || managed.Owner.Kind != "kOps" {
		t.Errorf("managed: %+v", managed)
	}
	if absent, ok := errors.AsType[*discover.NotFoundError](arrives(&discover.NotFoundError{Restore: "copy it"})); !ok || absent.Restore != "copy it" {
		t.Errorf("not found: %+v", absent)
	}
	if absent, ok := errors.AsType[*discover.NotFoundError](arrives(&discover.NotFoundError{})); !ok || absent.Instead.IsZero() {
		t.Errorf("its hint would be empty: %+v", absent)
	}
}

// The caller must not take any of these for an answer: the node may or may not have acted.
func TestALostAnswerIsNone(t *testing.T) {
	t.Parallel()
	broken := errors.New("connection reset")
	var whole bytes.Buffer
	if err := serving(echo).Shell(t.Context(), "", strings.NewReader(testCall.mark()+"{}"), &whole); err != nil {
		t.Fatal(err)
	}
	for length := range whole.Len() - 1 { // the line break is not needed
		for _, end := range []error{broken, nil} {
			_, err := testCall.Ask(t.Context(), Callee{Shell: func(_ context.Context, _ string, _ io.Reader, out io.Writer) error {
				_, _ = out.Write(whole.Bytes()[:length])
				return end
			}}, time.Minute, question{})
			if err == nil || Answered(err) || errors.Is(err, broken) != (end != nil) {
				t.Errorf("after %q and %v: %v", whole.Bytes()[:length], end, err)
			}
		}
	}
}

func TestACutRequestIsNotDone(t *testing.T) {
	t.Parallel()
	whole := testCall.mark() + `{"Body":{"Secret":"a"}}`
	for length := range len(whole) {
		var out bytes.Buffer
		if err := serving(echo).Shell(t.Context(), "", strings.NewReader(whole[:length]), &out); err == nil || out.Len() > 0 {
			t.Errorf("%q has the answer %q", whole[:length], out.String())
		}
	}
}

func TestAnotherBuildIsRefused(t *testing.T) {
	t.Parallel()
	type longer struct{ Text, More string }
	acted := false
	for name, shell := range map[string]Shell{
		"with another field": func(ctx context.Context, _ string, in io.Reader, out io.Writer) error {
			return Call[question, longer]{}.Serve(ctx, in, out, func(context.Context, question) (longer, error) {
				acted = true
				return longer{}, nil
			})
		},
		"without the envelope": func(_ context.Context, _ string, in io.Reader, _ io.Writer) error {
			return fmt.Errorf("read the request: %w", json.NewDecoder(in).Decode(new(question)))
		},
	} {
		_, err := testCall.Ask(t.Context(), Callee{Shell: shell}, time.Minute, question{})
		if !errors.Is(err, ErrBuild) || !Answered(err) || acted {
			t.Errorf("%s: %v; it has acted: %t", name, err, acted)
		}
	}
}

func TestOnlyWhatIsSentMakesTheMark(t *testing.T) {
	t.Parallel()
	type tree struct{ Children []*tree }
	type local struct {
		Text  string
		Local int `json:"-"`
	}
	type number struct{ Text int }
	own := testCall.mark()
	if got := (Call[question, local]{}).mark(); got != own {
		t.Errorf("a field that is not sent changes %q to %q", own, got)
	}
	for _, other := range []string{Call[question, number]{}.mark(), Call[reply, question]{}.mark(), Call[question, tree]{}.mark()} {
		if other == own {
			t.Errorf("another call has the mark %q too", own)
		}
	}
}

func TestLimitsOfTime(t *testing.T) {
	hangs := func(before Shell) Callee {
		return Callee{Shell: func(ctx context.Context, script string, in io.Reader, out io.Writer) error {
			_ = before(ctx, script, in, out)
			<-ctx.Done()
			return ctx.Err()
		}}
	}
	synctest.Test(t, func(t *testing.T) {
		silent := hangs(func(context.Context, string, io.Reader, io.Writer) error { return nil })
		if _, err := testCall.Ask(t.Context(), silent, time.Minute, question{}); !errors.Is(err, context.DeadlineExceeded) || err.Error() != "no answer in 1m0s" {
			t.Errorf("a silent node: %v", err)
		}
		began := time.Now()
		got, err := testCall.Send(t.Context(), hangs(serving(echo).Shell), question{"a"}, strings.NewReader(""))
		if err != nil || got.Text != "a" || time.Since(began) != endLimit {
			t.Errorf("a script whose end is lost: %q and %v, after %s", got, err, time.Since(began))
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := testCall.Ask(ctx, silent, time.Minute, question{}); !errors.Is(err, context.Canceled) {
			t.Errorf("an interrupted caller: %v", err)
		}
	})
}

func TestDataFollowsTheRequest(t *testing.T) {
	t.Parallel()
	sent := "\n {" + strings.Repeat("0123456789", 10_000)
	got, err := testCall.Send(t.Context(), Callee{Shell: func(ctx context.Context, _ string, in io.Reader, out io.Writer) error {
		all, _ := io.ReadAll(in) // as a pipe does, which joins the parts
		return testCall.Stream(ctx, bytes.NewReader(all), out, func(_ context.Context, _ question, data io.Reader, send func(reply) error) error {
			text, err := io.ReadAll(data)
			return cmp.Or(err, send(reply{string(text)}))
		})
	}}, question{}, strings.NewReader(sent))
	if err != nil || got.Text != sent {
		t.Errorf("%d of %d bytes have arrived: %v", len(got.Text), len(sent), err)
	}
}

func TestFollow(t *testing.T) {
	t.Parallel()
	node := Callee{Shell: func(ctx context.Context, _ string, in io.Reader, out io.Writer) error {
		return testCall.Stream(ctx, in, out, func(_ context.Context, _ question, _ io.Reader, send func(reply) error) error {
			return cmp.Or(send(reply{"a"}), send(reply{"b"}), errKnown)
		})
	}}
	for last, want := range map[string]error{"b": nil, "c": errKnown} {
		all := ""
		err := testCall.Follow(t.Context(), node, question{}, func(r reply) bool {
			all += r.Text
			return r.Text == last
		})
		if all != "ab" || !errors.Is(err, want) {
			t.Errorf("up to %s: got %q and %v", last, all, err)
		}
	}
}

func TestAnEndlessAnswerIsRefused(t *testing.T) {
	t.Parallel()
	needs.Time(t, "its input is large")
	_, err := testCall.Ask(t.Context(), Callee{Shell: func(_ context.Context, _ string, _ io.Reader, out io.Writer) (err error) {
		for part := make([]byte, 8<<20); err == nil; {
			_, err = out.Write(part)
		}
		return err
	}}, time.Minute, question{})
	if err == nil || !strings.Contains(err.Error(), "more than 64 MiB") {
		t.Errorf("got %v", err)
	}
}
