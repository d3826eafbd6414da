package nodeprogram

import (
	"context"
	_ "embed"
	"fmt"
	"os/exec"
)

//go:embed detach.sh
var detachScript string

// Detach starts a command on this node that outlives the SSH session or the pod of this process. The program's path
// must be absolute.
func Detach(ctx context.Context, description string, argv ...string) error {
	out, err := exec.CommandContext(ctx, "/bin/sh", append([]string{"-c", detachScript, description}, argv...)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}
