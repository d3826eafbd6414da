//go:build unix

package main

import (
	"context"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/process"
)

// settled is how many MB a server at rest may gain or lose.
const settled = 2

// serverProcess is a server of a lab that has Go's profiles.
type serverProcess struct {
	pid     int
	url     string
	resting float64 // its memory after the last collection, in MB
}

// watchGrowth samples the server's memory. The returned function ends that, and returns the peak above the start, in MB. The server first
// gives back its garbage, or else a command would find the room that the one before has left.
func (s *serverProcess) watchGrowth(ctx context.Context) (func() float64, error) {
	for now := anonymous(s.pid); now > s.resting+5*settled; now = anonymous(s.pid) {
		if err := process.Answers(ctx, s.url+"/debug/pprof/heap?gc=1"); err != nil {
			return nil, err
		}
		time.Sleep(time.Second)
		if after := anonymous(s.pid); after > now-settled {
			s.resting = after
		}
	}
	start, peak := anonymous(s.pid), watchMemory(s.pid)
	return func() float64 { return max(peak()-start, 0) }, nil
}
