package recover

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// silentAtFirst returns a node that never answers its first calls.
func silentAtFirst(calls int) *Remote {
	return &Remote{shell: func(ctx context.Context, _ string, _ io.Reader, stdout io.Writer) error {
		if calls--; calls >= 0 {
			<-ctx.Done()
			return ctx.Err()
		}
		_, err := io.WriteString(stdout, "{}")
		return err
	}}
}

func TestSendToASilentNodeEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent, last := silentAtFirst(1), ""
		n := &Remote{shell: func(ctx context.Context, script string, stdin io.Reader, stdout io.Writer) error {
			last = script
			return silent.shell(ctx, script, stdin, stdout)
		}}
		_, err := n.Send(t.Context(), RemoteBackup{Size: 1, Snapshot: strings.NewReader("x")})
		if !errors.Is(err, deadline.ErrSilent) || !strings.Contains(last, opDiscard) {
			t.Errorf("%v; the last request is %s", err, last)
		}
	})
}

func TestSendWhoseEndIsNeverReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &Remote{shell: func(ctx context.Context, _ string, stdin io.Reader, stdout io.Writer) error {
			_, _ = io.WriteString(stdout, "{\"from\":\"a login script\"}\n")
			_, _ = io.Copy(io.Discard, stdin)
			if err := deadline.Sleep(ctx, 5*time.Minute); err != nil {
				return err
			}
			answer, _ := json.Marshal(Review{SHA256: "sum"})
			_, _ = io.Copy(stdout, iotest.OneByteReader(strings.NewReader(string(answer)+"\n")))
			<-ctx.Done()
			return ctx.Err()
		}}
		began := time.Now()
		review, err := n.Send(t.Context(), RemoteBackup{Size: 1, Snapshot: strings.NewReader("x")})
		if err != nil || review.SHA256 != "sum" || time.Since(began) > 6*time.Minute {
			t.Errorf("after %s: %+v, %v", time.Since(began), review, err)
		}
	})
}

func TestASilentLeadIsAskedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		said := ""
		ended, err := silentAtFirst(5).startLead(t.Context(), func(text string) { said += text })
		if ended || err != nil || strings.Count(said, "still waiting") != 5 {
			t.Errorf("ended: %t, error: %v, notices: %q", ended, err, said)
		}
		if _, err := silentAtFirst(15).startLead(t.Context(), func(string) {}); !errors.Is(err, deadline.ErrSilent) {
			t.Errorf("after 45 minutes of silence: %v", err)
		}
	})
}

func TestASlowNodeGetsTheUsersTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent := ""
		n := &Remote{shell: func(ctx context.Context, script string, _ io.Reader, stdout io.Writer) error {
			sent = script
			if err := deadline.Sleep(ctx, remoteAnswerLimit+time.Second); err != nil {
				return err
			}
			_, err := io.WriteString(stdout, "{}")
			return err
		}}
		err := n.ask(deadline.With(t.Context(), 30*time.Second), request{Op: opLook}, nil)
		if err != nil || !strings.Contains(sent, `"Timeout":30000000000`) {
			t.Errorf("%v; the request is %s", err, sent)
		}
	})
}

// A job that an earlier build has saved has no timeout.
func TestASavedJobIsAJob(t *testing.T) {
	path := filepath.Join(t.TempDir(), "job")
	if err := node.Save(path, &savedJob{RemoteJob{ID: "a"}, time.Minute}); err != nil {
		t.Fatal(err)
	}
	if job, saved := load[RemoteJob](path), load[savedJob](path); job == nil || job.ID != "a" || saved == nil || saved.Timeout != time.Minute {
		t.Errorf("got %+v and %+v", job, saved)
	}
	if err := node.Save(path, &RemoteJob{ID: "b"}); err != nil {
		t.Fatal(err)
	}
	if saved := load[savedJob](path); saved == nil || saved.ID != "b" || saved.Timeout != 0 {
		t.Errorf("got %+v", saved)
	}
}
