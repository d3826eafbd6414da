package backup

import (
	"os"
	"path/filepath"
)

// siblings returns the paths of the files that [pruneSeries] would count together with a new one at path, now or later.
func siblings(path string) (paths []string) {
	own := namePattern.FindStringSubmatch(filepath.Base(path))
	if own == nil || own[3] == "" {
		return nil
	}
	entries, _ := os.ReadDir(filepath.Dir(path)) // Prune can then delete nothing either
	for _, entry := range entries {
		if other := namePattern.FindStringSubmatch(entry.Name()); other != nil && other[1] == own[1] && other[3] == own[3] {
			paths = append(paths, filepath.Join(filepath.Dir(path), entry.Name()))
		}
	}
	return paths
}
