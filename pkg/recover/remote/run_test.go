package remote

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
)

func TestStartLead(t *testing.T) {
	for name, test := range map[string]struct {
		lost   int // connections that break before one works
		answer string
		calls  int
		err    string
	}{
		"the node comes back": {lost: 30, answer: "{}", calls: 31},
		"the node stays away": {lost: 1000, calls: 122, err: io.ErrClosedPipe.Error()},
		"the node refuses":    {answer: `{"Error":"no"}`, calls: 1, err: "no"},
	} {
		synctest.Test(t, func(t *testing.T) {
			calls, said := 0, ""
			n := &Node{job: &Job{}, shell: func(_ context.Context, _ string, _ io.Reader, out io.Writer) error {
				if calls++; calls <= test.lost {
					return io.ErrClosedPipe
				}
				_, err := io.WriteString(out, test.answer)
				return err
			}}
			if _, err := n.startLead(t.Context(), func(string) {}); err != nil {
				said = err.Error()
			}
			if calls != test.calls || said != test.err {
				t.Errorf("%s: %d calls and the error %q, want %d and %q", name, calls, said, test.calls, test.err)
			}
		})
	}
}
