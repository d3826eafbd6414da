package health

import (
	"context"
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// forbidding is a member that doesn't show its list.
type forbidding struct{ reader }

func (forbidding) Members(context.Context) ([]etcd.Member, error) { return nil, etcd.ErrPermission }

func TestExpiredCertificateWithoutAMemberList(t *testing.T) {
	for _, w := range []world{{nodes: make([]node, 1)}, {nodes: make([]node, 3)}, {nodes: []node{{}, {}, {stopped: true}}}} {
		f := w.observe(t)
		var sources []etcd.Source
		for i, m := range f.Members {
			sources = append(sources, etcd.Source{Name: m.Name, Reader: forbidding{reader{world: w, i: i}}})
		}
		f.Overview = etcd.Observe(t.Context(), sources, time.Hour)
		f.Node.Certificates = []nodecheck.Certificate{{Role: nodecheck.Server, File: "server.crt", Chain: []*x509.Certificate{{}}}}
		if v := f.judge(); v.Level != etcd.LevelCritical || !strings.Contains(v.Summary, "server.crt expired") {
			t.Errorf("%+v: %s: %s", w.nodes, v.Level, words(v))
		}
	}
}
