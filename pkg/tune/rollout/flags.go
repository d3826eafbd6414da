// Package rollout changes flags of etcd on all members of a kubeadm cluster, one member at a time.
//
// The manifests on the nodes are its only state, besides the goal that each restarted node remembers. So [newPlan] can
// begin anywhere, and a run that was interrupted goes on. A node restarts its member by itself, in a process that
// outlives the caller, and puts the old manifest back if the member doesn't come back: the caller may have lost the API
// server with that member. [Serve] is the nodes' side.
package rollout

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"go.etcd.io/etcd/client/pkg/v3/tlsutil"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// Flags are values by the name of a flag of etcd, without dashes. An empty value removes the flag.
type Flags map[string]string

const (
	heartbeatFlag = "heartbeat-interval"
	electionFlag  = "election-timeout"
	quotaFlag     = "quota-backend-bytes"
	metricsFlag   = "listen-metrics-urls"
)

// Args returns the flags that are set as a command line has them, sorted.
func (f Flags) Args() (args []string) {
	for _, name := range slices.Sorted(maps.Keys(f)) {
		if !f.removes(name) {
			args = append(args, "--"+name+"="+f[name])
		}
	}
	return args
}

// Removed returns the flags that are removed, with dashes, sorted.
func (f Flags) Removed() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(f)) {
		if f.removes(name) {
			names = append(names, "--"+name)
		}
	}
	return names
}

func (f Flags) has(name string) bool {
	_, found := f[name]
	return found
}

func (f Flags) removes(name string) bool { return f.has(name) && f[name] == "" }

// after returns the value that a flag has with f. now is its value without f, and fallback is etcd's default.
func (f Flags) after(name, now, fallback string) string {
	if f.has(name) {
		now = f[name]
	}
	return cmp.Or(now, fallback)
}

// Describe returns what a member has with f, such as "--a=1 and no --b".
func (f Flags) Describe() string {
	var parts []string
	if args := f.Args(); len(args) > 0 {
		parts = append(parts, strings.Join(args, " "))
	}
	for _, name := range f.Removed() {
		parts = append(parts, "no "+name)
	}
	return strings.Join(parts, " and ")
}

var (
	flagName = regexp.MustCompile(`^[a-z][a-z0-9-]*$`)
	// nextFlag matches a second flag in a value. Feature gates begin with a capital.
	nextFlag = regexp.MustCompile(`[,; ] *-*[a-z][a-z0-9-]*=`)
)

// Set adds NAME=VALUE as a user has typed it. Sizes and timeouts may have a unit.
func (f Flags) Set(text string) (err error) {
	name, value, found := strings.Cut(strings.TrimLeft(strings.TrimSpace(text), "-"), "=")
	value = unquote(value)
	switch {
	case !found || !flagName.MatchString(name) || value == "":
		return errors.New("write the flag, an equals sign and the value, without a space; to remove a flag, use --unset")
	case f.has(name):
		return fmt.Errorf("%s is set twice", name)
	case len(value) > 4096 || strings.ContainsFunc(value, unicode.IsControl) || strings.Contains(value, "$("):
		return errors.New("the value must be one short line, without $(")
	case name != "auth-token" && nextFlag.MatchString(value): // a token's options have the same form
		return errors.New("repeat --set for each flag")
	case name == metricsFlag:
		f[name] = value
		return checkMetricsURLs(value)
	case !Shared(name):
		return fmt.Errorf("%s can't be set on all members in this way; change it in each node's manifest", name)
	}
	f[name], err = plainValue(name, value)
	return err
}

// unquote removes quotes that were copied from YAML. etcd would take them for a part of the value.
func unquote(value string) string {
	if n := len(value); n >= 2 && value[0] == value[n-1] && (value[0] == '"' || value[0] == '\'') {
		return value[1 : n-1]
	}
	return value
}

// tlsFlags are needed, also with the prefix "peer-", for TLS with client certificates.
var tlsFlags = []string{"cert-file", "key-file", "trusted-ca-file", "client-cert-auth"}

// Unset adds the removal of a flag, as a user has typed it.
func (f Flags) Unset(text string) error {
	switch name := strings.TrimLeft(strings.TrimSpace(text), "-"); {
	case !flagName.MatchString(name):
		return errors.New("write only the name of the flag, without a value")
	case f[name] != "":
		return fmt.Errorf("%s is also in --set", name)
	case name == metricsFlag:
		return fmt.Errorf("the kubelet checks etcd there, and would keep restarting it; kubeadm's value is --set %s=http://127.0.0.1:2381", name)
	case slices.Contains(tlsFlags, strings.TrimPrefix(name, "peer-")):
		return fmt.Errorf("the members and the API servers need %s to connect securely", name)
	case !Shared(name):
		return fmt.Errorf("%s can't be removed from all members in this way, because they may not work without it", name)
	default:
		f[name] = ""
		return nil
	}
}

// Shared is false for a flag that says which member this is or where its files are, and for one that isn't a setting.
// The old manifest could not undo all of these.
func Shared(name string) bool {
	return !strings.HasSuffix(name, "-urls") && !strings.HasSuffix(name, "-dir") && !strings.HasPrefix(name, "initial-cluster") &&
		!slices.Contains([]string{"name", "force-new-cluster", "config-file", "version", "help", "h"}, name)
}

// plainValue returns a value in the unit that etcd takes. It checks those that etcd parses too late for [rejected].
func plainValue(name, value string) (string, error) {
	if n, err := strconv.ParseInt(value, 10, 64); err == nil && (n >= 0 || name != "auto-compaction-retention") {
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
	case name == "auto-compaction-retention":
		if _, err := time.ParseDuration(value); err != nil {
			return "", errors.New("write a number of hours or revisions, or a time such as 30m or 24h")
		}
	case name == "cipher-suites":
		_, err := tlsutil.GetCipherSuites(strings.Split(value, ","))
		return value, err
	}
	return value, nil
}
