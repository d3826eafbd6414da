package past

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

const (
	diskPath, claimPath, widgetPath = "persistentvolumes/disk", "persistentvolumeclaims/default/data", "example.com/widgets/default/big"

	heldDisk   = `"finalizers": ["kubernetes.io/pv-protection"], "labels": {"app": "db"}`
	heldClaim  = `"finalizers": ["kubernetes.io/pvc-protection"], "labels": {"app": "db"}`
	heldWidget = `"finalizers": ["example.com/has-data"]`
	diskSpec   = `/"spec": {"persistentVolumeReclaimPolicy": "Delete", "claimRef": {"namespace": "default", "name": "data", "uid": "` + claimPath + `"}}`
	bound      = `/"status": {"phase": "Bound"}`
	onDisk     = `/"spec": {"volumeName": "disk"}`
	usesClaim  = `/"spec": {"nodeName": "worker", "volumes": [{"name": "d", "persistentVolumeClaim": {"claimName": "data"}}]}`
)

// inUse makes a volume, its claim and a Pod that uses it, and returns a func that begins the deletion of the first two.
func (s *stage) inUse() (remove func()) {
	s.put(diskPath, heldDisk, diskSpec, bound)
	s.put(claimPath, heldClaim, onDisk)
	s.put("pods/default/writer", usesClaim)
	return func() {
		s.mark(diskPath, heldDisk, diskSpec, bound)
		s.mark(claimPath, heldClaim, onDisk)
	}
}

// wantGoing checks whether the deletion of objects is under way. They have to exist, with their first UIDs.
func (s *stage) wantGoing(going bool, paths ...string) {
	s.t.Helper()
	for _, path := range paths {
		kv, err := past.Get(s.t.Context(), s.live, "/registry/"+path, 0)
		if err != nil || kv == nil {
			s.t.Fatalf("%s is gone: %v", path, err)
		}
		if object, err := registry.Metadata(kv.Value); err != nil || string(object.UID) != path || (object.DeletionTimestamp != nil) != going || object.Finalizers == nil {
			s.t.Errorf("%s, want it going: %t", kv.Value, going)
		}
	}
}

func TestDeletionIsCancelled(t *testing.T) {
	s := newStage(t)
	remove := s.inUse()
	file := filepath.Join(s.home, "snapshot.db")
	s.run(0, "backup", "-f", file)
	for _, commands := range [][]string{
		{"--since 1"}, {"pv/disk pvc/data"}, {"pv/disk", "pvc/data"}, {"pvc -l app=db", "pv -l app=db"}, {"pv/disk --from-file " + file, "pvc/data --from-file " + file},
	} {
		remove()
		s.says(0, "undelete --dry-run "+commands[0], "and is cancelled")
		s.wantGoing(true, diskPath, claimPath)
		for _, args := range commands {
			s.says(0, "undelete --yes --wait 1ms "+args, "ok: ")
			s.says(0, "undelete "+args+atOnce, "there is nothing to bring back")
		}
		s.wantGoing(false, diskPath, claimPath)
		s.wantAccidents("")
	}

	s.pass(time.Minute)
	s.put(claimPath, heldClaim, `/"spec": {"changed": "since"}`)
	s.remove(claimPath)
	s.says(0, "undelete pvc --since 1"+atOnce)
	s.want(true, claimPath) // as before its last deletion
}

// A volume stays in Terminating for as long as its claim exists, which may be years.
func TestDeletionBeforeTheHistory(t *testing.T) {
	s := newStage(t)
	s.inUse()()
	s.mark("configmaps/default/held", heldWidget)
	s.put("clusterroles/reader")
	s.compact()
	s.remove("clusterroles/reader")
	s.input = `{"kind": "PersistentVolume", "metadata": {"name": "disk"}} {"kind": "ClusterRole", "metadata": {"name": "reader"}}`
	s.says(1, "undelete --manifest -"+atOnce, "has been in Terminating for longer", "kubectl etcd undelete persistentvolume/disk")
	for _, args := range []string{"pv/disk pvc/data", "pv disk other"} {
		s.says(1, "undelete "+args+atOnce, "has been in Terminating for longer", "alone: kubectl etcd undelete persistentvolumes/disk")
	}
	s.says(1, "undelete cm/held"+atOnce, "has been in Terminating for longer", "can't cancel that deletion")
	if all := s.says(0, "undelete pv/disk --yes --wait 1ms", "waits for its claim default/data", "persistentvolumeclaims default/data is being deleted too"); strings.Contains(all, "forget") {
		t.Error(all)
	}
	s.says(0, "undelete pvc/data"+atOnce, "waits for the Pod writer")
	s.wantGoing(false, diskPath, claimPath)
}

// The operator has removed a Secret of its resource, and then got stuck.
func TestCancelledResourceGetsItsDependents(t *testing.T) {
	s := newStage(t)
	const secret = "secrets/default/password"
	s.put(widgets, `/"status": {"storedVersions": ["v1"]}`)
	s.put(widgetPath, heldWidget)
	s.put(secret, ownedBy(widgetPath))
	s.mark(widgetPath, heldWidget)
	s.remove(secret)
	target := planner.NewTarget("/registry", "example.com", registry.Object{Resource: "widgets", Namespace: "default", Name: "big"})
	s.put(widgetPath, heldWidget) // a command has cancelled the deletion, and was then killed
	if done := s.bringBack(s.prepare(s.one(target))).Outcome; done == nil || done.Written != 1 {
		t.Errorf("%+v", done)
	}
	s.wantGoing(false, widgetPath)
	s.want(true, secret)

	s.mark(widgetPath, heldWidget)
	late := s.prepare(s.one(target))
	s.remove(widgetPath)
	if _, err := undo.Run(t.Context(), late); err == nil || !strings.Contains(err.Error(), "has ended meanwhile") {
		t.Errorf("a deletion that has ended after the plan: %v", err)
	}
}

