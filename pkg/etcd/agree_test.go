package etcd

import (
	"fmt"
	"testing"
)

func TestVote(t *testing.T) {
	type state struct {
		revision           int64
		applied, committed uint64
	}
	for name, test := range map[string]struct {
		members []state
		want    string
	}{
		"equal":                       {[]state{{43, 50, 50}, {43, 50, 50}, {43, 50, 50}}, `["" "" ""]`},
		"one is behind":               {[]state{{43, 50, 50}, {43, 50, 50}, {33, 40, 40}}, `["" "" ""]`},
		"a write is half applied":     {[]state{{44, 50, 51}, {43, 50, 50}, {43, 50, 50}}, `["" "" ""]`},
		"one installs a snapshot":     {[]state{{9000, 50, 9007}, {43, 50, 50}, {9000, 9007, 9007}}, `["" "" ""]`},
		"one has lost a write":        {[]state{{43, 50, 50}, {43, 50, 50}, {42, 50, 50}}, `["" "" "outvoted"]`},
		"one has lost many, and lags": {[]state{{43, 50, 50}, {44, 51, 51}, {11, 48, 48}}, `["" "" "outvoted"]`},
		"one has too many":            {[]state{{99, 50, 50}, {43, 50, 50}, {43, 50, 50}}, `["outvoted" "" ""]`},
		"two of five":                 {[]state{{9, 50, 50}, {9, 50, 50}, {43, 50, 50}, {43, 50, 50}, {43, 50, 50}}, `["outvoted" "outvoted" "" "" ""]`},
		"one against one":             {[]state{{43, 50, 50}, {13, 50, 50}}, `["disputed" "disputed"]`},
		"all differ":                  {[]state{{43, 50, 50}, {13, 50, 50}, {20, 50, 50}}, `["disputed" "disputed" "disputed"]`},
	} {
		statuses := []*Status{nil} // a member that doesn't answer
		for i, s := range test.members {
			statuses = append(statuses, &Status{MemberID: ID(i + 1), Revision: s.revision, RaftApplied: s.applied, RaftIndex: s.committed})
		}
		if got, _ := vote(samplesOf(statuses)); fmt.Sprintf("%q", got[1:]) != test.want {
			t.Errorf("%s: %q, want %s", name, got[1:], test.want)
		}
	}
}

// etcd reads the revision first. Writes before it reads the index look like lost ones, until it is asked again.
func TestVoteOnAnAnswerThatTookLong(t *testing.T) {
	now, mixed := &Status{MemberID: 1, Revision: 43, RaftApplied: 50, RaftIndex: 50}, &Status{MemberID: 2, Revision: 38, RaftApplied: 50, RaftIndex: 50}
	again := &Status{MemberID: 2, Revision: 43, RaftApplied: 50, RaftIndex: 50}
	_, first := vote(samplesOf([]*Status{now, mixed}))
	if _, second := vote([]sample{{now, now}, {mixed, again}}); !first || second {
		t.Errorf("a conflict at first: %t; after asking again: %t", first, second)
	}
}
