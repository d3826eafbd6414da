package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// plainFlate leaves the inner loops of gzip without the race detector. Several tests compress their own program for a node,
// which otherwise takes over a minute each time. The gzip.Writer around them is still watched.
const plainFlate = "-gcflags=github.com/klauspost/compress/flate=-race=false"

// raceBatch is the number of packages in one call of CI, which looks at the clock only between calls.
const raceBatch = 6

// raceCall tests packages with the race detector. They then mostly compute, and more at a time would only make them miss
// the product's time limits.
func raceCall(packages ...string) call {
	return call{flags: []string{"-race", plainFlate, "-p=2", "-parallel=4"}, packages: packages, cached: true}
}

// racesOf returns the calls that watch the changed packages of the product, if they have concurrency of their own.
func racesOf(source fs.FS, c change) ([]call, error) {
	var packages []string
	for _, tree := range []string{"cmd", "pkg"} {
		err := fs.WalkDir(source, tree, func(file string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case entry.Name() == "testdata":
				return fs.SkipDir
			case path.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") || !c.hasCodeIn(path.Dir(file)):
				return nil
			}
			concurrent, err := isConcurrent(source, file)
			if concurrent {
				packages = append(packages, "./"+path.Dir(file))
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	slices.Sort(packages)
	var calls []call
	packages = slices.Compact(packages)
	if i := slices.Index(packages, "./"+crowded); i >= 0 {
		calls, packages = []call{raceCall(packages[i])}, slices.Delete(packages, i, i+1)
	}
	for batch := range slices.Chunk(packages, raceBatch) {
		calls = append(calls, raceCall(batch...))
	}
	return calls, nil
}

// hasCodeIn reports whether the package in a folder, or a test of it, has changed.
func (c change) hasCodeIn(dir string) bool {
	return c.everything || slices.ContainsFunc(c.files, func(file string) bool { return path.Dir(file) == dir && path.Ext(file) == ".go" })
}

// isConcurrent reports whether a file starts a goroutine, itself or through a helper, or has a channel or a lock.
func isConcurrent(source fs.FS, file string) (bool, error) {
	content, err := fs.ReadFile(source, file)
	if err != nil {
		return false, err
	}
	syntax, err := parser.ParseFile(token.NewFileSet(), file, content, parser.SkipObjectResolution)
	if err != nil {
		return false, err
	}
	for node := range ast.Preorder(syntax) {
		switch node := node.(type) {
		case *ast.GoStmt, *ast.ChanType:
			return true, nil
		case *ast.SelectorExpr:
			if node.Sel.Name == "AfterFunc" || node.Sel.Name == "Each" { // of time or context, and of pkg/node
				return true, nil
			}
		case *ast.ImportSpec:
			name := strings.Trim(node.Path.Value, `"`)
			if slices.Contains(strings.Split(name, "/"), "sync") || path.Base(name) == "parallel" {
				return true, nil
			}
		}
	}
	return false, nil
}
