package cmd

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

var (
	seed = flag.Uint64("seed", 1, "which 30 messages TestDrawMessages prints")
	all  = flag.Bool("all", false, "let TestDrawMessages print all messages")
)

// TestDrawMessages prints 30 messages of the program, half of them errors, to give them to somebody who has never seen
// it: what would they type? It builds each message from its place in the source. An error without a next step fails.
func TestDrawMessages(t *testing.T) {
	var mistakes, others []string
	declared, sources, used := map[string]ast.Expr{}, map[string]*ast.File{}, map[string]bool{}
	for _, file := range goFiles(t, "..") {
		source := parseFile(t, file)
		sources[file] = source
		ast.Inspect(source, func(node ast.Node) bool {
			if value, ok := node.(*ast.ValueSpec); ok && len(value.Values) == len(value.Names) {
				for i, name := range value.Names {
					declared[source.Name.Name+"."+name.Name] = value.Values[i]
				}
			}
			return true
		})
	}
	for file, source := range sources {
		messages := messagesOf{file: file, source: source, declared: declared, used: used}
		messages.collect()
		mistakes, others = append(mistakes, messages.errors...), append(others, messages.others...)
	}
	findings, err := os.ReadFile("../health/testdata/findings.txt")
	if err != nil {
		t.Fatal(err)
	}
	for finding := range strings.SplitSeq(strings.TrimSpace(string(findings)), "\n\n") {
		if !strings.HasPrefix(finding, "$ ") {
			finding = "$ kubectl etcd health\n" + finding
		}
		others = append(others, finding)
	}
	views, err := filepath.Glob("testdata/[a-s]*-80.txt") // tune's views are long
	if err != nil {
		t.Fatal(err)
	}
	for _, view := range views {
		text, err := os.ReadFile(view)
		if err != nil {
			t.Fatal(err)
		}
		name := strings.TrimSuffix(filepath.Base(view), "-80.txt")
		if beforeViews[name] == "" {
			t.Errorf("beforeViews lacks the command that prints %s", view)
		}
		others = append(others, "$ kubectl etcd "+beforeViews[name]+"\n"+string(text)+afterViews[name])
	}
	for _, list := range []*[]string{&mistakes, &others} {
		slices.Sort(*list)
		*list = slices.Compact(*list)
	}
	if len(mistakes) < 200 || len(others) < 200 {
		t.Errorf("only %d errors and %d other messages were found", len(mistakes), len(others))
	}
	for _, message := range mistakes {
		if !strings.Contains(message, "\nhint: ") {
			t.Errorf("no next step: %s", message)
		}
	}
	for key := range examples {
		if !used[key] {
			t.Errorf("no message has the format %q of examples any more", key)
		}
	}
	for key := range typedLines {
		if !used[key] {
			t.Errorf("no message has the words %q of typedLines any more", key)
		}
	}
	drawn := slices.Concat(mistakes, others)
	if !*all {
		random := rand.New(rand.NewPCG(*seed, 0))
		for _, list := range [][]string{mistakes, others} {
			random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
		}
		drawn = slices.Concat(mistakes[:15], others[:15])
		random.Shuffle(len(drawn), func(i, j int) { drawn[i], drawn[j] = drawn[j], drawn[i] })
	}
	for i, message := range drawn {
		t.Logf("%d\n%s\n", i+1, message)
	}
}

// beforeViews are the commands that print the views.
var beforeViews = map[string]string{
	"agent-status": "agent status", "alarms": "alarm list", "compact-plan": "compact --revision 5000", "defrag-done": "defrag", "defrag-plan": "defrag", "health": "health", "member-plan": "member replace node2",
	"member-stopped": "member replace node2", "members": "member list", "status": "status", "status-broken": "status", "status-exec": "status",
}

// afterViews is what the program prints next: a plan comes with a question, or with the reason why it is refused.
var afterViews = map[string]string{
	"compact-plan": "compact etcd \"main\" of context \"prod\" to revision 5000? [y/N]",
	"member-plan":  "change the members of etcd \"main\" of context \"prod\"? [y/N]",
	"defrag-plan":  "error: not defragmented: etcd-node0 is sending a snapshot\nhint: wait a minute, then run this again: kubectl etcd defrag",
}

// hintLater are functions that add a next step to the error of another function, or leave that to their
// callers.
var hintLater = map[string]bool{
	"again": true, "asError": true, "refused": true, "errManagedBy": true, "againWithout": true, "withFiles": true, "intoArchive": true, "withHint": true, "markArgsErrors": true,
	"parseWhen": true, "unclear": true, "parseMoment": true, "bound": true, "nameOfMember": true,
}

// messagesOf finds the user-facing messages in a source file.
type messagesOf struct {
	file           string
	source         *ast.File
	declared       map[string]ast.Expr // of all packages
	used           map[string]bool     // keys of examples and typedLines
	errors, others []string
}

