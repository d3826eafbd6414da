package promises

import (
	"archive/tar"
	"bytes"
	"errors"
	"flag"
	"go/token"
	"go/types"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

// releases are the commits that count as released, the last one last.
var releases = []string{"3f9c6bb", "55795600", "0caee533"}

// releasedAPI has the export data of each package of a release, as gcexportdata writes it. So the test needs no history,
// and the format depends on go.mod, not on the version of Go.
func releasedAPI(release string) string { return "testdata/" + release + "/api.tar.zst" }

// newNames lists what pkg exports on purpose, and the last release did not.
const newNames = "testdata/new-go-names.txt"

var recordAPI = flag.String("record-api", "", "record the API of a release from its source in this `folder`, which has the release's name")

func TestGoAPI(t *testing.T) {
	if *recordAPI != "" {
		writeAPI(t, *recordAPI, releasedAPI(filepath.Base(*recordAPI)))
	}
	t.Parallel()
	for _, release := range releases {
		for _, change := range changesSince(t, release) {
			if !change.Compatible && !onlyMoved(change) {
				t.Errorf("since %s: %s; keep the old name working, for example in deprecated.go", release, change.Message)
			}
		}
	}
}

// internalFolder matches what comes before the name of a package under internal.
var internalFolder = regexp.MustCompile(regexp.QuoteMeta(module) + `/internal/(\w+/)*`)

// onlyMoved reports whether a signature differs only in the folder of an internal type, which no other program can name.
func onlyMoved(change apidiff.Change) bool {
	_, signatures, _ := strings.Cut(change.Message, ": changed from ")
	from, to, found := strings.Cut(signatures, " to ")
	return found && from != to && internalFolder.ReplaceAllString(from, "internal/") == internalFolder.ReplaceAllString(to, "internal/")
}

// Every exported name under pkg is a promise, so none is added by accident.
func TestGoAPIGrowsOnlyOnPurpose(t *testing.T) {
	t.Parallel()
	var added, listed []string
	for _, change := range changesSince(t, releases[len(releases)-1]) {
		if change.Compatible {
			added = append(added, change.Message)
		}
	}
	for line := range strings.Lines(string(read(t, newNames))) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			listed = append(listed, line)
		}
	}
	for _, line := range without(added, listed) {
		t.Errorf("%s\nunexport it, or move it to internal; if other programs need it, add that line to %s", line, newNames)
	}
	for _, line := range without(listed, added) {
		t.Errorf("%s has a line that is not true; remove it: %s", newNames, line)
	}
}

func changesSince(t *testing.T, release string) []apidiff.Change {
	t.Helper()
	old, now := &apidiff.Module{Path: module, Packages: readAPI(t, releasedAPI(release))}, &apidiff.Module{Path: module}
	if len(old.Packages) == 0 {
		t.Fatalf("%s has no packages", releasedAPI(release))
	}
	for _, p := range public(today(t)) {
		now.Packages = append(now.Packages, p.Types)
	}
	return apidiff.ModuleChanges(old, now).Changes
}

// public returns the packages that other programs can import.
func public(all []*packages.Package) []*packages.Package {
	return slices.DeleteFunc(slices.Clone(all), func(p *packages.Package) bool {
		return !strings.HasPrefix(p.PkgPath, module+"/pkg/") || strings.Contains(p.PkgPath+"/", "/internal/")
	})
}

func readAPI(t *testing.T, file string) (released []*types.Package) {
	t.Helper()
	unpacked, err := zstd.NewReader(bytes.NewReader(read(t, file)))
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
