//go:build tools && unix

package serve_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/serve"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// kubectl returns the path of the test cluster's kubectl, and builds it first if necessary.
func kubectl(t *testing.T) string {
	t.Helper()
	dir, err := binaries.Programs(t.Context(), t.Output())
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "kubectl")
}

// The server must work with the real kubectl.
func TestToolKubectl(t *testing.T) {
	t.Parallel()
	for name, start := range sources {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			golden(t, "kubectl.txt", askKubectl(t, start(t)))
		})
	}
}

func askKubectl(t *testing.T, s *serve.Server) string {
	t.Helper()
	var got strings.Builder
	for _, line := range []string{
		"get pods",
		"get pods -A -l app=web -o wide",
		"get pods --field-selector status.phase=Failed",
		"get pods --field-selector spec.hostNetwork=false,status.phase=Running",
		"get pods --field-selector spec.color=red",
		"get pods --chunk-size 2 -o name",
		"get pod web-1 -o yaml",
		"get pod later",
		"get statefulset db -o jsonpath={.spec.volumeClaimTemplates}",
		"get all -n leaving",
		"get deploy,sts,ds,wd",
		"get widgets --field-selector spec.color=red -o wide",
		"get widget second -o yaml",
		"get crd widgets.example.com -o yaml",
		"get cm settings --show-labels",
		"get crd -o wide",
		"get ns",
		"get events.events.k8s.io",
		"get resourcequotas",
		"get podz",
		"describe configmap settings",
		"describe pod web-2",
		"auth can-i list secrets",
		"auth can-i delete pods",
		"delete pod web-1",
		"scale deployment web --replicas 1",
		"logs web-1 -c web",
	} {
		command := exec.CommandContext(t.Context(), kubectl(t), strings.Fields(line)...)
		var output bytes.Buffer
		command.Stdout, command.Stderr = &output, &output
		code, err := s.Run(command)
		if err != nil {
			t.Fatal(err)
		}
		blank := regexp.MustCompile(`\n\n+`) // how many there are depends on kubectl's version
		fmt.Fprintf(&got, "$ kubectl %s\n%s", line, blank.ReplaceAllString(output.String(), "\n"))
		if code != 0 {
			fmt.Fprintf(&got, "(exit code %d)\n", code)
		}
		got.WriteString("\n")
	}
	return got.String()
}

// "kubectl get -w" shows the existing objects, and then waits: the past does not change.
func TestToolKubectlWatch(t *testing.T) {
	t.Parallel()
	for name, start := range sources {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := start(t)
			output, in := io.Pipe()
			command := exec.CommandContext(t.Context(), kubectl(t), "get", "pods", "-l", "app=web", "-w", "--no-headers")
			command.Stdout, command.Stderr = in, in
			ended := make(chan string, 1)
			go func() {
				code, err := s.Run(command)
				ended <- fmt.Sprint(code, err)
			}()
			lines := bufio.NewScanner(output)
			for _, want := range []string{"web-1 ", "web-2 "} {
				if !lines.Scan() || !strings.HasPrefix(lines.Text(), want) {
					t.Fatalf("%q, %v; want %s", lines.Text(), lines.Err(), want)
				}
			}
			select {
			case code := <-ended:
				t.Errorf("it ended: %s", code)
			case <-time.After(2 * time.Second):
			}
			if err := command.Process.Kill(); err != nil {
				t.Error(err)
			}
			<-ended
		})
	}
}
