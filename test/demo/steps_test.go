package main

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// TestWrongResults changes a command behind the demo's back. The real program then succeeds with a wrong
// result, and the demo has to notice.
func TestWrongResults(t *testing.T) {
	needs.Etcd(t)
	t.Parallel()
	var (
		start    = step{"start", (*demo).start}
		tune     = step{"tune", (*demo).tune}
		follow   = step{"follow", (*demo).follow}
		undelete = step{"undelete", (*demo).undelete}
		restore  = step{"restore", (*demo).restore}
	)
	beforeLastChange := 1 + len(otherObjects()) + len(application("shop", 0))
	for name, c := range map[string]struct {
		steps         []step
		replace, with string
		want          string
	}{
		"advice for another network": {
			[]step{start, tune}, `--endpoints \S+`, "--simulate rtt=2ms", "tune measured a round trip of 0s, but it is 120ms",
		},
		"an archive in plain text": {
			[]step{start, follow}, `--recipient \S+`, "--no-encryption", "is not encrypted",
		},
		"a deletion that is not found": {
			[]step{start, follow, undelete}, `--deletes`, "--deletes --resource secrets", "did not find the deletion of /registry/namespaces/shop",
		},
		"an undelete that writes nothing": {
			[]step{start, follow, undelete}, `--yes`, "--dry-run", "/registry/configmaps/shop/settings is missing",
		},
		"a restore without the last change": {
			[]step{start, follow, restore}, `--latest`, fmt.Sprint("--to-revision ", beforeLastChange), "/registry/configmaps/shop/last-change is missing",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			d := newDemo(built, &out)
			d.launch = func(ctx context.Context, program string, args ...string) *exec.Cmd {
				line := regexp.MustCompile(c.replace).ReplaceAllString(strings.Join(args, " "), c.with)
				return exec.CommandContext(ctx, program, strings.Fields(line)...)
			}
			if err := d.play(t.Context(), c.steps); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want an error with %q:\n%s", err, c.want, &out)
			}
		})
	}
}
