package files

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// tree is a node's file system, or a tar of it. Paths are absolute and clean, and lead through no link.
type tree interface {
	stat(name string) (entry, error)
	// list returns the names in a folder, but at most one more than maxFiles.
	list(name string) ([]string, error)
	// read returns at most limit bytes of a regular file.
	read(name string, limit int64) ([]byte, error)
}

type entry struct {
	mode fs.FileMode
	size int64
	link string // the target of a symbolic link
}

// maxLinks is Linux's limit for one path.
const maxLinks = 40

// resolve follows the links in a path as the node would, so an absolute link starts at the tree's root.
func resolve(t tree, name string) (resolved string, e entry, err error) {
	resolved, e = "/", entry{mode: fs.ModeDir}
	for rest, links := name, 0; rest != ""; {
		var part string
		part, rest, _ = strings.Cut(rest, "/")
		next := path.Join(resolved, part)
		if next == resolved {
			continue
		}
		found, err := t.stat(next)
		switch {
		case err != nil:
			return "", e, err
		case found.mode&fs.ModeSymlink == 0:
			resolved, e = next, found
			continue
		case path.IsAbs(found.link):
			resolved = "/"
		}
		if links++; links > maxLinks {
			return "", e, errors.New("too many links")
		}
		rest = found.link + "/" + rest
	}
	return resolved, e, nil
}

// disk is the folder that has a node's root.
type disk string

func (d disk) path(name string) string { return filepath.Join(string(d), filepath.FromSlash(name)) }

func (d disk) stat(name string) (entry, error) {
	info, err := os.Lstat(d.path(name))
	if err != nil {
		return entry{}, err
	}
	e := entry{mode: info.Mode(), size: info.Size()}
	if e.mode&fs.ModeSymlink != 0 {
		e.link, err = os.Readlink(d.path(name))
	}
	return e, err
}

func (d disk) list(name string) ([]string, error) {
	folder, err := os.Open(d.path(name))
	if err != nil {
		return nil, err
	}
	defer folder.Close() //nolint:errcheck // only read
	names, err := folder.Readdirnames(maxFiles + 1)
	if errors.Is(err, io.EOF) {
		return nil, nil
	}
	return names, err
}

func (d disk) read(name string, limit int64) ([]byte, error) {
	file, err := os.Open(d.path(name))
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // only read
	return io.ReadAll(io.LimitReader(file, limit))
}
