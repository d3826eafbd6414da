package collect

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
)

func TestShortReportGetsItsServer(t *testing.T) {
	client := fake.NewClientset(&corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "keys"},
		Data:       map[string][]byte{"AWS_ENDPOINT_URL_S3": []byte("https://secret.test"), "AZURE_STORAGE_ACCOUNT": []byte("acme")},
	}).CoreV1()
	for _, test := range []struct{ flag, secret, reported, want string }{
		{"s3://b/etcd?endpoint=https://flag.test", "unreadable", "s3://b/etcd", "https://flag.test/b/etcd"},
		{"s3://b/etcd", "keys", "s3://b/etcd", "https://secret.test/b/etcd"},
		{"azblob://c", "keys", "azblob://c", "azblob://c?storage_account=acme"},
		{"s3://b/etcd", "", "s3://b/etcd", "s3://b/etcd"},
		{"s3://b/etcd", "keys", "https://running.test/b/etcd", "https://running.test/b/etcd"},
	} {
		pod := corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "a"},
			Spec:       agent.DaemonSet(agent.Options{EnvFrom: test.secret, Args: []string{"--archive", test.flag}}).Spec.Template.Spec,
		}
		report := &agent.Report{Archive: test.reported}
		completeLocations(t.Context(), client, []agent.Agent{{Namespace: pod.Namespace, Pod: pod.Name, Report: report}}, []corev1.Pod{pod})
		if report.Archive != test.want {
			t.Errorf("%+v: %s", test, report.Archive)
		}
	}
}
