package command_test

import (
	"os/exec"
	"strings"
	"testing"
	"unicode"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/commandtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestQuote(t *testing.T) {
	for value, want := range map[string]string{
		"":                            "''",
		"node-0.example.com":          "node-0.example.com",
		"https://10.0.0.1:2380,[::1]": "'https://10.0.0.1:2380,[::1]'",
		"it's":                        `'it'\''s'`,
		"a\x1b[b":                     `"$(printf 'a\033\133b')"`,
		`\'` + "\u202e":               `"$(printf '\134\047\342\200\256')"`,
	} {
		if got := command.Quote(value); got != want {
			t.Errorf("%q: %s, want %s", value, got, want)
		}
	}
}

// A shell reads back exactly the value that was quoted, even if the command was copied from a screen.
func TestQuoteIsOneWord(t *testing.T) {
	needs.Unix(t, "sh")
	for _, value := range append(commandtest.Hostile(), "%s%%\\n", "two  blanks", "~", "*", "!x", "x\ty") {
		line := "printf '%s|' " + command.Quote(value) + " " + command.Quote("next one")
		if strings.ContainsFunc(line, func(r rune) bool { return !unicode.IsPrint(r) }) {
			t.Errorf("a screen leaves something out of %q", line)
		}
		commandtest.Check(t, value, line)
		want := value + "|next one|"
		if got, err := exec.Command("sh", "-c", line).Output(); err != nil || string(got) != want {
			t.Errorf("%q came out as %q: %v", value, got, err)
		}
	}
}
