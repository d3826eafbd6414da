package backups

import (
	"testing"
	"time"
)

func TestJudge(t *testing.T) {
	for _, test := range []struct {
		judge         judge
		left          string // of one backup every 12 hours, from a Saturday's morning on
		lost, surplus int
	}{
		{judge{rules: rules{last: 2}}, "0011", 0, 0},
		{judge{rules: rules{last: 2}}, "1101", 1, 2},
		{judge{rules: rules{daily: 2}}, "000101", 0, 0},
		{judge{rules: rules{daily: 2}}, "000011", 1, 1},
		{judge{rules: rules{weekly: 2}}, "00010001", 0, 0},
		{judge{rules: rules{within: 30 * time.Hour}}, "10000011", 1, 1},
		{judge{rules: rules{last: 1}, archive: true}, "1000001", 1, 1},
	} {
		j := test.judge
		j.period = day / 2
		var rounds []round
		for i, left := range test.left {
			rounds = append(rounds, round{time.Date(2026, 1, 3, 6+12*i, 0, 0, 0, time.UTC), 1, int(left - '0')})
		}
		if lost, surplus := j.lost(rounds), j.surplus(rounds); len(lost) != test.lost || len(surplus) != test.surplus {
			t.Errorf("%+v: lost %q, surplus %q", test, lost, surplus)
		}
	}
}
