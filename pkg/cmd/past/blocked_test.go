package past

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
)

// untilDecision collects notices, and ends the command when it has decided about a blocked deletion.
type untilDecision struct {
	mu   sync.Mutex
	text string
	end  func()
}

func (u *untilDecision) Write(p []byte) (int, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.text += string(p); strings.Contains(u.text, "seems blocked") || strings.Contains(u.text, "removing them") {
		u.end()
	}
	return len(p), nil
}

// decides runs an undelete with --yes, and checks what it says about a blocked deletion.
func (s *stage) decides(args, want string) {
	s.t.Helper()
	s.limits.Stuck = 100 * time.Millisecond
	ctx, cancel := context.WithTimeout(writer.WithLimits(s.t.Context(), s.limits), 3*time.Minute)
	defer cancel()
	session, _, _ := clitest.NewSession(s.environment)
	notices := &untilDecision{end: cancel}
	session.ErrOut = notices
	session.Execute(ctx, cli.NewRoot(session, NewUndeleteCommand(session)), slices.Concat(strings.Fields("undelete "+args+atOnce), s.reach))
	if !strings.Contains(notices.text, want) {
		s.t.Errorf("%s: no %q in:\n%s", args, want, notices.text)
	}
}

// The command ends after it has removed a blocker, and before it has written anything.
func TestRemovedBlockerIsNamed(t *testing.T) {
	s := newStage(t)
	const held = `"finalizers": ["example.com/cleanup"]`
	s.put("configmaps/default/held", held)
	s.mark("configmaps/default/held", held)
	s.limits.Stuck = 100 * time.Millisecond
	ctx, cancel := context.WithTimeout(writer.WithLimits(t.Context(), s.limits), 3*time.Minute)
	defer cancel()
	session, _, stderr := clitest.NewSession(s.environment)
	session.ErrOut = onText{stderr, "bringing the objects back", cancel}
	session.Execute(ctx, cli.NewRoot(session, NewUndeleteCommand(session)), slices.Concat(strings.Fields("undelete --since 1 -o wide"+atOnce), s.reach))
	if said := stderr.String(); !strings.Contains(said, "has removed configmaps default/held from etcd") || strings.Contains(said, "nothing was changed") {
		t.Error(said)
	}
}

func TestBlockerIsRemovedOnlyIfNothingIsLost(t *testing.T) {
	t.Parallel()
	const shop, blocker, held = "namespaces/shop", "configmaps/shop/held", `"finalizers": ["example.com/cleanup"], "labels": {"app": "web"}`
	const removes, loses = "removing them", "would lose configmaps shop/held"
	for name, test := range map[string]struct {
		backedUp   func(*stage)
		args, want string
	}{
		"in the backup":           {func(s *stage) { s.put(blocker, held) }, "ns/shop", removes},
		"deleted before":          {func(s *stage) { s.mark(blocker, held) }, "ns/shop", removes},
		"newer than the backup":   {func(*stage) {}, "ns/shop", loses},
		"another one of its name": {func(s *stage) { s.put(blocker, `"uid": "other"`) }, "ns/shop", loses},
		"in the backup, by label": {func(s *stage) { s.put(blocker, held) }, "ns -l app=shop", removes},
		"newer, by label":         {func(*stage) {}, "ns -l app=shop", loses},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStage(t)
			file := filepath.Join(s.home, "snapshot.db")
			s.put(shop, `"labels": {"app": "shop"}`)
			test.backedUp(s)
			s.run(0, "backup", "-f", file)
			s.mark(shop)
			s.mark(blocker, held)
			s.decides(test.args+" --from-file "+file, test.want)
		})
	}
	t.Run("without its owner and an API server", func(t *testing.T) {
		s := newStage(t)
		s.put(shop)
		s.put(blocker, held, ownedBy("statefulsets/shop/gone"))
		s.mark(blocker, held, ownedBy("statefulsets/shop/gone"))
		s.decides("cm -n shop -l app=web", loses)
	})
	t.Run("the owner of an intact namespace", func(t *testing.T) {
		s := newStage(t)
		s.put("clusterroles/tenant", held)
		s.put(shop, ownedBy("clusterroles/tenant"))
		s.mark("clusterroles/tenant", held)
		s.decides("--since 1", "remove their ownerReferences first: namespaces shop")
		s.put(shop)
		s.decides("--since 1", removes)
	})
}
