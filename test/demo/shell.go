package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// launcher is exec.CommandContext, or what a test uses to get wrong results.
type launcher func(ctx context.Context, program string, args ...string) *exec.Cmd

// shell runs the program as a user would in a terminal, in the demo's folder. A line is what the user
// types after "kubectl etcd". Its words are separated by spaces, and $NAME is an exported variable.
type shell struct {
	program  string
	launch   launcher
	screen   *screen
	dir      string
	env      []string
	exported map[string]string
}

// export sets variables, each written as NAME=VALUE.
func (s *shell) export(variables ...string) {
	s.screen.command("export " + strings.Join(variables, " "))
	s.env = append(s.env, variables...)
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		s.exported[name] = value
	}
}

// run shows the command and runs it. The program writes directly to the screen, so it sees the terminal.
func (s *shell) run(ctx context.Context, line string) error {
	s.screen.command("kubectl etcd " + line)
	cmd := s.command(ctx, line)
	cmd.Stdout, cmd.Stderr = s.screen.out, s.screen.out
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("kubectl etcd %s: %w", line, err)
	}
	return nil
}

// start shows the command and starts it in the background.
func (s *shell) start(name, line string) (*process, error) {
	s.screen.command("kubectl etcd " + line + " &")
	return startProcess(name, s.command(context.Background(), line), filepath.Join(s.dir, name+".log"))
}

// query runs a command with -o json, without showing it, and returns the documents that it prints.
func query[T any](ctx context.Context, s *shell, line string) ([]T, error) {
	line += " -o json"
	var stdout, stderr bytes.Buffer
	cmd := s.command(ctx, line)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return nil, fmt.Errorf("kubectl etcd %s: %w\n%s", line, err, &stderr)
	}
	var documents []T
	for decoder := json.NewDecoder(&stdout); decoder.More(); {
		var document T
		if err := decoder.Decode(&document); err != nil {
			return nil, fmt.Errorf("read the output of kubectl etcd %s: %w", line, err)
		}
		documents = append(documents, document)
	}
	return documents, nil
}

// queryCluster is query for a command that prints a list of clusters. It returns the only one.
func queryCluster[T any](ctx context.Context, s *shell, line string) (cluster T, err error) {
	lists, err := query[struct{ Items []T }](ctx, s, line)
	if err != nil {
		return cluster, err
	}
	if len(lists) != 1 || len(lists[0].Items) != 1 {
		return cluster, fmt.Errorf("kubectl etcd %s did not report exactly one cluster", line)
	}
	return lists[0].Items[0], nil
}

func (s *shell) command(ctx context.Context, line string) *exec.Cmd {
	cmd := s.launch(ctx, s.program, strings.Fields(os.Expand(line, func(name string) string { return s.exported[name] }))...)
	cmd.Dir, cmd.Env = s.dir, slices.Clone(s.env)
	return cmd
}
