package snapshot

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

func TestABuilderSortsItsRecords(t *testing.T) {
	const count, head = 3000, 2000
	b, err := NewBuilder(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	revisionOf := func(i int) int64 { return int64(2 + i*7919%1000) } // three records share each
	for i := range count + 1 {
		kv := &mvccpb.KeyValue{Key: fmt.Append(nil, i), Value: make([]byte, i), CreateRevision: 1, ModRevision: revisionOf(i), Version: 2}
		record, err := proto.Marshal(kv)
		if err := errors.Join(err, b.Add(segment.Revision(kv.ModRevision), record)); err != nil {
			t.Fatal(err)
		}
	}
	b.Truncate(count)
	var file bytes.Buffer
	if err := b.Write(t.Context(), &file, head); err != nil {
		t.Fatal(err)
	}
	data := bytes.NewReader(file.Bytes())
	base, err := ReadBase(t.Context(), data, data.Size(), 0)
	if err != nil || base.Contents.CompactRevision != head || base.Contents.Keys != count {
		t.Fatalf("got %+v: %v", base, err)
	}
	d, err := OpenDatabase(t.Context(), data, data.Size())
	if err != nil {
		t.Fatal(err)
	}
	err = d.Records(t.Context(), 0, head, func(r Record, _ []byte) error {
		if i := len(r.Value); string(r.Key) != fmt.Sprint(i) || r.Revision != revisionOf(i) {
			return fmt.Errorf("key %s has %d bytes, at revision %d", r.Key, i, r.Revision)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
