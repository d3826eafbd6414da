package past

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Exec is a running etcd that is read and written with the etcdctl in a member's pod. This needs no certificate. Keys
// and values are passed on etcdctl's standard input, because they can contain any byte.
type Exec struct {
	// Run runs etcdctl with args until it ends.
	Run func(ctx context.Context, stdin io.Reader, stdout io.Writer, args ...string) error
}

const (
	execPage  = 200       // number of keys in one request
	maxAnswer = 512 << 20 // bytes

	execSilence = 3 * time.Minute // after which etcdctl is given up
)

// kvJSON is a key as etcdctl prints it with -w json; bytes are in base64.
type kvJSON struct {
	Key            []byte `json:"key"`
	Value          []byte `json:"value"`
	CreateRevision int64  `json:"create_revision"`
	ModRevision    int64  `json:"mod_revision"`
	Lease          int64  `json:"lease"`
}

func (kv kvJSON) keyValue() KeyValue {
	return KeyValue{string(kv.Key), kv.Value, kv.CreateRevision, kv.ModRevision, kv.Lease, nil}
}

type rangeJSON struct {
	KVs  []kvJSON `json:"kvs"`
	More bool     `json:"more"`
}

// txnJSON is the answer to a transaction.
type txnJSON struct {
	Header    struct{ Revision int64 }
	Succeeded bool
	Responses []struct {
		Response struct {
			Range  *rangeJSON `json:"response_range"`
			Before *rangeJSON `json:"ResponseRange"`
		}
	}
}

// ranges returns the answer to each get.
func (t txnJSON) ranges() []rangeJSON {
	found := make([]rangeJSON, len(t.Responses))
	for i, r := range t.Responses {
		if answer := cmp.Or(r.Response.Range, r.Response.Before); answer != nil { // otherwise there is no such key
			found[i] = *answer
		}
	}
	return found
}

// txn runs operations in one transaction if all compares are true.
func (e Exec) txn(ctx context.Context, compares, operations []string) (answer txnJSON, err error) {
	input := strings.Join(compares, "\n") + "\n\n" + strings.Join(operations, "\n") + "\n\n\n"
	if len(compares) == 0 {
		input = input[1:]
	}
	out := &bounded{left: maxAnswer}
	err = deadline.UnlessSilent(ctx, execSilence, strings.NewReader(input), out, func(ctx context.Context, stdin io.Reader, stdout io.Writer) error {
		return e.Run(ctx, stdin, stdout, "txn", "-w", "json")
	})
	if errors.Is(err, deadline.ErrSilent) && len(compares) > 0 { // only writes compare
		err = fmt.Errorf("%w, so it is not known whether etcd has taken the write", err)
	}
	if err != nil {
		return answer, err
	}
	if err := json.Unmarshal(out.Bytes(), &answer); err != nil {
		return answer, fmt.Errorf("decode etcdctl's answer: %w", err)
	}
	return answer, nil
}

// bounded is a buffer with a maximum size.
type bounded struct {
	bytes.Buffer
	left int
}

func (b *bounded) Write(p []byte) (int, error) {
	if b.left -= len(p); b.left < 0 {
		return 0, errors.New("etcdctl printed too much")
	}
	return b.Buffer.Write(p)
}

// compacted reports whether etcdctl refused a request because its revision was compacted.
func compacted(err error) bool { return strings.Contains(err.Error(), "has been compacted") }

// Bounds implements [Source].
func (e Exec) Bounds(ctx context.Context) (floor, head int64, err error) {
	var oldest txnJSON
	var oldestErr error
	var both sync.WaitGroup // starting etcdctl takes longer than the request
	began := time.Now()
	both.Go(func() { oldest, oldestErr = e.txn(ctx, nil, []string{`get "x" --keys-only --rev=1`}) })
	newest, err := e.txn(ctx, nil, []string{`get "x" --keys-only --limit=1`})
	both.Wait()
	if err != nil {
		return 0, 0, fmt.Errorf("read etcd's revision: %w", err)
	}
	if oldestErr == nil && len(oldest.Responses) == 1 { // it was never compacted
		return 1, newest.Header.Revision, nil
	}
	refused := oldestErr != nil && compacted(oldestErr)
	err = watchPatiently(ctx, e, watchRequest{key: "x", from: 1, askAfter: time.Since(began)}, func(answer watchAnswer) bool {
		floor = answer.compacted
		return refused && floor == 0 // before 3.5.8 progress may come first
	})
	return max(floor, 1), newest.Header.Revision, err
}

// Range implements [Source].
func (e Exec) Range(ctx context.Context, span Span, revision int64) iter.Seq2[KeyValue, error] {
	return func(yield func(KeyValue, error) bool) {
		options, limit := fmt.Sprintf(" --rev=%d", revision), int64(execPage)
		if span.KeysOnly {
			options, limit = options+" --keys-only", pageKeysOnly
		}
		for from, sent := span.From, int64(0); ; {
			if span.Limit > 0 {
				limit = min(limit, span.Limit-sent)
			}
			get := fmt.Sprintf("get %s %s%s --limit=%d", quote(from), quote(span.End), options, limit)
			answer, err := e.txn(ctx, nil, []string{get})
			if err != nil && compacted(err) {
				err = fmt.Errorf("%w: it was compacted beyond %d", ErrForgotten, revision)
			}
			if err == nil && len(answer.Responses) != 1 {
				err = errors.New("etcdctl gave no answer")
			}
			if err != nil {
				yield(KeyValue{}, fmt.Errorf("read etcd at revision %d: %w", revision, err))
				return
			}
			found := answer.ranges()[0]
			for _, kv := range found.KVs {
				if !yield(kv.keyValue(), nil) {
					return
				}
				from = string(kv.Key) + "\x00"
			}
			sent += int64(len(found.KVs))
			if !found.More || sent == span.Limit {
				return
			}
		}
	}
}

