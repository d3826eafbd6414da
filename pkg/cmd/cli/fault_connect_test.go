package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

// Whatever prevents the connection to etcd, a hint gives the next step.
func TestConnectHints(t *testing.T) {
	_, noAuthority := connect.Files{CA: t.TempDir() + "/ca.crt"}.Read()
	for _, test := range []struct {
		err  error
		code int
		want []string // suffixes of the hints' lines, in order
	}{
		{&connect.SeveralError{Clusters: []string{"main", "events"}}, ExitUsage, []string{"--etcd main"}},
		{&connect.UnknownError{Name: "x", Clusters: []string{"main", "events"}}, ExitUsage, []string{"--etcd main"}},
		{&connect.MissingRightsError{Rights: []connect.Right{{Namespace: "ns", Verb: "delete", Resource: "pods"}, {Namespace: "ns", Verb: "get", Resource: "pods/log"}, {Namespace: "ns", Verb: "get", Resource: "secrets", Name: "etcd"}}}, ExitError,
			[]string{"kubectl auth can-i delete pods -n ns", "kubectl auth can-i get pods --subresource=log -n ns", "kubectl auth can-i get secrets/etcd -n ns"}},
		{&connect.NoSecretError{Namespace: "a b", Err: errors.New("none")}, ExitError, []string{"kubectl get secrets -n 'a b'"}},
		{fmt.Errorf("etcd %q %w", "main", connect.ErrNeedsCertificate), ExitError, []string{"--helper", "--yes", "--key FILE", "healthcheck-client.key"}},
		{fmt.Errorf("%w: %w", connect.ErrNodeCertificates, &connect.CertificateError{Err: errors.New("no such file")}), ExitError, []string{"--key FILE", "healthcheck-client.key"}},
		{fmt.Errorf("%w: %w", connect.ErrNodeCertificates, noAuthority), ExitError, []string{"the API server on this node", "--key FILE", "healthcheck-client.key"}},
		{fmt.Errorf("%w: %w", connect.ErrNodeCertificates, etcd.ErrExpired), ExitError, []string{"correct this machine's clock"}},
	} {
		s, _, _ := testSession(nil)
		f := s.Explain(fmt.Errorf("look: %w", test.err), "kubectl etcd x")
		f.Hints = strings.Split(strings.Join(f.Hints, "\n"), "\n")
		if f.Code != test.code || len(f.Hints) != len(test.want) {
			t.Errorf("%v: code %d, hints %q", test.err, f.Code, f.Hints)
			continue
		}
		for i, want := range test.want {
			if !strings.HasSuffix(f.Hints[i], want) {
				t.Errorf("%v: hint %q, want one that ends with %q", test.err, f.Hints[i], want)
			}
		}
	}
}

func TestUnreachableAPIServer(t *testing.T) {
	s, _, _ := testSession(nil)
	for _, test := range []struct {
		err  error
		code int
	}{
		{fmt.Errorf("%w: https://h: %w", tunnel.ErrUnreachable, &net.OpError{Op: "dial", Err: errors.New("connection refused")}), exitUnreachable},
		{fmt.Errorf("%w: https://h gave no answer in time: %w", tunnel.ErrUnreachable, context.DeadlineExceeded), exitUnreachable},
		{&discover.NotFoundError{Reason: "r", Instead: command.Textf("i")}, ExitNotFound},
		{fmt.Errorf("%w: %w", connect.ErrSearch, forbidden("list", "pods", "", "kube-system")), ExitError},
	} {
		f := s.Explain(test.err, "x")
		if f.Code != test.code {
			t.Errorf("%v: %+v, want code %d", test.err, f, test.code)
		}
		// Without etcd an API server that starts knows no roles, and refuses everybody.
		if onNode := strings.Contains(strings.Join(f.Hints, "\n"), "--on-node"); onNode != (test.code != ExitNotFound) {
			t.Errorf("%v: hints %q", test.err, f.Hints)
		}
	}
}

