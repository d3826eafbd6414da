//go:build !race

package deadline_test

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/tools/go/packages"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// exceptions are the short fixed limits that are no deadline of a remote call, each with the reason.
var exceptions = map[string]string{
	"pkg/cmd/backup/metrics.go: WithTimeout(time.Second)":        "it closes our own server",
	"pkg/node/job.go: PollUntilContextTimeout(time.Second / 20)": "a poll interval",
	"pkg/node/shell.go: After(time.Second)":                      "it waits for our own goroutine, after the program has ended",
	"pkg/tune/rollout/recovery.go: Take(time.Second)":            "a lock on this machine",
	"pkg/tune/rollout/serve.go: Take(time.Second)":               "a lock on this machine",
	"pkg/backup/capture.go: Timeout = 5 * time.Second":           "the default of an option that the commands set",
	"pkg/backup/guard.go: AfterFunc(slowAnswer)":                 "nothing fails at its end: the snapshot only goes faster",
	"pkg/etcd/link.go: NewTimer(time.Second)":                    "it waits for our own goroutine, on a connection that has ended",
	"pkg/etcd/skipping.go: limit = 3 * time.Second":              "it must end before etcd gives up on a write, whatever --timeout is",
	"pkg/etcd/keys_etcdctl_watch.go: AfterFunc(5 * time.Second)": "it closes a connection",
	"pkg/recover/turn.go: WithTimeout(turnTime)":                 "nothing fails at its end: the etcd starts anyway",
	"pkg/relay/compress.go: NewTimer(flushDelay)":                "it collects small writes",
	"pkg/relay/stream.go: SetDeadline(time.Second)":              "it closes a connection",
	"pkg/restore/salvage.go: Timeout = 200 * time.Millisecond":   "a lock on this machine",
	"pkg/store/access.go: ExpectContinueTimeout = time.Second":   "the request goes on after it",
	"pkg/store/copy_object.go: AfterFunc(putGrace)":              "it begins when the user has interrupted the command",
	"pkg/tunnel/frames.go: SetReadDeadline(errorStreamLimit)":    "it closes a connection whose data has ended",
	"pkg/tunnel/session.go: SetWriteDeadline(closeLimit)":        "it closes a connection",
	"pkg/tunnel/session.go: WithTimeout(abandonLimit)":           "it closes a connection",
}

func TestNoShortDeadlineIgnoresTheTimeout(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it type-checks the module")
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for _, p := range load(t, root, "cmd", "pkg") {
		if strings.HasSuffix(p.Name, "test") { // it helps tests
			continue
		}
		for _, file := range p.Syntax {
			name, err := filepath.Rel(root, p.Fset.Position(file.Pos()).Filename)
			if err != nil {
				t.Fatal(err)
			}
			for _, limit := range fixedLimits(p.TypesInfo, file) {
				place := filepath.ToSlash(name) + ": " + limit
				seen[place] = true
				if exceptions[place] == "" {
					t.Errorf("%s ignores --timeout: use deadline.Scale, or add it to exceptions with the reason", place)
				}
			}
		}
	}
	for place := range exceptions {
		if !seen[place] {
			t.Errorf("%s is gone: remove it from exceptions", place)
		}
	}
}

func TestFixedLimitsAreFound(t *testing.T) {
	t.Parallel()
	p := load(t, ".", "testdata/limits")[0]
	want := []string{
		"WithTimeout(brief)", "WithTimeout(5 * time.Second)", "Timeout = time.Second", "SetDeadline(brief)", "Timeout = brief / 2",
		"ask(brief)", "After(brief)", "limit = brief",
	}
	if got := fixedLimits(p.TypesInfo, p.Syntax[0]); !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

// load returns the packages in these folders of root, with their types.
func load(t *testing.T, root string, folders ...string) []*packages.Package {
	t.Helper()
	var patterns []string
	for _, folder := range folders {
		// go test repeats a cached result unless a folder that this process has read has changed.
		if err := filepath.WalkDir(filepath.Join(root, folder), func(_ string, _ fs.DirEntry, err error) error { return err }); err != nil {
			t.Fatal(err)
		}
		patterns = append(patterns, "./"+folder+"/...")
	}
	mode := packages.NeedName | packages.NeedTypes | packages.NeedSyntax | packages.NeedTypesInfo
	loaded, err := packages.Load(&packages.Config{Dir: root, Mode: mode}, patterns...)
	if err != nil || len(loaded) == 0 || packages.PrintErrors(loaded) > 0 {
		t.Fatalf("load the source, which needs go on the PATH: %v", err)
	}
	return loaded
}

// limiting matches the names of funcs, parameters, fields and variables that end a wait.
var limiting = regexp.MustCompile(`(?i)timeout|deadline|limit|^(After|AfterFunc|NewTimer)$`)

// fixedLimits returns the constant durations of up to deadline.Default that a file gives to something with a limiting name.
func fixedLimits(info *types.Info, file *ast.File) (found []string) {
	add := func(format, name string, value ast.Expr) {
		if short := shortConstant(info, value); short != nil {
			found = append(found, fmt.Sprintf(format, name, types.ExprString(short)))
		}
	}
	assign := func(to, value ast.Expr) {
		if name := nameOf(to); limiting.MatchString(name) && name != "ReadHeaderTimeout" { // that is a server's own
			add("%s = %s", name, value)
		}
	}
	for node := range ast.Preorder(file) {
		switch node := node.(type) {
		case *ast.KeyValueExpr:
			assign(node.Key, node.Value)
		case *ast.AssignStmt:
			for i, value := range node.Rhs {
				if node.Tok != token.MUL_ASSIGN {
					assign(node.Lhs[i], value)
				}
			}
		case *ast.CallExpr:
			signature, ok := info.TypeOf(node.Fun).(*types.Signature)
			if !ok || nameOf(node.Fun) == "After" && types.ExprString(node.Fun) != "time.After" { // the method only compares
				continue
			}
			for i, argument := range node.Args {
				name := nameOf(node.Fun)
				if limiting.MatchString(name) || i < signature.Params().Len() && limiting.MatchString(signature.Params().At(i).Name()) {
					add("%s(%s)", name, argument)
				}
			}
		}
	}
	return found
}

// nameOf returns the last name in x or a.b.x, or else "".
func nameOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

// shortConstant returns e if it is a short constant duration, or the one in min(…) or Add(…), or else nil.
func shortConstant(info *types.Info, e ast.Expr) ast.Expr {
	if known := info.Types[e]; known.Value != nil && known.Type.String() == "time.Duration" {
		if d, _ := constant.Int64Val(constant.ToInt(known.Value)); d > 0 && time.Duration(d) <= deadline.Default {
			return e
		}
	}
	if call, ok := e.(*ast.CallExpr); ok && slices.Contains([]string{"min", "Add"}, nameOf(call.Fun)) {
		for _, argument := range call.Args {
			if short := shortConstant(info, argument); short != nil {
				return short
			}
		}
	}
	return nil
}
