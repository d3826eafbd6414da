package inspect

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
)

func TestArchiveThatIsYoungerThanItsCluster(t *testing.T) {
	t.Parallel()
	c := startCluster(t, "/registry/")
	created := metav1.NewTime(time.Now().Add(-48 * time.Hour))
	c.put("namespaces/kube-system", registrytest.Stored(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: created}}))
	dir, _ := c.archive(c.floodEvents)
	for since, want := range map[string]int{"1d": cli.ExitError, "3d": cli.ExitOK} {
		code, out, errOut := execute(t, "top", dir, "--since", since)
		if code != want || !strings.Contains(errOut, "the archive's changes begin later") || !strings.Contains(out, "events grew") {
			t.Errorf("--since %s: code %d, want %d\n%s%s", since, code, want, out, errOut)
		}
	}
}
