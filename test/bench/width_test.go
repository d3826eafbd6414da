//go:build unix

package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// unmeasured are the commands that have no task, with the reason.
var unmeasured = map[string]string{
	"agent":      "needs a cluster; see -only agent",
	"recover":    "needs a cluster; see -only recover",
	"completion": "reads no source",
	"keygen":     "reads no source",
	"options":    "reads no source",
	"version":    "reads no source",
}

func TestEveryCommandIsMeasured(t *testing.T) {
	reference, err := os.ReadFile("../../docs/commands.md")
	if err != nil {
		t.Fatal(err)
	}
	commands := regexp.MustCompile(`(?m)^## kubectl etcd (\S+)$`).FindAllStringSubmatch(string(reference), -1)
	if len(commands) <= len(unmeasured) {
		t.Fatalf("docs/commands.md has only %d commands", len(commands))
	}
	for _, command := range commands {
		name := command[1]
		measured := slices.ContainsFunc(tasks, func(k task) bool { return strings.HasPrefix(k.line, name+" ") })
		if measured == (unmeasured[name] != "") {
			t.Errorf("%s needs either a task in width_rows.go or a reason in unmeasured", name)
		}
	}
}
