package load

import (
	"context"
	"errors"
	"io"
	"net/http"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// lateAPI serves the namespace's default service account from request number comesAt
// on. Until then it refuses pods with a real API server's message.
func lateAPI(t *testing.T, comesAt int64) *rest.Config {
	t.Helper()
	var asked atomic.Int64
	server := apiserver.New()
	server.Answer("/", func(r *http.Request) (string, error) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/serviceaccounts/default") && asked.Add(1) < comesAt:
			return "", apiserver.Error(http.StatusNotFound, `serviceaccounts "default" not found`)
		case strings.HasSuffix(r.URL.Path, "/pods") && asked.Load() < comesAt:
			return "", apiserver.Error(http.StatusForbidden,
				`pods "p" is forbidden: error looking up service account load/default: serviceaccount "default" not found`)
		case r.Method == http.MethodGet:
			return `{"metadata":{"name":"` + path.Base(r.URL.Path) + `"}}`, nil
		}
		sent, err := io.ReadAll(r.Body)
		return string(sent), err
	})
	return &rest.Config{Host: server.Start(t), ContentConfig: rest.ContentConfig{ContentType: "application/json"}}
}

func TestRunWaitsForTheServiceAccount(t *testing.T) {
	needs.Time(t, "it writes for a second")
	report, err := Run(t.Context(), lateAPI(t, 3), Options{Rate: 200, Duration: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	if report.Failed != 0 || report.Writes["create pod"] == 0 {
		t.Errorf("%d failed (the last: %v), written were %v", report.Failed, report.Last, report.Writes)
	}
}

func TestNoServiceAccountIsSaid(t *testing.T) {
	client := fake.NewClientset() // it answers even if the time is over meanwhile
	err := prepareNamespace(t.Context(), client, "load", 300*time.Millisecond)
	if !errors.Is(err, context.DeadlineExceeded) || !apierrors.IsNotFound(err) {
		t.Errorf("prepareNamespace = %v, want that its time is over, and that there is no such account", err)
	}
}
