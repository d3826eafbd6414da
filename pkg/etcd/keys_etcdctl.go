package etcd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// Etcdctl is [Keys] through the etcdctl in a member's pod, which needs no certificate.
type Etcdctl struct {
	run RunEtcdctl
	*budget
}

// RunEtcdctl runs an etcdctl with args, until it ends. Its error has etcdctl's standard error.
type RunEtcdctl func(ctx context.Context, stdin io.Reader, stdout io.Writer, args ...string) error

// NewEtcdctl returns the keys of the member whose etcdctl is started by run.
func NewEtcdctl(run RunEtcdctl) *Etcdctl {
	e := &Etcdctl{run: run}
	e.budget = newBudget(e)
	return e
}

const (
	maxAnswer   = 512 << 20       // bytes
	execSilence = 3 * time.Minute // after which etcdctl is given up
)

var errLargeAnswer = errors.New("etcdctl printed too much")

// kvJSON is a key as etcdctl prints it with -w json; bytes are in base64.
type kvJSON struct {
	Key            []byte `json:"key"`
	Value          []byte `json:"value"`
	CreateRevision int64  `json:"create_revision"`
	ModRevision    int64  `json:"mod_revision"`
	Lease          int64  `json:"lease"`
	Version        int64  `json:"version"`
}

func (kv kvJSON) record() Record {
	return Record{string(kv.Key), kv.Value, kv.CreateRevision, kv.ModRevision, kv.Lease, kv.Version}
}

// rangeJSON is the answer to a get.
type rangeJSON struct {
	Header struct{ Revision int64 }
	KVs    []kvJSON `json:"kvs"`
	More   bool     `json:"more"`
	Count  int64    `json:"count"`
}

