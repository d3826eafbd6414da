package promises

import (
	"go/ast"
	"go/types"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// TestPromisedVariables lists the names that the program looks up in its environment. Those that only a library reads,
// such as AWS_PROFILE, are the library's promise.
func TestPromisedVariables(t *testing.T) {
	t.Parallel()
	var names []string
	for _, p := range today(t) {
		values := valuesOf(p)
		for _, call := range nodesOf[*ast.CallExpr](p) {
			if len(call.Args) != 1 || !readsEnvironment(values.of(call.Fun)[0]) {
				continue
			}
			for _, argument := range values.of(call.Args[0]) {
				if name, ok := constantText(p, argument); ok {
					names = append(names, name)
				}
			}
		}
	}
	Keep(t, "testdata/variables.txt", names, *update)
}

func readsEnvironment(function ast.Expr) bool {
	name := strings.ToLower(types.ExprString(function))
	return strings.HasSuffix(name, "getenv") || strings.HasSuffix(name, "lookupenv")
}

// values knows what the variables of a package start with, or range over.
type values struct {
	info  *types.Info
	first map[types.Object]ast.Expr
}

func valuesOf(p *packages.Package) values {
	v := values{p.TypesInfo, map[types.Object]ast.Expr{}}
	define := func(name, value ast.Expr) {
		if id, ok := name.(*ast.Ident); ok {
			if variable, ok := p.TypesInfo.Defs[id].(*types.Var); ok {
				v.first[variable] = value
			}
		}
	}
	for _, loop := range nodesOf[*ast.RangeStmt](p) {
		define(loop.Value, loop.X)
	}
	for _, assignment := range nodesOf[*ast.AssignStmt](p) {
		for i, value := range assignment.Rhs {
			define(assignment.Lhs[i], value)
		}
	}
	for _, declaration := range nodesOf[*ast.ValueSpec](p) {
		for i, value := range declaration.Values {
			define(declaration.Names[i], value)
		}
	}
	return v
}

// of follows variables to their origin, and returns that, or the elements if it is a list.
func (v values) of(e ast.Expr) []ast.Expr {
	if id, ok := e.(*ast.Ident); ok && v.first[v.info.Uses[id]] != nil {
		return v.of(v.first[v.info.Uses[id]])
	}
	if list, ok := e.(*ast.CompositeLit); ok && len(list.Elts) > 0 {
		return list.Elts
	}
	return []ast.Expr{e}
}
