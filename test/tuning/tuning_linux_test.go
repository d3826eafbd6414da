//go:build slow

package tuning

import (
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/test/controlplane"
)

const (
	keeps     = "keep:? heartbeat-interval=100 and election-timeout=1000" // a pipe has the colon
	wantsPods = "temporary pod"
)

// suggest runs tune --suggest in a pipe, or at a terminal where the answer is no. Its output must match only wanted.
func (w *world) suggest(terminal bool, wanted, unwanted string) {
	w.t.Helper()
	var out strings.Builder
	streams, finish := genericiooptions.IOStreams{In: strings.NewReader(""), Out: &out, ErrOut: &out}, func() {}
	if terminal {
		inner, outer := clitest.OpenTerminal(w.t)
		must(w.t, unix.IoctlSetWinsize(int(outer.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 50, Col: 80}))
		_, err := outer.WriteString("n\n")
		must(w.t, err)
		read := make(chan struct{})
		go func() { _, _ = io.Copy(&out, outer); close(read) }()
		streams, finish = genericiooptions.IOStreams{In: inner, Out: inner, ErrOut: inner}, func() { _ = inner.Close(); <-read }
	}
	began := time.Now()
	code := cmd.Main(w.t.Context(), strings.Fields("tune --suggest --timeout 30s --color never --relay-image relay --kubeconfig "+w.kubeconfig), streams)
	finish()
	w.t.Logf("after %s:\n%s", time.Since(began), &out)
	if text := strings.Join(strings.Fields(out.String()), " "); code != 0 ||
		!regexp.MustCompile(wanted).MatchString(text) || regexp.MustCompile(unwanted).MatchString(text) {
		w.t.Fatalf("exit code %d; want %q, and not %q", code, wanted, unwanted)
	}
}

func TestNearMembersWithAnOutage(t *testing.T) {
	t.Parallel()
	w := start(t, filepath.Dir(controlplane.EtcdPrograms(t).Server), time.Millisecond)
	w.suggest(true, "own probes.*at most.*"+keeps, wantsPods) // at a terminal, the result stays near the end

	must(t, w.members[2].Process.Signal(syscall.SIGSTOP))
	time.Sleep(20 * time.Second)
	must(t, w.members[2].Process.Signal(syscall.SIGCONT))
	time.Sleep(5 * time.Second)
	w.suggest(false, "at most", "set heartbeat")
	time.Sleep(90 * time.Second) // the averages recover, and the histograms keep the outage
	w.suggest(false, keeps+".*at most", wantsPods)

	w.agents.Store(true)
	w.suggest(false, "the longest of 3 measured pairs.*"+keeps, wantsPods+"|at most")
}

func TestDistantMembers(t *testing.T) {
	t.Parallel()
	w := start(t, filepath.Dir(controlplane.EtcdPrograms(t).Server), 150*time.Millisecond)
	w.suggest(false, wantsPods, "(keep:?|set) heartbeat") // the averages have only begun to rise
	time.Sleep(60 * time.Second)
	w.suggest(true, `Start these pods.*at most 1[5-9]\dms`, "heartbeat-interval=")
}
