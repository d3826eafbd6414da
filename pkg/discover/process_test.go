package discover

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// Each letter is the state of a thread. The first thread's is also the state of the process.
func TestATracerStopsAProcessOnlyWithAllThreads(t *testing.T) {
	for states, want := range map[string]bool{"SSR": false, "TTT": true, "ttt": true, "tSt": false, "Stt": false, "": false} {
		folder := t.TempDir()
		for i, state := range states {
			thread, status := filepath.Join(folder, "task", fmt.Sprint(i)), fmt.Appendf(nil, "Name:\tetcd\nState:\t%c\n", state)
			if err := os.MkdirAll(thread, 0o700); err != nil {
				t.Fatal(err)
			}
			for _, dir := range map[bool][]string{true: {thread, folder}, false: {thread}}[i == 0] {
				if err := os.WriteFile(filepath.Join(dir, "status"), status, 0o600); err != nil {
					t.Fatal(err)
				}
			}
		}
		if got := ProcessStopped(folder); got != want {
			t.Errorf("%q: stopped is %t", states, got)
		}
	}
}
