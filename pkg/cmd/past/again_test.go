package past

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
	"github.com/kubectl-etcd/kubectl-etcd/test/unfold"
)

const another = `"uid": "other"`

// A GitOps tool has made the empty namespace again before the user could take a backup.
func TestBackupAfterTheNamespaceWasCreatedAgain(t *testing.T) {
	s := newStage(t)
	const shop, secret, later = "namespaces/shop", "secrets/shop/password", "secrets/shop/later"
	file := filepath.Join(s.home, "snapshot.db")
	s.put(shop, web)
	s.put(secret)
	s.mark(shop, web)
	s.remove(secret, shop)
	s.put(shop, web, another)
	s.put(later)
	s.run(0, "backup", "-f", file)
	archive := s.newArchive()
	for _, args := range []string{"ns/shop --from-file " + file, "ns -l app=web --from-file " + file, "ns/shop --archive " + archive} {
		s.compact()
		s.says(0, "undelete "+args+atOnce, "1 secret")
		s.remove(secret, later) // the new namespace loses something too
		s.says(0, "undelete "+args+atOnce, "2 secrets")
		s.want(true, secret, later)
		s.says(0, "undelete "+args+atOnce, "there is nothing to bring back")
		s.remove(secret)
	}
	s.remove(later, shop) // now the backup's end is the state to bring back
	s.compact()
	s.says(0, "undelete ns/shop --from-file "+file+atOnce)
	s.want(true, shop, later)
	s.want(false, secret)
}

// The user has deleted the new Secret, to make room for the old one.
func TestBackupWithTwoObjectsOfAName(t *testing.T) {
	s := newStage(t)
	const shop, secret = "namespaces/shop", "secrets/shop/password"
	file := filepath.Join(s.home, "snapshot.db")
	s.put(shop)
	s.put(secret)
	old := s.whole[secret]
	at := s.remove(shop, secret) - 1
	s.put(shop, another)
	s.put(secret, another)
	s.run(0, "backup", "-f", file)
	s.remove(secret)
	s.says(0, "undelete ns/shop --dry-run --from-file "+file, fmt.Sprint("for the earlier one, pass --at ", at))
	s.says(0, fmt.Sprint("undelete ns/shop --from-file ", file, " --at ", at)+atOnce)
	s.whole[secret] = old
	s.want(true, secret)
}

func TestDependentsOfTheLaterOfTwoDeletions(t *testing.T) {
	s := newStage(t)
	const a, b, created, changed = "deployments/default/a", "deployments/default/b", "secrets/default/created", "secrets/default/changed"
	s.put(a, web)
	s.put(b, web)
	s.put(changed, ownedBy(b), `/"data": {"a": "b2xk"}`)
	s.remove(a)
	s.put(created, ownedBy(b))
	s.put(changed, ownedBy(b), `/"data": {"a": "bmV3"}`)
	s.remove(b, created, changed)
	s.says(0, "undelete deploy -l app=web"+atOnce)
	s.want(true, a, b, created, changed)
}

func TestCreatedAgainWithOtherMetadata(t *testing.T) {
	s := newStage(t)
	const path = "configmaps/default/a"
	annotations := func(own, revision string) string {
		return fmt.Sprintf(`"annotations": {%s"deployment.kubernetes.io/revision": %q}`, own, revision)
	}
	s.put(path, web, annotations(`"team": "db", `, "7"))
	s.remove(path)
	s.put(path, another, `"labels": {"app": "blog"}`, annotations("", "1"))
	s.says(1, "undelete cm/a"+atOnce, ".metadata.annotations[team]", ".metadata.labels[app]", "revert configmaps/a")
	s.put(path, another, web, annotations(`"team": "db", "new": "one", `, "1"))
	s.says(0, "undelete cm/a"+atOnce, "there is nothing to bring back")
}

// The snapshot has an older content than the object that was lost during the wait.
func TestCreatedAgainDuringTheWait(t *testing.T) {
	s := newStage(t)
	const owner, claim, below = "statefulsets/default/db", "persistentvolumeclaims/default/data", "configmaps/default/of-data"
	file := filepath.Join(s.home, "snapshot.db")
	s.put(owner)
	s.put(claim, ownedBy(owner))
	s.put(below, ownedBy(claim), `/"data": {"a": "1"}`)
	s.run(0, "backup", "-f", file)
	s.put(below, ownedBy(claim), `/"data": {"a": "2"}`)
	s.pass(time.Second)
	s.remove(owner)
	s.mark(claim, ownedBy(owner))
	session, _, stderr := clitest.NewSession(s.environment)
	session.ErrOut = onText{stderr, "waiting until the deletion", func() {
		s.remove(claim, below)
		s.put(below, another, `/"data": {"a": "3"}`)
	}}
	args := append(strings.Fields("undelete sts/db -o wide --from-file "+file+atOnce), s.reach...)
	session.Execute(writer.WithLimits(t.Context(), s.limits), cli.NewRoot(session, NewUndeleteCommand(session)), args)
	hint := s.printed(unfold.Advice(stderr.String()), "its old content")
	var revision int64
	if _, err := fmt.Sscanf(hint, "revert configmaps/of-data -n default --at %d", &revision); err != nil || strings.Contains(hint, "--from-file") {
		t.Fatalf("%s: %v", hint, err)
	}
	if kv, err := past.Get(t.Context(), s.live, "/registry/"+below, revision); err != nil || kv == nil || !strings.Contains(string(kv.Value), `"a": "2"`) {
		t.Errorf("%s leads to %+v, %v", hint, kv, err)
	}
}

func TestDependentOfAStuckResourceWasCreatedAgain(t *testing.T) {
	s := newStage(t)
	const settings = "configmaps/default/settings"
	s.put(widgets, `/"status": {"storedVersions": ["v1"]}`)
	s.mark(widgetPath, heldWidget)
	s.put(settings, ownedBy(widgetPath), `/"data": {"a": "old"}`)
	s.pass(time.Second)
	s.compact()
	s.remove(settings)
	s.put(settings, another, `/"data": {"a": "new"}`)
	bigWidget := registry.Object{Resource: "widgets", Namespace: "default", Name: "big"}
	_, failure := undo.Run(t.Context(), s.prepare(s.one(planner.NewTarget("/registry", "example.com", bigWidget))))
	_, said := clitest.RunError(t.Context(), failure)
	var revision int64
	if _, err := fmt.Sscanf(s.printed(unfold.Advice(said), "its old content"), "revert configmaps/settings -n default --at %d", &revision); err != nil {
		t.Fatalf("%s: %v", said, err)
	}
	if kv, err := past.Get(t.Context(), s.live, "/registry/"+settings, revision); err != nil || kv == nil || !strings.Contains(string(kv.Value), "old") {
		t.Errorf("revert is led to %+v, %v", kv, err)
	}
}

func TestRestAfterAMoment(t *testing.T) {
	for _, count := range []int{1, planner.FewNames + 1} {
		t.Run(fmt.Sprint(count), func(t *testing.T) {
			s := newStage(t)
			s.put("configmaps/default/a", web)
			s.put("namespaces/shop")
			var secrets []string
			for i := range count {
				secrets = append(secrets, fmt.Sprint("secrets/shop/p", i))
				s.putValue(secrets[i], "k8s:enc:aescbc:v1:key1:p")
			}
			at := s.remove(append([]string{"configmaps/default/a"}, secrets...)...) - 1
			s.follow(s.says(1, fmt.Sprint("undelete cm,secret -A -l app=web --at ", at)+atOnce))
			s.want(true, secrets...)
		})
	}
}
