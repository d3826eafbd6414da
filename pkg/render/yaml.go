package render

import (
	"encoding/json"
	"fmt"
	"io"
	"regexp"

	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"
)

// unprintable are the characters that JSON leaves as they are, but that the YAML parser refuses or takes for a line break.
var unprintable = regexp.MustCompile(`[\x{7f}-\x{9f}\x{feff}\x{fffe}\x{ffff}]`)

// YAML returns a value as YAML, with the field names of its JSON. Unlike [yaml.Marshal], it accepts every text, such as one that was
// encoded twice.
func YAML(value any) ([]byte, error) {
	encoded, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	return yaml.JSONToYAML(unprintable.ReplaceAllFunc(encoded, func(character []byte) []byte {
		return fmt.Appendf(nil, `\u%04x`, []rune(string(character))[0])
	}))
}

// yamlPrinter prints each object as a YAML document.
type yamlPrinter struct{ separator string }

// PrintObj implements printers.ResourcePrinter.
func (p *yamlPrinter) PrintObj(object runtime.Object, w io.Writer) error {
	text, err := YAML(object)
	if err != nil {
		return err
	}
	_, err = io.WriteString(w, p.separator+string(text))
	p.separator = "---\n"
	return err
}
