package source

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

func TestIsName(t *testing.T) {
	for text, want := range map[string]bool{
		"etcd-snapshot-node0-1767096000": true, "on-demand-a.example.com-1767096000.zip": true, "local-on-demand-node0-1767096000-0a1b2c": true,
		"snapshot.db": false, "main": false, "./on-demand-node0-1767096000": false, "a/b-1767096000": false, "-a-1767096000": false,
	} {
		if IsNativeName(text) != want {
			t.Errorf("%s: want %t", text, want)
		}
	}
}

func TestSchedule(t *testing.T) {
	for args, want := range map[string]string{
		`["server"]`: "0 */12 * * *", `no JSON`: "0 */12 * * *", `["server","--etcd-snapshot-schedule-cron","@hourly"]`: "@hourly",
		`["--etcd-disable-snapshots","--token","x"]`: "", `["--etcd-disable-snapshots","true","--etcd-disable-snapshots=false"]`: "0 */12 * * *",
	} {
		if got := parseArgs(args).Schedule(); got != want {
			t.Errorf("%s: got %q", args, got)
		}
	}
}

func TestFileIsReadOnlyFromItsServersFolder(t *testing.T) {
	set := NativeSet{Servers: map[string]NativeFlags{"a": {}, "b": {"etcd-snapshot-dir": "/backup/"}}}
	for place, read := range map[string]bool{
		"a:/k3s/server/db/snapshots/x": true, "b:/backup/x": true,
		"a:/backup/x": false, "a:/k3s/server/token": false, "a:/k3s/server/db/snapshots/../../token": false, "worker:/k3s/server/db/snapshots/x": false,
	} {
		node, location, _ := strings.Cut(place, ":")
		script, err := set.Script(NativeSnapshot{Node: node, Location: location}, "/k3s/server/db/etcd")
		if read && !strings.Contains(script, location) || !read && !errors.Is(err, ErrElsewhere) {
			t.Errorf("%s: %q, %v", place, script, err)
		}
	}
}

func TestObjectIsReadOnlyFromTheServersBucket(t *testing.T) {
	client := fake.NewClientset(&corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "s3"},
		Data:       map[string][]byte{"etcd-s3-bucket": []byte("c"), "etcd-s3-region": []byte("eu-west-1")},
	}).CoreV1()
	set := NativeSet{Servers: map[string]NativeFlags{
		"a": {"etcd-s3-bucket": "b", "etcd-s3-folder": "etcd/", "etcd-s3-endpoint": "s3.test"}, "b": {"etcd-s3-config-secret": "s3"},
	}}
	for _, test := range []struct{ location, endpoint, want string }{
		{"s3://b/etcd/x", "s3.test", "s3://b/etcd?endpoint=https%3A%2F%2Fs3.test&region=us-east-1"},
		{"s3://c/x", amazon, "s3://c?region=eu-west-1"},
		{"s3://b/etcd/x", "other.test", ""},
		{"s3://b/other/x", "s3.test", ""},
	} {
		got, err := set.bucketOf(t.Context(), client, NativeSnapshot{Location: test.location, s3: &s3Server{test.endpoint}})
		if got != test.want || errors.Is(err, ErrElsewhere) != (test.want == "") {
			t.Errorf("%+v: %q, %v", test, got, err)
		}
	}
}

func TestOnNode(t *testing.T) {
	root, system := t.TempDir(), distro.System{ID: distro.K3s}
	if set, err := NativeOnNode(root, "a", system, nil); err != nil || len(set.Snapshots) > 0 {
		t.Fatalf("without a folder: %+v, %v", set, err)
	}
	for name, content := range map[string]string{"s-a-1767000000": "x", "s-a-1767096000.zip": "x", "s-a-1767099000.part": "x", "s-a-1767099999": "", "notes": "x"} {
		if err := os.WriteFile(filepath.Join(root, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	set, err := NativeOnNode(root, "a", system, NativeFlags{"etcd-snapshot-dir": "/"})
	if err != nil || len(set.Snapshots) != 2 || set.Snapshots[0].Location != "/s-a-1767096000.zip" || set.Snapshots[0].Time.Unix() != 1767096000 {
		t.Errorf("%+v, %v", set, err)
	}
}
