//go:build tools

package promises

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// lastRelease is the newest commit that counts as released. Its lists have all that the earlier ones offered.
const lastRelease = "37285e92"

// Other tests compare today's lists with the program. This one finds a line that was deleted from both.
func TestToolReleasedLists(t *testing.T) {
	changelog := string(read(t, "../../CHANGELOG.md"))
	flagName := regexp.MustCompile(`--[a-z-]+`)
	for _, name := range strings.Fields("commands flags variables json json-lines metrics agent-metrics agent-gauges") {
		list := "testdata/" + name + ".txt"
		released, err := exec.CommandContext(t.Context(), "git", "show", lastRelease+":./"+list).Output()
		if err != nil {
			t.Fatalf("read %s of %s; in a shallow clone, run git fetch --unshallow: %v", list, lastRelease, err)
		}
		for _, gone := range without(strings.Split(string(released), "\n"), strings.Split(string(read(t, list)), "\n")) {
			flag := flagName.FindString(gone)
			if flag == "" || !strings.Contains(changelog, "`"+flag+"`") {
				t.Errorf("%s has lost %q, and the changelog has no step for it", list, gone)
			}
		}
	}
}
