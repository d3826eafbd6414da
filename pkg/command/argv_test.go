package command

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// Every spelling of a flag, between all kinds of neighbours, is read and replaced alike.
func TestSpellings(t *testing.T) {
	for _, value := range []string{"x", "a=b", "-1", "https://a:1,https://b:2"} {
		for _, spelling := range []string{"--f=", "-f=", "--f ", "-f "} {
			for _, around := range []string{"%s", "tini -- etcd %s", "etcd %s --on", "--on %s --ff 2", "--a f %s -- --f=late"} {
				words := strings.Fields(fmt.Sprintf(around, spelling+value))
				if got := ParseFlags(words).Value("f"); got != value {
					t.Errorf("%q: the value is %q", words, got)
				}
				edited := words
				removed := ReplaceFlags(&edited, "f", "--f=new")
				if strings.Join(removed, " ") != spelling+value || strings.Join(edited, " ") != fmt.Sprintf(around, "--f=new") {
					t.Errorf("%q became %q, without %q", words, edited, removed)
				}
			}
		}
	}
}

func TestRepeatedFlag(t *testing.T) {
	words := strings.Fields("--s=a,b --on --s c")
	if flags := ParseFlags(words); flags.Value("s") != "c" || flags.Value("on") != "true" || !slices.Equal(flags.List("s"), []string{"a", "b", "c"}) {
		t.Errorf("got %v", flags)
	}
	if removed := ReplaceFlags(&words, "s"); strings.Join(removed, " ") != "--s=a,b --s c" || !slices.Equal(words, []string{"--on"}) {
		t.Errorf("%q is left, without %q", words, removed)
	}
}

func TestPassed(t *testing.T) {
	got := Passed([]string{"a=1", "", "on", "--b=2", "a=3"}).Map()
	if !maps.Equal(got, map[string]string{"a": "3", "b": "2", "on": "true"}) {
		t.Errorf("got %v", got)
	}
}

func TestEdit(t *testing.T) {
	for line, want := range map[string]string{
		"etcd|--a=1|--ab=1":        "etcd|--a=2|--ab=1",
		"etcd|-a|1|--b|1|":         "etcd|-a=2|--b|1|",
		"etcd|--a|-1|--b":          "etcd|--b",
		"sh|-c|etcd --a '1' --b=1": "sh|-c|etcd --a '2' --b=1",
		"wrapper|--|--a|1":         "wrapper|--|--a=2",
	} {
		edited := EditFlags(strings.Split(line, "|"), "a", func(old string) string { return map[string]string{"1": "2"}[old] })
		if got := strings.Join(edited, "|"); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}
