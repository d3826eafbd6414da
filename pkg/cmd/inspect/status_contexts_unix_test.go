//go:build unix

package inspect

import (
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// Each program fails if another runs beside it. Together they take longer than the limit of one.
func TestLoginProgramsTakeTurns(t *testing.T) {
	needs.Time(t, "login programs run one after the other")
	t.Parallel()
	const script = `mkdir "$0" && sleep 0.5 && rmdir "$0" &&
		echo '{"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential","status":{"token":"t"}}'`
	busy, running := filepath.Join(t.TempDir(), "busy"), make(chan struct{}, 1)
	var logins sync.WaitGroup
	for i := range 12 {
		config := &rest.Config{Host: "https://127.0.0.1:1", ExecProvider: &api.ExecConfig{
			APIVersion: "client.authentication.k8s.io/v1", InteractiveMode: api.NeverExecInteractiveMode,
			Command: "sh", Args: []string{"-c", script, busy, fmt.Sprint(i)},
		}}
		logins.Go(func() {
			if err := logIn(t.Context(), config, running, 5*time.Second); err != nil {
				t.Errorf("login %d: %v", i, err)
			}
		})
	}
	logins.Wait()
}
