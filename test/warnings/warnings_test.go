// Package warnings refuses warnings and notes that have no type, because they would bypass the exit code.
package warnings

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// printers are the files that put the label before a typed warning.
var printers = []string{"pkg/warning/warning.go"}

var label = regexp.MustCompile(`(?i)^\s*(warning|note):`)

// findUntyped returns the position and the text of each untyped warning in the product's source below root.
func findUntyped(root fs.FS) (found []string, err error) {
	files := token.NewFileSet()
	err = fs.WalkDir(root, "pkg", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !isChecked(name) {
			return err
		}
		source, err := fs.ReadFile(root, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			if text := untypedText(node); text != "" {
				found = append(found, files.Position(node.Pos()).String()+": "+text)
			}
		}
		return nil
	})
	return found, err
}

func isChecked(name string) bool {
	ofTests := strings.HasSuffix(name, "_test.go") || strings.Contains(name, "test/") || strings.Contains(name, "testdata/")
	return path.Ext(name) == ".go" && !ofTests && !slices.Contains(printers, name)
}

// untypedText returns a string that begins with a label, or a field that keeps warnings as text. Other nodes give "".
func untypedText(node ast.Node) string {
	switch node := node.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(node.Value) // a number has no text
		if label.MatchString(text) {
			return text
		}
	case *ast.Field:
		if of := types.ExprString(node.Type); len(node.Names) == 1 && isUntypedField(node.Names[0].Name, of) {
			return node.Names[0].Name + " " + of
		}
	}
	return ""
}

func isUntypedField(name, of string) bool {
	isText := slices.Contains([]string{"string", "command.Text"}, strings.TrimPrefix(of, "[]"))
	return isText && strings.HasPrefix(strings.ToLower(name), "warning")
}

func TestEveryWarningHasAType(t *testing.T) {
	needs.Time(t, "it parses the whole source")
	found, err := findUntyped(os.DirFS("../.."))
	if err != nil {
		t.Fatal(err)
	}
	if len(found) > 0 {
		t.Errorf("give these a type of pkg/warning:\n%s", strings.Join(found, "\n"))
	}
}

func TestFindUntyped(t *testing.T) {
	for source, want := range map[string]int{
		`func f() { s.Warn(warning.Advisory(warning.Detour, "it is slow")) }`: 0,
		`type Plan struct { Warnings []warning.Warning }`:                     0,
		`func f() { s.Noticef("warning: %v", err) }`:                          1,
		`func f() { s.Noticef("note: " + text) }`:                             1,
		`type Plan struct { Warnings []string }`:                              1,
	} {
		found, err := findUntyped(fstest.MapFS{"pkg/a/a.go": {Data: []byte("package a; " + source)}})
		if err != nil || len(found) != want {
			t.Errorf("%s:\ngot %q, %v; want %d", source, found, err, want)
		}
	}
}
