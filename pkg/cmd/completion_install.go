package cmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const completionExample = `  # Enable completion of "kubectl etcd" in your shell
  kubectl etcd completion install`

const completionLong = `Enables completion of kubectl etcd in your shell. kubectl's own completion must be enabled; see
kubectl completion --help.

kubectl asks a program named kubectl_complete-etcd on your PATH for completions. This command writes
that program, a one-line script, next to the plugin or into --dir.

Names of clusters, members, checks, timelines and revisions are completed. Looking them up takes at
most 3 seconds, or longer after a higher --timeout, and creates nothing.`

// completionName is the program that kubectl looks for (kubectl pkg/cmd/plugin, SetupPluginCompletion).
const completionName = "kubectl_complete-etcd"

// newCompletionCommand builds "kubectl etcd completion".
func newCompletionCommand(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use: "completion", Short: "Enable completion in your shell",
		Long: completionLong, Example: completionExample, Args: cli.OnlyCommands,
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(newCompletionInstallCommand(s))
	return c
}

// completion is the result of "kubectl etcd completion install".
type completion struct {
	Path string `json:"path"` // of the script
}

func newCompletionInstallCommand(s *cli.Session) *cobra.Command {
	dir := ""
	c := &cobra.Command{
		Use: "install", Short: "Write " + completionName + ", which kubectl asks",
		Long: completionLong, Example: completionExample, Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			path, err := installCompletion(dir)
			if err != nil {
				return err
			}
			if found, lookErr := exec.LookPath(completionName); lookErr != nil {
				s.Warn(warning.Advisory(warning.Next, "kubectl does not find it; add its folder to your PATH: %s",
					"export PATH="+command.Quote(filepath.Dir(path))+`:"$PATH"`))
			} else if !input.SameFile(found, path) {
				s.Warn(warning.Shortfall("kubectl uses another file, which comes first on your PATH; delete it: %s", "rm "+command.Quote(found)))
			}
			return s.Print(render.Object{Kind: "Completion", Name: completionName, Value: completion{path}}, func(screen *render.Screen) {
				viewCompletion(screen, path)
			})
		},
	}
	c.Flags().StringVar(&dir, "dir", "", "`DIR` to write the script to (default next to the plugin)")
	s.Declare(c, "dir")
	return c
}

func viewCompletion(s *render.Screen, path string) {
	s.Result(render.Good, "done", "wrote "+path+", which kubectl asks for completions")
}

// installCompletion writes the script, and never replaces another program's file.
func installCompletion(dir string) (path string, err error) {
	if dir == "" {
		own, err := os.Executable()
		if err != nil {
			return "", fmt.Errorf("find out where this program is: %w", err)
		}
		if first, err := exec.LookPath(cli.BinaryName); err == nil { // krew's link, not its target
			own = first
		}
		dir = filepath.Dir(own)
	}
	path, content := completionScript(filepath.Join(dir, completionName), runtime.GOOS)
	switch old, err := os.ReadFile(path); {
	case err == nil && !strings.Contains(string(old), cli.BinaryName+" __complete"):
		return "", command.WithHint(fmt.Errorf("write %s: there is another program of that name", path), "choose another folder: %s", rerun.Set("--dir", rerun.Dir))
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return "", fmt.Errorf("write %s: %w", path, err)
	}
	return path, writeWhole(path, content)
}

// completionScript returns the name and the content of the script.
func completionScript(path, system string) (name, content string) {
	if system == "windows" {
		return path + ".cmd", "@" + cli.BinaryName + " __complete %*\r\n"
	}
	return path, "#!/bin/sh\nexec " + cli.BinaryName + " __complete \"$@\"\n"
}

// writeWhole writes an executable file, which appears only when it is complete.
func writeWhole(path, content string) (err error) {
	file, err := os.CreateTemp(filepath.Dir(path), "."+completionName+"-")
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	defer func() {
		if err != nil {
			err = fmt.Errorf("write %s: %w", path, errors.Join(err, os.Remove(file.Name())))
		}
	}()
	_, err = file.WriteString(content)
	if err = errors.Join(err, file.Chmod(0o755), file.Sync(), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), path)
}
