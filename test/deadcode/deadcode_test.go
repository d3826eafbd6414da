package main

import (
	"strings"
	"testing"
)

func TestJudge(t *testing.T) {
	const dead = "pkg/a/a.go 3 Old\npkg/a/a.go 9 T.String\npkg/a/atest/fake.go 5 Fake\ntest/certs/certs.go 7 New\n"
	for name, test := range map[string]struct{ allowed, want string }{
		"all are excepted":    {"pkg/a.Old pkg/a.T.String pkg/a/atest", ""},
		"a function":          {"pkg/a.T.String pkg/a/atest", "pkg/a/a.go:3: the program never reaches Old"},
		"a method":            {"pkg/a.Old pkg/a/atest", "pkg/a/a.go:9: the program never reaches T.String"},
		"a package below one": {"pkg/a", "pkg/a/atest/fake.go:5: "},
		"a stale function":    {"pkg/a.Old pkg/a.T.String pkg/a/atest pkg/a.Gone", "pkg/a.Gone is reached or gone"},
		"a stale package":     {"pkg/a pkg/a/atest pkg/b", "pkg/b is reached or gone"},
	} {
		allowed := map[string]string{}
		for _, exception := range strings.Fields(test.allowed) {
			allowed[exception] = "a reason"
		}
		got := ""
		if err := judge(dead, allowed); err != nil {
			got = err.Error()
		}
		if (got == "") != (test.want == "") || !strings.Contains(got, test.want) || strings.Contains(got, "\n") {
			t.Errorf("%s: got %q, want only %q", name, got, test.want)
		}
	}
}
