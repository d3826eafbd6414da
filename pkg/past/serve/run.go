package serve

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/term"
)

// Run runs a command in which kubectl uses this server. It forwards signals to the command, and returns its exit code.
// If a signal killed the command, the code is 128 plus the signal number, as in shells.
func (s *Server) Run(command *exec.Cmd) (exitCode int, err error) {
	command.Env = append(command.Environ(), s.environment()...)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT)
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it
		signal.Notify(signals, syscall.SIGHUP)
	}
	defer signal.Stop(signals)
	if err := command.Start(); err != nil {
		return 0, fmt.Errorf("run command: %w", err)
	}
	ended := make(chan error, 1)
	go func() { ended <- command.Wait() }()
	for {
		select {
		case err := <-ended:
			if exit := new(exec.ExitError); !errors.As(err, &exit) {
				return 0, err
			}
			if status, ok := command.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signaled() {
				return 128 + int(status.Signal()), nil
			}
			return command.ProcessState.ExitCode(), nil
		case received := <-signals:
			typed := received == os.Interrupt || received == syscall.SIGQUIT
			if typed && term.IsTerminal(int(os.Stdin.Fd())) {
				continue // the terminal has sent Ctrl-C to the command too
			}
			_ = command.Process.Signal(received) // it fails if the command has just ended
		}
	}
}

// environment returns the variables that make kubectl use this server, and keep its cache in the server's folder.
func (s *Server) environment() []string {
	return []string{"KUBECONFIG=" + s.Kubeconfig(), "KUBECACHEDIR=" + filepath.Join(s.dir, "cache")}
}

// Command returns a command for [Server.Run], and the user's shell if there are no args.
func (s *Server) Command(args ...string) (*exec.Cmd, error) {
	if len(args) == 0 {
		return s.shell()
	}
	return exec.Command(args[0], args[1:]...), nil
}

// shell returns the user's shell, with the server's name in the prompt. It sets KUBECONFIG after the shell has read its
// startup files, because many people set it there.
func (s *Server) shell() (*exec.Cmd, error) {
	path := os.Getenv("SHELL")
	if path == "" {
		path = "/bin/sh"
		if shell := os.Getenv("ComSpec"); shell != "" { // Windows
			path = shell
		}
	}
	set := "export"
	for _, variable := range s.environment() {
		name, value, _ := strings.Cut(variable, "=")
		set += fmt.Sprintf(" %s='%s'", name, strings.ReplaceAll(value, "'", `'\''`))
	}
	prompt := fmt.Sprintf("(at %s) ", s.Name)
	command, file, text := exec.Command(path), "rc", ""
	switch strings.TrimSuffix(filepath.Base(path), ".exe") {
	case "bash":
		command.Args = append(command.Args, "--rcfile", filepath.Join(s.dir, file), "-i")
		text = fmt.Sprintf("[ -r ~/.bashrc ] && . ~/.bashrc\n%s\nPS1='%s'\"$PS1\"\n", set, prompt)
	case "zsh": // the first startup file says where the others are
		file = ".zshenv"
		command.Env = append(os.Environ(), "ZDOTDIR="+s.dir)
		text = fmt.Sprintf(`ZDOTDIR='%s'
[ -n "$ZDOTDIR" ] || unset ZDOTDIR
[ -r "${ZDOTDIR:-$HOME}/.zshenv" ] && . "${ZDOTDIR:-$HOME}/.zshenv"
kubectl_etcd_at() { %s; PROMPT='%s'"$PROMPT"; precmd_functions=(${precmd_functions:#kubectl_etcd_at}) }
precmd_functions+=(kubectl_etcd_at)
`, os.Getenv("ZDOTDIR"), set, prompt)
	case "fish":
		command.Args = append(command.Args, "-C", set+"; functions -c fish_prompt past_prompt; function fish_prompt; echo -n '"+prompt+"'; past_prompt; end")
	case "cmd":
		command.Env = append(os.Environ(), "PROMPT="+prompt+"$P$G")
	default:
		command.Env = append(os.Environ(), "ENV="+filepath.Join(s.dir, file))
		text = fmt.Sprintf("%s\nPS1='%s$ '\n", set, prompt)
	}
	if text != "" {
		if err := os.WriteFile(filepath.Join(s.dir, file), []byte(text), 0o600); err != nil {
			return nil, fmt.Errorf("prepare shell: %w", err)
		}
	}
	return command, nil
}