func (r rangeJSON) batch() Batch {
	batch := Batch{More: r.More, Count: r.Count, head: r.Header.Revision}
	for _, kv := range r.KVs {
		batch.Records = append(batch.Records, kv.record())
	}
	return batch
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

func (e *Etcdctl) status(ctx context.Context) (Status, error) {
	ctl := Ctl{Run: func(ctx context.Context, args ...string) ([]byte, error) { return e.output(ctx, nil, args...) }}
	status, err := ctl.Status(ctx)
	if err == nil {
		e.lastStatus.Store(&status)
	}
	return status, err
}

// get sends a serializable read as a plain get if a command line can have its keys: an older etcd that is
// over its quota refuses even a transaction that only reads.
func (e *Etcdctl) get(ctx context.Context, r Range) (Batch, error) {
	flags, keys := r.arguments()
	if !r.Serializable || strings.Contains(strings.Join(keys, ""), "\x00") {
		batches, err := e.getMany(ctx, []Range{r})
		if err != nil {
			return Batch{}, err
		}
		return batches[0], nil
	}
	answer, err := runForJSON[rangeJSON](ctx, e, nil, slices.Concat([]string{"get", "-w", "json"}, flags, []string{"--"}, keys)...)
	return answer.batch(), err
}

func (e *Etcdctl) getMany(ctx context.Context, ranges []Range) ([]Batch, error) {
	gets := make([]string, len(ranges))
	for i, r := range ranges {
		flags, keys := r.arguments()
		gets[i] = "get " + strings.Join(flags, " ") + " --"
		for _, key := range keys {
			gets[i] += " " + quote(key)
		}
	}
	answer, err := e.txn(ctx, nil, gets)
	if err != nil {
		return nil, err
	}
	if len(answer.Responses) != len(ranges) {
		return nil, errors.New("etcdctl gave no answer")
	}
	batches := make([]Batch, len(ranges))
	for i, r := range answer.Responses {
		if found := cmp.Or(r.Response.Range, r.Response.Before); found != nil { // otherwise there is no such key
			batches[i] = found.batch()
		}
	}
	return batches, nil
}

// arguments returns the range as the arguments of etcdctl's get.
func (r Range) arguments() (flags, keys []string) {
	flags = []string{fmt.Sprintf("--rev=%d", r.Revision), fmt.Sprintf("--limit=%d", r.Limit)}
	if r.countOnly {
		flags = append(flags, "--count-only")
	} else if r.KeysOnly {
		flags = append(flags, "--keys-only")
	}
	if r.Serializable {
		flags = append(flags, "--consistency=s")
	}
	switch r.End {
	case "":
		return flags, []string{r.From}
	case NoEnd:
		return append(flags, "--from-key"), []string{r.From}
	}
	return flags, []string{r.start(), r.End}
}

// pageSize is large from the start, because starting etcdctl takes longer than the request.
func (e *Etcdctl) pageSize(last []Record) (keys int64) {
	const most = 200
	if len(last) == 0 {
		return most
	}
	return min(most, keysIn(2*pageBytes, last))
}

// txn runs operations in one transaction if all compares are true. They are passed on the standard input, because keys and
// values can contain any byte.
func (e *Etcdctl) txn(ctx context.Context, compares, operations []string) (txnJSON, error) {
	input := strings.Join(compares, "\n") + "\n\n" + strings.Join(operations, "\n") + "\n\n\n"
	if len(compares) == 0 {
		input = input[1:]
	}
	answer, err := runForJSON[txnJSON](ctx, e, strings.NewReader(input), "txn", "-w", "json")
	if errors.Is(err, deadline.ErrSilent) && len(compares) > 0 { // only writes compare
		err = fmt.Errorf("%w, so it is not known whether etcd has taken the write", err)
	}
	return answer, err
}

// output runs etcdctl, and returns its output, which may have maxAnswer bytes. stdin may be nil.
func (e *Etcdctl) output(ctx context.Context, stdin io.Reader, args ...string) ([]byte, error) {
	out := &boundedBuffer{left: maxAnswer}
	err := deadline.UnlessSilent(ctx, execSilence, stdin, out, func(ctx context.Context, stdin io.Reader, stdout io.Writer) error {
		return e.run(ctx, stdin, stdout, args...)
	})
	switch {
	case out.left < 0:
		return nil, errLargeAnswer
	case err != nil && strings.Contains(err.Error(), "has been compacted"):
		return nil, rpctypes.ErrCompacted
	case err != nil && strings.Contains(err.Error(), rpctypes.ErrFutureRev.Error()):
		return nil, rpctypes.ErrFutureRev
	case err != nil:
		return nil, err
	}
	return out.buffer.Bytes(), nil
}

// runForJSON runs etcdctl, and decodes its output.
func runForJSON[T rangeJSON | txnJSON](ctx context.Context, e *Etcdctl, stdin io.Reader, args ...string) (answer T, err error) {
	out, err := e.output(ctx, stdin, args...)
	if err != nil {
		return answer, err
	}
	if err := json.Unmarshal(out, &answer); err != nil {
		return answer, fmt.Errorf("decode etcdctl's answer: %w", err)
	}
	return answer, nil
}

// boundedBuffer is a buffer with a maximum size.
type boundedBuffer struct {
	buffer bytes.Buffer
	left   int // negative if more was written
}

func (b *boundedBuffer) Write(p []byte) (int, error) {
	b.left -= len(p)
	if b.left < 0 {
		return 0, errLargeAnswer
	}
	return b.buffer.Write(p)
}

// Bounds implements [Keys].
func (e *Etcdctl) Bounds(ctx context.Context) (floor, head int64, err error) {
	var oldestErr error
	var both sync.WaitGroup // starting etcdctl takes longer than the request
	began := time.Now()
	both.Go(func() { _, oldestErr = e.Get(ctx, Range{From: "x", Revision: 1, KeysOnly: true}) })
	newest, err := e.txn(ctx, nil, []string{`get "x" --keys-only --limit=1`})
	both.Wait()
	if err != nil {
		return 0, 0, fmt.Errorf("read etcd's revision: %w", err)
	}
	if oldestErr == nil { // it was never compacted
		return 1, newest.Header.Revision, nil
	}
	if !errors.Is(oldestErr, rpctypes.ErrCompacted) { // the watch could be one of the whole history
		return 0, 0, fmt.Errorf("read etcd's oldest revision: %w", oldestErr)
	}
	err = watchPatiently(ctx, e, watchRequest{key: "x", from: 1, askAfter: time.Since(began)}, func(answer watchAnswer) bool {
		floor = answer.compacted
		return floor == 0 // before 3.5.8, a progress message may precede the compaction error
	})
	return max(floor, 1), newest.Header.Revision, err
}

// CompactRevision implements [Keys]. It needs a quorum.
func (e *Etcdctl) CompactRevision(ctx context.Context) (int64, error) {
	floor, _, err := e.Bounds(ctx)
	if floor == 1 {
		return 0, err
	}
	return floor, err
}

// quote returns s as one word for etcdctl, which reads it with %q.
func quote(s string) string { return strconv.QuoteToASCII(s) }

// Create implements [Keys].
func (e *Etcdctl) Create(ctx context.Context, kvs []KeyValue) (revision int64, err error) {
	compares, puts := make([]string, len(kvs)), make([]string, len(kvs))
	for i, kv := range kvs {
		compares[i] = "c(" + quote(kv.Key) + `) = "0"`
		puts[i] = "put " + quote(kv.Key) + " " + quote(string(kv.Value))
	}
	answer, err := e.txn(ctx, compares, puts)
	switch {
	case err != nil && (strings.Contains(err.Error(), "too many operations") || strings.Contains(err.Error(), "too large")):
		return 0, fmt.Errorf("write %s: %w: %w", Count(len(kvs), "key"), ErrTooLarge, err)
	case err != nil:
		return 0, fmt.Errorf("write %s: %w", Count(len(kvs), "key"), err)
	case !answer.Succeeded:
		return 0, nil
	}
	return answer.Header.Revision, nil
}

// Rewrite implements [Keys].
func (e *Etcdctl) Rewrite(ctx context.Context, kv KeyValue, revision int64) error {
	compare := fmt.Sprintf(`m(%s) = "%d"`, quote(kv.Key), revision)
	if _, err := e.txn(ctx, []string{compare}, []string{"put " + quote(kv.Key) + " " + quote(string(kv.Value))}); err != nil {
		return fmt.Errorf("write %s again: %w", kv.Key, err)
	}
	return nil
}

// Remove implements [Keys].
func (e *Etcdctl) Remove(ctx context.Context, key string, revision int64) error {
	compare := fmt.Sprintf(`m(%s) = "%d"`, quote(key), revision)
	if _, err := e.txn(ctx, []string{compare}, []string{"del " + quote(key)}); err != nil {
		return fmt.Errorf("delete %s: %w", key, err)
	}
	return nil
}
