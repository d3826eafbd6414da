package node

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// This part of the package is the envelope of all requests to a copy of this program on a node.
//
// The command line only names the [Call], because other users of a node can read it. The request comes on standard input,
// and data may follow it. Each answer is a line of standard output. Both are JSON behind a mark, so that what a login
// script prints does no harm. Nothing here is stored: both ends must be builds with the same requests.

const (
	// markStart begins a mark. The format follows, and a space.
	markStart = "kubectl-etcd/"
	// maxMessage is the size of the largest request or answer, in bytes. That is a recording of health.
	maxMessage = 64 << 20
	// endLimit is how long a script may go on after its last answer. The end of an exec may be lost on its way.
	endLimit = 20 * time.Second
	// beforeMarks is what the builds without this envelope say about a mark. They do nothing else.
	beforeMarks = "read the request: invalid character"
)

var errNoAnswer = errors.New("read the node's answer: there is none")

// Callee is a copy of this program on a node.
type Callee struct {
	Shell   Shell
	Program string // its path there
}

// Call is a kind of request of the type Q, with answers of the type A. Both must be able to pass through JSON.
type Call[Q, A any] struct {
	Args      []string  // with which the program calls Serve or Stream
	Sentinels Sentinels // the errors that the caller recognizes
}

type request[Q any] struct {
	Timeout time.Duration // the caller's --timeout
	Body    Q
}

type answer[A any] struct {
	Failure *Failure `json:",omitempty"`
	Body    A
}

// Ask sends a request, and waits at most limit for the answer. The error is a [remoteError] if the node has answered
// with one, or has another build. After any other error it is not known whether the node has acted.
func (c Call[Q, A]) Ask(ctx context.Context, to Callee, limit time.Duration, q Q) (A, error) {
	late := lateError{limit}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, late)
	defer cancel()
	a, err := c.Send(ctx, to, q, strings.NewReader(""))
	if err != nil && !Answered(err) && errors.Is(context.Cause(ctx), late) {
		return a, late
	}
	return a, err
}

type lateError struct{ limit time.Duration }

func (e lateError) Error() string { return fmt.Sprintf("no answer in %s", e.limit) }
func (e lateError) Unwrap() error { return context.DeadlineExceeded }

// Send is [Call.Ask] without a limit, for a request that data follows.
func (c Call[Q, A]) Send(ctx context.Context, to Callee, q Q, data io.Reader) (a A, err error) {
	err = c.exchange(ctx, to, q, data, func(only A) bool {
		a = only
		return true
	})
	return a, err
}

// Follow is [Call.Ask] without a limit, for a request with many answers. It passes them to got, until that has the last one.
func (c Call[Q, A]) Follow(ctx context.Context, to Callee, q Q, got func(A) (last bool)) error {
	return c.exchange(ctx, to, q, strings.NewReader(""), got)
}

func (c Call[Q, A]) exchange(ctx context.Context, to Callee, q Q, data io.Reader, got func(A) (last bool)) error {
	text, err := json.Marshal(request[Q]{deadline.Timeout(ctx), q})
	if err != nil {
		return fmt.Errorf("encode the request: %w", err)
	}
	script := "exec " + command.Join(append([]string{to.Program}, c.Args...))
	in := io.MultiReader(strings.NewReader(c.mark()), bytes.NewReader(text), data)
	ctx, cancel := context.WithCancel(ctx)
	output, out := io.Pipe()
	var running sync.WaitGroup
	running.Go(func() { out.CloseWithError(to.Shell(ctx, script, in, out)) })
	defer func() {
		cancel()
		_ = output.Close() // it never fails
		running.Wait()
	}()
	err = c.readAnswers(output, got)
	if err == nil || Answered(err) {
		defer time.AfterFunc(endLimit, cancel).Stop()
		_, _ = io.Copy(io.Discard, output) // the answer counts, however the script ends
	}
	return err
}

