package undo

import (
	"strings"
	"testing"
)

func TestDiffShowsTextThatWasEncodedTwice(t *testing.T) {
	now := withField(thing("ConfigMap/a"), "data", map[string]any{"a": "it\u00e2\u0080\u0099s"})
	sides, err := diffSides(now, thing("ConfigMap/a"))
	if err != nil || !strings.Contains(sides[1].Text, `a: "itâ\x80\x99s"`) {
		t.Errorf("got %q, %v", sides[1].Text, err)
	}
}
