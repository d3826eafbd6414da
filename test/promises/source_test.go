package promises

import (
	"errors"
	"go/ast"
	"go/constant"
	"io/fs"
	"path/filepath"
	"sync"
	"testing"

	"golang.org/x/tools/go/packages"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

const module = "github.com/kubectl-etcd/kubectl-etcd"

// load returns the program's packages in the module at root, with their types. Their dependencies come from the build
// cache.
func load(root string) ([]*packages.Package, error) {
	var patterns []string
	for _, folder := range []string{"cmd", "pkg"} {
		// go test repeats a cached result unless a folder that this process has read has changed.
		err := filepath.WalkDir(filepath.Join(root, folder), func(_ string, _ fs.DirEntry, err error) error { return err })
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		patterns = append(patterns, "./"+folder+"/...")
	}
	mode := packages.NeedName | packages.NeedTypes | packages.NeedSyntax | packages.NeedTypesInfo
	loaded, err := packages.Load(&packages.Config{Dir: root, Mode: mode}, patterns...)
	for _, p := range loaded {
		for _, problem := range p.Errors {
			err = errors.Join(err, problem)
		}
	}
	return loaded, err
}

var loadToday = sync.OnceValues(func() ([]*packages.Package, error) { return load("../..") })

// today returns the program's packages as they are now.
func today(t *testing.T) []*packages.Package {
	t.Helper()
	needs.Time(t, "it type-checks the module")
	loaded, err := loadToday()
	if err != nil {
		t.Fatalf("load the source, which needs go on the PATH: %v", err)
	}
	return loaded
}

// nodesOf returns the nodes of one type in a package's source.
func nodesOf[N ast.Node](p *packages.Package) (nodes []N) {
	for _, file := range p.Syntax {
		for node := range ast.Preorder(file) {
			if wanted, ok := node.(N); ok {
				nodes = append(nodes, wanted)
			}
		}
	}
	return nodes
}

// constantText returns the value of a constant string.
func constantText(p *packages.Package, e ast.Expr) (text string, ok bool) {
	value := p.TypesInfo.Types[e].Value
	if value == nil || value.Kind() != constant.String {
		return "", false
	}
	return constant.StringVal(value), true
}
