package past

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/test/unfold"
)

// onText is a standard error that calls do when a text is written.
type onText struct {
	io.Writer
	text string
	do   func()
}

func (w onText) Write(text []byte) (int, error) {
	if strings.Contains(string(text), w.text) {
		w.do()
	}
	return w.Writer.Write(text)
}

func TestResultOfTheCheck(t *testing.T) {
	s := newStage(t)
	var paths, named []string
	for i := range planner.FewNames + 1 {
		paths, named = append(paths, fmt.Sprint("clusterroles/r", i)), append(named, fmt.Sprintf("clusterroles r%d is missing: it was deleted again", i))
		s.put(paths[i])
	}
	s.remove(paths...)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	for _, test := range []struct {
		during func()
		code   int
		says   []string
	}{
		{func() { s.remove(paths...) }, 1, append(named, "incomplete: ", "a snapshot keeps it")},
		{interrupt, cli.ExitInterrupted, []string{"not checked: brought back: 6 objects"}},
	} {
		session, stdout, stderr := clitest.NewSession(s.environment)
		session.ErrOut = onText{stderr, "written; checking", test.during}
		line := append(strings.Fields("undelete --since 1 --yes -o wide"), s.reach...)
		code := session.Execute(ctx, cli.NewRoot(session, NewUndeleteCommand(session)), line)
		for _, want := range test.says {
			if all := unfold.Advice(stdout.String() + stderr.String()); code != test.code || !strings.Contains(all, want) {
				t.Fatalf("exit code %d, want %d and %q:\n%s", code, test.code, want, all)
			}
		}
	}
}

func TestPeriodThatCutsAnAccident(t *testing.T) {
	s := newStage(t)
	file := filepath.Join(s.home, "snapshot.db")
	for _, name := range []string{"other", "a", "b", "c", "forgotten", "rest"} {
		s.put("clusterroles/" + name)
	}
	s.run(0, "backup", "-f", file)
	s.remove("clusterroles/other")
	s.pass(time.Minute)
	first := s.remove("clusterroles/a", "clusterroles/b", "clusterroles/c")
	whole := fmt.Sprint("--since ", first, " --until ", first+2)
	s.says(0, fmt.Sprint("undelete --dry-run --since ", first+1, " --until ", first+1), "clusterroles a: it was deleted just before --since", " clusterroles c: stays deleted", whole)
	if all := s.says(0, "undelete --dry-run "+whole); strings.Contains(all, "note") {
		t.Errorf("a note for a whole accident:\n%s", all)
	}
	s.follow(s.says(1, fmt.Sprint("undelete --since ", first+1, " --until ", first+1)+atOnce, "incomplete", "clusterroles a is missing"))
	s.says(0, fmt.Sprint("undelete --since ", first, " --until ", first+1)+atOnce) // the user has excluded the last one
	s.want(true, "clusterroles/a", "clusterroles/b")
	s.want(false, "clusterroles/c", "clusterroles/other")
	s.remove("clusterroles/a", "clusterroles/b", "clusterroles/forgotten")
	s.compact()
	s.says(0, fmt.Sprint("undelete --dry-run --since ", s.remove("clusterroles/rest")), "the first part of the accident may be missing")
	s.says(0, "undelete --dry-run --since 1 --from-file "+file, "(-o wide names all 6): deleted at an unknown time after the backup")
	s.says(0, "undelete --dry-run --since 1 -o wide --from-file "+file, "clusterroles rest: deleted at an unknown time")
}