// The Pod outlasts the wait. The plan that the user confirms has the claim.
func TestClaimOfAnOwnerThatComesBack(t *testing.T) {
	s := newStage(t)
	const owner = "statefulsets/default/db"
	s.limits.Grace = time.Millisecond
	s.inUse()
	s.put(owner)
	s.put(claimPath, heldClaim, ownedBy(owner))
	for _, args := range []string{"sts/db", "--since 1"} {
		s.remove(owner)
		s.mark(claimPath, heldClaim, ownedBy(owner))
		s.says(0, "undelete -o wide "+args+atOnce, "waiting until", "waits for the Pod writer, and is cancelled")
		s.wantGoing(false, claimPath)
	}

	s.put(owner, ownedBy("deployments/default/gone")) // so it can't come back with its UID
	s.remove(owner)
	s.mark(claimPath, heldClaim, ownedBy(owner))
	s.says(1, "undelete sts/db"+atOnce, "it is still being deleted")
	s.wantGoing(true, claimPath)
}

func TestDeletionThatIsNotCancelled(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change     func(*stage)
		path, args string
		says       string
	}{
		"its Pod is ending": {func(s *stage) { s.mark("pods/default/writer", usesClaim) }, claimPath, "pvc/data", "waits for the Pod writer; run the same command again"},
		"its disk is being deleted": {
			func(s *stage) { s.mark(diskPath, heldDisk, diskSpec, `/"status": {"phase": "Released"}`) }, diskPath, "pv/disk", "waits for the finalizer kubernetes.io/pv-protection",
		},
		"its volume is being deleted too": {
			func(s *stage) {
				s.mark(diskPath, heldDisk, diskSpec, bound)
				s.mark("pods/default/writer", usesClaim)
			}, claimPath, "pvc/data", "cancel the deletion of that volume now: kubectl etcd undelete persistentvolumes/disk",
		},
		"its namespace is being deleted": {func(s *stage) { s.mark("namespaces/default") }, claimPath, "pvc -l app=db", "namespace default is being deleted"},
		"in the foreground": {
			func(s *stage) {
				s.mark(claimPath, `"finalizers": ["kubernetes.io/pvc-protection", "foregroundDeletion"]`)
			}, claimPath, "pvc/data", "waits for the Pod writer",
		},
		"its owner is gone": {
			func(s *stage) {
				s.put(claimPath, heldClaim, ownedBy("statefulsets/default/gone"))
				s.mark(claimPath, heldClaim, ownedBy("statefulsets/default/gone"))
			}, claimPath, "pvc/data", "waits for the Pod writer",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStage(t)
			s.limits.Grace = time.Millisecond
			s.inUse()
			s.mark(claimPath, heldClaim, onDisk)
			test.change(s)
			s.says(1, "undelete "+test.args+atOnce, test.says)
			s.wantGoing(true, test.path)
		})
	}
}

func TestReplacedClaim(t *testing.T) {
	s := newStage(t)
	s.inUse()
	s.put(diskPath, strings.Replace(diskSpec, "Delete", "Retain", 1), `/"status": {"phase": "Released"}`)
	at := s.remove(claimPath) - 1
	s.put(claimPath, `"uid": "other"`, heldClaim, `/"spec": {}`)
	s.says(1, "undelete pvc/data"+atOnce, "other content: .spec.volumeName; the old data is on the volume disk", "kubectl patch pv/disk")
	s.remove(diskPath)
	if all := s.says(1, "undelete pvc/data"+atOnce, "its volume disk no longer exists", fmt.Sprint("diff persistentvolumeclaims/data -n default --at ", at)); strings.Contains(all, "patch") {
		t.Error(all)
	}
}

// A manifest names the volume of its claim. The volume still belongs to the old claim, so the new one stays pending.
func TestReplacedClaimOfTheSameVolume(t *testing.T) {
	s := newStage(t)
	s.put(claimPath, heldClaim, onDisk, bound)
	s.put(diskPath, strings.Replace(diskSpec, "Delete", "Retain", 1), `/"status": {"phase": "Released"}`)
	s.remove(claimPath)
	s.put(claimPath, `"uid": "other"`, heldClaim, onDisk, `/"status": {"phase": "Pending"}`)
	s.says(1, "undelete pvc/data"+atOnce, "the old data is on the volume disk", `{"namespace":"default","name":"data","uid":null}`)
	s.put(claimPath, `"uid": "other"`, heldClaim, onDisk, bound)
	s.says(0, "undelete pvc/data"+atOnce, "there is nothing to bring back")
}

// The operator has been stuck for long, and has removed a Secret of its resource only now.
func TestResourceStuckBeforeTheHistoryGetsItsDependents(t *testing.T) {
	s := newStage(t)
	const secret, other = "secrets/default/password", "secrets/default/other"
	s.put(widgets, `/"status": {"storedVersions": ["v1"]}`)
	s.mark(widgetPath, heldWidget)
	s.put(secret, ownedBy(widgetPath))
	s.put(other, ownedBy("deployments/default/web"))
	s.compact()
	s.remove(secret, other)
	target := planner.NewTarget("/registry", "example.com", registry.Object{Resource: "widgets", Namespace: "default", Name: "big"})
	if notes := s.bringBack(s.prepare(s.one(target))).Plan.Notes; !strings.Contains(fmt.Sprint(notes), "only in a backup") {
		t.Errorf("%+v", notes)
	}
	s.wantGoing(false, widgetPath)
	s.want(true, secret)
	s.want(false, other)
}