// A node's certificate is used only if the user agrees, after being told what
// that involves.
func TestOffer(t *testing.T) {
	places := func(nodes ...string) (places []relay.Place) {
		for _, node := range nodes {
			places = append(places, relay.Place{Namespace: "kube-system", Node: node, CA: "/pki/ca.crt", Cert: "/pki/c.crt", Key: "/pki/c.key"})
		}
		return places
	}
	for answer, want := range map[string]bool{"y\n": true, " YES \n": true, "n\n": false, "\n": false, "": false, "yessir\n": false} {
		for _, test := range []struct {
			access connect.Access
			said   []string
		}{
			{connect.Access{Transport: connect.Relay, Cluster: "main", Image: "i:1", Places: places("node0", "node1")}, []string{"node0, node1", "Start these temporary pods, to reach etcd? [y/N]"}},
			{connect.Access{Transport: connect.Helper, Cluster: "main", Image: "i:1", Places: places("node0")}, []string{"read from node node0", "Read etcd's client certificate from this node? [y/N]"}},
		} {
			s, _, errOut := testSession(nil)
			s.In = strings.NewReader(answer)
			o := NewTarget(s)
			if agreed, err := o.offer(t.Context(), test.access); agreed != want || err != nil {
				t.Errorf("%s, answered with %q: %t, %v", test.access.Transport, answer, agreed, err)
			}
			for _, want := range append(test.said, `etcd "main" needs a client certificate`, "/pki/c.key", "i:1") {
				if !strings.Contains(errOut.String(), want) {
					t.Errorf("%s: %q is missing in %s", test.access.Transport, want, errOut)
				}
			}
		}
	}
	s, _, _ := testSession(nil)
	o := NewTarget(s)
	o.OnNode = true
	if options, err := o.ConnectOptions(); err != nil || options.Offer != nil {
		t.Errorf("without a terminal somebody would be asked: %v", err)
	}
}

// Which certificate files count.
func TestCertificateFiles(t *testing.T) {
	flags, environment := connect.Files{CA: "a", Cert: "b", Key: "c"}, connect.Files{CA: "d", Cert: "e", Key: "f"}
	env := map[string]string{"ETCDCTL_CACERT": environment.CA, "ETCDCTL_CERT": environment.Cert, "ETCDCTL_KEY": environment.Key}
	for _, test := range []struct {
		name   string
		files  connect.Files
		secret string
		want   connect.Files
	}{
		{"flags before the environment", flags, "", flags},
		{"the environment", connect.Files{}, "", environment},
		{"a Secret that is named before the environment", connect.Files{}, "a/b", connect.Files{}},
		{"with an authority of its own", connect.Files{CA: "a"}, "a/b", connect.Files{CA: "a"}},
	} {
		s, _, _ := testSession(env)
		o := NewTarget(s)
		o.files, o.certSecret = test.files, test.secret
		if diff := cmp.Diff(test.want, o.certificateFiles()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.name, diff)
		}
	}
}

func TestHintsForTheNodesBuild(t *testing.T) {
	s, _, _ := testSession(nil)
	for want, err := range map[string]error{
		"GOOS=linux GOARCH=arm64 go install example.com/tool@v1.0.0": &node.MissingBuildError{Architecture: "arm64", Package: "example.com/tool@v1.0.0"},
		"archive into /opt/bin":      &node.MissingBuildError{Released: true, Dir: "/opt/bin"},
		"unset KUBECTL_ETCD_PROGRAM": &node.MissingBuildError{OtherVersion: true},
		"make build linux":           &node.MissingBuildError{},
		"mount -o remount,exec /var": &node.StartError{Mount: "/var"},
	} {
		if got := strings.Join(s.Explain(err, "kubectl etcd recover").Hints, "\n"); !strings.Contains(got, want) {
			t.Errorf("the hints are %q, want %q", got, want)
		}
	}
}

func TestWrongProgramHintNeedsNoRelease(t *testing.T) {
	s, _, _ := testSession(nil)
	if got := strings.Join(s.Explain(recover.ErrProgram, "kubectl etcd recover").Hints, "\n"); !strings.Contains(got, "GOOS=linux") {
		t.Errorf("the hints are %q", got)
	}
}