func TestDependentWithoutItsOwner(t *testing.T) {
	s := newStage(t)
	const owner, claim = "clusterroles/owner", "persistentvolumeclaims/default/data"
	s.put(owner)
	s.put(claim, ownedBy(owner))
	s.remove(owner, claim)
	if all := s.says(0, "undelete -n default", "leaves out: persistentvolumeclaim default/data"); strings.Contains(all, "nothing is missing") {
		t.Error(all)
	}
	s.put(owner, `"uid": "other"`)
	s.says(0, "undelete --since 1 --dry-run", "persistentvolumeclaims default/data: its owner does not come back")
	if all := s.says(1, "undelete --since 1"+atOnce, "incomplete", "undelete persistentvolumeclaims/data -n default --since"); strings.Contains(all, "nothing to bring back") {
		t.Error(all)
	}
}

// follow runs the undelete that a command has printed for the objects that it has left out.
func (s *stage) follow(output string) {
	s.t.Helper()
	_, printed, found := strings.Cut(output, "on purpose: kubectl etcd ")
	if !found {
		s.t.Fatalf("no command in:\n%s", output)
	}
	printed, _, _ = strings.Cut(printed, "\n")
	s.says(0, printed+atOnce, "ok: ")
}

// "helm uninstall", and then "kubectl delete namespace".
func TestDeletedJustBeforeTheNamespace(t *testing.T) {
	t.Parallel()
	for _, args := range []string{"ns/shop", "ns -l app=shop", "ns/shop clusterrole/named", "ns/shop --from-file", "ns/shop --archive"} {
		t.Run(args, func(t *testing.T) {
			s := newStage(t)
			before := []string{"clusterroles/web", "deployments/shop/web", "replicasets/shop/web-1", "secrets/shop/password"}
			s.put("namespaces/shop", `"labels": {"app": "shop"}`)
			s.put(before[0], `"annotations": {"meta.helm.sh/release-name": "web", "meta.helm.sh/release-namespace": "shop"}`)
			s.put(before[1])
			s.put(before[2], ownedBy(before[1]))
			others := []string{"configmaps/shop/long-ago", "configmaps/default/elsewhere", "jobs/shop/done"}
			for _, path := range []string{before[3], others[0], others[1], "clusterroles/named", "configmaps/shop/settings"} {
				s.put(path)
			}
			s.put(others[2], `/"status": {"conditions": [{"type": "Complete", "status": "True"}]}`)
			backup := filepath.Join(s.home, "backup")
			if strings.HasSuffix(args, "--archive") {
				s.run(0, "backup", "--archive", backup, "--archive-name", "a", "--no-encryption")
			}
			s.remove(others[0])
			s.pass(time.Minute)
			s.remove(before...)
			s.remove(others[1:]...)
			s.pass(time.Second)
			s.mark("namespaces/shop")
			last := s.remove("clusterroles/named", "configmaps/shop/settings", "namespaces/shop") + 2
			if strings.HasSuffix(args, "--archive") {
				s.capture(backup, last)
			} else if strings.HasSuffix(args, "--from-file") {
				s.run(0, "backup", "-f", backup)
			}
			if strings.Contains(args, "--") {
				args += " " + backup
				s.compact()
			}
			out, all := s.run(1, strings.Fields("undelete -o json "+args+atOnce)...)
			var done struct {
				Result  undo.Verdict
				Missing []struct{ Name string }
			}
			if err := json.Unmarshal([]byte(out), &done); err != nil || done.Result != undo.Incomplete || len(done.Missing) != 3 {
				t.Fatalf("%v, want 3 missing objects:\n%s", err, all)
			}
			s.follow(all)
			s.want(true, before...)
			s.want(false, others...)
			s.says(0, "undelete "+args+atOnce, "there is nothing to bring back")
		})
	}
}

// "kubectl delete configmaps,statefulsets --all" deletes the dependents first. They are too many to name in a command.
func TestDeletedJustBeforeTheOwner(t *testing.T) {
	s := newStage(t)
	const owner, pod = "statefulsets/default/db", "pods/default/db-0"
	s.put(owner)
	s.put(pod, ownedBy(owner))
	var owned []string
	for i := range planner.FewNames + 1 {
		owned = append(owned, fmt.Sprint("configmaps/default/c", i))
		s.put(owned[i], ownedBy(owner))
	}
	s.remove(owned...)
	s.remove(pod, owner)
	s.follow(s.says(1, "undelete sts/db -n default"+atOnce, "it was deleted just before its owner", "bring back 6 more objects", "undelete configmaps -n default --since"))
	s.want(true, owned...)
}

