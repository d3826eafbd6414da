package backup

import (
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
)

func TestKeepWithinOfRestic(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]struct {
		strict  bool          // prune accepts it
		running time.Duration // 0 if backup --follow refuses it
	}{
		"48h": {true, 2 * day}, "14d": {true, 14 * day}, "48h0m": {true, 2 * day}, "48h0m0s": {true, 2 * day}, "360s": {true, 6 * time.Minute},
		"6m": {false, 186 * day}, "1h30m": {false, 930*day + time.Hour}, "1y5m7d2h": {false, 528*day + 2*time.Hour},
		"10080m": {false, maxWithin}, "1y": {}, "6M": {}, "-6m": {},
	} {
		if err := (&keepFlags{Within: text}).complete(); (err == nil) != want.strict {
			t.Errorf("%s: %v", text, err)
		}
		s, _, stderr := clitest.NewSession(nil)
		f := keepFlags{Within: text}
		err := f.completeRunning(s)
		if (err == nil) != (want.running > 0) || err == nil && (f.Rules.Within != want.running || strings.Contains(stderr.String(), "warning") == want.strict) {
			t.Errorf("%s in a running backup: %s, %v, %s", text, f.Rules.Within, err, stderr)
		}
	}
}
