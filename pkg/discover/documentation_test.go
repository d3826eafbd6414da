package discover

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// documented is a line of the table in testdata/README.md.
type documented struct {
	row           string
	fixtures      []string
	found, tested string
}

var quoted = regexp.MustCompile("`([^`]+)`")

func names(cell string) []string {
	var found []string
	for _, match := range quoted.FindAllStringSubmatch(cell, -1) {
		found = append(found, match[1])
	}
	return found
}

func readDocumentation(t *testing.T) (lines []documented, text string) {
	t.Helper()
	data, err := os.ReadFile("testdata/README.md")
	if err != nil {
		t.Fatal(err)
	}
	text = string(data)
	_, table, _ := strings.Cut(text, "|---|---|---|---|---|\n")
	table, _, _ = strings.Cut(table, "\n\n")
	for line := range strings.Lines(table) {
		cells := strings.Split(strings.Trim(strings.TrimSpace(line), "|"), "|")
		if len(cells) != 5 {
			t.Fatalf("%q has %d cells", line, len(cells))
		}
		rows := append(names(cells[1]), "")
		lines = append(lines, documented{rows[0], names(cells[2]), strings.TrimSpace(cells[3]), strings.TrimSpace(cells[4])})
	}
	return lines, text
}

// The documentation lists every row of the table with its fixtures, and every fixture. The row must fit the
// pods of its fixtures.
func TestDocumentation(t *testing.T) {
	lines, text := readDocumentation(t)
	rows := distros()
	var documentedRows, documentedFixtures []string
	for _, line := range lines {
		documentedRows = append(documentedRows, line.row)
		documentedFixtures = append(documentedFixtures, line.fixtures...)
		if (line.row == "") != (len(line.fixtures) == 0) {
			t.Errorf("row %q has the fixtures %q", line.row, line.fixtures)
		}
		for _, dir := range line.fixtures {
			checkFixture(t, rows, dir, line)
		}
	}
	for _, row := range rows {
		if !slices.Contains(documentedRows, row.id) {
			t.Errorf("row %s is in no line of testdata/README.md", row.id)
		}
	}
	for _, dir := range fixtureDirs(t) {
		if dir != "onnode" && !slices.Contains(documentedFixtures, dir) || !strings.Contains(text, "`"+dir+"`") {
			t.Errorf("fixture %s is in no line of testdata/README.md", dir)
		}
	}
}

// checkFixture checks that a fixture's pods are what the line in the documentation says.
func checkFixture(t *testing.T, rows []distroRow, dir string, line documented) {
	t.Helper()
	found := mustFind(t, Options{All: true}, readFixture(t, dir+"/cluster.yaml")...)
	for _, c := range found.Clusters {
		if c.Distro != line.row {
			t.Errorf("fixture %s is of row %s, the documentation says %s", dir, c.Distro, line.row)
		}
		if byDefault := line.found == "by default"; byDefault != c.ControlPlane && c.Name != "cilium" {
			t.Errorf("fixture %s, cluster %s: control plane: %v, the documentation says %q", dir, c.Name, c.ControlPlane, line.found)
		}
	}
	// Tests start only these clusters.
	if (line.tested == "real cluster") != (slices.Contains([]string{"kubeadm", "k3s", "kubespray"}, dir) || strings.HasPrefix(dir, "kubeadm-")) {
		t.Errorf("fixture %s is said to be tested: %s", dir, line.tested)
	}
	for _, pod := range podsOf(readFixture(t, dir+"/other.yaml")) {
		if row, _ := recognise(rows, pod); row != nil && row.id == line.row {
			t.Errorf("fixture %s: other.yaml: pod %s is taken for the row's", dir, pod.Name)
		}
	}
}

func fixtureDirs(t *testing.T) []string {
	t.Helper()
	entries, err := os.ReadDir("testdata")
	if err != nil {
		t.Fatal(err)
	}
	var dirs []string
	for _, entry := range entries {
		if entry.IsDir() {
			dirs = append(dirs, entry.Name())
		}
	}
	return dirs
}

// provenance matches the comment that every fixture needs: the upstream file with its version, or that
// there is none.
var provenance = regexp.MustCompile(`not from an upstream file|(?: at |\()[0-9a-f]{7}\b|\bv1\.\d+`)

func TestFixturesNameTheirSource(t *testing.T) {
	for _, dir := range fixtureDirs(t) {
		if dir == "onnode" { // has whole disks, with comments in their files
			continue
		}
		for _, name := range []string{"cluster.yaml", "other.yaml"} {
			data, err := os.ReadFile(filepath.Join("testdata", dir, name))
			if err != nil {
				t.Error(err)
				continue
			}
			comment, _, _ := strings.Cut(string(data), "\n---")
			comment = strings.ToLower(strings.Join(strings.Fields(strings.ReplaceAll(comment, "#", " ")), " "))
			if !provenance.MatchString(comment) {
				t.Errorf("%s/%s: no upstream file with its version in: %s", dir, name, comment)
			}
		}
	}
}
