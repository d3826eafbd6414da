package etcd

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

func TestReason(t *testing.T) {
	const logged = `exec in kube-system/etcd-a: etcdctl ended with 1: {"level":"warn","error":"rpc error: code = Unavailable desc = etcdserver: no leader"}` + "\n"
	for _, test := range []struct {
		stderr     string
		is         error
		says       string
		unanswered bool
	}{
		{stderr: logged + "Error: failed to grant lease (etcdserver: mvcc: database space exceeded)", is: rpctypes.ErrNoSpace},
		{stderr: logged + "Error: context deadline exceeded\n", is: context.DeadlineExceeded, unanswered: true},
		{stderr: logged + "Failed to defragment etcd member[https://[::1]:2379]. took 2s. (rpc error: code = Unknown desc = write db.tmp.1: no space left on device)\n", says: "write db.tmp.1: no space left on device"},
		{stderr: logged + "Failed to defragment etcd member[https://127.0.0.1:2379] (rpc error: code = Unavailable desc = EOF)", says: "EOF", unanswered: true},
		{stderr: "exec in kube-system/etcd-a: tunnel dropped", says: "exec in kube-system/etcd-a: tunnel dropped", unanswered: true},
	} {
		err := reason(errors.New(test.stderr))
		if test.is != nil && !errors.Is(err, test.is) || test.is == nil && err.Error() != test.says || MayHaveHappened(err) != test.unanswered {
			t.Errorf("%s\nbecame %v, unanswered: %t", test.stderr, err, MayHaveHappened(err))
		}
	}
}

// recorded returns an etcdctl that always prints out, and the commands that it has got.
func recorded(out string) (EtcdctlControl, *[]string) {
	var lines []string
	return EtcdctlControl{&Ctl{Run: func(_ context.Context, args ...string) ([]byte, error) {
		lines = append(lines, strings.Join(args, " "))
		return []byte(out), nil
	}}}, &lines
}

func TestEtcdctlWaitsAsLongAsWeDo(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Hour)
	defer cancel()
	e, lines := recorded("")
	if err := e.Defragment(ctx); err != nil {
		t.Fatal(err)
	}
	if limit, err := time.ParseDuration(strings.TrimPrefix((*lines)[0], "defrag --command-timeout=")); err != nil || limit < 2*time.Hour {
		t.Errorf("ran %q", *lines)
	}
}

func TestEtcdctlKeepsCorrupt(t *testing.T) {
	e, lines := recorded(`{"alarms":[{"memberID":1,"alarm":1},{"memberID":2,"alarm":2}]}`)
	if err := e.DisarmAll(t.Context(), []Alarm{{MemberID: 1, Type: "NOSPACE"}}); err == nil || len(*lines) != 1 {
		t.Errorf("ran %q: %v", *lines, err)
	}
}

func TestWithoutStrangers(t *testing.T) {
	for _, test := range []struct {
		clusters []ID // 0 doesn't answer
		want     []string
	}{{[]ID{1, 1, 1}, nil}, {[]ID{2, 1, 1}, []string{"a"}}, {[]ID{2, 1, 0}, nil}, {[]ID{1, 2, 3}, nil}} {
		var sources []Source
		var overview Overview
		for i, cluster := range test.clusters {
			view := MemberView{Source: string(rune('a' + i))}
			if cluster != 0 {
				view.Status = &Status{ClusterID: cluster, MemberID: ID(i + 1)}
			}
			sources, overview.Members = append(sources, Source{Name: view.Source, Reader: &Ctl{}}), append(overview.Members, view)
		}
		left, strangers := WithoutStrangers(sources, overview)
		if !slices.Equal(strangers, test.want) || (ControlOf(left[0]) == nil) != (test.want != nil) || ControlOf(sources[0]) == nil {
			t.Errorf("%v: strangers %v, left %+v", test.clusters, strangers, left)
		}
	}
}