func TestReplacedByOtherContent(t *testing.T) {
	s := newStage(t)
	for _, name := range []string{"same", "password", "kube-root-ca.crt"} {
		s.put("configmaps/default/"+name, `/"data": {"a": "old"}`)
	}
	at := s.remove("configmaps/default/password", "configmaps/default/same", "configmaps/default/kube-root-ca.crt") - 1
	s.put("configmaps/default/same", `"uid": "other"`, `/"data": {"a": "old"}`)
	s.put("configmaps/default/password", `"uid": "other"`, `/"data": {"a": "new"}`)
	s.put("configmaps/default/kube-root-ca.crt", `"uid": "other"`, `/"data": {"a": "new"}`)
	s.says(0, "undelete cm same kube-root-ca.crt -n default"+atOnce, "there is nothing to bring back")
	for _, args := range []string{"cm/password -n default", "--since 1"} {
		s.says(1, "undelete "+args+atOnce, "still deleted: configmaps default/password: it exists again, with other content", "other content: .data.a\n", fmt.Sprint("revert configmaps/password -n default --at ", at))
	}
}

// An object with a controller is lost too, if the one in its place is not from a controller.
func TestReplacedByHand(t *testing.T) {
	s := newStage(t)
	const owner, role = "configmaps/default/owner", "roles/default/reader"
	s.put(owner)
	s.put(role, ownedBy(owner), `/"rules": [{"verbs": ["get"]}]`)
	s.remove(role)
	s.put(role, `"uid": "other"`, ownedBy(owner), `/"rules": [{"verbs": ["get"]}]`)
	s.says(0, "undelete role/reader -n default"+atOnce, "there is nothing to bring back")
	s.put(role, `"uid": "other"`, ownedBy(owner), `/"rules": [{"verbs": ["list"]}]`)
	s.says(1, "undelete role/reader -n default"+atOnce, "it exists again, with other content")
	s.put(role, `"uid": "other"`, `/"rules": [{"verbs": ["list"]}]`)
	s.says(1, "undelete role/reader -n default"+atOnce, "it exists again, with other content")
}

// Objects that are chosen together have no common revision: this one was changed after the other had gone.
func TestReplacedAmongSelected(t *testing.T) {
	s := newStage(t)
	const first, password, label = "configmaps/default/first", "configmaps/default/password", `"labels": {"app": "web"}`
	s.put(first, label)
	s.put(password, label, `/"data": {"a": "older"}`)
	s.remove(first)
	s.put(password, label, `/"data": {"a": "old"}`)
	s.pass(time.Second) // the advice names the latest revision, which etcd keeps longest
	at := s.remove(password) - 1
	s.put(password, `"uid": "other"`, label, `/"data": {"a": "new"}`)
	for _, args := range []string{"cm -l app=web -A", "cm first password -n default"} {
		s.says(1, "undelete "+args+atOnce, fmt.Sprint("revert configmaps/password -n default --at ", at, " "))
	}
}

// A snapshot doesn't show whether an encrypted Secret went with the Deployment.
func TestUndatedEncryptedObject(t *testing.T) {
	s := newStage(t)
	const owner, secret, record = "deployments/default/web", "secrets/default/password", "secrets/default/sh.helm.release.v1.web.v1"
	file := filepath.Join(s.home, "snapshot.db")
	s.put(owner)
	s.putValue(secret, "k8s:enc:aescbc:v1:key1:password")
	s.putValue(record, "k8s:enc:aescbc:v1:key1:record")
	s.run(0, "backup", "-f", file)
	s.remove(owner, secret, record)
	s.says(1, "undelete deploy/web -n default --from-file "+file+atOnce, "still deleted: secrets default/password: it is encrypted", "undelete secrets/password -n default --from-file")
}