// readAnswers reads up to the last answer. If the output ends before that, it returns why.
func (c Call[Q, A]) readAnswers(output io.Reader, got func(A) (last bool)) error {
	lines, own, missing := bufio.NewScanner(output), c.mark(), errNoAnswer
	lines.Buffer(nil, maxMessage)
	for lines.Scan() {
		mark, text, isWhole := bytes.Cut(lines.Bytes(), []byte(" "))
		if !isWhole || !bytes.HasPrefix(mark, []byte(markStart)) {
			continue
		}
		if string(mark)+" " != own {
			return otherBuild()
		}
		var a answer[A]
		switch err := json.Unmarshal(text, &a); {
		case err != nil: // the shell's error is better, if the connection has broken
			missing = fmt.Errorf("read the node's answer: %w", err)
		case a.Failure != nil:
			return c.Sentinels.Unpack(*a.Failure)
		case got(a.Body):
			return nil
		}
	}
	switch err := lines.Err(); {
	case err == nil:
		return missing
	case errors.Is(err, bufio.ErrTooLong):
		return fmt.Errorf("read the node's answer: it has more than %d MiB", maxMessage>>20)
	case strings.Contains(err.Error(), beforeMarks):
		return otherBuild()
	default:
		return err
	}
}

func otherBuild() error {
	return &remoteError{fmt.Sprintf("%v: the one that it was given is of another version", ErrBuild), []error{ErrBuild}}
}

// Serve answers one request, on a node. An error of do is the answer. Serve fails only if the caller can't be understood
// or reached.
func (c Call[Q, A]) Serve(ctx context.Context, in io.Reader, out io.Writer, do func(context.Context, Q) (A, error)) error {
	return c.Stream(ctx, in, out, func(ctx context.Context, q Q, _ io.Reader, send func(A) error) error {
		a, err := do(ctx, q)
		if err != nil {
			return err
		}
		return send(a)
	})
}

// Stream is [Call.Serve] for [Call.Send] and [Call.Follow]. do may read the data, and sends its answers itself.
func (c Call[Q, A]) Stream(
	ctx context.Context, in io.Reader, out io.Writer, do func(ctx context.Context, q Q, data io.Reader, send func(A) error) error,
) error {
	own, input := c.mark(), bufio.NewReader(in)
	write := func(a answer[A]) error {
		text, err := json.Marshal(a)
		if err == nil {
			_, err = fmt.Fprintf(out, "\n%s%s\n", own, text) // a login script may have left its line open
		}
		return err
	}
	mark, err := input.ReadSlice(' ')
	if err != nil {
		return fmt.Errorf("receive the request: %w", err)
	}
	if string(mark) != own { // the caller sees that from this build's mark
		return write(answer[A]{})
	}
	var r request[Q]
	decoder := json.NewDecoder(io.LimitReader(input, maxMessage))
	if err := decoder.Decode(&r); err != nil {
		return fmt.Errorf("receive the request: %w", err)
	}
	send := func(a A) error { return write(answer[A]{Body: a}) }
	if err := do(deadline.With(ctx, r.Timeout), r.Body, io.MultiReader(decoder.Buffered(), input), send); err != nil {
		return write(answer[A]{Failure: new(c.Sentinels.Pack(err))})
	}
	return nil
}

// mark names the format of the call by a hash of its fields. A version would not do: a build from source has none, and a
// field that only one end knows would silently be zero.
func (c Call[Q, A]) mark() string {
	sum, seen := sha256.New(), map[reflect.Type]bool{}
	var describe func(reflect.Type)
	describe = func(t reflect.Type) {
		sum.Write([]byte(t.Kind().String() + ";"))
		switch t.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
			describe(t.Elem())
		case reflect.Struct:
			if seen[t] {
				return
			}
			seen[t] = true
			for field := range t.Fields() {
				if tag := field.Tag.Get("json"); tag != "-" && (field.IsExported() || field.Anonymous) {
					sum.Write([]byte(field.Name + " " + tag + " "))
					describe(field.Type)
				}
			}
		}
	}
	describe(reflect.TypeFor[request[Q]]())
	describe(reflect.TypeFor[answer[A]]())
	return fmt.Sprintf("%s%.6x ", markStart, sum.Sum(nil))
}
