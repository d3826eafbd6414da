package etcd

import (
	"bytes"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
)

// Each beginning of a message is read or refused as protobuf does it.
func TestChunkCodec(t *testing.T) {
	t.Parallel()
	whole, err := proto.Marshal(&pb.SnapshotResponse{Header: &pb.ResponseHeader{Revision: 7}, RemainingBytes: 1 << 33, Blob: []byte("pages"), Version: "3.6.0"})
	if err != nil {
		t.Fatal(err)
	}
	codec := newChunkCodec()
	var got, want pb.SnapshotResponse
	for size := len(whole); size >= 0; size-- {
		err := codec.Unmarshal(mem.BufferSlice{mem.SliceBuffer(whole[:size/2]), mem.SliceBuffer(whole[size/2 : size])}, &got)
		refused := proto.Unmarshal(whole[:size], &want)
		if (err == nil) != (refused == nil) || err == nil && (got.GetRemainingBytes() != want.GetRemainingBytes() || !bytes.Equal(got.GetBlob(), want.GetBlob())) {
			t.Errorf("%d bytes: got %v, %v; want %v, %v", size, &got, err, &want, refused)
		}
	}
}
