package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

var errNoProgram = errors.New("the program was not found")

// findProgram returns an absolute path with which the program at path, or at path.exe, can be started.
//
// On Windows, "go build -o bin/kubectl-etcd" writes a file without .exe, which os/exec doesn't start.
// findProgram copies such a file into dir.
func findProgram(path, dir string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	if _, err := os.Stat(path); err != nil {
		if _, exeErr := os.Stat(path + ".exe"); exeErr != nil {
			return "", fmt.Errorf("%w: %w", errNoProgram, err)
		}
		path += ".exe"
	}
	if found, err := exec.LookPath(path); err == nil && found == path {
		return path, nil
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("%w: %w", errNoProgram, err)
	}
	copied := filepath.Join(dir, "kubectl-etcd.exe")
	return copied, os.WriteFile(copied, data, 0o700)
}
