package render

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestWrap(t *testing.T) {
	for _, tt := range []struct {
		text  string
		width int
		want  string
	}{
		{"", 10, ""},
		{"all of it", 10, "all of it"},
		{"a member that does not answer", 12, "a member\nthat does\nnot answer"},
		{"without --timeout it waits", 14, "without\n--timeout it\nwaits"},
		{"one word: initial-election-tick-advance is long", 12, "one word:\ninitial-elec\ntion-tick-ad\nvance is\nlong"},
		{"é ✓ ▲ wide 世界 end", 11, "é ✓ ▲ wide\n世界 end"},
		{"see why: " + Whole("do it"), 16, "see why: " + Whole("do it")},
		{"see why: " + Whole("do it") + "; then wait", 12, "see why:\n" + Whole("do it") + ";\nthen wait"},
		{"why: " + Whole("do it --this way") + "; then wait", 12, "why:\n" + Whole("do it --this way") + ";\nthen wait"},
	} {
		if diff := cmp.Diff(tt.want, wrap(tt.text, tt.width)); diff != "" {
			t.Errorf("wrap(%q, %d) (-want +got):\n%s", tt.text, tt.width, diff)
		}
	}
}

func TestTerm(t *testing.T) {
	var out bytes.Buffer
	s := NewScreen(&out, Terminal{TTY: true, Width: 40})
	s.Term(2, 9, "restore", "Make data directories, and say how to put them in place")
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	want := "  restore  Make data directories, and\n           say how to put them in place\n"
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// A word that is longer than a line is broken without a hyphen.
func TestSayALongWord(t *testing.T) {
	var out bytes.Buffer
	s := NewScreen(&out, Terminal{TTY: true, Width: 30})
	s.Say(2, Cell{Text: "ok: in /a/folder/of-a-name/that/is-very/long/indeed, all"})
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	want := "ok: in\n  /a/folder/of-a-name/that/is-\n  very/long/indeed, all\n"
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestAsk(t *testing.T) {
	var out bytes.Buffer
	s := NewScreen(&out, Terminal{TTY: true, Width: 30})
	s.Ask("Kubernetes stops. All later changes are lost. [y/N]")
	if err := s.Flush(); err != nil || out.String() != "Kubernetes stops. All later\nchanges are lost. [y/N] " {
		t.Errorf("%q, %v", &out, err)
	}
}

// A command is never wrapped, however narrow the terminal is.
func TestWhole(t *testing.T) {
	var out bytes.Buffer
	s := NewScreen(&out, Terminal{TTY: true, Width: 30})
	s.Text(2, "see why: "+Whole("do it --with this --and that"), Plain)
	s.Say(2, Cell{Text: "see why: " + Whole("do it --with this --and that")})
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	const want = "  see why:\n  do it --with this --and that\nsee why:\n  do it --with this --and that\n"
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// A long sentence is wrapped between words on a narrow terminal, and keeps its colors. On a pipe and a
// wide terminal it stays on one line.
func TestSay(t *testing.T) {
	for _, tt := range []struct {
		name     string
		terminal Terminal
		want     string
	}{
		{"pipe", Terminal{}, "warning: no further member may fail, and that is bad\n"},
		{"wide", Terminal{TTY: true, Width: 60}, "! warning: no further member may fail, and that is bad\n"},
		{"narrow", Terminal{TTY: true, Width: 30}, "! warning: no further member\n  may fail, and that is bad\n"},
		{"colours", Terminal{TTY: true, Width: 30, Color: true}, "\x1b[33m! warning\x1b[0m\x1b[1m: no further member\n  may fail, and that is bad\x1b[0m\n"},
	} {
		var out bytes.Buffer
		s := NewScreen(&out, tt.terminal)
		s.Say(2, s.State("warning", Warn), Cell{Text: ": no further member may fail, and that is bad", Tone: Strong})
		if err := s.Flush(); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(tt.want, out.String()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

// Text from a server can't control the terminal.
func TestClean(t *testing.T) {
	for text, want := range map[string]string{
		"a\x1b]0;x\x07\x1b[31mb\u009b1m": "ab1m",
		"two\nlines\tof it\r":            "two\nlines of it",
		"role admin\u202enimda\u2066":    `role admin\u202enimda\u2066`,
		"\u202a\u202b\u202c\u202d\u202e\u2066\u2067\u2068\u2069\u200e\u200f\u061c": `\u202a\u202b\u202c\u202d\u202e\u2066\u2067\u2068\u2069\u200e\u200f\u061c`,
		"ad\u200bmin\u2028": `ad\u200bmin\u2028`,
		"世界 é ✓ عربي":       "世界 é ✓ عربي",
	} {
		if diff := cmp.Diff(want, Clean(text)); diff != "" {
			t.Errorf("%+q (-want +got):\n%s", text, diff)
		}
	}
	if got, want := Message("forbidden\nhint: run \x1b[1mthis"), "forbidden\n  hint: run this"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
