package rerun_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"strconv"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

func TestLine(t *testing.T) {
	typed := command.Flags{Typed: command.Line{
		Command: []string{"x"}, Arguments: []string{"a b", "--", "get"},
		Flags: [][]string{{"--relay"}, {"--wait", "0s"}, {"--yes"}},
	}}
	name, revision, level := "$(x)", segment.Revision(255), 6
	for _, test := range []struct {
		line rerun.Line
		want string
	}{
		{rerun.Same(), "'a b' --relay --wait 0s --yes -- get"},
		{rerun.Add("--latest"), "'a b' --relay --wait 0s --yes --latest -- get"},
		{rerun.Overrule(rerun.Outage), "'a b' --relay --wait 0s --yes --overrule outage -- get"},
		{rerun.Add("--yes"), "'a b' --relay --wait 0s --yes -- get"},
		{rerun.Without("--relay", "--absent"), "'a b' --wait 0s --yes -- get"},
		{rerun.Same().Wide(), "'a b' --relay --wait 0s --yes --output wide -- get"},
		// With other values than the user's, there is no --yes.
		{rerun.Set("--wait", rerun.Duration), "'a b' --relay --wait DURATION -- get"},
		{rerun.Set("--wait", rerun.Duration).Add("--yes"), "'a b' --relay --wait DURATION -- get"},
		{rerun.Set("--to", rerun.From(&revision)).Without("--wait").Without("--relay"), "'a b' --to 255 -- get"},
		{rerun.Set("--ssh", rerun.List(rerun.From(&name), rerun.Login)), "'a b' --relay --wait 0s --ssh '$(x),USER@NODE' -- get"},
		{rerun.Set("--verbose", rerun.From(&level)), "'a b' --relay --wait 0s --verbose=6 -- get"},
		{rerun.Without("--wait"), "'a b' --relay -- get"},
		{rerun.Without("a b"), "--relay --wait 0s -- get"},
		{rerun.For(rerun.Moment, rerun.Dash, rerun.From(&name)), "TIME --relay --wait 0s -- '$(x)'"},
	} {
		if got := command.Textf("%s", test.line).With(typed).String(); got != "kubectl etcd x "+test.want {
			t.Errorf("%s, want %s", got, test.want)
		}
	}
}

func TestNameBringsNoValue(t *testing.T) {
	for _, name := range []string{"--keep=5m", "--keep 5m", "5m", "-k5m"} {
		for _, build := range []func(){func() { rerun.Add(name) }, func() { rerun.Set(name, rerun.File) }} {
			func() {
				defer func() {
					if recover() == nil {
						t.Errorf("%q is accepted as a flag's name", name)
					}
				}()
				build()
			}()
		}
	}
}

// Each placeholder that is declared is in capitals, and is recognized.
func TestPlaceholders(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "placeholder.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	count, capitals := 0, regexp.MustCompile(`^[A-Z]{3}`)
	for node := range ast.Preorder(file) {
		if p, ok := node.(*ast.CompositeLit); ok && fmt.Sprint(p.Type) == "Placeholder" {
			text, _ := p.Elts[0].(*ast.BasicLit)
			word, _ := strconv.Unquote(text.Value)
			if count++; !capitals.MatchString(word) || fmt.Sprint(rerun.PlaceholdersIn("a,"+word)) != "["+word+"]" {
				t.Errorf("%s is found as %v", word, rerun.PlaceholdersIn(word))
			}
		}
	}
	if count < 30 {
		t.Errorf("only %d placeholders were found", count)
	}
	for _, value := range []string{"./FILE", "FILE.db", "NAME", "file", ""} {
		if found := rerun.PlaceholdersIn(value); found != nil {
			t.Errorf("%q is taken for %v", value, found)
		}
	}
}
