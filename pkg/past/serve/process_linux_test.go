package serve_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/serve"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// TestMain is a server in a process of its own, if a test wants one: to kill it, or to measure it.
func TestMain(m *testing.M) {
	if source := os.Getenv("SERVE_TEST_SOURCE"); source != "" {
		if err := beServer(context.Background(), source); err != nil {
			panic(err)
		}
		return
	}
	m.Run()
}

// beServer serves the last revision of an etcd, an archive or a snapshot file, until it is killed.
func beServer(ctx context.Context, location string) error {
	var source past.Source
	var err error
	switch {
	case strings.HasPrefix(location, "http://"):
		var client *etcd.Client
		client, err = etcd.Open(etcd.Endpoint{Name: "test", URL: location}, etcd.Options{})
		source = past.Live{Client: client}
	case strings.HasSuffix(location, ".db"):
		source, err = past.OpenSnapshot(ctx, location)
	default:
		var stored *store.Archive
		stored, err = archiveIn(ctx, location)
		if err == nil {
			source, err = openArchive(ctx, stored, archive.When{Latest: true})
		}
	}
	if err != nil {
		return err
	}
	_, head, err := source.Bounds(ctx)
	if err != nil {
		return err
	}
	s, err := serve.Start(ctx, serve.Options{Source: source, Revision: head, Time: time.Now(), Name: "now", Prefix: "/registry/"})
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintln(os.Stdout, s.Kubeconfig())
	select {}
}

// spawn starts a server in a process of its own, and returns the path of its kubeconfig.
func spawn(t *testing.T, source string) (server *exec.Cmd, kubeconfig string) {
	t.Helper()
	server = exec.Command(os.Args[0])
	server.Env = append(os.Environ(), "SERVE_TEST_SOURCE="+source)
	server.Stderr = t.Output()
	output, err := server.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Kill() // it may already have been killed
		_ = server.Wait()
	})
	line, err := bufio.NewReader(output).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return server, strings.TrimSpace(line)
}

// The server leaves nothing on disk, even if it had no time to clean up.
func TestKilled(t *testing.T) {
	t.Parallel()
	server, kubeconfig := spawn(t, etcdtest.StartServer(t).Save(t))
	if _, err := os.Stat(kubeconfig); err != nil {
		t.Fatal(err)
	}
	if err := server.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		_, err := os.Stat(filepath.Dir(kubeconfig))
		if errors.Is(err, fs.ErrNotExist) {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("the folder is still there: %v", err)
		}
	}
}
