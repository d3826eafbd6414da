// Package durable writes files that survive a power cut.
//
// A file gets its name only when it is complete and synced to the disk, and it replaces an
// existing file only if the caller asks for that. A process that is killed leaves nothing on Linux.
// Elsewhere, and on file systems such as NFS, it leaves a hidden file, which the next Create removes.
package durable

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// File is a file that is being written. Until Commit, it is a temporary file in the same
// directory, with mode 0600. Errors contain the final path and wrap the system's error
// (fs.ErrExist, fs.ErrPermission, syscall.ENOSPC).
type File struct {
	path      string
	overwrite bool
	temp      string   // its hidden name; empty while it has none
	file      *os.File // nil once closed
}

// Create checks path and creates the temporary file, so that a directory without write
// permission is noticed before the work begins. If path exists, Create fails, unless overwrite
// is set and path is a regular file.
func Create(path string, overwrite bool) (*File, error) {
	switch info, err := os.Lstat(path); {
	case path == "":
		return nil, errors.New("no file is named")
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return nil, err
	case info.IsDir():
		return nil, fmt.Errorf("%s is a directory", path)
	case !overwrite:
		return nil, fmt.Errorf("%s: %w", path, fs.ErrExist)
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	SweepPartial(path)
	if file, err := unnamedFor(path); err == nil {
		WriteBack(file) // it ends when the file is closed
		return &File{path: path, overwrite: overwrite, file: file}, nil
	}
	return createNamed(path, overwrite)
}

// createNamed is Create where every file needs a name.
func createNamed(path string, overwrite bool) (*File, error) {
	file, err := CreatePartial(path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, cause(err))
	}
	WriteBack(file) // it ends when the file is closed
	return &File{path: path, overwrite: overwrite, temp: file.Name(), file: file}, nil
}

// Temp returns a path by which this process can open the temporary file, until Commit or Discard.
func (f *File) Temp() string {
	if f.temp == "" && f.file != nil {
		return PartialPath(f.file)
	}
	return f.temp
}

// Handle returns the temporary file itself, to change it in place. Only Commit and Discard may close it. Its Name is in the
// right folder, but may not exist.
func (f *File) Handle() *os.File { return f.file }

// Write appends to the temporary file.
func (f *File) Write(p []byte) (int, error) {
	n, err := f.file.Write(p)
	return n, f.wrap(err)
}

// Rewind empties the file, so that the caller can start again.
func (f *File) Rewind() error {
	if _, err := f.file.Seek(0, io.SeekStart); err != nil {
		return f.wrap(err)
	}
	return f.wrap(f.file.Truncate(0))
}

// Commit syncs the file to the disk and gives it its name. Without overwrite it fails if path
// exists, even if that was created after Create.
func (f *File) Commit() error {
	file := f.file
	f.file = nil
	publish := f.publishNamed
	if f.temp == "" {
		publish = f.publishUnnamed
	}
	if err := publish(file); err != nil {
		return f.wrap(err)
	}
	return f.wrap(SyncDir(filepath.Dir(f.path)))
}

func (f *File) publishNamed(file *os.File) error {
	if err := errors.Join(file.Sync(), file.Close()); err != nil {
		return err
	}
	if f.overwrite {
		return f.rename()
	}
	return f.link()
}

func (f *File) publishUnnamed(file *os.File) error {
	defer file.Close() //nolint:errcheck // it is synced
	if err := file.Sync(); err != nil {
		return err
	}
	name := f.path
	if f.overwrite { // a link replaces nothing
		name = file.Name()
	}
	if err := LinkPartial(file, name); err != nil {
		return err
	}
	err := file.Sync() // the count of its links is not a part of the folder
	if !f.overwrite {
		return err
	}
	f.temp = name
	if err != nil {
		return err
	}
	return f.rename()
}

func (f *File) rename() error {
	if err := os.Rename(f.temp, f.path); err != nil {
		return err
	}
	f.temp = ""
	return nil
}

// link publishes the file with a hard link, which fails if path exists, and then removes the
// temporary name. If the file system has no hard links, it uses reserve.
func (f *File) link() error {
	switch err := os.Link(f.temp, f.path); {
	case errors.Is(err, fs.ErrExist):
		return err
	case err != nil:
		return f.reserve()
	}
	if err := os.Remove(f.temp); err != nil {
		return err
	}
	f.temp = ""
	return nil
}

// reserve creates an empty file at path, which fails if path exists, and renames over it.
func (f *File) reserve() error {
	file, err := os.OpenFile(f.path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(file.Close(), f.rename()); err != nil {
		return errors.Join(err, os.Remove(f.path))
	}
	return nil
}

// Discard removes the temporary file if it is still there. After Commit it does nothing.
func (f *File) Discard() {
	if f.file != nil {
		_ = f.file.Close() // its content is no longer needed
	}
	if f.temp != "" {
		_ = os.Remove(f.temp) // if this fails, the name ends with .part
	}
}

func (f *File) wrap(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", f.path, cause(err))
}

// cause returns err without the name of the temporary file.
func cause(err error) error {
	var path *fs.PathError
	var link *os.LinkError
	switch {
	case errors.As(err, &path):
		return path.Err
	case errors.As(err, &link):
		return link.Err
	}
	return err
}
