package past

import (
	"fmt"
	"testing"
	"time"
)

// An archive lacks nothing of the time before the cluster, but all between the cluster's start and its own.
func TestArchiveThatIsYoungerThanItsCluster(t *testing.T) {
	s := newStage(t)
	s.put("namespaces/kube-system", fmt.Sprintf(`"creationTimestamp": %q`, time.Now().Add(-3*time.Hour).UTC().Format(time.RFC3339)))
	s.put("configmaps/default/a")
	archive, after := s.nextDay()
	s.capture(archive, s.remove("configmaps/default/a"))
	for _, line := range []string{"tail", "history cm/a"} {
		line += " --archive " + archive + " --since "
		s.says(1, line+"2h", "delete", "warning: the archive's changes begin at")
		s.says(1, line+"rev:2", "delete", "warning: the archive's changes begin at")
		s.says(0, line+"4h", "delete", "note: the archive's changes begin at")
		s.says(0, line+after, "delete")
		s.says(0, line+"1", "delete")
	}
}
