package past

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

const servesV1 = `/"status": {"storedVersions": ["v1"]}`

// The first run has brought back the namespace, so that alone would no longer lead to the archive.
func TestSecondRunFromTheDefaultArchive(t *testing.T) {
	s := newStage(t)
	const shop, widget = "namespaces/shop", "example.com/widgets/shop/big"
	s.put(shop)
	s.put(widget)
	archive := s.newArchive()
	s.mark(shop)
	s.remove(widget)
	s.capture(archive, s.remove(shop))
	s.compact()
	s.environment[cli.ArchiveEnv] = archive
	first := s.says(1, "undelete ns/shop"+atOnce, "does not exist")
	s.put(widgets, servesV1)
	s.says(0, s.printed(first, "run this again")+atOnce)
	s.want(true, shop, widget)
}

func TestSecondRunMeansTheSameTime(t *testing.T) {
	for _, args := range []string{"--since 1m", "ns/shop --at 1m", "ns/shop clusterrole/x --at 1m"} {
		t.Run(args, func(t *testing.T) {
			s := newStage(t)
			const shop, widget, role, later = "namespaces/shop", "example.com/widgets/shop/big", "clusterroles/x", "configmaps/default/later"
			for _, path := range []string{shop, widget, role, later} {
				s.put(path)
			}
			s.pass(time.Second)
			s.pass(2 * time.Minute)
			s.remove(widget, shop, role)
			first := s.says(1, "undelete "+args+atOnce)
			s.put(widgets, servesV1)
			s.pass(time.Second)
			s.pass(2 * time.Minute)
			s.remove(later)
			s.says(0, s.printed(first, "run this again")+atOnce)
			s.want(true, widget)
			s.want(false, later)
		})
	}
}

func TestTimesAfterTheBackup(t *testing.T) {
	s := newStage(t)
	const role = "clusterroles/r"
	file := filepath.Join(s.home, "snapshot.db")
	s.put(role)
	s.run(0, "backup", "-f", file)
	s.pass(4 * time.Minute)
	at := s.remove(role)
	s.compact()
	for _, args := range []string{"--since 2m --until 1m", "clusterrole/r --at 1m"} {
		s.says(1, "undelete "+args+" --from-file "+file+atOnce, "the backup ends at")
	}
	s.want(false, role)
	s.says(0, fmt.Sprint("undelete --since ", at, " --until ", at, " --from-file ", file, atOnce), "unknown time after the backup")
	s.want(true, role)
}

// Such an archive has bases, and no changes between them.
func TestManifestFromAnOlderBase(t *testing.T) {
	s := newStage(t)
	const path = "configmaps/default/a"
	s.put(path)
	_, at, err := s.live.Bounds(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	archive := s.newArchive()
	s.remove(path)
	s.pass(time.Second)
	s.compact()
	s.newArchive()
	s.input = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}"
	s.says(0, fmt.Sprint("undelete --manifest - --archive ", archive, " --at ", at)+atOnce)
	s.want(true, path)
}

func TestRevertAdvisesNoDeletionForAnotherCluster(t *testing.T) {
	s := newStage(t)
	const path = "configmaps/default/settings"
	s.put(path, `/"data": {"address": "old", "color": "green"}`)
	at := s.remove(path) - 1
	s.put(path, another, `/"data": {"address": "new", "color": "red"}`)
	s.serve(server{uid: "other", fixed: `"address":"new"`})
	if all := s.says(1, fmt.Sprint("revert cm/settings -n default --overrule other-cluster --yes --at ", at), "another cluster's"); strings.Contains(all,
		"kubectl delete") {
		t.Error(all)
	}
}

func TestAdviceNamesWhatHasToComeBackFirst(t *testing.T) {
	s := newStage(t)
	const shop, settings, widget = "namespaces/shop", "configmaps/shop/settings", "example.com/widgets/default/big"
	s.put(shop)
	s.put(settings)
	s.put(widgets, servesV1)
	s.put(widget)
	s.mark(shop)
	s.mark(widgets, servesV1)
	s.remove(settings, shop, widget, widgets)
	for _, args := range []string{"cm/settings -n shop", "widgets.example.com/big --since 1"} {
		s.says(0, s.printed(s.says(1, "undelete "+args+atOnce), "with all that it held")+atOnce)
	}
	s.want(true, settings, widget)
}

func TestHistoryNamesWhereTheArchiveBegins(t *testing.T) {
	s := newStage(t)
	const path, note = "configmaps/default/a", "the archive's changes begin at revision"
	s.put(path)
	archive := s.newArchive()
	last := s.remove(path)
	s.capture(archive, last)
	s.says(0, "history cm/a --since 1 --archive "+archive, note)
	if all := s.says(0, fmt.Sprint("history cm/a --since ", last, " --archive ", archive), "deleted"); strings.Contains(all, note) {
		t.Error(all)
	}
}

func TestDiffWithoutAnAPIServer(t *testing.T) {
	s := newStage(t)
	s.put("configmaps/default/a")
	at := s.remove("configmaps/default/a") - 1
	s.reach = append(s.reach, "--server", "http://"+etcdtest.FreeAddr(t))
	s.says(0, s.printed(s.says(1, fmt.Sprint("diff cm/a --at ", at)), "see the object's changes"), "deleted")
}

func TestTimesAfterTheArchive(t *testing.T) {
	s := newStage(t)
	const role = "clusterroles/r"
	s.put(role)
	s.pass(4 * time.Minute)
	archive := s.newArchive()
	after := time.Now().Add(2 * time.Second).Truncate(time.Second)
	time.Sleep(time.Until(after))
	s.pass(time.Since(s.clock))
	for _, period := range []string{"--since ", "--since 1 --until "} {
		s.remove(role)
		s.says(0, "undelete --archive "+archive+" "+period+after.Format(time.RFC3339)+atOnce, "unknown time after the backup")
		s.want(true, role)
	}
}

func TestAdviceOutlivesAnArchiveThatCatchesUp(t *testing.T) {
	s := newStage(t)
	const a, b = "clusterroles/a", "clusterroles/b"
	s.put(a)
	s.put(b)
	archive := s.newArchive()
	s.remove(a)
	last := s.remove(b)
	advice := s.printed(s.says(0, "undelete --archive "+archive), "bring back the newest")
	s.capture(archive, last)
	s.says(0, advice+atOnce)
	s.want(true, a, b)
}

func TestHistoryOfATimelineWithoutABase(t *testing.T) {
	s := newStage(t)
	const path = "configmaps/default/a"
	archive := s.newArchive()
	s.put(path)
	s.capture(archive, s.remove(path))
	bases, err := filepath.Glob(filepath.Join(archive, "*", "*", "*", "base-*"))
	if err != nil || len(bases) == 0 {
		t.Fatalf("no base in %s: %v", archive, err)
	}
	for _, base := range bases {
		if err := os.Remove(base); err != nil {
			t.Fatal(err)
		}
	}
	history := "history cm/a --since 1h --archive " + archive
	s.says(1, history, "no full backup")
	s.says(0, history+" --timeline "+filepath.Base(filepath.Dir(bases[0])), "created", "deleted")
}