func (m *messagesOf) collect() {
	ast.Inspect(m.source, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			return !hintLater[node.Name.Name]
		case *ast.AssignStmt: // err := usagef(…) gets its next step later
			call, ok := node.Rhs[0].(*ast.CallExpr)
			return !ok || types.ExprString(call.Fun) != "usagef"
		case *ast.CallExpr:
			return !m.call(node)
		case *ast.CompositeLit:
			name := types.ExprString(node.Type)
			if len(node.Elts) != 2 || name != "Refusal" && !strings.HasSuffix(name, "NotFoundError") {
				return true
			}
			reason := fmt.Sprint(m.field(node.Elts[0]))
			instead, ok := m.field(node.Elts[1]).(command.Text)
			switch {
			case !ok:
			case name == "Refusal":
				m.fail(refused("not changed", []maintain.Refusal{{Reason: reason, Instead: instead}}))
			default:
				m.fail(&discover.NotFoundError{Reason: reason, Instead: instead})
			}
		}
		return true
	})
}

func (m *messagesOf) field(e ast.Expr) any {
	if pair, ok := e.(*ast.KeyValueExpr); ok {
		e = pair.Value
	}
	return m.value(e)
}

// call adds a call's message, and reports whether it has one.
func (m *messagesOf) call(call *ast.CallExpr) bool {
	name := types.ExprString(call.Fun)
	name = name[strings.LastIndex(name, ".")+1:]
	switch name {
	case "usagef", "withHint", "withHints", "again", "againWithout", "withFiles", "intoArchive", "withNext", "Errorf":
		// Another error is a part of one of these.
		if err, ok := m.value(call).(error); ok && (name != "Errorf" || sentinelOf(err)) {
			m.fail(err)
			return true
		}
	case "refuse":
		if instead, ok := m.value(call.Args[0]).(command.Text); ok {
			m.fail(refused("not changed", []maintain.Refusal{{Reason: m.format(call.Args[1:]), Instead: instead}}))
			return true
		}
	case "add": // of a verdict
		if len(call.Args) > 3 && m.source.Name.Name == "etcd" {
			m.others = append(m.others, fmt.Sprintf("$ kubectl etcd status\n✗ %s\n  Fix: %v", m.format(call.Args[3:]), m.value(call.Args[2])))
		}
	case "warn":
		if _, ok := literal(call.Args[0]); !ok || m.source.Name.Name == "health" { // its findings are read from testdata
			return false
		}
		question := "" // the question comes after the warnings of a plan
		switch {
		case strings.Contains(m.file, "defrag"):
			question = "\ndefragment etcd-node1 of etcd \"main\" of context \"prod\"? [y/N]"
		case m.source.Name.Name == "maintain":
			question = "\nchange the members of etcd \"main\" of context \"prod\"? [y/N]"
		}
		text := m.text(call.Args)
		flags := m.flags(text.String())
		m.others = append(m.others, fmt.Sprintf("$ %s\n▲ warning: %s%s", command.Again().With(flags), text.With(flags), question))
	case "notice", "noticeTTY", "noticeWrapped":
		if format, ok := literal(call.Args[0]); ok && format != "%s" { // else the text is from elsewhere
			m.progress(m.format(call.Args))
		}
	case "agreed", "confirm":
		if question, ok := m.value(call.Args[1]).(string); ok { // else the text is from elsewhere
			m.progress(question + " [y/N]")
		}
	}
	return false
}

// progress adds a line with the command that prints it.
func (m *messagesOf) progress(text string) {
	m.others = append(m.others, fmt.Sprintf("$ %s\n%s", command.Again().With(m.flags(text)), text))
}

// flags are the command line that a message answers, and the flags in it that select the cluster and the
// archive.
func (m *messagesOf) flags(message string) command.Flags {
	s, _, _ := testSession(nil)
	line := typedBefore(m.command(newRootCommand(s)), message)
	words := slices.Concat(line.Command, line.Arguments, slices.Concat(line.Flags...))
	if own := m.typedLine(message); own != "" {
		words = strings.Fields(own)
	}
	c, rest, err := newRootCommand(s).Find(words)
	if err != nil {
		panic(err)
	}
	if err := c.ParseFlags(rest); err == nil { // else the message is about a wrong value
		line = typed(c)
	}
	flags := s.hintFlagsOf(c.Flags())
	flags.Typed = line
	return flags
}

// typedLine is the command line for a message in typedLines, or for its package.
func (m *messagesOf) typedLine(message string) string {
	for _, part := range slices.Sorted(maps.Keys(typedLines)) {
		if strings.Contains(message, part) {
			m.used[part] = true
			return typedLines[part]
		}
	}
	return linesOfPackages[m.source.Name.Name]
}

