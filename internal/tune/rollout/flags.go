// Package rollout changes flags of etcd on all members of a kubeadm cluster, one member at a time.
//
// The manifests on the nodes are its only state, besides the goal that each restarted node remembers. So [NewPlan] can
// begin anywhere, and a run that was interrupted goes on. A node restarts its member by itself, in a process that
// outlives the caller, and puts the old manifest back if the member doesn't come back: the caller may have lost the API
// server with that member. [Serve] is the nodes' side.
package rollout

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/input"
)

// Flags are values by the name of a flag of etcd, without dashes.
type Flags map[string]string

const (
	heartbeatFlag = "heartbeat-interval"
	electionFlag  = "election-timeout"
	quotaFlag     = "quota-backend-bytes"
)

// Args returns the flags as a command line has them, sorted.
func (f Flags) Args() (args []string) {
	for _, name := range slices.Sorted(maps.Keys(f)) {
		args = append(args, "--"+name+"="+f[name])
	}
	return args
}

var flagName = regexp.MustCompile(`^[a-z][a-z0-9-]*$`)

// Set adds NAME=VALUE as a user has typed it. Sizes and timeouts may have a unit.
func (f Flags) Set(text string) (err error) {
	name, value, found := strings.Cut(strings.TrimLeft(strings.TrimSpace(text), "-"), "=")
	_, twice := f[name]
	switch {
	case !found || !flagName.MatchString(name) || value == "":
		return errors.New("write the flag, an equals sign and the value, without a space")
	case twice:
		return fmt.Errorf("%s is set twice", name)
	case len(value) > 4096 || strings.ContainsFunc(value, unicode.IsControl) || strings.Contains(value, "$("):
		return errors.New("the value must be one short line, without $(")
	case !Shared(name):
		return fmt.Errorf("%s can't be set on all members in this way; change it in each node's manifest", name)
	}
	if f[name], err = plainValue(name, value); err != nil && strings.Contains(value, ",") {
		return errors.New("repeat --set for each flag")
	}
	return err
}

// Shared is false for a flag that says which member this is or where its files are, and for one that isn't a setting.
// The old manifest could not undo all of these.
func Shared(name string) bool {
	return !strings.HasSuffix(name, "-urls") && !strings.HasSuffix(name, "-dir") && !strings.HasPrefix(name, "initial-cluster") &&
		!slices.Contains([]string{"name", "force-new-cluster", "config-file", "version", "help", "h"}, name)
}

// plainValue returns a value in the unit that etcd takes.
func plainValue(name, value string) (string, error) {
	if n, err := strconv.ParseInt(value, 10, 64); err == nil {
		return strconv.FormatInt(n, 10), nil // etcd would read a leading zero as octal
	}
	switch {
	case strings.HasSuffix(name, "-bytes"):
		size, err := input.ParseBytes(value)
		return strconv.FormatInt(size, 10), err
	case name == heartbeatFlag, name == electionFlag:
		d, err := input.ParseDuration(value)
		if err != nil || d%time.Millisecond != 0 {
			err = errors.New("write whole milliseconds, such as 150, or a time such as 1.5s")
		}
		return strconv.FormatInt(d.Milliseconds(), 10), err
	}
	return value, nil
}
