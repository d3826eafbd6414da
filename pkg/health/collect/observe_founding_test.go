package collect

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

func TestServerThatStartedEmpty(t *testing.T) {
	t.Parallel()
	const month = 30 * 24 * time.Hour
	sources := etcdtest.Start(t, 1, etcdtest.Options{}).Sources()
	for name, test := range map[string]struct {
		distro, issuer string
		ca, objects    time.Duration // their ages
		annotation     string
		warns          bool
	}{
		"k3s":               {"k3s", "k3s", month, time.Minute, "other", true},
		"RKE2":              {"rke2", "rke2", month, time.Hour, "other", true},
		"a new cluster":     {"rke2", "rke2", 20 * time.Minute, time.Minute, "other", false},
		"a rotated CA":      {"k3s", "k3s", time.Minute, 24 * time.Hour, "other", false},
		"the user's CA":     {"k3s", "company", month, time.Minute, "other", false},
		"it was long ago":   {"k3s", "k3s", 2 * month, month, "other", false},
		"it was on purpose": {"k3s", "k3s", month, time.Minute, health.AcceptedNew, false},
	} {
		authority := certs.NewAuthority(fmt.Sprint(test.issuer, "-server-ca@", time.Now().Add(-test.ca).Unix()))
		system, root := &corev1.Namespace{}, &corev1.ConfigMap{Data: map[string]string{"ca.crt": string(authority.CertPEM)}}
		system.CreationTimestamp, system.Annotations = metav1.NewTime(time.Now().Add(-test.objects)), map[string]string{test.annotation: "true"}
		etcdtest.Put(t, sources[0].Client.Raw(), "/registry/namespaces/kube-system", string(registrytest.Stored(t, system)))
		etcdtest.Put(t, sources[0].Client.Raw(), "/registry/configmaps/kube-system/"+rootCAName, string(registrytest.Stored(t, root)))

		c := &connect.Cluster{Cluster: discover.Cluster{Distro: test.distro}, Transport: connect.Relay, Members: []*connect.Member{{Source: sources[0]}}}
		seen := Observer{Cluster: c, Timeout: time.Minute}.Observe(t.Context(), etcd.Observe(t.Context(), sources, time.Minute), health.NeedsCauses)
		if v := health.Evaluate(seen).Verdict(seen.Tally); strings.Contains(v.Summary, "started empty") != test.warns {
			t.Errorf("%s: %s (%+v)", name, v.Summary, seen.Founding)
		}
	}
}

func TestOnlyAMemberWithoutALeaderDatesItsCluster(t *testing.T) {
	sources := etcdtest.Start(t, 1, etcdtest.Options{}).Sources()
	system := &corev1.Namespace{}
	system.CreationTimestamp = metav1.Unix(1_700_000_000, 0)
	etcdtest.Put(t, sources[0].Client.Raw(), "/registry/namespaces/kube-system", string(registrytest.Stored(t, system)))
	o := Observer{Cluster: &connect.Cluster{Members: []*connect.Member{{Source: sources[0]}}}, Timeout: time.Minute}
	f := &health.Observation{Own: sources[0].Name, Overview: etcd.Observe(t.Context(), sources, time.Minute)}
	f.Node = &nodecheck.State{APIServer: &nodecheck.APIServer{Prefix: "/registry"}}
	if got := o.foundedByOwn(t.Context(), f); !got.IsZero() {
		t.Errorf("with a leader: %s", got)
	}
	f.Members[0].Status.Leader = 0
	if got := o.foundedByOwn(t.Context(), f); got.Unix() != 1_700_000_001 {
		t.Errorf("without a leader: %s", got)
	}
	f.System.ID, f.Disagree, f.Members[0].Healthy = distro.K3s, true, false
	for staged, kept := range map[int64]bool{1_600_000_000: false, 1_700_000_002: true} {
		f.Node.Founded = time.Unix(staged, 0)
		if o.probeFromNode(t.Context(), f); f.OwnKept != kept {
			t.Errorf("with files from %d, the data is taken for kept: %t", staged, f.OwnKept)
		}
	}
}
