package promises

import (
	"cmp"
	"go/ast"
	"go/types"
	"reflect"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
	"golang.org/x/tools/go/types/typeutil"
)

// TestPromisedJSON lists each kind that -o json prints, with the fields of the type that the program passes for it.
func TestPromisedJSON(t *testing.T) {
	t.Parallel()
	var lines []string
	for _, p := range today(t) {
		makers := listMakers(p)
		for _, literal := range nodesOf[*ast.CompositeLit](p) {
			switch of := types.Unalias(p.TypesInfo.TypeOf(literal)); {
			case slices.ContainsFunc(makers, func(f *ast.FuncDecl) bool { return f.Pos() < literal.Pos() && literal.End() < f.End() }):
			case of.String() == module+"/pkg/render.Object", of.String() == module+"/pkg/render.List":
				lines = append(lines, printed(t, p, literal)...)
			case strings.HasPrefix(of.String(), module+"/pkg/cmd/maintain.listing["):
				lines = append(lines, listed(t, p, fieldsOf(literal)["kind"], of.(*types.Named).TypeArgs().At(0))...)
			}
		}
		for _, call := range nodesOf[*ast.CallExpr](p) {
			if f := typeutil.StaticCallee(p.TypesInfo, call); f != nil && f.FullName() == module+"/pkg/cmd/cli.ListOf" {
				lines = append(lines, listed(t, p, call.Args[0], p.TypesInfo.TypeOf(call.Args[1]).Underlying().(*types.Slice).Elem())...)
			}
		}
	}
	Keep(t, "testdata/json.txt", lines, *update)
}

// listMakers returns those functions of a package that make a list of any kind. The kinds and types of these lists are
// taken from where the functions are used.
func listMakers(p *packages.Package) []*ast.FuncDecl {
	names := []string{module + "/pkg/cmd/cli.ListOf", "(" + module + "/pkg/cmd/maintain.listing[T]).run"}
	return slices.DeleteFunc(nodesOf[*ast.FuncDecl](p), func(f *ast.FuncDecl) bool {
		return !slices.Contains(names, p.TypesInfo.Defs[f.Name].(*types.Func).FullName())
	})
}

// listed returns the lines for a list of items of one kind.
func listed(t *testing.T, p *packages.Package, kindOfItems ast.Expr, item types.Type) []string {
	t.Helper()
	kind, ok := constantText(p, kindOfItems)
	if !ok || types.IsInterface(item) {
		t.Errorf("%s: write the kind of a list of %s as a constant, and give its items a concrete type", p.PkgPath, item)
		return nil
	}
	return append(describe(kind, item, nil), kind+"List object")
}

// fieldsOf returns the values of a struct literal by the names of their fields.
func fieldsOf(literal *ast.CompositeLit) map[string]ast.Expr {
	given := map[string]ast.Expr{}
	for _, element := range literal.Elts {
		if field, ok := element.(*ast.KeyValueExpr); ok {
			given[types.ExprString(field.Key)] = field.Value
		}
	}
	return given
}

// printed returns the kind and the fields of a render.Object or render.List.
func printed(t *testing.T, p *packages.Package, literal *ast.CompositeLit) []string {
	t.Helper()
	given := fieldsOf(literal)
	kind, ok := constantText(p, given["Kind"])
	if !ok || given["Value"] != nil && types.IsInterface(p.TypesInfo.TypeOf(given["Value"])) {
		t.Errorf("%s: write Kind as a constant, and give Value a concrete type, so that its fields can be listed", p.Fset.Position(literal.Pos()))
		return nil
	}
	if given["Value"] == nil {
		return []string{kind + " object"}
	}
	return describe(kind, p.TypesInfo.TypeOf(given["Value"]), nil)
}

// describe returns a line for the JSON value of a type at path, and for everything in it, by the rules of
// render.Format. outer are the types that contain it.
func describe(path string, of types.Type, outer []types.Type) []string {
	of = target(of)
	line := func(kind string) []string { return []string{path + " " + kind} }
	switch {
	case of.String() == "time.Time":
		return line("time")
	case of.String() == "time.Duration":
		return line("seconds")
	case hasMethod(of, "MarshalJSON"):
		return line("any")
	case hasMethod(of, "MarshalText"):
		return line("string")
	case slices.ContainsFunc(outer, func(o types.Type) bool { return types.Identical(o, of) }):
		return line("object")
	}
	outer = append(slices.Clip(outer), of)
	switch shape := of.Underlying().(type) {
	case *types.Basic:
		return line(scalar(shape))
	case *types.Struct:
		return append(line("object"), fields(path, shape, outer)...)
	case *types.Map:
		return append(line("object"), describe(path+".*", shape.Elem(), outer)...)
	case interface{ Elem() types.Type }: // a slice or an array
		if types.Identical(shape.Elem(), types.Typ[types.Byte]) {
			return line("base64")
		}
		return append(line("list"), describe(path+"[]", shape.Elem(), outer)...)
	}
	return line("any")
}

// fields describes the fields of a struct. Its own fields hide those of embedded structs.
func fields(path string, of *types.Struct, outer []types.Type) (lines []string) {
	var own, promoted []string
	for i := range of.NumFields() {
		field := of.Field(i)
		name, options, _ := strings.Cut(reflect.StructTag(of.Tag(i)).Get("json"), ",")
		embedded, isStruct := target(field.Type()).Underlying().(*types.Struct)
		at := path + "." + cmp.Or(name, field.Name())
		switch {
		case name == "-":
			continue
		case isStruct && name == "" && (field.Embedded() || strings.Contains(options, "inline")):
			promoted = append(promoted, fields(path, embedded, outer)...)
			continue
		case !field.Exported():
			continue
		case strings.Contains(options, "string"):
			lines = append(lines, at+" string")
		default:
			lines = append(lines, describe(at, field.Type(), outer)...)
		}
		own = append(own, at)
	}
	return append(lines, slices.DeleteFunc(promoted, func(line string) bool {
		end := len(path) + 1 + strings.IndexAny(line[len(path)+1:], " .[")
		return slices.Contains(own, line[:end])
	})...)
}

// target returns what a pointer points to, or else the type itself.
func target(of types.Type) types.Type {
	if pointer, ok := of.Underlying().(*types.Pointer); ok {
		return target(pointer.Elem())
	}
	return types.Unalias(of)
}

func hasMethod(of types.Type, name string) bool {
	return types.NewMethodSet(types.NewPointer(of)).Lookup(nil, name) != nil
}

func scalar(of *types.Basic) string {
	switch {
	case of.Info()&types.IsBoolean != 0:
		return "boolean"
	case of.Info()&types.IsInteger != 0:
		return "integer"
	case of.Info()&types.IsFloat != 0:
		return "number"
	}
	return "string"
}
