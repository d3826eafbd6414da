package backup

import (
	"bytes"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// On a terminal, machine-readable output is cleaned like output for people.
func TestNoFormatSteersTheTerminal(t *testing.T) {
	const name = "a\x1b[31mb\u202e"
	for _, output := range []string{"name", "json", "jsonpath={.metadata.name}"} {
		format, err := render.ParseFormat(output)
		if err != nil {
			t.Fatal(err)
		}
		inner, outer := clitest.OpenTerminal(t)
		if err := format.Print(inner, render.Object{Kind: "Backup", Name: name}); err != nil {
			t.Fatal(err)
		}
		seen := make([]byte, 1000)
		n, err := outer.Read(seen)
		if err != nil || strings.ContainsAny(string(seen[:n]), "\x1b\u202e") || !strings.Contains(string(seen[:n]), `\u202e`) {
			t.Errorf("%s: %q, %v", output, seen[:n], err)
		}
		var piped bytes.Buffer
		if err := format.Print(&piped, render.Object{Kind: "Backup", Name: name}); err != nil || !strings.Contains(piped.String(), "\u202e") {
			t.Errorf("%s, piped: %q, %v", output, piped.String(), err)
		}
	}
}
