package cmd

import (
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

func TestFindArchive(t *testing.T) {
	for name, test := range map[string]struct{ namespace, annotation, etcd, location, env, want, fails, signKey string }{
		"the agent's":           {namespace: "kube-system", etcd: "main", location: "s3://a", want: "s3://a"},
		"the environment first": {namespace: "kube-system", etcd: "main", location: "s3://a", env: "s3://b", want: "s3://b"},
		"a tenant's pod":        {namespace: "shop", etcd: "main", location: "s3://a"},
		"a kubelet's pod":       {namespace: "kube-system", annotation: corev1.MirrorPodAnnotationKey, etcd: "main", location: "s3://a"},
		"of another etcd":       {namespace: "kube-system", etcd: "events", location: "s3://a"},
		"a folder on a node":    {namespace: "kube-system", etcd: "main", location: t.TempDir(), fails: " on node node1"},
		"one that signs":        {namespace: "kube-system", etcd: "main", location: "s3://a", want: "s3://a", signKey: "key"},
	} {
		var installed agentOptions
		installed.place, _ = store.ParseLocation(test.location)
		template := agent.Objects(agent.Options{SignKey: test.signKey, Args: installed.args(discover.Cluster{}, "prod", test.etcd, "uid")})[0].(*appsv1.Deployment).Spec.Template
		pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
		pod.Namespace, pod.Annotations, pod.Spec.NodeName = test.namespace, map[string]string{test.annotation: ""}, "node1"
		s, _, _ := testSession(map[string]string{archiveEnv: test.env})
		o := newObjectOptions(s)
		c := &connect.Cluster{Cluster: discover.Cluster{Name: "main"}, Kubernetes: &connect.Kubernetes{Client: fake.NewClientset(pod)}}
		found, err := o.findArchive(t.Context(), &o.target, c)
		if o.signed != (test.signKey != "") || found != (test.want != "") || o.location != test.want || (err != nil) != (test.fails != "") || err != nil && !strings.Contains(err.Error(), test.fails) {
			t.Errorf("%s: found %t, %q, %v", name, found, o.location, err)
		}
	}
}

// The archive in the environment is read only for an object that is gone, and that etcd has forgotten.
func TestUndeleteChoosesItsSource(t *testing.T) {
	t.Parallel()
	cluster, reach := upkeepCluster(t, etcdtest.Options{})
	raw, archive := cluster.Open(cluster.Leader()).Raw(), t.TempDir()
	for _, name := range []string{"old", "recent", "there"} {
		etcdtest.Put(t, raw, "/registry/namespaces/"+name, string(registrytest.Stored(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}})))
	}
	if code, _, stderr := upkeep(t.Context(), "backup --no-encryption --archive-name a --archive "+archive, reach); code != exitOK {
		t.Fatal(stderr)
	}
	gone, err := raw.Delete(t.Context(), "/registry/namespaces/old")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := raw.Compact(t.Context(), gone.Header.Revision, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	if _, err := raw.Delete(t.Context(), "/registry/namespaces/recent"); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]int{"old": exitOK, "recent": exitOK, "there": exitError} {
		s, out, errOut := testSession(map[string]string{archiveEnv: archive})
		code := s.execute(t.Context(), newRootCommand(s), slices.Concat([]string{"undelete", "ns/" + name, "--yes", "--scratch-dir", t.TempDir()}, reach))
		if code != want || strings.Contains(errOut.String(), archive) != (name == "old") {
			t.Errorf("%s: code %d\n%s%s", name, code, out, errOut)
		}
	}
}
