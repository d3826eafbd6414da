//go:build older && linux

package older

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/test/controlplane"
	"github.com/kubectl-etcd/kubectl-etcd/test/property"
)

func openEtcd(t *testing.T) (client *etcd.Client, url string) {
	t.Helper()
	url = controlplane.StartEtcd(t)
	client, err := etcd.Open(etcd.Endpoint{Name: "node0", URL: url}, etcd.Options{})
	must(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client, url
}

func etcdctl(t *testing.T, url string) past.Live {
	t.Helper()
	program := controlplane.EtcdPrograms(t).Ctl
	return past.Live{Client: etcd.NewEtcdctl(func(ctx context.Context, stdin io.Reader, stdout io.Writer, args ...string) error {
		var stderr strings.Builder
		cmd := exec.CommandContext(ctx, program, append([]string{"--endpoints", url}, args...)...)
		cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = []string{}, stdin, stdout, &stderr
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("%w: %s", err, &stderr)
		}
		return nil
	})}
}

// The tests run on the etcd that they are about, or this one is skipped to say that they didn't.
func TestEtcdIsTheOldest(t *testing.T) {
	if controlplane.EtcdPrograms(t).Substitute {
		t.Skip("the module proxy doesn't serve etcd 3.5.12, so it was NOT tested; this package ran on the newest 3.5")
	}
	client, _ := openEtcd(t)
	if status, err := client.Status(t.Context()); err != nil || status.Version != "3.5.12" {
		t.Errorf("the version is %q: %v", status.Version, err)
	}
}

// etcd 3.5.12 may never report progress to a watch that has no event. Such watches end all the same.
func TestWatchesWithoutEvents(t *testing.T) {
	client, url := openEtcd(t)
	raw := client.Raw()
	etcdtest.Put(t, raw, "/registry/a/stays", "x")
	etcdtest.Put(t, raw, "/registry/a/gone", "x")
	deleted, err := raw.Delete(t.Context(), "/registry/a/gone")
	must(t, err)
	const later = 10_100 // more than the first search covers
	for range later {
		etcdtest.Put(t, raw, "/registry/b/busy", "x")
	}
	gone := deleted.Header.Revision
	for _, floor := range []int64{1, 2} {
		if floor > 1 {
			_, err := raw.Compact(t.Context(), floor)
			must(t, err)
		}
		for name, source := range map[string]past.Source{"client": past.Live{Client: client}, "etcdctl": etcdctl(t, url)} {
			t.Run(fmt.Sprintf("%s from revision %d", name, floor), func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
				defer cancel()
				if from, to, err := source.Bounds(ctx); from != floor || to != gone+later || err != nil {
					t.Fatalf("from %d to %d, %v", from, to, err)
				}
				if found, err := past.FindDeletion(ctx, source, "/registry/a/gone"); err != nil || found.Gone != gone {
					t.Errorf("deleted: %+v, %v", found, err)
				}
				for _, key := range []string{"/registry/a/stays", "/registry/a/typo"} {
					if _, err := past.FindDeletion(ctx, source, key); !errors.Is(err, past.ErrNotDeleted) {
						t.Errorf("%s: %v", key, err)
					}
				}
				if found, err := past.FindDeletions(ctx, source, "/registry/none/"); len(found) != 0 || err != nil {
					t.Errorf("a prefix without keys: %v, %v", found, err)
				}
			})
		}
	}
}

// An archive's watch asks for progress too. Random work is captured, restored and compared.
func TestCapture(t *testing.T) {
	client, _ := openEtcd(t)
	property.Run(t, []*etcd.Client{client}, 1)
}
