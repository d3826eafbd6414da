//go:build slow && !race

package cmd

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/sweep"
)

func TestSweepInFull(t *testing.T) { runSweep(t, sweep.Full) }

func TestSweepWithoutAnswers(t *testing.T) { runSweep(t, sweep.Waiting) }
