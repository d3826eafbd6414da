package durable_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestSweepRemovesOnlyWhatIsAbandoned(t *testing.T) {
	needs.Unix(t, "locks")
	kinds := map[string]func(target string) (string, func(), error){
		"folder": durable.MkdirPartial,
		"file": func(target string) (string, func(), error) {
			file, err := durable.CreatePartial(target)
			if err != nil {
				return "", nil, err
			}
			return file.Name(), func() { _ = file.Close() }, nil
		},
	}
	for kind, create := range kinds {
		for name, test := range map[string]struct {
			target            string
			inUse, old, stays bool
		}{
			"killed":                 {target: "a"},
			"running":                {target: "a", inUse: true, stays: true},
			"running for long":       {target: "a", inUse: true, old: true, stays: true},
			"perhaps on another one": {target: "b", stays: true},
			"another, long ago":      {target: "b", old: true},
		} {
			dir := t.TempDir()
			path, release, err := create(filepath.Join(dir, test.target))
			foreign := filepath.Join(dir, ".a.1.part")
			old := time.Now().Add(-2 * time.Hour)
			if err := errors.Join(err, os.WriteFile(foreign, nil, 0o600), os.Chtimes(foreign, old, old)); err != nil {
				t.Fatal(err)
			}
			if test.old {
				if err := os.Chtimes(path, old, old); err != nil {
					t.Fatal(err)
				}
			}
			if !test.inUse {
				release()
			}
			durable.SweepPartial(filepath.Join(dir, "a"))
			if _, err := os.Stat(path); (err == nil) != test.stays {
				t.Errorf("%s, %s: %v", kind, name, err)
			}
			if _, err := os.Stat(foreign); err != nil {
				t.Errorf("another program's file: %v", err)
			}
			release()
		}
	}
}
