package maintain

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// pageless is a leader whose pages fail.
type pageless struct {
	etcd.Control
	err error
}

func (p pageless) Page(context.Context, string) (etcd.Page, error) { return etcd.Page{}, p.err }

func TestUnreadPagesAreNamed(t *testing.T) {
	broken := errors.New("line is broken")
	for cause, named := range map[error]bool{broken: true, etcd.ErrNoPage: false} {
		var said string
		err := checkCaughtUp(t.Context(), pageless{err: cause}, 1, "a", patience, func(text string) { said = text })
		if err != nil || strings.Contains(said, cause.Error()) != named {
			t.Errorf("%v: said %q, and returned %v", cause, said, err)
		}
	}
	c := &memberChange{MemberRun: MemberRun{Timeout: patience}}
	if why := c.whyDown(t.Context(), pageless{err: broken}, etcd.Overview{}, etcd.MemberView{}); !strings.Contains(why, broken.Error()) {
		t.Errorf("a silent learner: %s", why)
	}
}
