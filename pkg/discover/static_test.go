package discover

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestStarts(t *testing.T) {
	running := []string{"etcd", "--name=node0", "--data-dir=/var/lib/etcd"}
	for _, test := range []struct {
		command []string
		want    bool
	}{
		{running, true},
		{[]string{"etcd", "--name=$(NODE)", "--data-dir=/var/lib/etcd"}, true},
		{append([]string{"ionice", "-c2", "-n0"}, running...), true},
		{[]string{"sh", "-c", "exec etcd --data-dir=/var/lib/etcd $MORE"}, true},
		{[]string{"etcd", "--name=$(NODE)", "--data-dir=/var/lib/etcd-events"}, false},
		{[]string{"etcd", "--name=node0"}, false},
		{[]string{"sh", "-c", "exec etcd $ALL"}, false},
		{[]string{"kube-apiserver", "--name=node0", "--data-dir=/var/lib/etcd"}, false},
		{nil, false},
	} {
		if got := Starts(&corev1.Container{Command: test.command}, running); got != test.want {
			t.Errorf("%q: %t", test.command, got)
		}
	}
}
