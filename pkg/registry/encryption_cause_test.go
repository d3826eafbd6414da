package registry

import (
	"strings"
	"testing"
)

func TestInvalidConfigurationHasACauseAndNoKey(t *testing.T) {
	for config, want := range map[string]string{
		"":                        "its kind",
		"resources:\n\t- hunter2": "line 2",
		"resources: hunter2":      "wrong type",
		"resources: [{providers: [{aescbc: {keys: [{secret: hunter2!}]}}]}]": "base64",
	} {
		if _, err := ParseKeys([]byte(config)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v", config, err)
		}
	}
}
