package health

import (
	"testing"
)

// EachCase passes a case of each check and level of finding to a test that can't be in this package.
func EachCase(t *testing.T, try func(name string, check Check, facts *Facts)) {
	tried := map[string]bool{}
	for _, c := range allCases() {
		if !c.level.AtLeast(Info) || tried[c.id+string(c.level)] {
			continue
		}
		tried[c.id+string(c.level)] = true
		facts := healthy(3)
		c.change(facts)
		try(c.id+"/"+c.name, checkOf(t, c.id), facts)
	}
}

// Run returns the result of one check.
func Run(c Check, facts *Facts) Result { return c.run(facts, DefaultLimits()) }
