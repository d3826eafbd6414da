package daemon

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

func TestARecorderTellsOtherPodsOnlyWhetherItIsReady(t *testing.T) {
	s := &Single{Options: backup.ArchiveOptions{Archive: &store.Archive{}}}
	ask := func(path, from string, code int, hasText bool) {
		t.Helper()
		request, answer := httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil), httptest.NewRecorder()
		request.RemoteAddr = from
		s.Handler(agent.Report{}).ServeHTTP(answer, request)
		if answer.Code != code || answer.Body.Len() > 0 != hasText {
			t.Errorf("%s from %s: %d, %q", path, from, answer.Code, answer.Body)
		}
	}
	const pod, forwarded = "10.244.0.7:4000", "127.0.0.1:4000"
	ask(agent.ReportPath, pod, http.StatusForbidden, false)
	ask(agent.ReportPath, "127.0.0.6:4000", http.StatusForbidden, false)
	ask(agent.ReportPath, forwarded, http.StatusOK, true)
	ask(agent.LivePath, pod, http.StatusOK, false)
	ask(agent.ReadyPath, pod, http.StatusServiceUnavailable, false)
	s.progress.see(backup.Notice{Base: &backup.BaseNotice{Mark: store.Mark{Writer: 1}, Info: store.Info{Last: 5}}}, time.Now())
	ask(agent.ReadyPath, pod, http.StatusOK, false)
}