// fail adds an error as the program prints it.
func (m *messagesOf) fail(err error) {
	s, _, errOut := testSession(nil)
	for _, sentinel := range sentinels {
		if sentinel.Error() == err.Error() {
			err = sentinel
		}
	}
	if name := m.source.Name.Name; name == "past" || name == "undelete" { // these don't name the object
		var o undeleteOptions
		if strings.Contains(err.Error(), "archive") {
			o.location = "s3://backups/etcd"
		}
		err = o.explainPlan(err, undelete.Target{Object: registry.Object{Resource: "configmaps", Namespace: "default", Name: "shop"}})
	}
	s.hintFlags = m.flags(err.Error())
	s.report(s.explain(err, "kubectl etcd "+strings.Join(s.hintFlags.Typed.Command, " ")))
	text, usage := strings.TrimSpace(errOut.String()), new(usageError)
	if !errors.As(err, &usage) || m.typedLine(err.Error()) != "" { // else the error says what is wrong with the command
		text = "$ " + command.Again().With(s.hintFlags) + "\n" + text
	}
	m.errors = append(m.errors, text)
}

// command returns a command that prints the messages of a file.
func (m *messagesOf) command(root *cobra.Command) *cobra.Command {
	name := strings.TrimSuffix(filepath.Base(m.file), ".go")
	words := strings.Fields(commandsOfFiles[name])
	if len(words) == 0 {
		words = strings.Split(name, "_")
	}
	if found, _, err := root.Find(words); err == nil && found != root && (!found.HasSubCommands() || found.Name() == "recover") {
		return found
	}
	found, _, err := root.Find(strings.Fields(cmp.Or(commandsOfPackages[m.source.Name.Name], "status")))
	if err != nil {
		panic(err)
	}
	return found
}

// Commands that print the messages of files and packages that are named differently
// from the command.
var (
	commandsOfFiles = map[string]string{
		"alarm": "alarm disarm", "agent": "agent manifest", "agent_defrag": "agent manifest", "archive": "restore", "consent": "defrag", "keep": "prune", "object": "undelete",
		"recover": "recover", "upkeep": "defrag", "typed_first": "backup", "member": "member remove", "member_plan": "member replace", "member_run": "member replace", "relay": "relay",
	}
	commandsOfPackages = map[string]string{
		"maintain": "defrag", "etcd": "backup", "backup": "backup", "capture": "backup", "discover": "status", "connect": "status", "remote": "recover", "recover": "recover",
	}
	linesOfPackages = map[string]string{ // with an archive or an object
		"store": "restore --archive s3://backups/etcd --to-time 1h --out-dir restored", "segment": "restore --archive s3://backups/etcd --to-time 1h --out-dir restored",
		"restore": "restore --archive s3://backups/etcd --to-time 1h --out-dir restored", "snapshot": "restore --from-file snapshot.db --out-dir restored",
		"past": "undelete configmap/shop", "registry": "history configmap/shop", "undelete": "undelete configmap/shop",
	}
)

var (
	flagInText = regexp.MustCompile(`--[a-z][a-z-]+`)
	optional   = regexp.MustCompile(`\[.*|--.*`)                                                // in a usage line
	toAdd      = regexp.MustCompile(`(: | needs | works? only with | is missing|; |, so )(.*)`) // in a message: what was not typed
)

// typedBefore is a command line that ends with an error: with the flags that the error names.
func typedBefore(c *cobra.Command, message string) command.Line {
	line := command.Line{Command: strings.Fields(c.CommandPath())[2:]}
	for _, word := range strings.Fields(optional.ReplaceAllString(c.Use, ""))[1:] {
		line.Arguments = append(line.Arguments, cmp.Or(typedValues[word], word))
	}
	for _, name := range flagInText.FindAllString(toAdd.ReplaceAllString(message, ""), -1) {
		f := c.Flag(strings.TrimPrefix(name, "--"))
		switch {
		case f == nil || slices.ContainsFunc(line.Flags, func(flag []string) bool { return flag[0] == name }):
		case f.Value.Type() == "bool":
			line.Flags = append(line.Flags, []string{name})
		default:
			placeholder, _ := pflag.UnquoteUsage(f)
			line.Flags = append(line.Flags, []string{name, cmp.Or(typedValues[placeholder], strings.Trim(f.DefValue, "[]"), placeholder)})
		}
	}
	return line
}

// typedValues are what users type for the words of a usage line, and of a flag's description.
var typedValues = map[string]string{
	"TYPE/NAME": "configmap/shop", "MEMBER": "etcd-node1", "NAME": "etcd-node3", "TIME|REVISION": "1h", "TIME": "1h", "REVISION": "184467", "URLS": "https://10.0.0.1:2379",
	"LOCATION": "s3://backups/etcd", "DIR": "/restored", "LABELS": "app=web", "CHECKS": "H01", "FILE": "file",
}

