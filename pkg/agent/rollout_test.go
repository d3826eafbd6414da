package agent

import (
	"errors"
	"testing"
	"time"
)

// Every wait for the agents ends, and none too early.
func TestRolloutEnds(t *testing.T) {
	type look struct {
		second int
		a, b   stage
		fails  bool
	}
	for name, looks := range map[string][]look{
		"an error that passes":       {{0, failing, outdated, false}, {30, ready, outdated, false}, {60, ready, failing, false}, {90, ready, ready, false}},
		"an error that stays":        {{0, failing, outdated, false}, {39, failing, outdated, false}, {41, failing, outdated, true}},
		"a pod that keeps crashing":  {{0, failing, outdated, false}, {20, starting, outdated, false}, {41, failing, outdated, true}},
		"a pod that never starts":    {{0, starting, ready, false}, {299, starting, ready, false}, {301, starting, ready, true}},
		"slow nodes, one at a time":  {{0, starting, outdated, false}, {280, ready, starting, false}, {560, ready, ready, false}},
		"an image that is not there": {{0, starting, notPulled, true}},
	} {
		start := time.Now()
		r := rollout{moved: start, failing: map[string]time.Time{}}
		for _, l := range looks {
			_, waits, err := r.see([]nodeState{{node: "a", stage: l.a}, {node: "b", stage: l.b}}, start.Add(time.Duration(l.second)*time.Second))
			if errors.Is(err, ErrNotStarted) != l.fails || waits == (l.a == ready && l.b == ready) {
				t.Errorf("%s: at second %d it waits: %t, %v", name, l.second, waits, err)
			}
		}
	}
}
