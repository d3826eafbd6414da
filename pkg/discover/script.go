package discover

import (
	"regexp"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// maxScript limits the memory that the script of any pod can cost: the parser needs some KiB of stack for each bracket
// that is open. Scripts that start etcd have a few KiB.
const maxScript = 32 << 10

// splitScript returns the simple commands of a shell script, each a list of words. It removes quotes and redirections,
// and leaves substitutions ($X, ${X}, $(…)) as they are written. Like a shell, it stops at an error of syntax.
func splitScript(script string) (commands [][]string) {
	if len(script) > maxScript {
		return nil
	}
	source := scriptSource(script)
	for statement, err := range syntax.NewParser().StmtsSeq(strings.NewReader(script)) {
		if err != nil {
			continue // nothing follows but the same error, for which the iterator would panic after a break
		}
		syntax.Walk(statement, func(node syntax.Node) bool {
			switch node := node.(type) {
			case *syntax.CallExpr:
				words := source.assignments(node.Assigns)
				for _, word := range node.Args {
					words = append(words, source.unquote(word.Parts))
				}
				commands = append(commands, words)
			case *syntax.DeclClause: // export and the like
				commands = append(commands, append([]string{node.Variant.Value}, source.assignments(node.Args)...))
			case *syntax.Word:
				return false // the commands in a substitution only make a value
			}
			return true
		})
	}
	return commands
}

// scriptSource is the text of a parsed script.
type scriptSource string

// textOf returns a node as it is written.
func (s scriptSource) textOf(node syntax.Node) string {
	end := min(int(node.End().Offset()), len(s))
	return string(s[min(int(node.Pos().Offset()), end):end])
}

// assignments returns each assignment as one word.
func (s scriptSource) assignments(all []*syntax.Assign) (words []string) {
	for _, a := range all {
		if a.Name == nil || a.Value == nil || a.Append {
			words = append(words, s.textOf(a))
		} else {
			words = append(words, a.Name.Value+"="+s.unquote(a.Value.Parts))
		}
	}
	return words
}

var backslashed = regexp.MustCompile(`\\(.)`)

// unquote joins the parts of a word without their quotes and backslashes.
func (s scriptSource) unquote(parts []syntax.WordPart) string {
	var word strings.Builder
	for _, part := range parts {
		switch part := part.(type) {
		case *syntax.Lit:
			word.WriteString(backslashed.ReplaceAllString(part.Value, "$1"))
		case *syntax.SglQuoted:
			word.WriteString(part.Value)
		case *syntax.DblQuoted:
			word.WriteString(s.unquote(part.Parts))
		default:
			word.WriteString(s.textOf(part))
		}
	}
	return word.String()
}
