package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// event is a line of go test -json. https://pkg.go.dev/cmd/test2json
type event struct {
	Action  action
	Package string
	Test    string // empty if it is about the whole package
	Output  string
	Elapsed float64 // seconds
}

type action string

const (
	printed action = "output"
	pass    action = "pass"
	fail    action = "fail"
	skip    action = "skip"
)

// output reads one call of go test -json. Like go test without -v, it shows nothing of the tests that pass. It prints each
// package in one piece, because other packages may run at the same time.
type output struct {
	results  *results
	step     string
	progress bool               // show the name and the duration of each test as it ends
	rest     bytes.Buffer       // the current, incomplete line
	running  map[string][]event // by package, until that ends

	lines []*line // results of its packages
}

// race matches the race detector's report, and the exit code that it gives to a program.
var race = regexp.MustCompile(`DATA RACE|race detected|exit( status| code)? 66\b`)

// stacks matches what Go prints after a panic, a timeout or a signal.
var stacks = regexp.MustCompile(`(?m)^goroutine \d+ .*\]:$`)

func (o *output) Write(p []byte) (int, error) {
	o.rest.Write(p)
	for {
		i := bytes.IndexByte(o.rest.Bytes(), '\n')
		if i < 0 {
			return len(p), nil
		}
		text := o.rest.Next(i + 1)
		var e event
		if json.Unmarshal(text, &e) != nil {
			e = event{Output: string(text)} // from go itself
		}
		o.read(e)
	}
}

func (o *output) read(e event) {
	if e.Package == "" { // also what the compiler says
		o.results.print(e.Output)
		return
	}
	o.running[e.Package] = append(o.running[e.Package], e)
	if o.progress && e.Test != "" && !strings.Contains(e.Test, "/") && (e.Action == pass || e.Action == fail) {
		o.results.print(fmt.Sprintf("%s: %s %s (%.0fs)\n", o.step, e.Action, e.Test, e.Elapsed))
	}
	if e.Test == "" && (e.Action == pass || e.Action == fail || e.Action == skip) {
		o.endPackage(e)
	}
}

// end prints what is left if go test has ended in the middle of a package.
func (o *output) end() {
	if o.rest.Len() > 0 {
		_, _ = o.Write([]byte("\n"))
	}
	for _, name := range slices.Sorted(maps.Keys(o.running)) {
		o.read(event{Action: printed, Package: name, Output: "FAIL\t" + name + "\t[go test has ended early]\n"})
		o.read(event{Action: fail, Package: name})
	}
}

func (o *output) endPackage(end event) {
	events := o.running[end.Package]
	delete(o.running, end.Package)
	if end.Action == skip { // no test files
		return
	}
	said := map[string][]string{} // by test
	for _, e := range events {
		switch {
		case e.Action == printed && !strings.HasPrefix(e.Output, "=== "):
			said[e.Test] = append(said[e.Test], e.Output)
		case e.Action == skip:
			o.results.skip(reason(said[e.Test]), strings.TrimPrefix(e.Package, module)+" "+e.Test)
		}
	}
	l := &line{text: end.Package, failed: end.Action == fail, took: time.Duration(end.Elapsed * float64(time.Second))}
	if own := said[""]; len(own) > 0 {
		l.text = strings.TrimSuffix(own[len(own)-1], "\n")
	}
	o.lines = append(o.lines, l)
	o.results.add(l)
	if !l.failed {
		o.results.print(l.text + "\n")
		return
	}
	for _, e := range events {
		if e.Action == fail && e.Test != "" {
			l.causes = append(l.causes, beginnings(e.Test, said[e.Test])...)
		}
	}
	o.results.print(failures(events))
}

const module = "github.com/kubectl-etcd/kubectl-etcd/"

// position is what package testing puts before each message.
var position = regexp.MustCompile(`^\s+\S+\.go:\d+: `)

// reason returns the message of t.Skip, which is the last one that the test has logged. Only testscript logs after it.
func reason(said []string) string {
	for _, text := range slices.Backward(said) {
		if at := position.FindString(text); at != "" && !strings.Contains(at, "testscript.go:") {
			return strings.TrimSpace(text[len(at):])
		}
	}
	return "the test gives no reason"
}

// beginnings returns the first line of each of a test's last messages. The end of a long log then says why it has failed.
func beginnings(test string, said []string) (lines []string) {
	const messages, width = 6, 200
	for _, text := range said {
		if position.MatchString(text) {
			lines = append(lines, fmt.Sprintf("\t%s: %.*s\n", test, width, strings.TrimSpace(text)))
		}
	}
	return lines[max(len(lines)-messages, 0):]
}

// failures returns the output of a failed package, test by test, without the tests that have passed or were skipped. The
// race detector's report and the stacks of a crash are always kept: they count as output of whichever test has printed last.
func failures(events []event) string {
	var order []string
	said, quiet := map[string]*strings.Builder{"": {}}, map[string]bool{}
	for _, e := range events {
		if said[e.Test] == nil {
			said[e.Test], order = &strings.Builder{}, append(order, e.Test)
		}
		if !strings.HasPrefix(e.Output, "=== ") {
			said[e.Test].WriteString(e.Output)
		}
		quiet[e.Test] = quiet[e.Test] || e.Action == pass || e.Action == skip
	}
	var shown strings.Builder
	for _, test := range order {
		if text := said[test].String(); text != "" && (!quiet[test] || race.MatchString(text) || stacks.MatchString(text)) {
			shown.WriteString("=== " + test + "\n" + text)
		}
	}
	return shown.String() + said[""].String()
}
