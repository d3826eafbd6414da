package agent

import (
	"fmt"
	"os"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

func TestInstallAndTheProxy(t *testing.T) {
	const office, nodes = "http://me:S3CRET@office.test:3128", "http://nodes.test:3128"
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "keys"}, Data: map[string][]byte{"HTTPS_PROXY": []byte(nodes)}}
	for _, test := range []struct {
		flags, mine, except string
		installed           bool
		says, copied        string
	}{
		{},
		{mine: office, says: "tried through the proxy office.test:3128, which the agents don't get"},
		{mine: office, except: ".test"},
		{mine: "127.0.0.1:3128", says: "set HTTPS_PROXY to theirs"},
		{flags: "--copy-proxy", mine: office, says: "office.test:3128; its address", copied: office},
		{flags: "--copy-proxy", mine: "localhost:3128", says: "its own node", copied: "localhost:3128"},
		{flags: "--copy-proxy", says: "nothing to copy"},
		{flags: "--copy-proxy --env-from keys", mine: office, says: "doesn't change your Secret"},
		{flags: "--env-from keys", mine: office, says: "nodes.test:3128, from the Secret"},
		{flags: "--copy-credentials", mine: office, installed: true, says: "nodes.test:3128, from the Secret", copied: nodes},
		{flags: "--copy-proxy=false", installed: true},
	} {
		o, err := settled(t, "--archive https://s3.test/bucket --no-encryption "+test.flags, nil)
		if err != nil {
			t.Fatal(err)
		}
		o.Getenv = func(name string) string {
			return map[string]string{"https_proxy": test.mine, "NO_PROXY": test.except}[name]
		}
		site := &agentSite{Installer: agent.Installer{Client: fake.NewClientset(secret)}}
		if test.installed {
			site.installed.Secret = secret
		}
		r := agent.Request{Store: agent.Store{Bucket: &store.Bucket{}}}
		if err := o.handOver(t.Context(), site, &r); err != nil {
			r.Store.Warnings = []warning.Warning{warning.Advisory(warning.State, "%s", err.Error())}
		}
		said := strings.Join(warning.Strings(r.Store.Warnings), "") + o.way.proxy
		if !strings.Contains(said, test.says) || test.says == "" && said != "" || strings.Contains(said, "S3CRET") || r.Store.Credentials["HTTPS_PROXY"] != test.copied {
			t.Errorf("%+v: says %q, and copies %v", test, said, r.Store.Credentials)
		}
	}
}

func TestPodsLocation(t *testing.T) {
	profiles := t.TempDir() + "/config"
	if err := os.WriteFile(profiles, []byte("[profile lab]\nregion = eu\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{
		"AWS_CONFIG_FILE": profiles, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull, "AWS_REGION": "", "AWS_DEFAULT_REGION": "",
		"AWS_ENDPOINT_URL_S3": "http://127.0.0.1:1", "AWS_EC2_METADATA_DISABLED": "true",
	} {
		t.Setenv(name, value)
	}
	for flags, want := range map[string]string{"": "s3://bucket", "--service-account me": "s3://bucket?endpoint=http://127.0.0.1:1&region=eu"} {
		o, err := settled(t, "--archive s3://bucket?profile=lab --no-encryption "+flags, nil)
		if err == nil {
			err = o.completePlace(t.Context(), nil, agent.Installed{})
		}
		if args := fmt.Sprint(o.args(discover.Cluster{}, "prod", "main", "")); err != nil || !strings.Contains(args, "--archive "+want+" ") {
			t.Errorf("%q: %s, %v", flags, args, err)
		}
	}
}

func TestANewLoginKeepsTheServer(t *testing.T) {
	secret := func(name, server string) *corev1.Secret {
		return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: name}, Data: map[string][]byte{"AWS_ENDPOINT_URL_S3": []byte(server)}}
	}
	secrets := fake.NewClientset(secret("old", "https://s3.test"), secret("bare", ""), secret("moved", "https://new.test")).CoreV1()
	for _, test := range []struct{ old, flags, mine, want string }{
		{"old", "--service-account me", "", "https://s3.test"},
		{"old", "--copy-credentials", "", "https://s3.test"},
		{"old", "--env-from bare", "https://new.test", "https://s3.test"},
		{"old", "--copy-credentials", "https://new.test", ""},
		{"old", "--env-from moved", "", ""},
		{"old", "--env-from old", "", ""},
		{"gone", "--copy-credentials", "", ""},
	} {
		o, err := settled(t, "--archive s3://bucket --no-encryption "+test.flags, nil)
		if err != nil {
			t.Fatal(err)
		}
		o.Getenv = func(name string) string { return map[string]string{"AWS_ENDPOINT_URL": test.mine}[name] }
		err = o.completePlace(t.Context(), secrets, agent.Installed{DaemonSet: agent.DaemonSet(agent.Options{EnvFrom: test.old, Args: []string{"--archive", "s3://bucket"}})})
		if err != nil || o.place.Endpoint() != test.want {
			t.Errorf("%+v: %s, %v", test, o.place, err)
		}
	}
}
