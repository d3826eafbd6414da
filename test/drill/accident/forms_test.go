//go:build linux && drills

package accident

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// forms returns the ways to ask for a story's accident that must give the same plan. A label needs one type and readable
// objects. A period also has the decoy, and leaves out what a controller owns.
func (s story) forms() []way {
	if s.hurries || s.way == bySnapshot || s.twist == overwritten {
		return nil
	}
	forms := []way{byName, byManifest}
	first := s.deletions[0].kind
	mixed := slices.ContainsFunc(s.deletions, func(d deletion) bool { return d.kind != first })
	if !mixed && !s.encrypted && !first.is("CustomResourceDefinition") {
		forms = append(forms, byLabel)
	}
	if s.decoy == nil && s.twist == "" && !s.encrypted {
		forms = append(forms, byPeriod)
	}
	return forms
}

// compareForms checks rule 5 with dry runs.
func (c *cluster) compareForms(t *testing.T, s story, since int64) {
	var want []string
	for i, form := range s.forms() {
		s.way = form
		args := c.firstCommand(t, s, since)
		got := c.planned(t, args)
		if i == 0 {
			want = got
			args, got = append(args, "--since", fmt.Sprint(since)), c.planned(t, append(args, "--since", fmt.Sprint(since)))
		}
		if !slices.Equal(got, want) {
			t.Errorf("rule 5: %q plans %q, and the names alone %q", args, got, want)
		}
	}
}

// planned returns the sorted names of the objects that a command would bring back.
func (c *cluster) planned(t *testing.T, args []string) (names []string) {
	out, _ := c.run(t, slices.Concat(args, []string{"--dry-run", "-o", "json"})...)
	_, text, found := strings.Cut("\n"+out, "\n{")
	if !found {
		return []string{"no plan"}
	}
	type object struct{ Name string }
	var result struct {
		Plan struct{ Objects, NewUID []object }
	}
	must(t, json.NewDecoder(strings.NewReader("{"+text)).Decode(&result))
	for _, o := range slices.Concat(result.Plan.Objects, result.Plan.NewUID) {
		names = append(names, o.Name)
	}
	slices.Sort(names)
	return names
}
