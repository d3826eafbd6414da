package recover

import (
	"maps"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// TestShells: the restored cluster has the shells that ran when it stopped, and no others.
func TestShells(t *testing.T) {
	t.Parallel()
	ctx, client := t.Context(), etcdtest.Start(t, 1, etcdtest.Options{}).Open(0).Raw()
	const running, pending = `{"apiVersion":"v1","kind":"Pod","status":{"phase":"Running"}}`, `{"apiVersion":"v1","kind":"Pod","status":{"phase":"Pending"}}`
	set := func(pods map[string]string) (revision int64) {
		t.Helper()
		ops := []clientv3.Op{clientv3.OpDelete(podKeys, clientv3.WithPrefix())}
		for key, value := range pods {
			ops = append(ops, clientv3.OpPut(key, value))
		}
		for _, op := range ops {
			if _, err := client.Do(ctx, op); err != nil {
				t.Fatal(err)
			}
		}
		now, err := client.Get(ctx, podKeys)
		if err != nil {
			t.Fatal(err)
		}
		return now.Header.Revision
	}
	set(map[string]string{
		shellKeys + "used": running, shellKeys + "both": running, shellKeys + "pending": pending, shellKeys + "unreadable": "k8s:enc:kms:v2:key:",
		podKeys + "kube-system/other": running,
	})
	old, err := past.OpenSnapshot(ctx, takeSnapshot(t, client))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = old.Close() }()
	c := corrector{client: client, restored: set(map[string]string{shellKeys + "earlier": running, shellKeys + "both": pending})}
	for _, err := range []error{c.dropShells(ctx), c.keepShells(ctx, old), c.dropShells(ctx)} { // the last one is another node's
		if err != nil {
			t.Fatal(err)
		}
	}
	got := map[string]string{}
	err = each(ctx, client, podKeys, func(key string, value []byte, _ int64) error {
		got[strings.TrimPrefix(key, shellKeys)] = string(value)
		return nil
	})
	if want := map[string]string{"used": running, "both": running}; err != nil || !maps.Equal(got, want) {
		t.Errorf("the pods are %v, %v", got, err)
	}
}
