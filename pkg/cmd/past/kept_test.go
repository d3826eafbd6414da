package past

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
)

// nextDay makes etcd forget its history, and adds a full backup to the archive. It returns a time after that backup.
func (s *stage) nextDay() (archive, after string) {
	s.t.Helper()
	s.pass(time.Since(s.clock))
	s.compact()
	s.pass(0)
	archive = s.newArchive()
	return archive, time.Now().UTC().Format(time.RFC3339Nano)
}

func (s *stage) neverSays(output, text string) {
	s.t.Helper()
	if strings.Contains(output, text) {
		s.t.Errorf("%q in:\n%s", text, output)
	}
}

// The changes of those days are gone, and only the full backups have the objects.
func TestDeletionBetweenKeptBases(t *testing.T) {
	s := newStage(t)
	const settings, role, stays = "configmaps/default/settings", "clusterroles/reader", "configmaps/default/stays"
	s.put(settings, `/"data": {"v": "1"}`)
	s.put(role)
	s.put(stays)
	archive, first := s.nextDay()
	s.remove(role)
	s.put(settings, `/"data": {"v": "2"}`)
	_, second := s.nextDay()
	s.remove(settings)
	s.nextDay()
	s.nextDay()
	from := " --archive " + archive

	s.wantAccidents(from, "[settings] 1", "[reader] 1")
	s.wantAccidents("--at "+first+from, "[settings] 1", "[reader] 1")
	s.wantAccidents("--at "+second+from, "[settings] 1")
	s.says(1, "undelete --since "+first+from+atOnce, "the archive's changes begin at revision", "also from older full backups")
	s.says(1, "undelete cm/never -n default"+from, "no deletion found")
	s.says(0, s.printed(s.says(1, "undelete cm/stays clusterrole/reader"+from+atOnce), "name it alone, to search all of the archive")+" --dry-run")
	s.says(0, "undelete cm/settings clusterrole/reader --dry-run --at "+first+from, "1 clusterrole, 1 configmap", "the last backup before "+first[:19])
	s.says(0, "undelete cm/settings -n default --dry-run --at "+first+from, "the last backup before "+first[:19])
	s.says(0, s.printed(s.says(cli.ExitDamaged, "diff --at "+first+from, "use the last state before it, of "), "Z"), "deleted  clusterroles reader")
	s.want(false, settings, role)

	s.environment[cli.ArchiveEnv] = archive
	listed := s.says(0, "undelete", "older deletions were looked for in 3 backups")
	s.says(0, s.printed(listed, "by its name")+atOnce, "the last backup before the deletion")
	s.want(true, settings) // in its last version
	s.says(0, "undelete clusterrole/reader"+atOnce)
	s.want(true, role)

	s.says(0, "undelete", "nothing is missing that the backup has", "what existed only between two of them is not known")
	s.neverSays(s.says(1, "undelete --at "+first, "no deletion was found, but only the changes from"), "nothing is missing")
	out, _ := s.run(1, "undelete", "--at", first, "-o", "json")
	var list undo.Deletions
	if err := json.Unmarshal([]byte(out), &list); err != nil || !list.Partial || len(list.Compared) != 3 {
		t.Errorf("%v: %s", err, out)
	}
}

func TestListFailsIfAnOlderBaseIsDamaged(t *testing.T) {
	s := newStage(t)
	archive, _ := s.nextDay()
	s.nextDay()
	bases, _ := filepath.Glob(filepath.Join(archive, "a", "main", "*", "base-*.zst"))
	if len(bases) != 2 {
		t.Fatalf("bases: %q", bases)
	}
	data, err := os.ReadFile(bases[0])
	if err != nil {
		t.Fatal(err)
	}
	data[len(data)/2]++
	if err := os.WriteFile(bases[0], data, 0o600); err != nil {
		t.Fatal(err)
	}
	s.neverSays(s.says(cli.ExitDamaged, "undelete --archive "+archive, "read the backup of"), "nothing is missing")
}

