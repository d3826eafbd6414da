package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
)

const (
	// Home is the folder on each node that has the copies of this program, and its jobs.
	Home = "/var/lib/kubectl-etcd"
	// Program is the name of each copy.
	Program = "kubectl-etcd"
)

// Load reads what [Save] has written into value, and returns that. It returns nil if there is no such file.
func Load[T any](path string, value *T) (*T, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, value); err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return value, nil
}

// Save is [WriteFile] for a value, in JSON.
func Save[T any](path string, value *T) error {
	text, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return err
	}
	return WriteFile(path, string(text))
}

// WriteFile is [Create] for a text.
func WriteFile(path, text string) error {
	return Create(path, func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	})
}

// Create replaces a file at once, and durably. The temporary file is hidden, so the kubelet ignores it.
func Create(path string, write func(io.Writer) error) error {
	file, err := durable.Create(path, true)
	if err != nil {
		return err
	}
	defer file.Discard()
	if err := write(file); err != nil {
		return err
	}
	return file.Commit()
}

// Rewrite is [WriteFile] for a file that exists. It follows links, and keeps the owner and the mode.
func Rewrite(path, text string) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	file, err := durable.Create(path, true)
	if err != nil {
		return err
	}
	defer file.Discard()
	if _, err := io.WriteString(file, text); err != nil {
		return err
	}
	if err := copyRights(path, file.Temp()); err != nil {
		return fmt.Errorf("keep the owner and the mode of %s: %w", path, err)
	}
	return file.Commit()
}

// Rename renames a file or a folder durably.
func Rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(durable.SyncDir(filepath.Dir(from)), durable.SyncDir(filepath.Dir(to)))
}
