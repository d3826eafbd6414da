//go:build unix

package binaries

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"strings"
)

// The names of the sets with conda-forge's Kubernetes are one of these and a version.
const condaServer, condaClient = "kubernetes-server-", "kubernetes-client-"

// installConda installs the package and the version in a set's name from conda-forge.
func installConda(set Set) func(ctx context.Context, log io.Writer, dir string) error {
	return func(ctx context.Context, log io.Writer, dir string) error {
		micromamba, err := exec.LookPath("micromamba")
		if err != nil {
			return fmt.Errorf("install micromamba, which gets %s from conda-forge: %w", set, err)
		}
		_, _ = fmt.Fprintf(log, "fetching %s from conda-forge (once)\n", set)
		dash := strings.LastIndexByte(string(set), '-')
		spec := string(set[:dash]) + "==" + string(set[dash+1:])
		return run(exec.CommandContext(ctx, micromamba, "create", "--yes", "--quiet", "--prefix", dir, "--override-channels", "--channel", "conda-forge", spec))
	}
}
