//go:build e2e

package versions

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// TestPastThroughEtcdctl: through the real etcdctl every revision, every change and every written
// byte is what a client of etcd sees.
func TestPastThroughEtcdctl(t *testing.T) {
	dir, err := binaries.Ensure(t.Context(), t.Output(), binaries.Etcd37)
	if err != nil {
		t.Fatal(err)
	}
	server := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := server.Clients()[0]
	raw := client.Raw()
	ctl := past.Live{Client: etcd.NewEtcdctl(func(ctx context.Context, stdin io.Reader, stdout io.Writer, args ...string) error {
		c := exec.CommandContext(ctx, filepath.Join(dir, "etcdctl"), append([]string{"--endpoints", server.Members[0].ClientURL}, args...)...)
		var said strings.Builder // an exec in a pod has it in its error too
		c.Stdin, c.Stdout, c.Stderr = stdin, stdout, &said
		if err := c.Run(); err != nil {
			return fmt.Errorf("%w: %s", err, said.String())
		}
		return nil
	})}

	const odd = "k8s\x00\n\xff\xfe\"'\\ $(x) \u2028é\ufffd"
	written := []etcd.KeyValue{{Key: "/registry/a b\x01", Value: []byte(odd)}, {Key: "/registry/b", Value: []byte("{}")}}
	revision, err := ctl.Create(t.Context(), written)
	if err != nil || revision == 0 {
		t.Fatalf("revision %d, %v", revision, err)
	}
	if again, err := ctl.Create(t.Context(), written); again != 0 || err != nil {
		t.Errorf("what exists was written again: revision %d, %v", again, err)
	}
	if err := ctl.Rewrite(t.Context(), written[0], revision); err != nil {
		t.Error(err)
	}
	for i := range 5 {
		etcdtest.Put(t, raw, "/registry/b", fmt.Sprint(i))
		if i%2 == 0 {
			if _, err := raw.Delete(t.Context(), "/registry/b"); err != nil {
				t.Fatal(err)
			}
		}
	}
	if _, err := raw.Compact(t.Context(), 4, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}

	live := past.Live{Client: client}
	floor, head, err := live.Bounds(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if f, h, err := ctl.Bounds(t.Context()); f != floor || h != head || err != nil {
		t.Fatalf("from %d to %d, %v; want %d to %d", f, h, err, floor, head)
	}
	for at := floor; at <= head; at++ {
		if got, want := keysAt(t, ctl, at), keysAt(t, live, at); got != want {
			t.Errorf("at revision %d:\n%s\nwant:\n%s", at, got, want)
		}
	}
	for _, key := range []string{"/registry/b", "/registry/"} { // one key, and all below
		if got, want := changesOf(t, ctl, key, floor+1, head), changesOf(t, live, key, floor+1, head); got != want || want == "" {
			t.Errorf("changes of %s:\n%s\nwant:\n%s", key, got, want)
		}
	}
	wanted := []past.Version{{Key: "/registry/", End: "/registry0", Revision: head}, {Key: "/registry/", Revision: head}, {Key: "/x/", End: "/x0", Revision: floor}}
	for _, s := range []past.Source{ctl, live} {
		if got, err := past.GetAll(t.Context(), s, wanted); err != nil || got[0] == nil || got[0].Key != written[0].Key || got[1] != nil || got[2] != nil {
			t.Errorf("the first keys through %T: %v, %v", s, got, err)
		}
	}
	keys := []string{written[0].Key, "/registry/none", "/registry/b"}
	got, err := ctl.Newest(t.Context(), keys)
	want, liveErr := live.Newest(t.Context(), keys)
	if !reflect.DeepEqual(got, want) || err != nil || liveErr != nil || len(want) == 0 {
		t.Errorf("newest: %v, %v; want %v, %v", got, err, want, liveErr)
	}
}

func keysAt(t *testing.T, s past.Source, revision int64) (text string) {
	t.Helper()
	for kv, err := range s.Range(t.Context(), past.Span{From: "/registry/", End: "/registry0"}, revision) {
		if err != nil {
			t.Fatal(err)
		}
		text += fmt.Sprintf("%q=%q %d %d\n", kv.Key, kv.Value, kv.CreateRevision, kv.ModRevision)
	}
	return text
}

func changesOf(t *testing.T, s past.Source, key string, from, to int64) (text string) {
	t.Helper()
	for c, err := range s.Changes(t.Context(), key, from, to) {
		if err != nil {
			t.Fatal(err)
		}
		text += fmt.Sprintf("%d %q %t\n", c.ModRevision, c.Value, c.Deleted)
	}
	return text
}
