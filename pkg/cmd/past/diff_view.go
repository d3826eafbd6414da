package past

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
)

// showDifference writes a unified diff to w, or runs the program that "kubectl diff" would run. It adds no header.
func showDifference(ctx context.Context, s *cli.Session, w io.Writer, c undo.Comparison) error {
	if program := strings.Fields(s.Getenv("KUBECTL_EXTERNAL_DIFF")); len(program) > 0 {
		if err := externalDiff(ctx, s, w, program, c.Sides); err != nil {
			return command.WithHint(fmt.Errorf("run %s: %w", program[0], err), "use the built-in diff instead: unset KUBECTL_EXTERNAL_DIFF")
		}
		return nil
	}
	screen := s.ScreenOn(w)
	if !screen.TTY && !screen.Color { // patch needs every byte, also the tabs
		_, err := io.WriteString(w, c.Diff)
		return err
	}
	viewDifference(screen, c.Diff)
	return screen.Flush()
}

// externalDiff runs a program on two folders, as kubectl does.
func externalDiff(ctx context.Context, s *cli.Session, w io.Writer, program []string, sides [2]undo.Side) (err error) {
	dir, err := os.MkdirTemp("", "kubectl-etcd-diff-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	c := exec.CommandContext(ctx, program[0], program[1:]...)
	c.Stdout, c.Stderr = w, s.ErrOut
	for _, side := range sides {
		folder := filepath.Join(dir, side.Name)
		if err := errors.Join(os.Mkdir(folder, 0o700), os.WriteFile(filepath.Join(folder, "object.yaml"), []byte(side.Text), 0o600)); err != nil {
			return err
		}
		c.Args = append(c.Args, folder)
	}
	if err := c.Run(); c.ProcessState.ExitCode() != 1 { // 1 means that they differ
		return err
	}
	return nil
}

func viewDifference(s *render.Screen, text string) {
	for line := range strings.Lines(text) {
		s.Line(diffLine(line))
	}
}

// diffLine returns a line of a unified diff in its tone. The line must not be empty.
func diffLine(line string) render.Cell {
	tones := map[byte]render.Tone{'+': render.Good, '-': render.Bad, '@': render.Dim}
	return render.Cell{Text: strings.TrimSuffix(line, "\n"), Tone: tones[line[0]]}
}
