package cmd

import (
	"runtime"
	"testing"
	"weak"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
)

// A program may call Main many times.
func TestCommandsAreFreed(t *testing.T) {
	s, _, _ := clitest.NewSession(nil)
	root := weak.Make(newRootCommand(s))
	runtime.GC()
	runtime.GC()
	if root.Value() != nil {
		t.Error("something global keeps the commands")
	}
}
