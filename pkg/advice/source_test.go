package advice

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	searching = regexp.MustCompile(`^(Contains|Cut|Has(Prefix|Suffix)|Trim(Prefix|Suffix)|(Last)?Index|Split|Replace|MatchString|Find(All)?String)`)
	ofAFix    = regexp.MustCompile(`(?i)\b(fix|remedy|instead|hint|alternatives)\b|\badvice\.|\.(Ways|Mark)\(`)

	asksTheSystem = regexp.MustCompile(`\.(Rancher|Plain|Podless)$|(^s|[sS]ystem|[sS]ystem(Of)?\(.*\)|distro\..*)\.Known$`)
	namesASystem  = regexp.MustCompile(`^distro\.(Unknown|Kubeadm|K3s|RKE2|Kubespray|External|Talos|K0s)$|\.Distro$`)
)

// searchesAFix goes by the names in a call, because the types of the whole program take too long to load.
func searchesAFix(n ast.Node) bool {
	call, ok := n.(*ast.CallExpr)
	if !ok || len(call.Args) == 0 {
		return false
	}
	method, ok := call.Fun.(*ast.SelectorExpr)
	return ok && searching.MatchString(method.Sel.Name) && types.ExprString(method.X) != "slices" && ofAFix.MatchString(types.ExprString(call.Args[0]))
}

func branchesOnADistribution(n ast.Node) bool {
	names := func(e ast.Expr) bool { return namesASystem.MatchString(types.ExprString(e)) }
	switch n := n.(type) {
	case *ast.CallExpr:
		return len(n.Args) == 0 && asksTheSystem.MatchString(types.ExprString(n.Fun))
	case *ast.BinaryExpr:
		return (n.Op == token.EQL || n.Op == token.NEQ) && (names(n.X) || names(n.Y))
	case *ast.CaseClause:
		return slices.ContainsFunc(n.List, names)
	}
	return false
}

func has(root ast.Node, match func(ast.Node) bool) (found bool) {
	ast.Inspect(root, func(n ast.Node) bool {
		found = found || match(n)
		return !found
	})
	return found
}

// wantOnly fails unless exactly the excepted files of the program have a match. It skips some folders.
func wantOnly(t *testing.T, match func(ast.Node) bool, excepted []string, skipped ...string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS("../.."), "pkg", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Name() == "testdata" || slices.Contains(skipped, name):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), "../../"+name, nil, parser.SkipObjectResolution)
		if err != nil || !has(file, match) {
			return err
		}
		if !slices.Contains(excepted, name) {
			t.Errorf("%s: leave that to an action of package advice, or a method of distro.System", name)
		}
		excepted = slices.DeleteFunc(excepted, func(other string) bool { return other == name })
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(excepted) > 0 {
		t.Errorf("remove these from the exceptions: %s", excepted)
	}
}

func TestNoCodeSearchesTheTextOfAFix(t *testing.T) {
	t.Parallel()
	wantOnly(t, searchesAFix, []string{
		"pkg/node/check/obstacle_hint.go", // it makes a hint of each line
		"pkg/health/recording_forms.go",   // it stores words and commands apart
	})
}

// The list in testdata/branches.txt may only shrink.
func TestFewPackagesBranchOnADistribution(t *testing.T) {
	t.Parallel()
	list, err := os.ReadFile("testdata/branches.txt")
	if err != nil {
		t.Fatal(err)
	}
	wantOnly(t, branchesOnADistribution, strings.Fields(string(list)), "pkg/distro", "pkg/advice", "pkg/node", "pkg/discover", "pkg/connect")
}

func TestWhatIsFoundInTheSource(t *testing.T) {
	for code, want := range map[string]bool{
		`strings.Contains(v.Fix.String(), "kubeadm")`: true,
		`pattern.ReplaceAllString(r.Remedy, "")`:      true,
		`strings.HasPrefix(prefix, "/")`:              false,
		`f.System.Known()`:                            true,
		`f.Empty.Known()`:                             false,
		`id != distro.Talos`:                          true,
		`c.Distro == "kubeadm"`:                       true,
	} {
		e, err := parser.ParseExpr(code)
		if err != nil || (has(e, searchesAFix) || has(e, branchesOnADistribution)) != want {
			t.Errorf("%s: want %t (%v)", code, want, err)
		}
	}
}
