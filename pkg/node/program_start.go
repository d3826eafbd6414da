package node

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// StartError means that a node has the right copy, and can't start it.
type StartError struct {
	Mount string // of the copy, if it has the option noexec
	said  string
}

func (e *StartError) Error() string {
	if e.Mount != "" {
		return fmt.Sprintf("the copy of this program can't start, because %s is mounted with noexec", e.Mount)
	}
	return "the copy of this program doesn't start: " + e.said
}

// CannotRun reports whether a node has answered, but there is no build that runs on it.
func CannotRun(err error) bool { return errors.Is(err, ErrBuild) || errors.As(err, new(*StartError)) }

// labelScript lets $file be the first process of a container. With SELinux that needs the permission entrypoint, which
// even spc_t lacks for var_lib_t (container-selinux, container.te). Other nodes lack chcon, or it fails.
const labelScript = `chcon -t container_file_t "$file" 2>/dev/null; `

// startScript starts $file, and prints the cause if that fails. Of the mounts above a file, the last one counts.
const startScript = `said=$("$file" version 2>&1 </dev/null) && exit; said="${said:-exit code $?}"; dir=$(cd "${file%/*}" && pwd -P); ` +
	`while read -r _ at _ options _; do case "$dir/" in "${at%/}"/*) mount=$at; flags=$options;; esac; done </proc/self/mounts; ` +
	`case ",$flags," in *,noexec,*) echo "noexec $mount";; *) echo "failed $said" | head -n 1;; esac`

// start starts a node's copy once. Otherwise a cause that never passes would look like a node that doesn't answer.
func start(ctx context.Context, shell Shell, file string, forPod bool) error {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	script := startScript
	if forPod {
		script = labelScript + script
	}
	answer, err := shell.Ask(ctx, "file="+command.Quote(file)+"; "+script, nil)
	switch verdict, cause, _ := strings.Cut(string(answer), " "); verdict {
	case "noexec":
		return &StartError{Mount: cause}
	case "failed":
		return &StartError{said: cause}
	}
	return err
}
