package node

import (
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestRunning(t *testing.T) {
	needs.Linux(t, "/proc")
	ended := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^$")
	if err := ended.Run(); err != nil {
		t.Fatal(err)
	}
	for pid, want := range map[int]bool{os.Getpid(): true, ended.Process.Pid: false, 0: false} {
		if running(pid) != want {
			t.Errorf("process %d: want %t", pid, want)
		}
	}
}

func TestExits(t *testing.T) {
	for name, test := range map[string]struct {
		within time.Duration
		runs   []Run // one each second
		want   bool
	}{
		"not started yet":       {runs: make([]Run, 60)},
		"slow":                  {runs: []Run{{}, {PID: 1}, {PID: 1}, {PID: 1}, {PID: 1}}},
		"two exits":             {runs: []Run{{PID: 1}, {}, {PID: 2}, {}, {PID: 3}}},
		"three exits":           {runs: []Run{{PID: 1}, {}, {PID: 2}, {PID: 3}, {}}, want: true},
		"and another start":     {runs: []Run{{PID: 1}, {PID: 2}, {PID: 3}, {PID: 4}}, want: true},
		"which lasts":           {runs: []Run{{PID: 1}, {PID: 2}, {PID: 3}, {PID: 4}, {PID: 4}, {PID: 4}, {PID: 4}, {PID: 4}}},
		"too short to be seen":  {runs: []Run{{}, {Log: "0"}, {Log: "1"}, {Log: "2"}}, want: true},
		"a log from before":     {runs: []Run{{Log: "7"}, {Log: "8"}, {}, {Log: "8"}, {Log: "9"}}},
		"exits after a timeout": {within: time.Second / 2, runs: []Run{{PID: 1}, {PID: 2}, {PID: 3}, {}}},
	} {
		e, now := &Exits{Within: test.within}, time.Now()
		for _, run := range test.runs {
			now = now.Add(time.Second)
			e.see(run, now)
		}
		if e.Repeated(now) != test.want {
			t.Errorf("%s: want %t", name, test.want)
		}
	}
}
