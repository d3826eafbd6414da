package maintain

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// KeyReader reads keys from one member, without a quorum. For a compacted revision its error is rpctypes.ErrCompacted.
type KeyReader func(context.Context, KeyRequest) (KeyPage, error)

// KeyRequest asks for the first Limit keys from From up to End. An empty End means all further keys.
type KeyRequest struct {
	From, End       string
	Limit, Revision int64
}

// KeyPage is the answer to a Request.
type KeyPage struct {
	KeyValues []etcd.KeyValue
	Count     int64 // of all keys up to End
}

// largestAnswer limits the memory for large values that follow small ones.
const largestAnswer = 32 << 20

// GRPCReader reads a member with its client.
func GRPCReader(client *etcd.Client) KeyReader {
	return func(ctx context.Context, r KeyRequest) (KeyPage, error) {
		answer, err := pb.NewKVClient(client.Raw().ActiveConnection()).Range(ctx, &pb.RangeRequest{
			Key: []byte(cmp.Or(r.From, "\x00")), RangeEnd: []byte(cmp.Or(r.End, "\x00")), Limit: r.Limit, Revision: r.Revision, Serializable: true,
		}, grpc.MaxCallRecvMsgSize(largestAnswer))
		if err != nil {
			return KeyPage{}, fmt.Errorf("read keys: %w", err)
		}
		page := KeyPage{Count: answer.Count}
		for _, kv := range answer.Kvs {
			page.KeyValues = append(page.KeyValues, etcd.KeyValue{Key: string(kv.Key), Value: kv.Value})
		}
		return page, nil
	}
}

// EtcdctlReader reads a member with a func that runs its etcdctl.
func EtcdctlReader(run func(ctx context.Context, stdin io.Reader, stdout io.Writer, args ...string) error) KeyReader {
	return func(ctx context.Context, r KeyRequest) (KeyPage, error) {
		args := []string{"get", "-w", "json", "--consistency=s", fmt.Sprintf("--limit=%d", r.Limit), fmt.Sprintf("--rev=%d", r.Revision)}
		if r.End == "" {
			args = append(args, "--from-key", "--", r.From)
		} else {
			args = append(args, "--", r.From, r.End)
		}
		var out boundedBuffer
		if err := run(ctx, nil, &out, args...); err != nil {
			if strings.Contains(err.Error(), rpctypes.ErrCompacted.Error()) {
				err = rpctypes.ErrCompacted
			}
			return KeyPage{}, fmt.Errorf("etcdctl get: %w", err)
		}
		var answer struct {
			Kvs   []struct{ Key, Value []byte }
			Count int64
		}
		if err := json.Unmarshal(out.buffer.Bytes(), &answer); err != nil {
			return KeyPage{}, fmt.Errorf("etcdctl get: decode answer: %w", err)
		}
		page := KeyPage{Count: answer.Count}
		for _, kv := range answer.Kvs {
			page.KeyValues = append(page.KeyValues, etcd.KeyValue{Key: string(kv.Key), Value: kv.Value})
		}
		return page, nil
	}
}

type boundedBuffer struct{ buffer bytes.Buffer }

func (b *boundedBuffer) Write(p []byte) (int, error) {
	if b.buffer.Len()+len(p) > largestAnswer {
		return 0, errors.New("the answer is too large")
	}
	return b.buffer.Write(p)
}
