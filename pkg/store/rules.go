package store

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

// RuleName names a retention rule, like its flag without the dashes.
type RuleName string

// The retention rules.
const (
	KeepLast    RuleName = "keep-last"
	KeepWithin  RuleName = "keep-within"
	KeepHourly  RuleName = "keep-hourly"
	KeepDaily   RuleName = "keep-daily"
	KeepWeekly  RuleName = "keep-weekly"
	KeepMonthly RuleName = "keep-monthly"
	KeepAll     RuleName = "keep-all"
	MaxSize     RuleName = "max-size"
)

// RuleNames returns the names of all retention rules.
func RuleNames() []RuleName {
	return []RuleName{KeepLast, KeepWithin, KeepHourly, KeepDaily, KeepWeekly, KeepMonthly, KeepAll, MaxSize}
}

// Rules are the retention rules of a writer or of an archive. The zero value means that none were given.
type Rules struct {
	Keep
	// All keeps every backup, or with MaxSize every backup that fits.
	All bool `json:"all,omitempty"`
}

// RulesOf returns the rules for the values of the flags. A size limit alone keeps every backup that fits.
func RulesOf(keep Keep, all bool) Rules {
	return Rules{Keep: keep, All: all || keep.MaxSize > 0 && keep == Keep{MaxSize: keep.MaxSize}}
}

// IsZero reports whether there is no rule.
func (r Rules) IsZero() bool { return r == Rules{} }

// Add returns rules that keep whatever r or more keep. A size limit makes rules keep less, so more can raise r's limit,
// and can set one only if r has no rule at all.
func (r Rules) Add(more Rules) Rules {
	sum := Rules{All: r.All || more.All, Keep: Keep{
		Last: max(r.Last, more.Last), Within: max(r.Within, more.Within), Hourly: max(r.Hourly, more.Hourly),
		Daily: max(r.Daily, more.Daily), Weekly: max(r.Weekly, more.Weekly), Monthly: max(r.Monthly, more.Monthly),
	}}
	if r.MaxSize > 0 || r.IsZero() {
		sum.MaxSize = max(r.MaxSize, more.MaxSize)
	}
	return sum
}

// replace returns r with the values that other has for the named rules.
func (r Rules) replace(names []RuleName, other Rules) Rules {
	for _, name := range names {
		switch name {
		case KeepLast:
			r.Last = other.Last
		case KeepWithin:
			r.Within = other.Within
		case KeepHourly:
			r.Hourly = other.Hourly
		case KeepDaily:
			r.Daily = other.Daily
		case KeepWeekly:
			r.Weekly = other.Weekly
		case KeepMonthly:
			r.Monthly = other.Monthly
		case KeepAll:
			r.All = other.All
		case MaxSize:
			r.MaxSize = other.MaxSize
		}
	}
	return r
}

// applied returns what a command with its own rules keeps in an archive that has the rules r. That is never less than its
// own rules keep, whatever r says. It is zero if nothing may be deleted.
func (r Rules) applied(own Rules) Keep {
	sum := r.Add(own)
	if own.MaxSize == 0 {
		sum.MaxSize = 0
	}
	if sum.All || own.IsZero() {
		return Keep{MaxSize: sum.MaxSize}
	}
	return sum.Keep
}

// Beyond returns the names of the rules by which r keeps more than own does.
func (r Rules) Beyond(own Rules) []RuleName {
	sum := r.Add(own)
	return slices.DeleteFunc(RuleNames(), func(name RuleName) bool {
		same := sum.replace([]RuleName{name}, own) == sum
		if name == MaxSize {
			return same || own.MaxSize == 0
		}
		return same || own.All
	})
}

// Has reports whether a rule is set.
func (r Rules) Has(name RuleName) bool { return r.Value(name) != "" || name == KeepAll && r.All }

// Value returns a rule's value as its flag takes it. It is empty if the rule is not set, and for [KeepAll].
func (r Rules) Value(name RuleName) string {
	switch {
	case name == KeepWithin && r.Within > 0:
		return PlainDuration(r.Within)
	case name == MaxSize && r.MaxSize > 0:
		short := strings.ReplaceAll(humanize.IBytes(uint64(r.MaxSize)), " ", "")
		if size, err := humanize.ParseBytes(short); err == nil && size == uint64(r.MaxSize) {
			return short
		}
		return fmt.Sprint(r.MaxSize, "B")
	}
	counts := map[RuleName]int{KeepLast: r.Last, KeepHourly: r.Hourly, KeepDaily: r.Daily, KeepWeekly: r.Weekly, KeepMonthly: r.Monthly}
	if counts[name] <= 0 {
		return ""
	}
	return strconv.Itoa(counts[name])
}

// Describe writes the named rules as flags. It says so if the size has no limit, because that keeps more than any limit.
func (r Rules) Describe(names []RuleName) string {
	var flags []string
	for _, name := range names {
		switch value := r.Value(name); {
		case value != "":
			flags = append(flags, "--"+string(name)+" "+value)
		case name == KeepAll && r.All:
			flags = append(flags, "--"+string(name))
		case name == MaxSize:
			flags = append(flags, "no --"+string(name))
		}
	}
	return strings.Join(flags, " ")
}

// NoteOnBeyond says that the named rules of an archive keep more than a command's own.
func (r Rules) NoteOnBeyond(names []RuleName) string {
	return fmt.Sprintf("the archive's own rules keep more, and still apply: %s; to end them, add --drop-rule %s", r.Describe(names), JoinRules(names))
}

// String writes all rules as flags.
func (r Rules) String() string {
	if r.All && r.MaxSize == 0 { // the others make no difference
		r.Keep = Keep{}
	}
	implied := MaxSize
	if r.MaxSize > 0 {
		implied = KeepAll
	}
	return r.Describe(except(RuleNames(), []RuleName{implied}))
}

// JoinRules writes names of rules as the value of one flag.
func JoinRules(names []RuleName) string { return joinWords(names, ",") }

// PlainDuration writes a duration without the unit m, which means minutes here and months in restic.
func PlainDuration(d time.Duration) string {
	switch {
	case d%day == 0:
		return fmt.Sprintf("%dd", d/day)
	case d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return fmt.Sprintf("%ds", d/time.Second)
}
