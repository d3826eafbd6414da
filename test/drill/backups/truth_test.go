package backups

import (
	"strings"
	"testing"
)

func TestTruth(t *testing.T) {
	gone := []string{"a base"}
	for name, test := range map[string]struct {
		truth truth
		depth depth
		ok    bool
		fault string // its beginning
	}{
		"all is well":                  {truth{restores: true, settled: true}, listed, true, ""},
		"a false alarm":                {truth{restores: true, settled: true}, listed, false, "rule 6"},
		"the advice has not helped":    {truth{settled: true, hidden: true}, listed, true, "rule 6"},
		"a warning before the advice":  {truth{restores: true}, listed, false, ""},
		"ok without a restore":         {truth{}, listed, true, "rule 5"},
		"ok after a loss":              {truth{restores: true, missing: gone}, listed, true, "rule 5"},
		"a loss is reported":           {truth{restores: true, missing: gone}, listed, false, ""},
		"a listing can't see rot":      {truth{missing: gone, hidden: true}, listed, true, ""},
		"reading must see rot":         {truth{restores: true, missing: gone, hidden: true}, readBack, true, "rule 5"},
		"a test restore must see that": {truth{missing: gone, hidden: true}, restored, true, "rule 5"},
	} {
		faults := strings.Join(test.truth.faults(report{"backups", test.depth, test.ok}), "; ")
		if !strings.HasPrefix(faults, test.fault) || (faults == "") != (test.fault == "") {
			t.Errorf("%s: got %q, want %q", name, faults, test.fault)
		}
	}
}
