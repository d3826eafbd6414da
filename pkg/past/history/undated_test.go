package history

import (
	"fmt"
	"strings"
	"testing"
)

// watched returns the log of an API server with four deleted Secrets, and their revisions. etcd has only the last two, and the
// first two are a long time apart.
func watched(t *testing.T, step int64) (*Log, map[string]int64) {
	t.Helper()
	s, deleted := &script{step: step}, map[string]int64{}
	names := []string{"ancient", "old", "recent", "last"}
	for _, name := range names {
		s.write("secrets/shop/"+name, fmt.Sprintf(`{"apiVersion":"v1","kind":"Secret","metadata":{"uid":%q}}`, name))
	}
	for _, name := range names {
		if name == "old" {
			for range 2 * gapChanges {
				s.write("events/shop/noise", "{}")
			}
		}
		s.write("secrets/shop/"+name, "")
		deleted[name] = s.head()
	}
	l, err := Read(t.Context(), Input{Then: s, Now: s, Running: true, Prefix: "/registry/", Recent: deleted["old"] + step}, 0)
	if err != nil {
		t.Fatal(err)
	}
	return l, deleted
}

func TestDeletionsWithoutATimeComeBackOnlyIfAskedFor(t *testing.T) {
	t.Parallel()
	for _, step := range []int64{1, 1 << 32} {
		l, at := watched(t, step)
		if accidents := l.Accidents(Filter{}).Accidents; len(accidents) != 3 {
			t.Errorf("revisions %d apart: the accidents are %+v", step, accidents)
		}
		secrets := []Name{{Key: "/registry/secrets/shop/"}}
		for name, test := range map[string]struct {
			filter          Filter
			chosen, omitted string
		}{
			"a type":             {Filter{Names: secrets}, "recent last", ""},
			"a type, until then": {Filter{Names: secrets, Until: at["old"]}, "old", ""},
			"a type, since then": {Filter{Names: secrets, Since: at["ancient"]}, "ancient old recent last", ""},
			"a name":             {Filter{Names: []Name{{Name: "ancient", Key: "/registry/secrets/shop/ancient"}}}, "ancient", ""},
			"an uncertain start": {Filter{Since: at["recent"], MaybeSince: at["old"]}, "recent last", "old"},
			"an uncertain end":   {Filter{Names: secrets, Since: at["old"], Until: at["recent"], MaybeUntil: at["last"]}, "old recent", "last"},
			"nothing but doubts": {Filter{Since: at["last"] + 1, MaybeSince: at["recent"]}, "", "recent last"},
		} {
			c, err := l.Choose(t.Context(), test.filter)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			var chosen, omitted []string
			for _, o := range c.Roots {
				chosen = append(chosen, o.Name)
			}
			for _, o := range c.Omitted {
				omitted = append(omitted, o.Name)
			}
			if strings.Join(chosen, " ") != test.chosen || strings.Join(omitted, " ") != test.omitted {
				t.Errorf("%s, revisions %d apart: chosen are %v, and named %v", name, step, chosen, omitted)
			}
		}
	}
}
