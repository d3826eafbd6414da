package render

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestTheResultStaysNearTheEnd(t *testing.T) {
	procedure := func(s *Screen) {
		s.Result(Good, "ok", "added")
		s.Title("start it:")
		s.Command("A=1\nB=2\nC=3")
	}
	terminal := Terminal{TTY: true, Width: 80, Unicode: true}
	for name, c := range map[string]struct {
		terminal Terminal
		view     func(*Screen)
		want     string
	}{
		"reasons without a step stay below": {terminal, func(s *Screen) {
			s.Result(Bad, "damaged", "1 fault")
			s.Item("a checksum", Plain)
		}, "✗ damaged  1 fault\n  • a checksum\n"},
		"reasons make room for a step": {terminal, func(s *Screen) {
			s.Finding(Good, "backup", "4s ago")
			s.Result(Bad, "down", "1 of 3")
			s.Item("node1 is off", Plain)
			s.Note("-o wide shows more", Dim)
			s.Next("Fix", "switch it on")
		}, "✓ backup  4s ago\n  • node1 is off\n  -o wide shows more\n✗ down    1 of 3\nFix: switch it on\n"},
		"a procedure ends with its result": {terminal, procedure,
			"✓ ok  added\n\nstart it:\n    A=1\n    B=2\n    C=3\n\n✓ ok  added; see the steps above\n"},
		"long hints end with their error": {terminal, func(s *Screen) {
			s.Error("no etcd found: a cause\nand more")
			s.Next("hint", "look: kubectl etcd status")
			s.Next("hint", "or ask: kubectl get nodes")
		}, "error: no etcd found: a cause\n  and more\nhint: look:\n    kubectl etcd status\nhint: or ask:\n    kubectl get nodes\n" +
			"\n✗ failed  no etcd found; see the steps above\n"},
		"an error with a short hint is said once": {terminal, func(s *Screen) {
			s.Error("no etcd found: a cause")
			s.Next("hint", "look: kubectl etcd status")
		}, "error: no etcd found: a cause\nhint: look:\n    kubectl etcd status\n"},
		"a pipe has it once":           {Terminal{}, procedure, "ok: added\n\nstart it:\n    A=1\n    B=2\n    C=3\n"},
		"a procedure without a result": {terminal, func(s *Screen) { s.Command("1\n2\n3\n4\n5\n6") }, "    1\n    2\n    3\n    4\n    5\n    6\n"},
	} {
		var out strings.Builder
		s := NewScreen(&out, c.terminal)
		c.view(s)
		if err := s.Flush(); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(c.want, out.String()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
