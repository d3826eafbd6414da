package main

import (
	"strings"
	"testing"
)

// TestResults: the output of two parallel go test calls is not mixed, and the packages are listed
// again at the end, the slowest last, followed by the failed ones.
func TestResults(t *testing.T) {
	var out strings.Builder
	r := results{out: &out}
	one, two := r.output("one", false), r.output("two", false)
	for _, part := range []struct {
		to   *output
		text string
	}{
		{one, `{"Action":"output","Package":"p/a","Test":"TestA","Output":"    a_test.go:1: no\n"}` + "\n" + `{"Action":"fail",`},
		{two, `{"Action":"output","Package":"p/slow","Output":"ok  \tp/slow\t71.5s\n"}
{"Action":"pass","Package":"p/slow","Elapsed":71.5}
{"Action":"output","Package":"p/none","Output":"?   \tp/none\t[no test files]\n"}
{"Action":"skip","Package":"p/none"}
`},
		{one, `"Package":"p/a","Test":"TestA"}
{"Action":"output","Package":"p/quick","Output":"ok  \tp/quick\t0.1s\n"}
{"Action":"output","Package":"p/a","Output":"FAIL\tp/a\t0.02s\n"}
{"Action":"fail","Package":"p/a","Elapsed":0.02}
{"Action":"pass","Package":"p/quick","Elapsed":0.1}
`},
		{two, `{"Action":"output","Package":"p/b","Test":"TestB","Output":"half\n"}` + "\nkilled"},
	} {
		if _, err := part.to.Write([]byte(part.text)); err != nil {
			t.Fatal(err)
		}
	}
	one.end()
	two.end()
	r.write()
	const want = "ok  \tp/slow\t71.5s\n" +
		"=== TestA\n    a_test.go:1: no\nFAIL\tp/a\t0.02s\nok  \tp/quick\t0.1s\n" +
		"killed\n=== TestB\nhalf\nFAIL\tp/b\t[go test has ended early]\n" +
		"\nok  \tp/quick\t0.1s\nok  \tp/slow\t71.5s\n" +
		"\nFAIL\tp/b\t[go test has ended early]\nFAIL\tp/a\t0.02s\n\tTestA: a_test.go:1: no\n"
	if out.String() != want {
		t.Errorf("got:\n%s\nwant:\n%s", out.String(), want)
	}
}
