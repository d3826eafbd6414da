package cli

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

func TestFlagsAndVariablesAreCombined(t *testing.T) {
	s, _, _ := testSession(map[string]string{"ETCDCTL_CACERT": "ca", "ETCDCTL_CERT": "other", "ETCDCTL_KEY": "key"})
	o := NewTarget(s)
	o.Timeout, o.files.Cert, o.Endpoints = time.Second, "cert", []string{"a", "b:1", ""}
	if err := o.Complete(nil); err != nil {
		t.Fatal(err)
	}
	options, err := o.ConnectOptions()
	if want := (connect.Files{CA: "ca", Cert: "cert", Key: "key"}); err != nil || options.Files != want || fmt.Sprint(options.Endpoints) != "[https://a:2379 https://b:1]" {
		t.Errorf("%+v at %v, %v", options.Files, options.Endpoints, err)
	}
}

func TestTargetComplete(t *testing.T) {
	for _, test := range []struct {
		name string
		set  func(*Target)
		args []string
		want string // part of the usage error; empty: none
	}{
		{"nothing", func(*Target) {}, nil, ""},
		{"argument", func(*Target) {}, []string{"main"}, ""},
		{"argument and flag", func(o *Target) { o.Name = "events" }, []string{"main"}, "both --etcd"},
		{"level as kubectl takes it", func(o *Target) { o.Verbosity = 1 }, []string{"6"}, "write -v=6"},
		{"empty argument", func(*Target) {}, []string{""}, "name of the cluster is empty"},
		{"key missing", func(o *Target) { o.files.Cert = "x" }, nil, "needed together"},
		{"secret and files", func(o *Target) { o.certSecret, o.files.CA = "a/b", "x" }, nil, ""},
		{"secret and certificate", func(o *Target) { o.certSecret, o.files.Cert, o.files.Key = "a/b", "x", "y" }, nil, "can't be combined"},
		{"secret without namespace", func(o *Target) { o.certSecret = "b" }, nil, "NAMESPACE/NAME"},
		{"secret without Kubernetes", func(o *Target) { o.certSecret, o.Endpoints = "a/b", []string{"x"} }, nil, "--cert-secret and --endpoints can't"},
		{"timeout", func(o *Target) { o.Timeout = 0 }, nil, "--timeout"},
		{"endpoint", func(o *Target) { o.Endpoints = []string{"ftp://x"} }, nil, "ftp"},
		{"password", func(o *Target) { o.Endpoints = []string{"https://root:secret@h:1"} }, nil, `"…@h:1"`},
		{"a name beside endpoints", func(o *Target) { o.Endpoints = []string{"h"} }, []string{"events"}, "omit --etcd"},
		{"all beside endpoints", func(o *Target) { o.Endpoints, o.all = []string{"h"}, true }, nil, "omit --etcd"},
		{"relay without Kubernetes", func(o *Target) { o.OnNode, o.relay = true, true }, nil, "--relay and --on-node"},
	} {
		s, _, _ := testSession(nil)
		o := NewTarget(s)
		o.Timeout = time.Second
		test.set(&o)
		checkUsage(t, test.name, o.Complete(test.args), test.want)
	}
}

func TestLogin(t *testing.T) {
	for _, test := range []struct {
		flag           string
		env            map[string]string
		user, password string
		fails          bool
	}{
		{"", nil, "", "", false},
		{"root:a:b", nil, "root", "a:b", false},
		{"root", map[string]string{"ETCDCTL_PASSWORD": "p"}, "root", "p", false},
		{"root", nil, "", "", true},
		{"", map[string]string{"ETCDCTL_USER": "u:p"}, "u", "p", false},
		{"root:x", map[string]string{"ETCDCTL_USER": "u:p"}, "root", "x", false},
	} {
		s, _, _ := testSession(test.env)
		o := NewTarget(s)
		o.user = test.flag
		user, password, err := o.Login()
		if user != test.user || password != test.password || (err != nil) != test.fails {
			t.Errorf("%q %v: %q %q %v", test.flag, test.env, user, password, err)
		}
	}
}

// However much is logged, a Secret's content is not.
func TestLogHoldsNoSecret(t *testing.T) {
	const key = "VEhFLUtFWQ=="
	api := apiserver.New()
	api.Page("/api/v1/namespaces/x/secrets/s", `{"apiVersion":"v1","kind":"Secret","metadata":{"name":"s"},"data":{"tls.key":"`+key+`"}}`)
	s, _, errOut := testSession(nil)
	s.Verbosity, s.Bridge = 10, bridgeKlog
	if err := s.Complete(); err != nil {
		t.Fatal(err)
	}
	defer bridgeKlog(slog.New(slog.DiscardHandler), 0)
	client, err := kubernetes.NewForConfig(&rest.Config{Host: api.Start(t), ContentConfig: rest.ContentConfig{ContentType: "application/json"}})
	if err != nil {
		t.Fatal(err)
	}
	secret, err := client.CoreV1().Secrets("x").Get(t.Context(), "s", metav1.GetOptions{})
	if err != nil || string(secret.Data["tls.key"]) != "THE-KEY" {
		t.Fatalf("got %v %v", secret, err)
	}
	if log := errOut.String(); !strings.Contains(log, "/api/v1/namespaces/x/secrets/s") || strings.Contains(log, key) {
		t.Errorf("the log is\n%s", log)
	}
}

func TestRelayFlags(t *testing.T) {
	wantProblems(t, map[string]string{
		"--relay --relay-image i":                   "",
		"--relay":                                   "",
		"--relay --relay-image i --endpoints h":     "--endpoints",
		"--relay --relay-image i --cert-secret a/b": "--cert-secret",
		"--relay --relay-image i --cert c --key k":  "--cert",
		"--relay-image i --cert c --key k":          "",
		"--relay --relay-image i --cacert c":        "--cacert",
	})
}

// wantProblems completes targets with these flags; the error must contain the
// corresponding text, or be nil if that text is empty.
func wantProblems(t *testing.T, problems map[string]string) {
	t.Helper()
	for args, problem := range problems {
		s, _, _ := testSession(nil)
		o := NewTarget(s)
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		o.AddFlags(flags)
		if err := flags.Parse(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		err := o.Complete(nil)
		if (err == nil) != (problem == "") || err != nil && !strings.Contains(err.Error(), problem) {
			t.Errorf("%s: got %v, want %q", args, err, problem)
		}
	}
}

func TestHelperFlags(t *testing.T) {
	wantProblems(t, map[string]string{
		"--helper":                         "",
		"--helper --helper-image i":        "",
		"--helper --relay --relay-image i": "--relay",
		"--helper --endpoints h":           "--endpoints",
		"--helper --on-node":               "--on-node",
		"--helper --cert-secret a/b":       "--cert-secret",
		"--helper --cert c --key k":        "--cert",
		"--helper --cacert c":              "--cacert",
	})
}
