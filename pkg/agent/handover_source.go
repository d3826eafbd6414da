package agent

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// LoginSource says which of the caller's credentials the variables for a Secret have, without a secret.
type LoginSource struct {
	// Text is such as "the key AKIA… from AWS_ACCESS_KEY_ID".
	Text string
	// Found means that no variable has named the key: AWS's SDK has found it in a profile. It is often a person's own.
	Found bool
}

// LoginSourceOf returns where the variables for a Secret are from. profile is the one that the location names, or empty.
func LoginSourceOf(env map[string]string, profile string, getenv func(string) string) LoginSource {
	var google struct {
		Account string `json:"client_email"`
	}
	switch id := env["AWS_ACCESS_KEY_ID"]; {
	case id != "" && id == string(input.Unquote([]byte(cmp.Or(getenv("AWS_ACCESS_KEY_ID"), getenv("AWS_ACCESS_KEY"))))):
		return LoginSource{Text: "the key " + id + " from AWS_ACCESS_KEY_ID"}
	case id != "":
		profile = cmp.Or(profile, getenv("AWS_PROFILE"), getenv("AWS_DEFAULT_PROFILE"), "default")
		return LoginSource{Text: "the key " + id + " from your AWS profile " + profile, Found: true}
	}
	for _, value := range env {
		if json.Unmarshal([]byte(value), &google) == nil && google.Account != "" {
			return LoginSource{Text: "the key of " + google.Account}
		}
	}
	return LoginSource{Text: strings.Join(slices.Sorted(maps.Keys(env)), ", ")}
}
