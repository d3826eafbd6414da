package discover

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

func TestPodless(t *testing.T) {
	const local = "https://127.0.0.1:2479"
	for name, test := range map[string]struct {
		overrides string
		gone      string // the start of pods' names
		options   Options
		want      []Podless
	}{
		"all run":            {overrides: "/events#" + local, gone: "none"},
		"events are stopped": {overrides: "/events#" + local, gone: "etcd-events", want: []Podless{{"events", []string{local}, true}}},
		"main is stopped":    {overrides: "/events#" + local, gone: "etcd-node", want: []Podless{{"main", []string{"https://127.0.0.1:2379"}, true}}},
		"at a node's address": {overrides: "/events#https://10.0.0.11:2479", gone: "etcd-events",
			want: []Podless{{"events", []string{"https://10.0.0.11:2479"}, true}}},
		"external": {overrides: "/events#https://b:2379;https://a:2379", gone: "etcd-events",
			want: []Podless{{"events", []string{"https://a:2379", "https://b:2379"}, false}}},
		"two addresses of one etcd": {overrides: "/events#" + local + ",coordination.k8s.io/leases#https://10.0.0.11:2379", gone: "none"},
		"one namespace":             {overrides: "/events#" + local, gone: "etcd-events", options: Options{Namespace: "kube-system"}},
	} {
		t.Run(name, func(t *testing.T) {
			objects := slices.DeleteFunc(readFixture(t, "kubeadm-events/cluster.yaml"), func(o runtime.Object) bool {
				pod, ok := o.(*corev1.Pod)
				return ok && strings.HasPrefix(pod.Name, test.gone)
			})
			setFlag(objects, "kube-apiserver", "etcd-servers-overrides", test.overrides)
			if diff := cmp.Diff(test.want, mustFind(t, test.options, objects...).Podless); diff != "" {
				t.Error(diff)
			}
		})
	}
}
