package rollout

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os/exec"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// rejected returns what an etcd program says against a goal, or "". If the program can't be run, the goal passes: a member
// that doesn't start gets its old manifest.
func rejected(ctx context.Context, program, manifest string, goal Flags) string {
	ctx, cancel := context.WithTimeout(ctx, answerLimit*2/3)
	defer cancel()
	if out, code := try(ctx, program, "--version", goal); code == 2 { // as after every error in Go's flags
		line, _, _ := strings.Cut(out, "\n")
		return strings.TrimSpace(line)
	}
	pod, err := parsePod(manifest)
	if err != nil {
		return ""
	}
	flags := Flags(discover.EtcdFlags(commandLine(pod)))
	if flags == nil || invalid(ctx, program, flags) != "" { // the trial doesn't work with this etcd
		return ""
	}
	maps.Copy(flags, goal)
	return invalid(ctx, program, flags)
}

// invalid returns why etcd doesn't start with some flags, or "". etcd validates them, alone and in combination, before it
// looks at its data directory (server/v3 etcdmain, startEtcdOrProxyV2). It gets one that it can't open, so it ends there,
// without a file or a port.
func invalid(ctx context.Context, program string, flags Flags) string {
	flags = maps.Clone(flags)
	maps.DeleteFunc(flags, func(name, value string) bool {
		writes := name == "log-outputs" || name == "enable-log-rotation"
		plannedApart := name == heartbeatFlag || name == electionFlag
		return writes || plannedApart || !Shared(name) && name != metricsFlag || strings.Contains(value, "$(")
	})
	out, code := try(ctx, program, "--data-dir=/dev/null", flags)
	if code <= 0 || strings.Contains(out, "failed to list data directory") {
		return ""
	}
	for line := range strings.Lines(out) {
		var logged struct{ Error string }
		if reason, panicked := strings.CutPrefix(line, "panic: "); panicked {
			return strings.TrimSpace(reason)
		}
		if at := strings.Index(line, "{"); at >= 0 && json.Unmarshal([]byte(line[at:]), &logged) == nil && logged.Error != "" {
			return logged.Error
		}
	}
	return "failed to verify flags" // its log level hides the reason
}

// try runs a program with one argument and some flags. The exit code is negative if it didn't end by itself.
func try(ctx context.Context, program, first string, flags Flags) (output string, code int) {
	run := exec.CommandContext(ctx, program, append([]string{first}, flags.Args()...)...)
	run.Env, run.WaitDelay = []string{}, time.Second
	out, err := run.CombinedOutput()
	if _, ended := errors.AsType[*exec.ExitError](err); err != nil && !ended {
		return "", -1
	}
	return string(out), run.ProcessState.ExitCode()
}