// sentinelOf reports whether err is one that users see.
func sentinelOf(err error) bool {
	found := false
	for name, sentinel := range sentinels {
		if errors.Is(err, sentinel) {
			if within[name] {
				return false
			}
			found = true
		}
	}
	return found
}

func (m *messagesOf) format(args []ast.Expr) string { return m.text(args).String() }

func (m *messagesOf) text(args []ast.Expr) command.Text {
	format, ok := m.value(args[0]).(string)
	if !ok {
		return command.Textf("%v", m.value(args[0]))
	}
	return command.Textf(format, m.values(format, args[1:])...)
}

// list is the value of arguments that are strings, or lists of them.
func (m *messagesOf) list(args []ast.Expr) (list []string) {
	for _, arg := range args {
		if name, ok := arg.(*ast.Ident); ok {
			if value := m.declared[m.source.Name.Name+"."+name.Name]; value != nil {
				arg = value
			}
		}
		switch e := arg.(type) {
		case *ast.CompositeLit:
			list = append(list, m.list(e.Elts)...)
			continue
		case *ast.CallExpr:
			if types.ExprString(e.Fun) == "append" {
				list = append(list, m.list(e.Args)...)
				continue
			}
		}
		if values, ok := m.value(arg).([]string); ok {
			list = append(list, values...)
			continue
		}
		list = append(list, fmt.Sprint(m.value(arg)))
	}
	return list
}

// values are what a format's verbs print: for values known only at run time, something of the right
// kind.
func (m *messagesOf) values(format string, args []ast.Expr) (values []any) {
	verbs := verb.FindAllStringSubmatch(strings.ReplaceAll(format, "%%", ""), -1)
	given, ok := examples[format]
	m.used[format] = m.used[format] || ok
	for i, arg := range args {
		value := m.value(arg)
		if i < len(verbs) {
			_, isNumber := value.(int)
			_, isError := value.(error)
			switch kind := verbs[i][2]; {
			case kind == "d" && !isNumber:
				value = 3
			case kind == "f" || kind == "g":
				value = 97.0
			case kind == "w" && !isError:
				value = fmt.Errorf("%v", value)
			}
		}
		if i < len(given) && given[i] != keep {
			value = given[i]
		}
		values = append(values, value)
	}
	if len(values) == 2 && strings.HasPrefix(format, "%w: %") {
		if cause, ok := causes[fmt.Sprint(values[0])]; ok {
			values[1] = cause
		}
	}
	return values
}

// unknownValue stands for an expression that has no sample.
type unknownValue string

// value evaluates an expression in a message.
func (m *messagesOf) value(e ast.Expr) any {
	if text, ok := literal(e); ok {
		return text
	}
	source := types.ExprString(e)
	switch e := e.(type) {
	case *ast.BasicLit:
		if number, err := strconv.Atoi(e.Value); err == nil {
			return number
		}
	case *ast.BinaryExpr:
		x, y := m.value(e.X), m.value(e.Y)
		a, isNumber := x.(int)
		if b, ok := y.(int); ok && isNumber && e.Op == token.ADD {
			return a + b
		} else if ok && isNumber && e.Op == token.SUB {
			return a - b
		}
		return fmt.Sprint(x, y)
	case *ast.UnaryExpr:
		return m.value(e.X)
	case *ast.CompositeLit: // &usageError{err}
		if types.ExprString(e.Type) == "usageError" {
			return &usageError{fmt.Errorf("%v", m.value(e.Elts[0]))}
		}
	case *ast.Ident, *ast.SelectorExpr:
		name := source
		if !strings.Contains(name, ".") {
			name = m.source.Name.Name + "." + name
		}
		if err := sentinels[name]; err != nil {
			return err
		}
		if source == "err" {
			if err := m.caught(e); err != nil {
				return err
			}
		}
		if set := m.assigned(e); set != nil {
			value := m.value(set)
			if _, unknown := value.(unknownValue); !unknown {
				return value
			}
		}
		if value := m.declared[name]; value != nil {
			return m.value(value)
		}
	case *ast.CallExpr:
		return m.called(e, source)
	}
	return m.sample(e, source)
}

// sample returns a stand-in for a value known only at run time, chosen by its function, its
// package, or its name.
func (m *messagesOf) sample(e ast.Expr, source string) any {
	name, function := source[strings.LastIndex(source, ".")+1:], ""
	for _, declaration := range m.source.Decls {
		if f, ok := declaration.(*ast.FuncDecl); ok && f.Pos() <= e.Pos() && e.End() <= f.End() {
			function = f.Name.Name
		}
	}
	file := strings.TrimSuffix(filepath.Base(m.file), ".go")
	for _, key := range []string{function + "." + name, file + "." + name, m.source.Name.Name + "." + name, source, name} {
		if value, ok := samples[key]; ok {
			return value
		}
	}
	return unknownValue(source)
}

