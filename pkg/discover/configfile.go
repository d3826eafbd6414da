package discover

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// sections maps sections of etcd's config file to a prefix. The section's keys, with the prefix, are
// names of flags (etcd server/embed/config.go, configYAML).
var sections = map[string]string{
	"client-transport-security": "",
	"peer-transport-security":   "peer-",
}

const unknownSettings = "etcd's settings are unknown: "

// readConfigFile reads the config file of an etcd on this node.
func (d disk) readConfigFile(name string) (Settings, error) {
	data, err := d.read(name)
	if err != nil {
		return nil, fmt.Errorf(unknownSettings+"%w", err)
	}
	values, err := decodeConfigFile(data)
	if err != nil {
		return nil, fmt.Errorf(unknownSettings+"%s: %w", d.at(name), err)
	}
	return configSettings(values, FromFile), nil
}

func decodeConfigFile(data []byte) (map[string]any, error) {
	asJSON, err := input.YAMLToJSON(data)
	if err != nil {
		return nil, fmt.Errorf("parse config file: %w", err)
	}
	decoder := json.NewDecoder(bytes.NewReader(asJSON))
	decoder.UseNumber() // otherwise a quota would become 8.58e+09
	var values map[string]any
	if err := decoder.Decode(&values); err != nil {
		return nil, fmt.Errorf("parse config file: %w", err)
	}
	return values, nil
}

// configSettings returns the values of a config file as settings.
func configSettings(values map[string]any, from Origin) Settings {
	settings := Settings{}
	for name, value := range values {
		section, ok := value.(map[string]any)
		if !ok {
			settings.addValue(name, value, from)
			continue
		}
		if prefix, known := sections[name]; known {
			for inner, value := range section {
				settings.addValue(prefix+inner, value, from)
			}
		}
	}
	return settings
}

// addValue adds a value of the config file in the form that the flag has. It omits empty values, because
// etcd ignores them.
func (s Settings) addValue(name string, value any, from Origin) {
	text := fmt.Sprint(value)
	if list, ok := value.([]any); ok {
		text = strings.Trim(strings.ReplaceAll(fmt.Sprint(list), " ", ","), "[]")
	}
	if value != nil && text != "" {
		s[name] = Setting{text, from}
	}
}
