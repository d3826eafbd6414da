package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"io/fs"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

// twoStubs returns two members that could both give a snapshot.
func twoStubs(t *testing.T) []etcd.Source {
	database := make([]byte, 256<<10)
	sum := sha256.Sum256(database)
	var sources []etcd.Source
	for _, name := range []string{"a", "b"} {
		stub := &etcdtest.Stub{Messages: etcdtest.SnapshotMessages(database, sum[:])}
		stub.OnStatus = func() (*pb.StatusResponse, error) {
			return &pb.StatusResponse{Header: &pb.ResponseHeader{ClusterId: 7, MemberId: 2}, Leader: 1}, nil
		}
		sources = append(sources, etcd.Source{Name: name, Client: stub.Open(t, name)})
	}
	return sources
}

// TestFullDisk writes to the kernel's own full device.
func TestFullDisk(t *testing.T) {
	full := func() *os.File {
		file, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { file.Close() })
		return file
	}
	retries := 0
	options := Options{OnEvent: func(e Event) {
		if e.Retry != nil {
			retries++
		}
	}}
	check := func(err error) {
		t.Helper()
		if !errors.Is(err, syscall.ENOSPC) || !errors.Is(err, ErrWrite) || errors.Is(err, ErrNoMember) || retries != 0 {
			t.Errorf("%v after %d retries, want ENOSPC and no retry", err, retries)
		}
	}
	_, err := WriteTo(t.Context(), twoStubs(t), full(), options)
	check(err)
}

// TestReadOnlyFolder uses /sys, because permissions don't stop root.
func TestReadOnlyFolder(t *testing.T) {
	const path = "/sys/s.db"
	_, err := SaveFile(t.Context(), []etcd.Source{{Name: "a", Client: unusedClient(t)}}, Options{Path: path})
	if !errors.Is(err, ErrWrite) || (!errors.Is(err, fs.ErrPermission) && !errors.Is(err, syscall.EROFS)) || !strings.Contains(err.Error(), path) {
		t.Errorf("SaveFile = %v", err)
	}
}

// unusedClient returns a client that fails the test when it is used.
func unusedClient(t *testing.T) *etcd.Client {
	client, err := etcd.Open(etcd.Endpoint{Name: "a", URL: "http://127.0.0.1:1", Dial: func(context.Context) (net.Conn, error) {
		t.Error("etcd was asked although nothing could be written")
		return nil, errors.New("not to be dialled")
	}}, etcd.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}
