package etcd

import (
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
)

// The fields of a SnapshotResponse that are read (api/etcdserverpb/rpc.proto).
const remainingField, blobField protowire.Number = 2, 3

// chunkCodec decodes the messages of one snapshot into one buffer, so a Blob is valid until the next message. gRPC's own
// codec clears, copies and allocates each of them, which takes longer than the SHA-256.
type chunkCodec struct {
	encoding.CodecV2
	buffer []byte
}

func newChunkCodec() *chunkCodec { return &chunkCodec{CodecV2: encoding.GetCodecV2(proto.Name)} }

func (c *chunkCodec) Unmarshal(data mem.BufferSlice, v any) error {
	message, ok := v.(*pb.SnapshotResponse)
	if !ok {
		return c.CodecV2.Unmarshal(data, v)
	}
	c.buffer = slices.Grow(c.buffer[:0], data.Len())[:data.Len()]
	data.CopyTo(c.buffer)
	message.Reset()
	for rest := c.buffer; len(rest) > 0; {
		number, kind, size := protowire.ConsumeField(rest)
		if size < 0 {
			return fmt.Errorf("read a message of the snapshot: %w", protowire.ParseError(size))
		}
		_, _, tag := protowire.ConsumeTag(rest)
		switch {
		case number == remainingField && kind == protowire.VarintType:
			message.RemainingBytes, _ = protowire.ConsumeVarint(rest[tag:])
		case number == blobField && kind == protowire.BytesType:
			message.Blob, _ = protowire.ConsumeBytes(rest[tag:])
		}
		rest = rest[size:]
	}
	return nil
}
