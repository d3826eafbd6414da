package sweep

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// spoil puts an empty file, or one that can't be opened, in the place of a file or folder. That is moved to aside.
func spoil(t *testing.T, file, aside string, f fault) {
	must(t, os.Rename(file, aside))
	if f == empty || runtime.GOOS == "windows" {
		must(t, os.WriteFile(file, nil, 0o600))
	} else { // no mode would stop root
		must(t, os.Symlink(filepath.Base(file), file))
	}
}

func fileRequest(name string) request {
	return request{name: "file " + name, canBeEmpty: true, file: name}
}

// prepareDisk counts each file of a node as a request, and spoils the one that is to fail.
func (g *gate) prepareDisk(t *testing.T, root string, words *strings.Replacer) {
	for _, name := range filesIn(root) {
		file := filepath.Join(root, name)
		text, err := os.ReadFile(file)
		must(t, err)
		must(t, os.WriteFile(file, []byte(words.Replace(string(text))), 0o600))
		if !g.admits(fileRequest(name), map[request]int{}) {
			spoil(t, file, root+".aside", g.failure.fault)
		}
	}
}

// prepareFolder is prepareDisk for the files and folders of an archive. The result notes what has changed since.
func (g *gate) prepareFolder(t *testing.T, root string) (noteChanges func()) {
	count := 0
	must(t, fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && name != "." {
			count++
			g.seen[request{name: fmt.Sprint("folder ", varying.ReplaceAllString(name, "*"), " #", count), canBeEmpty: !entry.IsDir(), file: name}] = 1
		}
		return err
	}))
	if g.failure.file != "" {
		spoil(t, filepath.Join(root, g.failure.file), root+".aside", g.failure.fault)
	}
	before := filesIn(root)
	return func() {
		after := filesIn(root)
		for _, name := range slices.Concat(before, after) {
			if !slices.Contains(after, name) {
				g.noteChange("delete " + name)
			} else if !slices.Contains(before, name) && filepath.Base(name) != "timeline.json" { // a base counts, in whichever timeline
				g.noteChange("create " + varying.ReplaceAllString(name, "*"))
			}
		}
	}
}

func filesIn(dir string) (names []string) {
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error { // the test has just written them
		if err == nil && !entry.IsDir() {
			names = append(names, name)
		}
		return err
	})
	return names
}
