// Package yamltext writes values as YAML, whatever characters their texts have.
package yamltext

import (
	"encoding/json"
	"fmt"
	"regexp"

	"sigs.k8s.io/yaml"
)

// unprintable are the characters that JSON leaves as they are, but that the YAML parser refuses or takes for a line break.
var unprintable = regexp.MustCompile(`[\x{7f}-\x{9f}\x{feff}\x{fffe}\x{ffff}]`)

// Marshal returns a value as YAML, with the field names of its JSON. Unlike [yaml.Marshal], it accepts every text, such as one that was
// encoded twice.
func Marshal(value any) ([]byte, error) {
	encoded, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	return yaml.JSONToYAML(unprintable.ReplaceAllFunc(encoded, func(character []byte) []byte {
		return fmt.Appendf(nil, `\u%04x`, []rune(string(character))[0])
	}))
}
