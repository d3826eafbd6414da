//go:build linux && drills

package accident

import (
	"encoding/pem"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kubectl-etcd/kubectl-etcd/test/unfold"
)

// This file has the drills in which the operator has only the API server.

// role is who the operator is, if etcd is hidden.
type role string

const (
	administrator role = "admin"
	developer     role = "user" // may do everything in one namespace, and nothing else
)

// route says which API servers the operator reaches. The second one has started after the accident.
type route string

const (
	toFirst  route = "the first API server"
	toSecond route = "an API server that has just started"
	toBoth   route = "both API servers in turn"
)

// hide changes a story so that its operator needs no etcd. Keys and snapshots mean nothing then.
func (s *story) hide(as role, seed uint64) {
	d := dice{rand.New(rand.NewPCG(seed, 1))}
	s.role, s.route = as, pick(d, toFirst, toSecond, toBoth)
	s.encrypted, s.passesKeys, s.keyChange = false, false, ""
	if s.way == bySnapshot {
		s.way = byName
	}
	if as == developer && slices.ContainsFunc(s.deletions, func(d deletion) bool { return d.namespace == "" }) {
		s.twist = ""
		s.strike(d, func(t *thing) bool { return t.namespace != "" && !t.controlled })
	}
	s.fault = pick(d, "", "", failedRequest, cutConnection, compaction, unreadableType, timestamps)
	if *recorded { // these faults are about the API server's own history
		s.route, s.fault = toFirst, pick(d, "", "", failedRequest, cutConnection)
	}
}

// letIn writes the operator's kubeconfig. It leads to a load balancer, which signs each request in, and has the
// story's fault. intact is a revision just before the accident.
func (c *cluster) letIn(t *testing.T, s story, intact int64) {
	config, err := clientcmd.BuildConfigFromFlags("", c.Kubeconfig)
	must(t, err)
	servers := []string{config.Host}
	if s.route != toFirst {
		servers = append(servers, c.AddAPIServer(t))
	}
	if s.route == toSecond {
		servers = servers[1:]
	}
	namespace := metav1.NamespaceDefault
	if s.role == developer {
		namespace, config.Impersonate.UserName = s.deletions[0].namespace, "developer"
		c.Kubectl(t, "", "create", "rolebinding", "developer", "-n", namespace, "--clusterrole=cluster-admin", "--user=developer")
	}
	transport, err := rest.TransportFor(config)
	must(t, err)
	transport = &faultyTransport{RoundTripper: transport, fault: s.fault, compact: func() { c.compactAt(t, intact) }}
	var requests atomic.Int64
	balancer := httptest.NewTLSServer(&httputil.ReverseProxy{
		Transport: transport, FlushInterval: -1, ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
		Rewrite: func(r *httputil.ProxyRequest) {
			server, _ := url.Parse(servers[int(requests.Add(1))%len(servers)])
			r.SetURL(server)
		},
	})
	t.Cleanup(func() {
		balancer.Close()
		t.Logf("the operator has sent %d requests", requests.Load())
	})
	file, err := clientcmd.LoadFromFile(c.Kubeconfig)
	must(t, err)
	file.Contexts["test"].Namespace, file.Clusters["test"].Server = namespace, balancer.URL
	file.Clusters["test"].CertificateAuthorityData = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: balancer.Certificate().Raw})
	c.operator = filepath.Join(t.TempDir(), "kubeconfig")
	must(t, clientcmd.WriteToFile(*file, c.operator))
}

// compactAt compacts etcd as the API server's compactor does. It may be called from any goroutine.
func (c *cluster) compactAt(t *testing.T, revision int64) {
	_, noteErr := c.etcd.Put(t.Context(), "compact_rev_key", strconv.FormatInt(revision, 10))
	_, err := c.etcd.Compact(t.Context(), revision)
	if err := errors.Join(noteErr, err); err != nil {
		t.Error(err)
	}
}

// awaitForgetting tells the API server of a compaction as its own compactor does, and waits until its memory has nothing older.
func (c *cluster) awaitForgetting(t *testing.T, revision int64) {
	_, err := c.etcd.Put(t.Context(), "compact_rev_key", strconv.FormatInt(revision, 10))
	must(t, err)
	earlier := metav1.ListOptions{ResourceVersion: fmt.Sprint(revision - 1), ResourceVersionMatch: metav1.ResourceVersionMatchExact, Limit: 1}
	await(t, "the API server has forgotten the last drill", func() bool {
		return !slices.ContainsFunc(kinds(), func(k kind) bool {
			_, err := c.of(k, "").List(t.Context(), earlier)
			return !apierrors.IsResourceExpired(err)
		})
	})
}

var volumeHint = regexp.MustCompile(`kubectl (patch pv/.*)`)

// finalizerHint ends a deletion that the program doesn't end for a user who can't see whether the volumes are protected.
var finalizerHint = regexp.MustCompile(`kubectl (patch persistentvolumeclaims/.*finalizers.*)`)

// askAdministrator lets one give volumes to their claims, as the output says. It reports whether there were any.
func (c *cluster) askAdministrator(t *testing.T, out string) bool {
	found := volumeHint.FindAllStringSubmatch(unfold.Advice(out), -1)
	if hint := finalizerHint.FindStringSubmatch(unfold.Advice(out)); hint != nil && strings.Contains(out, "ending it would destroy the disks") {
		found = append(found, hint)
	}
	for _, line := range found {
		c.Kubectl(t, "", strings.Fields(strings.ReplaceAll(line[1], "'", ""))...)
	}
	if len(found) > 0 {
		c.awaitControllers(t)
	}
	return len(found) > 0
}
