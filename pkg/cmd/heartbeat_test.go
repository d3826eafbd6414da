package cmd

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
)

const heartbeatToken = "S3CR3T"

func TestOnlyASoundBackupCallsTheHeartbeat(t *testing.T) {
	site := startFileSite(t)
	var calls atomic.Int32
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		calls.Add(1)
		if r.URL.Path != "/"+heartbeatToken {
			http.Error(w, r.URL.Path, http.StatusNotFound)
		}
	}))
	defer service.Close()
	url := service.URL + "/" + heartbeatToken
	words := strings.NewReplacer("CHECK", url, "ARCHIVE", "--archive nas --archive-name a --no-encryption")
	for _, test := range []struct {
		flags, variable string
		code            int
		calls           int32
		says            string
	}{
		{flags: "-f s.db --heartbeat-url CHECK -v -o json", calls: 1},
		{flags: "ARCHIVE --heartbeat-url=CHECK -o wide", calls: 1},
		{flags: "-f s.db", variable: url, calls: 1},
		{flags: "-f s.db --heartbeat-url off", variable: url},
		{flags: "-f s.db --heartbeat-url CHECK-old", calls: 1, says: "the backup is saved, but its heartbeat has failed: the service refuses"},
		{flags: "-f - --heartbeat-url CHECK", code: cli.ExitUsage, says: "--heartbeat-url off"},
		{flags: "-f -", variable: url, code: cli.ExitUsage, says: "can't be combined with " + cli.HeartbeatEnv},
		{flags: "-f - --heartbeat-url off", variable: url},
		{flags: "ARCHIVE --dry-run --heartbeat-url CHECK"},
		{flags: "-f missing/s.db --heartbeat-url CHECK -o json", code: cli.ExitError},
		{flags: "-f s.db --heartbeat-url hc.example/" + heartbeatToken, code: cli.ExitUsage, says: "--heartbeat-url is neither a URL nor off"},
		{flags: "-f s.db", variable: heartbeatToken, code: cli.ExitUsage, says: cli.HeartbeatEnv + " is neither"},
		{flags: "-f s.db --heartbeat-url CHECK --every 1h", code: cli.ExitUsage, says: "--heartbeat-url HEARTBEAT-URL"},
		{flags: "-f s.db --heartbeat-url HEARTBEAT-URL", code: cli.ExitUsage, says: "is a placeholder"},
	} {
		t.Chdir(t.TempDir())
		calls.Store(0)
		args := slices.Concat([]string{"backup"}, strings.Fields(words.Replace(test.flags)), site.reach)
		code, stdout, stderr := runIn(t, map[string]string{cli.HeartbeatEnv: test.variable}, args...)
		saidRight := strings.Contains(stderr, test.says) && !strings.Contains(stdout+stderr, heartbeatToken)
		if code != test.code || calls.Load() != test.calls || !saidRight {
			t.Errorf("%s: code %d, %d calls\n%s%s", test.flags, code, calls.Load(), stdout, stderr)
		}
		if written, err := os.ReadDir("."); err != nil || code != cli.ExitOK && len(written) > 0 {
			t.Errorf("%s has left %v: %v", test.flags, written, err)
		}
	}
}

// The call never gets an answer, and the command still ends when it is interrupted.
func TestContinuousBackupsCallTheHeartbeat(t *testing.T) {
	site := startFileSite(t)
	t.Chdir(t.TempDir())
	free := httptest.NewServer(nil)
	free.Close()
	port := free.URL[strings.LastIndex(free.URL, ":")+1:]
	for _, test := range []struct {
		line string
		code int
	}{
		{"backup --follow --archive-name a --heartbeat-url CHECK", cli.ExitInterrupted},
		{"agent run --archive-name b --heartbeat-file url --agent-port " + port, cli.ExitOK},
	} {
		ctx, interrupt := context.WithTimeout(t.Context(), 2*time.Minute)
		var called atomic.Bool
		service := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			called.Store(true)
			interrupt()
			<-r.Context().Done()
		}))
		url := service.URL + "/" + heartbeatToken
		if err := os.WriteFile("url", []byte(url), 0o600); err != nil {
			t.Fatal(err)
		}
		s, out, errOut := clitest.NewSession(nil)
		line := strings.Replace(test.line, "CHECK", url, 1) + " --archive nas --no-encryption --keep-all --flush 1s"
		code := s.Execute(ctx, newRootCommand(s), slices.Concat(strings.Fields(line), []string{"--scratch-dir", t.TempDir()}, site.reach))
		interrupt()
		service.Close()
		said := out.String() + errOut.String()
		saidRight := strings.Contains(said, " base ") && !strings.Contains(said, heartbeatToken)
		if code != test.code || !called.Load() || !saidRight {
			t.Errorf("%s: code %d, called: %t\n%s", test.line, code, called.Load(), said)
		}
	}
}
