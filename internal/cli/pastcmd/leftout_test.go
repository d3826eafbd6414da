package pastcmd

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/clitest"
)

// onCheck is a standard error that calls do when the check begins.
type onCheck struct {
	io.Writer
	do func()
}

func (w onCheck) Write(text []byte) (int, error) {
	if strings.Contains(string(text), "the objects are written; checking") {
		w.do()
	}
	return w.Writer.Write(text)
}

func TestResultOfTheCheck(t *testing.T) {
	s := newStage(t)
	var paths, named []string
	for i := range fewNames + 1 {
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
		session.ErrOut = onCheck{stderr, test.during}
		code := session.Execute(ctx, cli.NewRoot(session, NewUndeleteCommand(session)), append([]string{"undelete", "--since", "1", "--yes"}, s.reach...))
		for _, want := range test.says {
			if all := stdout.String() + stderr.String(); code != test.code || !strings.Contains(all, want) {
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
	s.says(0, fmt.Sprint("undelete --dry-run --since ", first+1, " --until ", first+1), " clusterroles a, clusterroles c: stays deleted", whole)
	if all := s.says(0, "undelete --dry-run "+whole); strings.Contains(all, "note") {
		t.Errorf("a note for a whole accident:\n%s", all)
	}
	s.remove("clusterroles/forgotten")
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
	s.says(0, "undelete --since 1 --dry-run", "persistentvolumeclaims default/data: stays deleted because its owner does not come back")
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
