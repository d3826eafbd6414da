package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestChoose(t *testing.T) {
	all := []step{{name: "a"}, {name: "b"}, {name: "c", about: "the third"}}
	for o, want := range map[options]string{
		{}:                              "a",
		{noCluster: true}:               "a",
		{all: true}:                     "a b c",
		{within: time.Minute}:           "a b c",
		{steps: "c,b"}:                  "b c",
		{steps: "b", all: true}:         "b",
		{steps: "b", within: time.Hour}: "b",
	} {
		plan, err := o.choose(all)
		var got []string
		for _, s := range plan {
			got = append(got, s.name)
		}
		if err != nil || strings.Join(got, " ") != want {
			t.Errorf("%+v: %q, %v, want %s", o, got, err, want)
		}
	}
	for o, want := range map[options]string{{steps: "b,x"}: `no step "x"`, {steps: "b,"}: "the third", {within: -time.Second}: "negative"} {
		if _, err := o.choose(all); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", o, err, want)
		}
	}
}

// However late it is, CI runs make test, and then the product's tests with the race detector.
func TestRaceDetectorAlwaysRuns(t *testing.T) {
	test, race := steps()[0], steps()[1]
	if test.price != 0 || race.price != 0 {
		t.Errorf("steps %s and %s can be skipped for their prices, %s and %s", test.name, race.name, test.price, race.price)
	}
	for _, tree := range []string{"./cmd/...", "./internal/...", "./pkg/..."} {
		if !slices.ContainsFunc(race.calls, func(c call) bool { return c.raceDetector() && !c.cluster && slices.Contains(c.packages, tree) }) {
			t.Errorf("step %s does not run %s with the race detector", race.name, tree)
		}
	}
}

// Every test with the tag e2e builds Kubernetes or starts a cluster.
func TestStepsSayWhatNeedsACluster(t *testing.T) {
	for _, s := range steps() {
		for _, c := range s.calls {
			if want := slices.Contains(c.flags, "-tags=e2e"); c.cluster != want {
				t.Errorf("step %s, %q: needs a cluster: %t, want %t", s.name, c.packages, c.cluster, want)
			}
		}
	}
}

func TestCgo(t *testing.T) {
	for _, test := range []struct {
		call call
		want bool
	}{
		{call{flags: []string{"-short", "-race"}}, true}, {e2e(), true}, {e2e("-short"), false}, {call{packages: []string{"./..."}}, false},
	} {
		if got := test.call.cgo(); got != test.want {
			t.Errorf("%+v: %t", test.call, got)
		}
	}
}

func TestUnsteadyAreJourneys(t *testing.T) {
	files, err := filepath.Glob("../e2e/*_test.go")
	if err != nil {
		t.Fatal(err)
	}
	var source strings.Builder
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		source.Write(content)
	}
	for test, why := range unsteady() {
		if why == "" || !strings.Contains(source.String(), "\nfunc "+test+"(") {
			t.Errorf("%s is not in test/e2e, or has no reason: %q", test, why)
		}
	}
}