func TestNumberThatMayBeAnAge(t *testing.T) {
	s := newStage(t)
	const role = "clusterroles/former-employee"
	s.put(role)
	for range 200 {
		s.pass(time.Millisecond)
	}
	deleted := s.remove(role)
	file := filepath.Join(s.home, "snapshot.db")
	s.run(0, "backup", "-f", file)
	for _, from := range []string{"", " --from-file " + file, " --archive " + s.newArchive()} {
		for _, line := range []string{"undelete --since 5" + atOnce, "undelete clusterrole/former-employee --at 15" + atOnce, "diff --at 30",
			"history clusterrole/former-employee --since 5", "history clusterrole/former-employee --until 120"} {
			s.says(cli.ExitUsage, line+from, "has no unit", "add its unit", "write rev:")
		}
		s.says(0, "undelete --since rev:5 --dry-run"+from, "1 clusterrole")
		s.says(0, fmt.Sprint("undelete --dry-run --since ", deleted, from), "1 clusterrole")
	}
	s.says(cli.ExitUsage, "tail --since 5 --until 6", "has no unit")
	s.says(0, "history clusterrole/former-employee --since 1", "created", "deleted")
	s.want(false, role)
}

func TestPeriodOutsideABackup(t *testing.T) {
	s := newStage(t)
	const role = "clusterroles/former-employee"
	s.put(role)
	file := filepath.Join(s.home, "snapshot.db")
	s.run(0, "backup", "-f", file) // by its Lease, it is four minutes old
	archive, _ := s.nextDay()
	s.capture(archive, s.remove(role))
	s.says(1, "undelete --since 2 --archive "+archive+atOnce, "the archive's changes begin at revision", "such as 2m")
	s.says(1, "undelete --since 1h --archive "+archive+atOnce, "the archive's changes begin at revision")
	s.says(1, "tail --since 30h --until 20h --archive "+archive, "the archive's changes begin at revision")
	for _, line := range []string{"undelete --since 1m" + atOnce, "undelete --until 1m" + atOnce, "undelete clusterrole/former-employee --at 1m" + atOnce,
		"undelete --at 1m", "diff --at 1m", "history clusterrole/former-employee --since 1m", "history clusterrole/former-employee --until 1m"} {
		s.says(1, line+" --from-file "+file, "the backup ends at")
	}
	s.want(false, role)
	s.says(0, s.printed(s.says(1, "undelete --since 1m --from-file "+file+atOnce), "even on purpose")+" --yes")
	s.want(true, role)
}

func TestHistoryReadsEverySource(t *testing.T) {
	s := newStage(t)
	const settings = "configmaps/default/settings"
	s.put(settings, `/"data": {"v": "1"}`)
	s.put("configmaps/default/quiet")
	s.put("configmaps/default/other")
	archive, _ := s.nextDay()
	s.put(settings, `/"data": {"v": "2"}`)
	last := s.remove("configmaps/default/other")
	s.capture(archive, last)
	s.compact()
	s.neverSays(s.says(0, "history cm/settings -o wide", fmt.Sprint("was changed at revision ", last-1), "--identity FILE"), "no change")

	s.environment[cli.ArchiveEnv] = archive
	s.put(settings, `/"data": {"v": "3"}`)
	s.says(0, "history cm/settings", "1 → 2", "2 → 3")
	s.says(0, "history cm/settings --since 1h", "1 → 2", "2 → 3")
	s.says(0, "history cm/quiet", "no change of")
	s.says(1, "history cm/quiet --since 1h", "it is not known whether the object changed before")
	s.pass(time.Second)
	s.compact()
	s.says(1, "history cm/settings", "1 → 2", "neither in the archive nor in etcd")
}

// etcd may remember more than an archive that has just begun.
func TestHistoryBesideAYoungArchive(t *testing.T) {
	s := newStage(t)
	const settings = "configmaps/default/settings"
	s.put(settings, `/"data": {"v": "1"}`)
	s.compact()
	s.put(settings, `/"data": {"v": "2"}`)
	s.put("configmaps/default/other")
	archive := s.newArchive()
	s.capture(archive, s.remove("configmaps/default/other"))
	s.environment[cli.ArchiveEnv] = archive
	s.says(0, "history cm/settings", "1 → 2")
	s.says(cli.ExitUsage, "history cm/settings --since 5000", "is after the end")
}

