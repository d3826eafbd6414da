package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"math"
	"slices"
	"strings"
	"unicode/utf8"
)

// maxColumns counts each character as one column, also a tab, as golangci-lint's lll does.
const maxColumns = 160

// maxOperators is how many && and || one condition may have, wherever it stands.
const maxOperators = 2

// lineRange includes its first and its last line. Lines count from 1.
type lineRange struct{ first, last int }

func wholeFile() lineRange { return lineRange{1, math.MaxInt} }

func (a lineRange) overlaps(b lineRange) bool { return a.first <= b.last && b.first <= a.last }

// finding is a place that breaks a rule.
type finding struct {
	lines lineRange
	text  string
}

// check returns the findings in a whole Go file, in the order of their lines. A generated file has none.
func check(name string, source []byte) ([]finding, error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil || ast.IsGenerated(file) {
		return nil, err
	}
	var findings []finding
	for i, line := range strings.Split(string(source), "\n") {
		if columns := utf8.RuneCountInString(line); columns > maxColumns {
			findings = append(findings, finding{lineRange{i + 1, i + 1}, fmt.Sprintf("the line has %d columns: break it to at most %d", columns, maxColumns)})
		}
	}
	counted := map[token.Pos]bool{}
	for node := range ast.Preorder(file) {
		// Only the operators count as the place, so a change in a func literal doesn't make the condition around it new.
		if operators := booleanOperators(node); len(operators) > maxOperators && !counted[operators[0]] {
			for _, operator := range operators {
				counted[operator] = true
			}
			lines := lineRange{positions.Position(operators[0]).Line, positions.Position(operators[len(operators)-1]).Line}
			findings = append(findings, finding{lines, fmt.Sprintf("the condition has %d times && or ||: give its parts names", len(operators))})
		}
		// Only the variables count as the place, so a change in a long call doesn't make its old condition new.
		if outer := outerTargets(initOf(node)); len(outer) > 0 {
			lines := lineRange{positions.Position(outer[0].Pos()).Line, positions.Position(outer[len(outer)-1].End()).Line}
			findings = append(findings, finding{lines, "the condition assigns to " + types.ExprString(outer[0]) + ": assign on a line of its own"})
		}
	}
	slices.SortStableFunc(findings, func(a, b finding) int { return cmp.Compare(a.lines.first, b.lines.first) })
	return findings, nil
}

// booleanOperators returns the places of the && and || that join a condition, from the left. The argument of a call is a
// condition of its own.
func booleanOperators(node ast.Node) []token.Pos {
	switch node := node.(type) {
	case *ast.ParenExpr:
		return booleanOperators(node.X)
	case *ast.UnaryExpr:
		return booleanOperators(node.X)
	case *ast.BinaryExpr:
		left, right := booleanOperators(node.X), booleanOperators(node.Y)
		if node.Op == token.LAND || node.Op == token.LOR {
			left = append(left, node.OpPos)
		}
		return append(left, right...)
	}
	return nil
}

// initOf returns the statement before the condition of an if or a switch, or nil.
func initOf(node ast.Node) ast.Stmt {
	switch node := node.(type) {
	case *ast.IfStmt:
		return node.Init
	case *ast.SwitchStmt:
		return node.Init
	case *ast.TypeSwitchStmt:
		return node.Init
	}
	return nil
}

// outerTargets returns what a statement assigns to without declaring it, except for err and _.
func outerTargets(statement ast.Stmt) []ast.Expr {
	switch statement := statement.(type) {
	case *ast.IncDecStmt:
		return []ast.Expr{statement.X}
	case *ast.AssignStmt:
		if statement.Tok != token.DEFINE {
			return slices.DeleteFunc(slices.Clone(statement.Lhs), func(target ast.Expr) bool {
				name := types.ExprString(target)
				return name == "err" || name == "_"
			})
		}
	}
	return nil
}