// caught returns the specific error that a message handles, if any: after "if errors.Is(err, ErrX)", or in
// such a case.
func (m *messagesOf) caught(use ast.Expr) (caught error) {
	look := func(conditions ...ast.Expr) {
		for _, condition := range conditions {
			ast.Inspect(condition, func(node ast.Node) bool {
				if call, ok := node.(*ast.CallExpr); ok && types.ExprString(call.Fun) == "errors.Is" {
					name := types.ExprString(call.Args[1])
					if err := cmp.Or(sentinels[name], sentinels[m.source.Name.Name+"."+name]); err != nil {
						caught = err
					}
				}
				return true
			})
		}
	}
	ast.Inspect(m.source, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.CaseClause:
			if node.Pos() <= use.Pos() && use.End() <= node.End() {
				look(node.List...)
			}
		case *ast.IfStmt:
			if node.Body.Pos() <= use.Pos() && use.End() <= node.Body.End() {
				look(node.Cond)
			}
		}
		return true
	})
	return caught
}

// assigned is what a local variable was last set to before it is used.
func (m *messagesOf) assigned(use ast.Expr) (set ast.Expr) {
	name, ok := use.(*ast.Ident)
	if !ok {
		return nil
	}
	for _, declaration := range m.source.Decls {
		if declaration.Pos() > name.Pos() || declaration.End() < name.Pos() {
			continue
		}
		ast.Inspect(declaration, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.AssignStmt:
				for i, left := range node.Lhs {
					switch {
					case types.ExprString(left) != name.Name || node.End() >= name.Pos():
					case len(node.Lhs) == len(node.Rhs):
						set = node.Rhs[i]
					case name.Name == "err":
						set = node.Rhs[0] // samples has the error of this function
					}
				}
			case *ast.ValueSpec:
				if len(node.Values) > 0 && node.Names[0].Name == name.Name && node.End() < name.Pos() {
					set = node.Values[0]
				}
			}
			return true
		})
	}
	return set
}

func (m *messagesOf) called(call *ast.CallExpr, source string) any {
	function := types.ExprString(call.Fun)
	if of, ok := call.Fun.(*ast.SelectorExpr); ok && (of.Sel.Name == "Without" || of.Sel.Name == "For") {
		again, ok := m.value(of.X).(command.Command)
		switch {
		case !ok:
		case of.Sel.Name == "For":
			return again.For(m.list(call.Args)...)
		default:
			return again.Without(m.list(call.Args)...)
		}
	}
	if of, ok := call.Fun.(*ast.SelectorExpr); ok && of.Sel.Name == "With" {
		if c, ok := m.value(of.X).(command.Command); ok {
			return c.With(m.flags(""))
		}
	}
	switch function {
	case "strings.Join":
		if list, ok := samples["Join("+types.ExprString(call.Args[0])+")"]; ok {
			return list
		}
	case "o.sameWay":
		return command.New(command.Nothing, append([]string{"recover"}, m.list(call.Args)...)...)
	case "errors.Join":
		return m.value(call.Args[0])
	case "errors.New":
		return fmt.Errorf("%v", m.value(call.Args[0]))
	case "usagef", "fmt.Errorf", "fmt.Sprintf", "command.Textf", "texts":
		format, ok := m.value(call.Args[0]).(string)
		if !ok {
			return unknownValue(source)
		}
		values := m.values(format, call.Args[1:])
		if !strings.Contains(format, "%") { // a sample that already contains its values
			values = nil
		}
		switch function {
		case "texts":
			return command.Textf(format, values...)
		case "usagef":
			return usagef(format, values...)
		case "fmt.Errorf":
			return fmt.Errorf(format, values...)
		case "fmt.Sprintf":
			return fmt.Sprintf(format, values...)
		}
		return command.Textf(format, values...)
	case "command.New":
		return command.New(needsOf(call.Args[0]), m.list(call.Args[1:])...)
	case "command.Quote":
		return command.Quote(fmt.Sprint(m.value(call.Args[0])))
	case "etcd.Count":
		return etcd.Count(2, fmt.Sprint(m.value(call.Args[1])))
	case "withNext":
		err, _ := m.value(call.Args[0]).(error)
		next, _ := m.value(call.Args[1]).(command.Text)
		return &maintain.StoppedError{Err: err, Next: next}
	case "command.Again":
		return command.Again(m.list(call.Args)...)
	case "withHint", "withHints", "again", "againWithout", "t.withFiles", "o.intoArchive":
		err, ok := m.value(call.Args[0]).(error)
		if !ok {
			err = errors.New("etcdserver: request timed out")
		}
		switch function {
		case "again":
			return again(err, m.list(call.Args[1:])...)
		case "againWithout":
			return againWithout(err, m.list(call.Args[1:])...)
		case "t.withFiles":
			return (&target{}).withFiles(err, m.list(call.Args[1:])[0])
		case "o.intoArchive":
			return (&backupOptions{}).intoArchive(err)
		case "withHint":
			return withHints(err, m.text(call.Args[1:]))
		}
		var hints []command.Text
		for _, arg := range call.Args[1:] {
			hint, ok := m.value(arg).(command.Text)
			if !ok {
				hint = command.Textf("%v", m.value(arg))
			}
			hints = append(hints, hint)
		}
		return withHints(err, hints...)
	}
	return m.sample(call, function)
}

