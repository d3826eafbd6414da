package past

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
)

// newArchive starts an archive with a base of the present state.
func (s *stage) newArchive() string {
	s.t.Helper()
	archive := filepath.Join(s.home, "archive")
	s.run(0, "backup", "--archive", archive, "--archive-name", "a", "--no-encryption")
	return archive
}

// A deletion may be stuck for longer than etcd remembers. An earlier object of that name is not the one to bring back.
func TestStuckDeletionFromAnArchive(t *testing.T) {
	s := newStage(t)
	const claim, other = "persistentvolumeclaims/default/data", `"uid": "other"`
	s.put("namespaces/shop", other)
	s.put("secrets/shop/of-the-first")
	s.put(claim, other)
	archive := s.newArchive()
	s.mark("namespaces/shop", other)
	s.remove("secrets/shop/of-the-first", "namespaces/shop", claim)
	s.put("namespaces/shop")
	s.put("configmaps/shop/of-the-second")
	s.put(claim)
	s.mark("namespaces/shop")
	s.mark(claim)
	s.capture(archive, s.remove("configmaps/shop/of-the-second"))
	s.compact()
	s.environment[cli.ArchiveEnv] = archive
	for _, from := range []string{"--archive " + archive, ""} {
		s.says(0, "undelete ns/shop --dry-run "+from, "1 configmap, 1 namespace", "still being deleted: ")
		s.says(0, "undelete pvc/data -n default --dry-run "+from, "1 persistentvolumeclaim", "still being deleted: ")
	}
}

// The first backup was taken just after the accident.
func TestDeletionInsideABase(t *testing.T) {
	s := newStage(t)
	all := []string{"configmaps/shop/settings", "namespaces/shop"}
	s.put(all[1])
	s.put(all[0])
	s.mark(all[1])
	s.remove(all...)
	archive := s.newArchive()
	s.compact()
	s.says(0, "undelete ns/shop --archive "+archive+atOnce)
	s.want(true, all...)
	s.says(1, "undelete ns/never --archive "+archive, "it did not exist at revision")
}

// The segments have the first deletion of a name, and only a base has the second.
func TestLaterDeletionInsideABase(t *testing.T) {
	s := newStage(t)
	const settings = "configmaps/default/settings"
	s.put(settings, `"uid": "other"`)
	archive := s.newArchive()
	s.capture(archive, s.remove(settings))
	s.put(settings)
	s.remove(settings)
	s.newArchive()
	s.says(0, "undelete cm/settings -n default --archive "+archive+atOnce)
	s.want(true, settings)
}

// Its last version is the one without its objects.
func TestEncryptedDefinitionInsideABackup(t *testing.T) {
	s := newStage(t)
	const definition, widget = "apiextensions.k8s.io/customresourcedefinitions/widgets.example.com", "example.com/widgets/default/one"
	s.putValue(definition, "k8s:enc:aescbc:v1:key1:intact")
	s.put(widget)
	s.putValue(definition, "k8s:enc:aescbc:v1:key1:terminating")
	s.remove(widget, definition)
	file := filepath.Join(s.home, "snapshot.db")
	s.run(0, "backup", "-f", file)
	for _, from := range []string{"--from-file " + file, "--archive " + s.newArchive()} {
		s.says(1, "undelete crd/widgets.example.com "+from+atOnce, "the start of its deletion is unknown")
	}
	s.want(false, definition)
}

func TestAnArchiveThatHasStoppedBringsBackNothingOutdated(t *testing.T) {
	s := newStage(t)
	const changed, same = "configmaps/default/changed", "configmaps/default/same"
	s.put(changed, `/"data": {"color": "green"}`)
	s.put(same)
	archive := " -n default --archive " + s.newArchive()
	s.put(changed, `/"data": {"color": "red"}`)
	s.remove(changed, same)
	s.says(1, "undelete cm/changed"+archive+atOnce, "etcd has a newer state of configmap default/changed", "nothing was changed")
	listed := regexp.MustCompile(`--since \d+ --until \d+`).FindString(s.says(0, "undelete"+archive, "after the backup"))
	s.says(1, "undelete "+listed+archive+atOnce, "etcd has a newer state of configmap default/changed")
	s.says(0, "undelete cm/same"+archive+atOnce)
	s.want(false, changed)
	s.compact()
	s.says(0, "undelete cm/changed"+archive+atOnce)
	s.wantColor("green", "changed")
}

func TestAnObjectThatWasOnlyChangedLeadsFromAnArchiveToRevert(t *testing.T) {
	s := newStage(t)
	s.put("configmaps/default/changed", `/"data": {"color": "green"}`)
	s.put("configmaps/default/changed", `/"data": {"color": "red"}`)
	s.put("configmaps/default/same")
	archive := " -n default --archive " + s.newArchive()
	s.says(1, "undelete cm/changed"+archive+atOnce, "was not deleted, but has been changed", "revert configmaps/changed")
	s.says(0, "undelete cm/same"+archive+atOnce, "nothing to do")
}

func TestATokenComesBackWithItsServiceAccount(t *testing.T) {
	s := newStage(t)
	const account, token = "serviceaccounts/default/ci", "secrets/default/ci-token"
	s.put(account)
	s.put(token, `"annotations": {"kubernetes.io/service-account.name": "ci", "kubernetes.io/service-account.uid": "`+account+`"}`)
	s.remove(account, token)
	s.says(0, "undelete sa/ci -n default"+atOnce)
	s.want(true, account, token)
}

func TestATimeWithinAnInterruptionOfTheBackupIsFoundByItsLeases(t *testing.T) {
	s := newStage(t)
	archive := s.newArchive()
	s.capture(archive, s.remove("namespaces/default"))
	s.clock = time.Now().Truncate(time.Second)
	s.put("configmaps/default/before")
	s.pass(4 * time.Second)
	asked := s.clock.Add(time.Second).UTC().Format(time.RFC3339)
	s.pass(2 * time.Second)
	s.put("configmaps/default/after")
	s.pass(8 * time.Second)
	s.put("configmaps/default/last")
	time.Sleep(time.Until(s.clock))
	s.capture(archive, s.remove("configmaps/default/last"))
	if out := s.says(0, "diff --archive "+archive+" --at "+asked, "after"); strings.Contains(out, "default/before") {
		t.Errorf("the state is that from before the interruption:\n%s", out)
	}
}
