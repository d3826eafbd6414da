package reason

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"testing"
)

func TestEveryCodeHasAText(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "reason.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	codes := 0
	for _, declaration := range file.Decls {
		if group, ok := declaration.(*ast.GenDecl); ok && group.Tok == token.CONST && group.Lparen.IsValid() {
			codes += len(group.Specs)
		}
	}
	if codes != len(texts) {
		t.Errorf("%d codes have %d texts", codes, len(texts))
	}
}

func TestDetailsStayText(t *testing.T) {
	got, err := json.Marshal(Of(OldVersion, "{2} %s", "widgets.example.com"))
	if want := `"it is stored in version {2} %s, which CRD widgets.example.com no longer has"`; err != nil || string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}
