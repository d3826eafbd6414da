package restore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// found is a file that is named like a snapshot.
type found struct {
	Path     string         `json:"path"`
	Snapshot *snapshot.File `json:"snapshot,omitempty"`
	Error    string         `json:"error,omitempty"`
	// Encrypted means that it was not checked. Error says so too.
	Encrypted bool `json:"encrypted,omitempty"`
}

// backupName matches how other programs name their snapshots.
var backupName = regexp.MustCompile(`(?i)^[^.].*\.db\.|^[^.]*(etcd|snap|backup)`)

// list shows the snapshots in this folder. The exit code is that of a usage error, because nothing was restored.
func (o *restoreOptions) list(ctx context.Context) error {
	paths, err := filepath.Glob("*")
	if err != nil {
		return fmt.Errorf("look for snapshots: %w", err)
	}
	var files []found
	for _, path := range paths {
		named := strings.HasSuffix(path, ".db")
		if info, err := os.Stat(path); !named && (err != nil || !info.Mode().IsRegular() || !backupName.MatchString(path)) {
			continue
		}
		file := found{Path: path}
		if file.Snapshot, err = inspect(ctx, path); err != nil {
			file.Snapshot, file.Error, file.Encrypted = nil, err.Error(), errors.Is(err, snapshot.ErrEncrypted)
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if named || !errors.Is(err, snapshot.ErrNotSnapshot) {
			files = append(files, file)
		}
	}
	var unseen error
	list := cli.ListOf("Snapshot", files, func(f found) string { return f.Path })
	err = o.Print(list, func(s *render.Screen) { unseen = viewFound(s, files, o.HintFlags) })
	if err := errors.Join(unseen, err); err != nil {
		return err
	}
	return cli.ExitWith(cli.ExitUsage)
}

// inspect verifies a file as a restore would.
func inspect(ctx context.Context, path string) (*snapshot.File, error) {
	from, err := source.ForNode(ctx, source.Spec{Path: path}, source.Moment{})
	if err != nil {
		return nil, err
	}
	return from.File, from.Close()
}