// A finalizer may hold it, with a mark that can't be read.
func TestNamedEncryptedObjectThatExists(t *testing.T) {
	s := newStage(t)
	s.put("configmaps/default/a")
	s.putValue("secrets/default/b", "k8s:enc:aescbc:v1:key1:b")
	s.remove("configmaps/default/a")
	s.says(1, "undelete cm/a secret/b -n default"+atOnce, "not known whether it is being deleted", "--encryption-config FILE")
}

// The last write of an encrypted object may be the mark of its deletion, or a new password.
func TestSkippedWriteIsNamed(t *testing.T) {
	s := newStage(t)
	const secret = "secrets/default/password"
	s.put("clusterroles/reader")
	s.putValue(secret, "k8s:enc:aescbc:v1:key1:old")
	s.remove("clusterroles/reader")
	s.putValue(secret, "k8s:enc:aescbc:v1:key1:new")
	s.remove(secret)
	s.says(0, "undelete --since 1 --dry-run", "secrets default/password: encrypted, and written during the accident")
	s.says(0, "undelete secret/password -n default"+atOnce)
	s.want(true, secret)
}

// A snapshot doesn't show that the Secret went with the custom resource.
func TestEncryptedSecretOfAnOwnerInASnapshot(t *testing.T) {
	s := newStage(t)
	const widget, secret = "example.com/widgets/default/db", "secrets/default/password"
	file := filepath.Join(s.home, "snapshot.db")
	s.put(widgets, `/"status": {"storedVersions": ["v1"]}`)
	s.put(widget)
	s.putValue(secret, "k8s:enc:aescbc:v1:key1:password")
	s.run(0, "backup", "-f", file)
	s.remove(widget, widgets, secret)
	s.says(1, "undelete crd/widgets.example.com --from-file "+file+atOnce, "incomplete", "secrets default/password is missing: it is encrypted")
	s.says(0, "undelete crd/widgets.example.com secret/password --from-file "+file+atOnce)
	s.want(true, widgets, widget, secret)
}

func TestEncryptedOwner(t *testing.T) {
	s := newStage(t)
	const owner, owned = "secrets/default/owner", "configmaps/default/owned"
	s.putValue(owner, "k8s:enc:aescbc:v1:key1:owner")
	s.put(owned, strings.Replace(ownedBy(owner), `"Owner"`, `"Secret"`, 1))
	s.remove(owner, owned)
	s.wantAccidents("", "[owner] 2")
	for _, args := range []string{"--since 1", "secret/owner -n default"} {
		s.says(1, "undelete "+args+atOnce, "still deleted: configmaps default/owned: its owner is encrypted")
	}
}

// jq prints one object after the other. Hooks that kubectl has applied stay, and are deleted with the rest.
func TestEveryObjectOfAManifest(t *testing.T) {
	s := newStage(t)
	const hook = `"annotations": {"helm.sh/hook": "pre-install", "helm.sh/hook-delete-policy": "hook-succeeded"%s}`
	paths := []string{"configmaps/default/first", "configmaps/default/second", "configmaps/default/applied", "configmaps/default/cleaned-up"}
	s.put(paths[0])
	s.put(paths[1])
	s.put(paths[2], fmt.Sprintf(hook, `, "kubectl.kubernetes.io/last-applied-configuration": "{}"`))
	s.put(paths[3], fmt.Sprintf(hook, ""))
	s.remove(paths...)
	s.wantAccidents("", "[applied first second] 3")
	for _, path := range paths {
		s.input += s.whole[path] + "\n"
	}
	s.says(0, "undelete --manifest -"+atOnce)
	s.want(true, paths[:3]...)
	s.want(false, paths[3])
}