// Newest implements [Source].
func (e Exec) Newest(ctx context.Context, keys []string) (map[string]KeyValue, error) {
	return newest(ctx, e, keys)
}

// quote returns s as one word for etcdctl, which reads it with %q.
func quote(s string) string { return strconv.QuoteToASCII(s) }

// watchJSON is what a watch prints.
type watchJSON struct {
	Header          struct{ Revision int64 }
	CompactRevision int64
	Canceled        bool
	Events          []struct {
		Type json.Number `json:"type"` // 1 for a deletion
		KV   kvJSON      `json:"kv"`
	}
}

func (w watchJSON) answer() watchAnswer {
	answer := watchAnswer{revision: w.Header.Revision, compacted: w.CompactRevision}
	for _, event := range w.Events {
		answer.changes = append(answer.changes, Change{KeyValue: event.KV.keyValue(), Deleted: event.Type == "1"})
	}
	return answer
}

// watch implements [watcher]. etcdctl has no command to end a watch, so it gets an unknown flag and ends with an error.
func (e Exec) watch(ctx context.Context, request watchRequest, each func(watchAnswer) bool) error {
	running, disconnect := context.WithCancel(context.WithoutCancel(ctx))
	defer disconnect()
	input, commands := io.Pipe()
	output, printed := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		err := e.Run(running, input, printed, "watch", "-i", "-w", "json")
		_ = input.Close()
		_ = printed.CloseWithError(errors.Join(io.EOF, err))
		ended <- err
	}()
	go sendWatch(running, commands, request)
	quit := sync.OnceFunc(func() {
		time.AfterFunc(5*time.Second, disconnect) // if the connection hangs
		_, _ = io.WriteString(commands, "watch --end\n")
		_ = commands.Close()
	})
	defer context.AfterFunc(ctx, func() {
		if errors.Is(context.Cause(ctx), ErrSilent) { // etcdctl may outlive a connection that is only closed
			quit()
		} else {
			disconnect()
		}
	})()
	err := readWatch(output, each)
	quit()
	_ = output.Close()
	if runErr := <-ended; err != nil {
		return errors.Join(err, runErr)
	}
	return nil
}

// sendWatch writes etcdctl's commands for a watch, until ctx ends or commands is closed.
func sendWatch(ctx context.Context, commands io.Writer, request watchRequest) {
	line := fmt.Sprintf("watch %s --rev=%d --prefix=%t\n", quote(request.key), request.from, isPrefix(request.key))
	for pause := request.askAfter; ; line, pause = "progress\n", askEvery {
		if _, err := io.WriteString(commands, line); err != nil || deadline.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// readWatch passes the JSON objects in r to each, until each returns false.
func readWatch(r io.Reader, each func(watchAnswer) bool) error {
	objects := onlyObjects(r)
	defer func() { _ = objects.Close() }()
	decoder := json.NewDecoder(objects)
	for {
		var response watchJSON
		if err := decoder.Decode(&response); err != nil {
			return fmt.Errorf("watch through etcdctl: %w", err)
		}
		if response.Canceled && response.CompactRevision == 0 {
			return errors.New("watch through etcdctl: etcd ended the watch")
		}
		if !each(response.answer()) {
			return nil
		}
	}
}

// onlyObjects returns the lines of r that are JSON objects. etcdctl also prints others, such as "progress notify: 7".
func onlyObjects(r io.Reader) io.ReadCloser {
	out, in := io.Pipe()
	go func() {
		lines := bufio.NewReader(r)
		for {
			line, err := lines.ReadBytes('\n')
			if err != nil {
				_ = in.CloseWithError(err)
				return
			}
			if line[0] != '{' {
				continue
			}
			if _, err := in.Write(line); err != nil {
				_, _ = io.Copy(io.Discard, r) // otherwise etcdctl blocks, and doesn't read the next command
				return
			}
		}
	}()
	return out
}

// Changes implements [Source].
func (e Exec) Changes(ctx context.Context, key string, from, to int64) iter.Seq2[Change, error] {
	return watchChanges(ctx, e, key, from, to)
}

// Create writes keys in one transaction if none of them exists, like [etcd.Client.Create].
func (e Exec) Create(ctx context.Context, kvs []etcd.KeyValue) (revision int64, err error) {
	compares, puts := make([]string, len(kvs)), make([]string, len(kvs))
	for i, kv := range kvs {
		compares[i] = "c(" + quote(kv.Key) + `) = "0"`
		puts[i] = "put " + quote(kv.Key) + " " + quote(string(kv.Value))
	}
	answer, err := e.txn(ctx, compares, puts)
	switch {
	case err != nil && (strings.Contains(err.Error(), "too many operations") || strings.Contains(err.Error(), "too large")):
		return 0, fmt.Errorf("write %s: %w: %w", etcd.Count(len(kvs), "key"), etcd.ErrTooLarge, err)
	case err != nil:
		return 0, fmt.Errorf("write %s: %w", etcd.Count(len(kvs), "key"), err)
	case !answer.Succeeded:
		return 0, nil
	}
	return answer.Header.Revision, nil
}

// Rewrite writes a key's value once more if the key was not changed since revision, like [etcd.Client.Rewrite].
func (e Exec) Rewrite(ctx context.Context, kv etcd.KeyValue, revision int64) error {
	compare := fmt.Sprintf(`m(%s) = "%d"`, quote(kv.Key), revision)
	if _, err := e.txn(ctx, []string{compare}, []string{"put " + quote(kv.Key) + " " + quote(string(kv.Value))}); err != nil {
		return fmt.Errorf("write %s again: %w", kv.Key, err)
	}
	return nil
}