func TestChangesThatTheArchiveLacks(t *testing.T) {
	s := newStage(t)
	for _, name := range []string{"a", "b", "c"} {
		s.put("configmaps/default/" + name)
	}
	archive, _ := s.nextDay()
	first := s.remove("configmaps/default/a")
	s.capture(archive, first)
	s.remove("configmaps/default/b")
	s.nextDay()
	last := s.remove("configmaps/default/c")
	s.capture(archive, last)
	for _, line := range []string{"tail", "history cm/b"} {
		line += " --archive " + archive
		s.says(1, line, "are not in the archive")
		s.says(1, fmt.Sprint(line, " --since ", first+1), "are not in the archive")
		s.says(0, fmt.Sprint(line, " --since ", last))
		s.says(1, fmt.Sprint(line, " --since ", last, " --until ", last+100), "are not in the archive")
		s.says(1, fmt.Sprint(line, " --since ", last+100), "no changes after")
	}
	s.says(0, "undelete cm/b --archive "+archive+atOnce, "the last backup before the deletion")
	s.neverSays(s.says(1, fmt.Sprint("undelete -n other --at ", first, " --archive ", archive), "have a gap"), "nothing is missing")
}

func TestChangesBeforeAKeptBase(t *testing.T) {
	s := newStage(t)
	s.put("configmaps/default/a")
	archive, after := s.nextDay()
	s.nextDay()
	s.capture(archive, s.remove("configmaps/default/a"))
	for _, line := range []string{"tail", "history cm/a"} {
		s.says(1, line+" --since "+after+" --archive "+archive, "delete", "warning: ")
	}
}

func TestManifestFileThatCannotBeRead(t *testing.T) {
	s := newStage(t)
	dir := t.TempDir()
	for name, broken := range map[string]string{"a": "", "b": "\n\tlabels: {}"} {
		s.put("configmaps/default/" + name)
		s.remove("configmaps/default/" + name)
		text := "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: " + name + broken
		if err := os.WriteFile(filepath.Join(dir, name+".yaml"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s.says(1, "undelete --manifest "+dir+atOnce, "incomplete", "b.yaml")
	s.want(true, "configmaps/default/a")
	s.says(1, "undelete -o json --manifest "+dir+atOnce, `"result": "incomplete"`, `"unreadFiles"`)
}

func TestPauseAndAnotherNamespaceEndAnAccident(t *testing.T) {
	s := newStage(t)
	all := []string{
		"daemonsets/kube-system/agent", "clusterroles/agent", "deployments/shop/web", "configmaps/blog/settings", "namespaces/shop", "clusterroles/shop",
	}
	for _, path := range all {
		s.put(path)
	}
	s.remove(all[:2]...)
	s.pass(25 * time.Second)
	s.remove(all[2:4]...)
	for _, path := range all[4:] {
		s.pass(25 * time.Second)
		s.remove(path)
	}
	s.wantAccidents("", "[settings shop shop] 4", "[agent agent] 2")
}

// Each full backup has the minutes before it, so such a time needs no other state in its place.
func TestTimeInTheHistoryOfALaterBase(t *testing.T) {
	s := newStage(t)
	const settings = "configmaps/default/settings"
	s.put(settings, `/"data": {"v": "1"}`)
	archive, _ := s.nextDay()
	s.pass(time.Since(s.clock))
	s.compact()
	s.put(settings, `/"data": {"v": "2"}`)
	s.pass(time.Since(s.clock))
	at := time.Now().UTC().Format(time.RFC3339Nano)
	s.pass(time.Since(s.clock) + time.Millisecond)
	s.remove(settings)
	s.newArchive()
	s.neverSays(s.says(0, "undelete cm/settings --at "+at+" --archive "+archive+atOnce), "the last backup before")
	s.want(true, settings)
}
