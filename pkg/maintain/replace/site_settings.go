package replace

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune/rollout"
)

// plainText matches what needs no quotes in an environment file.
var plainText = regexp.MustCompile(`^[\w.:/=,%\[\]-]+$`)

// joiningSettings returns the text of etcd's settings, as it is and as a new member needs it.
func (s *site) joiningSettings(initialCluster string) (old, joining string, err error) {
	file := s.heldConfig()
	if !exists(file) {
		file = s.Runner().Config(node.Etcd)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return "", "", fmt.Errorf("read etcd's settings: %w", err)
	}
	old, flags := string(text), map[string]string{"initial-cluster": initialCluster, "initial-cluster-state": "existing"}
	switch {
	case !plainText.MatchString(initialCluster):
		err = fmt.Errorf("%q has unusual characters", initialCluster)
	case s.setting("discovery")+s.setting("discovery-srv")+s.setting("discovery-token") != "": // etcd doesn't start with both
		err = errors.New("etcd finds its members by discovery")
	case s.Runner().Pod(node.Etcd):
		joining, err = rollout.WithFlags(old, flags)
	case s.setting("config-file") != "":
		joining, err = withKeys(old, flags)
	case strings.Contains(old, "[Service]"):
		err = errors.New("the unit has no EnvironmentFile")
	default:
		joining, err = withVariables(old, flags, s.Settings)
	}
	if err != nil {
		return "", "", fmt.Errorf("can't set initial-cluster in %s: %w", file, err)
	}
	return old, joining, nil
}

// withVariables sets flags in an environment file.
func withVariables(text string, flags map[string]string, now discover.Settings) (string, error) {
	for _, flag := range slices.Sorted(maps.Keys(flags)) {
		if from := now[flag].From; from == discover.FromFlag || from == discover.FromScript {
			return "", fmt.Errorf("--%s is on etcd's command line", flag)
		}
		text = discover.WithVariable(text, "ETCD_"+strings.ToUpper(strings.ReplaceAll(flag, "-", "_")), flags[flag])
	}
	return text, nil
}

// withKeys sets flags in etcd's config file. It changes only their lines, and checks that the rest means the same.
func withKeys(text string, flags map[string]string) (string, error) {
	var want, got map[string]json.RawMessage
	if err := input.UnmarshalYAML([]byte(text), &want); err != nil || want == nil {
		return "", errors.Join(errors.New("it has no settings"), err)
	}
	for _, flag := range slices.Sorted(maps.Keys(flags)) {
		value := strconv.Quote(flags[flag])
		if want[flag] == nil {
			text = strings.TrimSuffix(text, "\n") + "\n" + flag + ":\n"
		}
		text = regexp.MustCompile(`(?m)^`+flag+` *:.*(\n[ \t]+\S.*)*`).ReplaceAllLiteralString(text, flag+": "+value)
		want[flag] = json.RawMessage(value)
	}
	if input.UnmarshalYAML([]byte(text), &got) != nil || !reflect.DeepEqual(got, want) {
		return "", errors.New("it doesn't have one setting on each line")
	}
	return text, nil
}
