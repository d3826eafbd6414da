package render

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

func TestYAMLKeepsEveryCharacter(t *testing.T) {
	for _, text := range []string{"it\u00e2\u0080\u0099s", "a\u0085b", "\x00\x1b\x7f", "\ufeffa\uffff", "a\\\u0080\nb\n", "é😀"} {
		format, err := ParseFormat("yaml")
		if err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		if err := format.Print(&out, Object{Kind: "Text", Value: map[string]string{"text": text}}); err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		var read struct{ Text string }
		if err := yaml.Unmarshal([]byte(out.String()), &read); err != nil || read.Text != text {
			t.Errorf("%q is printed as %s: %v", text, &out, err)
		}
	}
}
