package warnings

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A form says how the source makes a warning.
type form int

const (
	advisory  form = iota + 1
	shortfall      // the command exits with 1
	label          // the word "warning" as a verdict or a level
	untyped        // a text or a field that has no type
)

// A found is one warning in the source.
type found struct {
	pkg, text string
	form      form
	position  token.Position
}

func (f found) key() string { return f.pkg + ": " + f.text }

var (
	constructors = map[string]form{"warning.Advisory": advisory, "warning.AdvisoryLine": advisory, "warning.Shortfall": shortfall}
	// printers are the files that put the label before a typed warning.
	printers = []string{"pkg/warning/warning.go", "pkg/cmd/cli/warn.go", "pkg/cmd/cli/views.go"}
	hasWords = regexp.MustCompile(`[a-z]{3}`)
)

// readPackages parses the product's source, by folder.
func readPackages(files *token.FileSet, root fs.FS) (map[string][]*ast.File, error) {
	packages := map[string][]*ast.File{}
	err := fs.WalkDir(root, "pkg", func(name string, _ fs.DirEntry, err error) error {
		ofTests := strings.HasSuffix(name, "_test.go") || strings.Contains(name, "test/") || strings.Contains(name, "testdata/")
		if err != nil || ofTests || path.Ext(name) != ".go" {
			return err
		}
		source, err := fs.ReadFile(root, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
		packages[path.Dir(name)] = append(packages[path.Dir(name)], file)
		return err
	})
	return packages, err
}

// findAll returns every warning in the source below root.
func findAll(root fs.FS) (all []found, err error) {
	files := token.NewFileSet()
	packages, err := readPackages(files, root)
	for pkg, syntax := range packages {
		wrappers := wrappersIn(syntax)
		for _, file := range syntax {
			if slices.Contains(printers, files.Position(file.Pos()).Filename) {
				continue
			}
			for node := range ast.Preorder(file) {
				if text, how := classify(node, wrappers); how != 0 {
					all = append(all, found{pkg, text, how, files.Position(node.Pos())})
				}
			}
		}
	}
	slices.SortFunc(all, func(a, b found) int { return strings.Compare(a.key(), b.key()) })
	return all, err
}

// wrappersIn returns the functions that pass their parameter format on to a constructor. Their calls are warnings.
func wrappersIn(syntax []*ast.File) map[string]form {
	wrappers := map[string]form{}
	for _, file := range syntax {
		for _, declaration := range file.Decls {
			function, ok := declaration.(*ast.FuncDecl)
			if !ok {
				continue
			}
			for node := range ast.Preorder(function) {
				if call, ok := node.(*ast.CallExpr); ok && passesFormat(call) {
					wrappers[function.Name.Name] = constructors[types.ExprString(call.Fun)]
				}
			}
		}
	}
	return wrappers
}

func passesFormat(call *ast.CallExpr) bool {
	return constructors[types.ExprString(call.Fun)] != 0 && types.ExprString(call.Args[0]) == "format"
}

func classify(node ast.Node, wrappers map[string]form) (text string, how form) {
	switch node := node.(type) {
	case *ast.BasicLit:
		if text := constant(node); strings.HasPrefix(strings.ToLower(text), "warning:") {
			return text, untyped
		}
	case *ast.Field:
		if of := types.ExprString(node.Type); len(node.Names) == 1 && isUntypedField(node.Names[0].Name, of) {
			return node.Names[0].Name + " " + of, untyped
		}
	case *ast.CallExpr:
		return classifyCall(node, wrappers)
	}
	return "", 0
}

func isUntypedField(name, of string) bool {
	isText := slices.Contains([]string{"string", "command.Text"}, strings.TrimPrefix(of, "[]"))
	return isText && strings.HasPrefix(strings.ToLower(name), "warning")
}

func classifyCall(call *ast.CallExpr, wrappers map[string]form) (text string, how form) {
	name := types.ExprString(call.Fun)
	how = constructors[name]
	if how == 0 {
		how = wrappers[name[strings.LastIndex(name, ".")+1:]]
	}
	if how != 0 && !passesFormat(call) {
		text = constant(call.Args[0])
		if hasWords.MatchString(text) {
			return text, how
		}
		return arguments(call), how
	}
	isLabel := func(arg ast.Expr) bool { return constant(arg) == "warning" }
	if slices.ContainsFunc(call.Args, isLabel) && name != "fixed" { // that completes the value of a flag
		return name + "(" + arguments(call) + ")", label
	}
	return "", 0
}

func arguments(call *ast.CallExpr) string {
	var texts []string
	for _, arg := range call.Args {
		texts = append(texts, types.ExprString(arg))
	}
	return strings.Join(texts, ", ")
}

// constant joins the string literals of a sum.
func constant(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value) // a number has no text
		return strings.ReplaceAll(text, "\n", `\n`)
	case *ast.BinaryExpr:
		return constant(e.X) + constant(e.Y)
	}
	return ""
}
