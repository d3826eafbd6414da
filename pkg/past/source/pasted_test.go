package source

import (
	"path/filepath"
	"testing"
)

func TestShownLocationCanBePasted(t *testing.T) {
	a, ids := twoTimelines(t)
	spec, _ := specOf(a, ids[0])
	folder := spec.Archive.Location
	t.Chdir(filepath.Dir(folder))
	for typed, want := range map[string]string{a.Location(): a.Location(), filepath.Base(folder): folder} {
		spec.Archive.Location = typed
		plan, err := PlanArchive(t.Context(), spec, AtRevision(10))
		if err != nil {
			t.Fatalf("%s: %v", typed, err)
		}
		if plan.Archive.ID() != a.ID() || plan.Location() != want {
			t.Errorf("%s is archive %s in %s, want %s", typed, plan.Archive.ID(), plan.Location(), want)
		}
		_ = plan.Close()
	}
}
