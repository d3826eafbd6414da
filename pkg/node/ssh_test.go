package node

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestReconnectingStaysBelowARateLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b backoff
		var tries []time.Time
		for range 1200 {
			if time.Sleep(time.Second / 4); b.take() {
				tries = append(tries, time.Now())
				b.note(true)
			}
		}
		for i := 5; i < len(tries); i++ {
			if span := tries[i].Sub(tries[i-5]); span <= 30*time.Second {
				t.Fatalf("six tries in %s", span)
			}
		}
		if len(tries) < 15 {
			t.Errorf("only %d tries in five minutes", len(tries))
		}
		b.note(false)
		for range 3 {
			if !b.take() {
				t.Error("a connection that works has pauses")
			}
		}
	})
}

func TestSharingFollowsTheUsersSSH(t *testing.T) {
	needs.Unix(t, "a script as ssh")
	dir := t.TempDir()
	script := "#!/bin/sh\ncase $1 in -G) printf \"user a\\n$CONFIG\\n\" ;; -O) [ -n \"$MASTER\" ] ;; esac\n"
	long := dir + "/" + strings.Repeat("x", 90)
	if err := errors.Join(os.WriteFile(dir+"/ssh", []byte(script), 0o700), os.Mkdir(long, 0o700)); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	t.Setenv("TMPDIR", long)
	for _, test := range []struct {
		config, master string
		want           sharing
	}{
		{"", "", leftToSSH},
		{"controlmaster false\ncontrolpersist no", "", ownSocket},
		{"controlmaster auto\ncontrolpath /a\ncontrolpersist no", "", ownSocket},
		{"controlmaster auto\ncontrolpath /a\ncontrolpersist 600", "", leftToSSH},
		{"controlmaster false\ncontrolpath /a\ncontrolpersist no", "runs", leftToSSH},
	} {
		t.Setenv("CONFIG", test.config)
		t.Setenv("MASTER", test.master)
		m := newMaster("a")
		if got := m.chooseSharing(t.Context()); got != test.want || len(m.dir) > 82 {
			t.Errorf("%q: %d in %s, want %d", test.config, got, m.dir, test.want)
		}
		if m.close(); exists(m.dir) {
			t.Errorf("%s is left", m.dir)
		}
	}
}

func TestSudoAsksAndTriesSeldom(t *testing.T) {
	for name, test := range map[string]struct {
		hosts, typed         string // each one's password, and the user's answers
		asked, wrong, failed int
	}{
		"the same password": {hosts: "a a a", typed: "a", asked: 1},
		"a typing error":    {hosts: "a a a", typed: "x a", asked: 2, wrong: 1},
		"two passwords":     {hosts: "a b b", typed: "a b", asked: 2, wrong: 1},
		"it is forgotten":   {hosts: "a a a", typed: "x y z a", asked: 3, wrong: 3, failed: 6},
		"no terminal":       {hosts: "a a a", asked: 1, failed: 6},
	} {
		asked, wrong, failed := 0, 0, 0
		known := &passwords{ask: func(context.Context, string, bool) (string, error) {
			asked++
			return strings.Split(test.typed, " ")[asked-1], nil
		}}
		for right := range strings.FieldsSeq(test.hosts) {
			s := newSudo("ops@host", func(_ context.Context, _ []string, stdin io.Reader, _ io.Writer) error {
				if stdin == nil {
					return errors.New("sudo: a password is required")
				}
				if got, _ := io.ReadAll(stdin); !strings.HasPrefix(string(got), right+"\n") {
					wrong++
					return errors.New("sudo: 1 incorrect password attempt")
				}
				return nil
			}, known)
			for range 2 {
				if s.run(t.Context(), "true", nil, io.Discard) != nil {
					failed++
				}
			}
		}
		if asked != test.asked || wrong != test.wrong || failed != test.failed {
			t.Errorf("%s: %d questions, %d wrong passwords, %d failed scripts", name, asked, wrong, failed)
		}
	}
}
