package promises

import (
	"archive/tar"
	"bytes"
	"errors"
	"flag"
	"go/token"
	"go/types"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

// releasedAPI has the export data of each released package, as gcexportdata writes it. So the test needs no history,
// and the format depends on go.mod, not on the version of Go.
const releasedAPI = "testdata/3f9c6bb/api.tar.zst"

var recordAPI = flag.String("record-api", "", "write "+releasedAPI+" from the release's source in this `folder`")

func TestGoAPI(t *testing.T) {
	t.Parallel()
	if *recordAPI != "" {
		writeAPI(t, *recordAPI)
	}
	old, now := &apidiff.Module{Path: module, Packages: readAPI(t)}, &apidiff.Module{Path: module}
	if len(old.Packages) == 0 {
		t.Fatalf("%s has no packages", releasedAPI)
	}
	for _, p := range public(today(t)) {
		now.Packages = append(now.Packages, p.Types)
	}
	for _, change := range apidiff.ModuleChanges(old, now).Changes {
		if !change.Compatible {
			t.Errorf("%s; keep the old name working, for example in deprecated.go", change.Message)
		}
	}
}

// public returns the packages that other programs can import.
func public(all []*packages.Package) []*packages.Package {
	return slices.DeleteFunc(slices.Clone(all), func(p *packages.Package) bool {
		return !strings.HasPrefix(p.PkgPath, module+"/pkg/") || strings.Contains(p.PkgPath+"/", "/internal/")
	})
}

func readAPI(t *testing.T) (released []*types.Package) {
	t.Helper()
	unpacked, err := zstd.NewReader(bytes.NewReader(read(t, releasedAPI)))
	if err != nil {
		t.Fatal(err)
	}
	defer unpacked.Close()
	files, positions, imports := tar.NewReader(unpacked), token.NewFileSet(), map[string]*types.Package{}
	for {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			return released
		}
		if err != nil {
			t.Fatal(err)
		}
		p, err := gcexportdata.Read(files, positions, imports, header.Name)
		if err != nil {
			t.Fatalf("%v; if golang.org/x/tools has changed its format, record the API again as README.md says", err)
		}
		released = append(released, p)
	}
}
