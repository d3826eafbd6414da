package connect

import (
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	testneeds "github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// While a member is defragmented, its connection stays open but it doesn't answer. Reader then tries
// the next one.
func TestReaderSkipsAFrozenMember(t *testing.T) {
	testneeds.Time(t, "it waits out a limit")
	thaw := make(chan struct{})
	frozen := (&etcdtest.Stub{OnStatus: func() (*pb.StatusResponse, error) {
		<-thaw
		return &pb.StatusResponse{}, nil
	}}).Open(t, "frozen")
	well := (&etcdtest.Stub{OnStatus: func() (*pb.StatusResponse, error) {
		return &pb.StatusResponse{Header: &pb.ResponseHeader{MemberId: 2}, Leader: 3}, nil
	}}).Open(t, "well")
	t.Cleanup(func() { close(thaw) })
	c := &Cluster{Members: []*Member{{Source: etcd.Source{Client: frozen}}, {Source: etcd.Source{Client: well}}}}
	found := make(chan *etcd.Client, 1)
	go func() { found <- c.Reader(t.Context(), time.Second) }()
	select {
	case client := <-found:
		if client != well {
			t.Errorf("found %v", client)
		}
	case <-time.After(10 * time.Second):
		t.Error("it waits for the frozen one")
	}
}
