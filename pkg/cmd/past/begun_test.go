package past

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const web = `"labels": {"app": "web"}`

// printed returns the arguments of the command that follows a text.
func (s *stage) printed(output, text string) string {
	s.t.Helper()
	_, after, found := strings.Cut(output, text+": kubectl etcd ")
	if !found {
		s.t.Fatalf("no command after %q in:\n%s", text, output)
	}
	line, _, _ := strings.Cut(after, "\n")
	return line
}

func TestLabelsFindADeletionBeforeTheHistory(t *testing.T) {
	s := newStage(t)
	const logs, old = "persistentvolumeclaims/default/logs", "persistentvolumeclaims/default/old"
	s.inUse()()
	s.mark(old, heldClaim, ownedBy("statefulsets/default/db"))
	s.mark("persistentvolumeclaims/default/unrelated", web)
	s.put(logs, heldClaim)
	s.compact()
	s.says(1, "undelete pvc -l app=db"+atOnce, "default/data: it has been in Terminating for longer", "alone: kubectl etcd undelete persistentvolumeclaims/data")
	s.remove(logs, old)
	all := s.says(1, "undelete pvc -l app=db"+atOnce, "incomplete", "it has been in Terminating for longer", "it was already being deleted", "persistentvolumeclaims default/old", "--at TIME")
	if strings.Contains(all, "unrelated") {
		t.Error(all)
	}
	s.want(true, logs)
	file := filepath.Join(s.home, "snapshot.db")
	s.run(0, "backup", "-f", file)
	s.says(0, s.printed(s.says(1, "undelete pvc -l app=db --from-file "+file+atOnce), "by its name")+atOnce)
	s.wantGoing(false, claimPath)
}

// Whatever the list offers comes back.
func TestListOffersNoDeletionBeforeTheHistory(t *testing.T) {
	s := newStage(t)
	const held, inside, role = "configmaps/default/held", "configmaps/shop/settings", "clusterroles/reader"
	s.put(role)
	s.put(inside)
	s.mark(held, heldWidget)
	s.mark("namespaces/shop")
	s.compact()
	s.remove(held, inside, "namespaces/shop")
	s.wantAccidents("")
	if all := s.says(0, "undelete", "its deletion began before the history does: namespace shop, configmap default/held"); strings.Contains(all, "nothing is missing") {
		t.Error(all)
	}
	s.remove(role)
	s.says(1, s.printed(s.says(0, "undelete"), "bring back the newest")+atOnce, "undelete configmaps/held -n default --at TIME") // it may be one accident
	s.want(true, role)
	s.pass(time.Minute)
	s.remove(role)
	s.says(0, s.printed(s.says(0, "undelete"), "bring back the newest")+atOnce, "ok: ")
	s.says(1, "undelete --since "+fmt.Sprint(s.floor())+atOnce, "undelete namespaces/shop --at TIME", "may need an older backup")
}

func (s *stage) floor() int64 {
	floor, _, err := s.live.Bounds(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	return floor
}

func TestMarkedAtTheChosenMoment(t *testing.T) {
	s := newStage(t)
	const a, unrelated = "configmaps/default/a", "configmaps/default/unrelated"
	s.put(a, web)
	s.put("clusterroles/x")
	s.mark(unrelated, heldWidget)
	s.mark("configmaps/default/b", heldWidget)
	s.mark("configmaps/default/c", heldWidget)
	at := s.remove("clusterroles/x")
	s.remove(a, unrelated)
	s.says(0, fmt.Sprint("undelete cm -l app=web --at ", at)+atOnce, "ok: ")
	s.want(true, a)
	s.says(1, fmt.Sprint("undelete cm b c --at ", at)+atOnce, "its deletion began earlier", "undelete cm b c ", "--at TIME")
}

func TestDeletionBeforeAnArchiveIsCancelled(t *testing.T) {
	s := newStage(t)
	s.inUse()()
	s.pass(time.Second)
	s.compact()
	s.says(0, "undelete pvc/data --archive "+s.newArchive()+atOnce)
	s.wantGoing(false, claimPath)
}

func TestNoNameIsSuggestedThatWasTyped(t *testing.T) {
	s := newStage(t)
	const held, settings, prices = "configmaps/default/held", "configmaps/default/settings", "configmaps/default/prices"
	s.mark(held, heldWidget)
	s.put(settings)
	s.put(prices)
	s.compact()
	s.remove(held, settings, prices)
	s.says(1, "undelete cm settings pricse"+atOnce, "if you meant configmaps default/prices")
	if all := s.says(1, "undelete cm/held"+atOnce, "look for an older state"); strings.Contains(all, "if you meant") {
		t.Error(all)
	}
}

func TestListReadsTheArchiveForADeletionBeforeTheHistory(t *testing.T) {
	s := newStage(t)
	s.put("namespaces/shop")
	s.put("configmaps/shop/settings")
	archive := s.newArchive()
	s.mark("namespaces/shop")
	s.capture(archive, s.remove("configmaps/shop/settings"))
	s.pass(time.Minute)
	s.compact()
	s.remove("namespaces/shop")
	s.environment["KUBECTL_ETCD_ARCHIVE"] = archive
	s.says(0, "undelete", "missing: 2 objects")
}
