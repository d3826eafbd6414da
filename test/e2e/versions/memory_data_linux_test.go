//go:build e2e

package versions

import (
	"context"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// shape is a way to have 300 MB in etcd.
type shape struct {
	name string
	// fill writes the large values, and returns the revision from which on etcd has its history.
	fill func(w *filler) (before int64)
	// control reads them in one request, as no command may.
	control func(ctx context.Context, c *clientv3.Client, before int64)
}

var shapes = []shape{
	{
		name: "large Secrets",
		fill: func(w *filler) int64 {
			for i := range 300 {
				namespace := "zoo"
				if i%3 == 0 {
					namespace = "shop"
				}
				w.put("Secret", namespace, fmt.Sprint("very-large-", i), strings.Repeat("AAAA", 250_000)) // their keys follow the small ones
			}
			w.put("ConfigMap", "kube-system", "settings", "")
			return w.compact()
		},
		control: func(ctx context.Context, c *clientv3.Client, before int64) {
			_, _ = c.Get(ctx, "/registry/", clientv3.WithPrefix(), clientv3.WithRev(before)) // the member's end is the result
		},
	},
	{
		name: "busy object",
		fill: func(w *filler) int64 {
			before := w.compact()
			for i := range 1000 {
				w.put("ConfigMap", "zoo", "busy", fmt.Sprint(strings.Repeat("x", 300_000), i))
			}
			return before
		},
		control: func(ctx context.Context, c *clientv3.Client, before int64) {
			<-c.Watch(ctx, "/registry/", clientv3.WithPrefix(), clientv3.WithRev(before))
		},
	},
}

// filler writes objects as an API server stores them.
type filler struct {
	t      *testing.T
	client *clientv3.Client
	last   int64 // revision
}

func (w *filler) do(op clientv3.Op) {
	answer, err := w.client.Txn(w.t.Context()).Then(op).Commit()
	must(w.t, err)
	w.last = answer.Header.Revision
}

func (w *filler) put(kind, namespace, name, data string) {
	const object = `{"apiVersion":"v1","kind":%q,"metadata":{"namespace":%q,"name":%q,"uid":%q,"labels":{"app":%[2]q}},"data":{"a":%[5]q}}`
	key := "/registry/" + strings.ToLower(kind) + "s/" + strings.TrimPrefix(namespace+"/"+name, "/")
	w.do(clientv3.OpPut(key, fmt.Sprintf(object, kind, namespace, name, key, data)))
}

// compact keeps the history from the revision before the last, and returns the last.
func (w *filler) compact() int64 {
	_, err := w.client.Compact(w.t.Context(), w.last-1, clientv3.WithCompactPhysical())
	must(w.t, err)
	return w.last
}

// begin writes the small objects.
func (w *filler) begin() {
	for _, namespace := range []string{"kube-system", "shop", "zoo"} {
		w.put("Namespace", "", namespace, "")
		w.put("ConfigMap", namespace, "settings", "")
		for i := range 200 {
			w.put("Secret", namespace, fmt.Sprint("small-", i), "AAAA")
		}
	}
	w.put("ConfigMap", "zoo", "busy", "")
}

// end changes an object, and deletes a namespace. Small changes follow, so that the newest don't tell the history's size, and a start
// reads no large value from raft's log.
func (w *filler) end() {
	w.put("ConfigMap", "zoo", "busy", "changed")
	w.do(clientv3.OpDelete("/registry/secrets/shop/", clientv3.WithPrefix()))
	w.do(clientv3.OpDelete("/registry/configmaps/shop/settings"))
	w.do(clientv3.OpDelete("/registry/namespaces/shop"))
	for i := range 50 {
		w.put("ConfigMap", "kube-system", "settings", fmt.Sprint(i))
	}
}