func wrong(text string) error { return &usageError{errors.New(text)} }

// samples are stand-ins for values known only at run time, by the last word of their
// expression.
var samples = map[string]any{
	"Name": "etcd-node1", "name": "etcd-node1", "Member": "etcd-node1", "member": "etcd-node1", "peer": "https://10.0.0.2:2380", "To": "etcd-node2", "step": "etcd-node1",
	"Node": "node1", "node": "node1", "MemberID": "8e9e05c52164694d", "id": "8e9e05c52164694d", "ID": "8e9e05c52164694d", "Cluster": "main", "cluster": "main",
	"Namespace": "kube-system", "namespace": "kube-system", "Resource": "configmaps", "Kind": "RKE2", "timeline": "20260712T060000Z",
	"Revision": 184467, "revision": 184467, "head": 184467, "Head": 184467, "Last": 184467, "First": 180000, "Version": "3.5.9",
	"path": "/backup/snapshot.db", "Path": "/backup/snapshot.db", "file": "/backup/snapshot.db", "fromFile": "/backup/snapshot.db", "dir": "/restored/node1", "Dir": "/restored/node1", "DataDir": "/restored/node1",
	"bucket": "s3://backups/etcd", "location": "backups", "host": "https://10.0.0.10:6443", "url": "https://10.0.0.2:2379", "u": "https://10.0.0.2:2379", "Scheme": "ftp",
	"text": "much", "value": "much", "part": "much", "pair": "much", "key": "speed", "setting": "much", "format": "much", "arg": "main", "args[0]": "main", "args[1]": "events", "rest[1]": "events",
	"err": errors.New("connection refused"), "Err": errors.New("connection refused"), "Error": "connection refused", "Error()": "connection refused", "Reason": "etcd-node1 is not healthy", "b.Reason": "no --archive is given",
	"every": "30m0s", "flush": "100ms", "within": "much", "failOn": "much", "output": "much", "diskSpeed": "much", "schedule": "much", "targetVersion": "much", "object": "shop", "certSecret": "much", "wanted": "prod",
	"down[0]": "etcd-node1", "pause": "12s", "left": "1 of 3 voters healthy, quorum 2", "After": "2 voters, quorum 2, 1 healthy: can lose 0", "Before": "3 voters, quorum 2, 1 healthy", "busy": "is sending a snapshot",
	"humanPause": "12s", "Round": "2m0s", "Duration": "12s", "Bytes": "1.2 GiB", "Size": "1.2 GiB", "Format": "2026-07-12T06:00:00Z", "Time": "2026-07-12T06:00:00Z", "because": "", "describeOwn": "",
	"calledAs": "etcd-node1", "nameOf": "etcd-node1", "argument": "etcd-node1", "Join": "etcd-node1, etcd-node2", "place": `etcd "main" of context "prod"`, "Location": "s3://backups/etcd",
	"kubeconfigPlace": "~/.kube/config", "nameOfTarget": "configmap shop", "nameSome": "configmap shop", "alarmTypes": "NOSPACE", "Or": "restart rke2-server on one node after the other: it defragments its member and disarms alarms when it starts", "withoutPassword": "ftp://10.0.0.1",
	// Of functions and packages.
	"judgeQuorum.Voters": 4, "archiveIdentity.UID": errors.New("forbidden"),
	"string": "20260712T060000Z", "history.Join": "the archive has 2 timelines: 20260711T060000Z, 20260712T060000Z",
	"completeDefrag.name": "min-free", "refuseEmpty.Name": "endpoints", "refuseEmpty.value": "URLS", "parsePeerURLs.text": "10.0.0.4", "parsePeerURLs.Join": "https://10.0.0.4:2380",
	"store.err": errors.New("malformed key"), "registry.err": errors.New("illegal base64 data"), "snapshot.err": errors.New("unexpected EOF"), "restore.err": errors.New("unexpected EOF"), "backup.err": errors.New("input/output error"),
	"etcd.Err": errors.New("remote error: tls: bad certificate"), "judgeCertificates.text": "the certificate of etcd-node1 (CN=node1) ends in 6 days", "warnOfURLs.text": "http://127.0.0.1:2380", "warnOfURLs.Scheme": "http",
	"linesOnly.what": "tail", "refuseNamespace.what": "restore", "errManagedBy.what": "defragment", "snapshot.format": "its root page has a wrong checksum", "segment.format": "its checksum is wrong", "store.format": "its checksum is wrong",
	"changed": []string{"tail", "--archive", "s3://backups/etcd", "--from", "184000", "--to", "184467"}, "deleted": []string{"tail", "--archive", "s3://backups/etcd", "--deletes", "-n", "shop"},
	"PlanArchive": errors.New("the clocks of the backup contradict each other between revisions 184000 and 184467"), "record": "change",
	"store.key": "prod/main/20260712T060000Z/184467.seg", "past.key": "/registry/configmaps/default/shop", "past.floor": 180000, "past.revision": 170000,
	"PlanCompact.revision": 190000, "spareForAdd.Healthy": 1, "spareForAdd.Voters": 3, "SaveFile.err": errors.New("input/output error"), "resumeHints.err": errors.New("etcd-node1 does not answer"),
	"history.err": errors.New("timeline 20260712T060000Z: archive is damaged"), "damagedSource.err": errors.New("snapshot is damaged: its root page has a wrong checksum"),
	"explainBackup.err": errors.New("no member gave a snapshot"), "noKubeconfig.err": errors.New("no kubeconfig: ~/.kube/config does not exist"), "run.err": errors.New("etcdserver: request timed out"),
	// Of functions that return an error.
	"parseBytes": errors.New(`"much" is not a size such as 1GiB`), "parseShare": errors.New(`"much" is not a share such as 90%`), "check": errors.New(`"much" is not a size such as 1GiB`),
	"parseMoment": wrong(`"soon" is not a time: write 14:03, 1h (one hour ago), or 2026-07-25T14:30:00Z`), "parseWhen": wrong(`"soon" is neither a revision nor an earlier time, such as 14:03, 1h or 2026-07-25T14:30:00Z`),
	"bound": wrong(`"soon" is neither a revision nor a time, such as 2026-07-25T14:30:00Z or 2h`), "nameOfMember": wrong(`"a=b" can't be a member's name: leave out spaces, commas and =`),
	"ParseMinor": errors.New(`"much" is not a version such as 3.8`), "parseSimulation": errors.New(`"fast" is not like rtt=130ms`), "parseInitialCluster": errors.New(`"much" is not a peer URL such as https://10.0.0.1:2380`),
	"With": errors.New(`there is no limit named "much"`), "parseEndpoint": errors.New("scheme ftp is neither http nor https"),
	"ParseFormat": errors.New(`output format "much" is not one of wide, json, yaml, name`), "ParseColor": errors.New(`color "much" is not one of auto, always, never`), "ParseStandard": errors.New("expected exactly 5 fields, found 1"),
	"Parse": errors.New("unable to parse requirement"), "ReadSigner": errors.New("archive key: writer's key sign-key: it has a public key only"), "ParseWriters": errors.New(`archive key: trusted writer "much": it is not a public key`),
	"Timelines": errors.New("timeline 20260712T060000Z: archive is damaged"), "ChangeMembers": errors.New("etcdserver: request timed out"), "waitHealthy": errors.New("not all voters are healthy after a minute"),
	"notOnNode.places": "/etc/kubernetes/manifests", "notOnNode.Join": "/etc/kubernetes/manifests", "Join(notes)": "etcd.yaml there is not valid YAML", "systemService.at": "/etc/etcd.env", "k3s.at": "/var/lib/rancher/k3s/server/tls/etcd/",
	"stopped.name": "/etc/kubernetes/etcd.yaml", "stopped.where": "; its data is in /var/lib/etcd", "stopped.at": "/etc/kubernetes/manifests",
	"unprovenError.Join": "node1", "byEtcdServers.url": "unix:///var/run/kine.sock", "managedMarkers.name": "EKS",
	"ownersWay.err": errors.New("no etcd found: k3s runs etcd inside its own process"), "managedBy": errors.New(`RKE2 manages etcd "main": use its own procedure to restore it`), "checkAPI.err": errors.New("these objects are from another cluster"),
	"Join(view.Member.PeerURLs)": "https://10.0.0.3:2380", "Join(m.PeerURLs)": "https://10.0.0.3:2380", "Join(names)": "prod, staging", "Argument": "etcd-node1",
	"cluster.Name": "main", "r.cluster.Name": "events", "access.Cluster": "main", "at.args[0]": "1h", "target.args[0]": "events", "typed_first.arg": "b.db", "object.args[1]": "configmap/blog", "maintain.text": "etcd-node9",
	"completion_install.Dir": "/usr/local/bin", "completion_install.path": "/usr/local/bin/kubectl_complete-etcd",
	"ownersWay.Restore": "stop k3s on every server node, then run on one: k3s server --cluster-reset --cluster-reset-restore-path=FILE",
	"ownersWay.append":  "stop rke2-server on every server node, then run on one: rke2 server --cluster-reset --cluster-reset-restore-path=FILE",
	"choose":            errors.New("can't reach the node of node2; nothing was changed"), "Join(slices.Concat(o.Lost, missing.Members))": "node2", `Join(append(slices.Clone(o.ssh), "root@NODE"))`: "root@node0,root@node1,root@NODE",
	"RegainQuorum": etcd.RegainQuorum([]etcd.MemberView{
		{Member: &etcd.Member{PeerURLs: []string{"https://10.0.0.1:2380"}}}, {Member: &etcd.Member{PeerURLs: []string{"https://10.0.0.2:2380"}}}, {Member: &etcd.Member{PeerURLs: []string{"https://10.0.0.3:2380"}}},
	}),
	"AddCommand": etcd.MemberView{Member: &etcd.Member{PeerURLs: []string{"https://10.0.0.2:2380"}}}.AddCommand(),
	"Port":       2378, "GiveUpAfter": "10m0s", "CheckFree": errors.New("not enough disk space: the new data needs 900 MiB in /var/lib/etcd, which has 200 MiB"), "machine": "arm64", "Op": "look", "program[0]": "meld", "remote.Or": "connection timed out", "remote.err": errors.New("no space left on device"), "recover.Member": "node1", "age": "new", "Broken": "etcd does not work on node1", "remote.Member": "node1",
	// Other names.
	"why": "it is signed with another key", "state": "StateProbe", "redacted": "ftp://backups", "names[0]": "prod", "cause": "connection reset by peer", "detail": "the archive has none", "what": "restore", "how": "use its own procedure",
	"voters": 4, "Voters": 3, "Healthy": 2, "alarm": "NOSPACE", "listName": "etcd-node1", "found": "/usr/local/bin/kubectl_complete-etcd", "other": "etcd-node0", "got": "http/1.1", "authority": "x509: unknown authority", "invalid": "x509: certificate has expired",
	"signKey": "sign-key", "space": "kube-system", "Unseen": "no metrics", "PauseFrom": "at 200 MiB a second", "stepText": "defragment etcd-node1", "Step": "remove etcd-node1", "Waiting": "etcd-node1 has 40% of the leader's log", "Lost": "etcd-node1 does not answer",
	"Image": "busybox:1.37", "CA": "/etc/kubernetes/pki/etcd/ca.crt", "Cert": "/etc/kubernetes/pki/etcd/client.crt", "Key": "/etc/kubernetes/pki/etcd/client.key", "Only": "etcd-node1", "Token": "kubectl-etcd-5f2c", "Wait": "10m0s",
	"at": "/etc/kubernetes/manifests", "reason": "etcd is a system service", "Refusal": "not enough disk space: the new data needs 900 MiB in /var/lib/etcd, which has 200 MiB", "hints": "find the cause: kubectl etcd status", "Manifest": "/etc/kubernetes/manifests/etcd.yaml", "Distro": "kubeadm", "FromCert": "client.crt", "KubeSystemUID": "5f2c", "provider": "aescbc", "kind": "a gzip file",
	"secret": "etcd-client", "reference": "kube-system/etcd-client", "targetFlag": "endpoints", "labels": "app in (", "simulate": "rtt=fast", "option": "snapshot.db", "Snapshot": "snapshot.db", "minEvery": "5m0s", "ofKind": "secret", "matches[0]": "etcd-node1", "command": "get", "args": "get",
	"archiveAgain": command.Again("--archive-name", "prod", "--etcd", "main"), "note": "pod kube-system/etcd-node1 is not counted as etcd: its node node1 was deleted from the cluster", "hint": "kubectl etcd status", "UID": "5f2c", "NodeName": "node2", "uid": "7d1e",
	"stopped.Next": "see which members are down, and how to fix that: kubectl etcd status", "m.ID().String": "8e9e05c52164694d", "path.Base": "shop", "regexp.MustCompile": "kube-system/etcd-client",
	"revert.undo": command.New(command.Cluster, "undelete", "configmaps/shop"), "defrag_plan.Version": "3.5.4",
	"readManifest": errors.New("open /etc/kubernetes/manifests/kube-scheduler.yaml: no such file or directory"),
	"undo":         command.New(command.Cluster, "undelete", "namespaces/shop"), "noteDeletion.namespace": "shop",
	"directly": "kubectl etcd status --endpoints https://127.0.0.1:2379 --cacert ca.crt --cert client.crt --key client.key",
}
