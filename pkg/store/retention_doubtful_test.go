package store

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

func TestADoubtfulBaseTakesNoOthersPlace(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		days     [][]int
		doubtful []int
		keep     Keep
		want     string // the days that stay
	}{
		"last":              {[][]int{{0, 2, 4, 6, 8}}, []int{6, 8}, Keep{Last: 1}, "[4 6 8]"},
		"within":            {[][]int{{0, 2, 4, 6, 8}}, []int{4, 6}, Keep{Within: 30 * time.Hour}, "[2 4 6 8]"},
		"daily":             {[][]int{{0, 2, 4, 6, 8}}, []int{4, 6}, Keep{Daily: 2}, "[2 4 6 8]"},
		"size":              {[][]int{{0, 2, 4, 6, 8}}, []int{6, 8}, Keep{MaxSize: 1}, "[4 6 8]"},
		"a whole timeline":  {[][]int{{0, 2}, {6, 8}}, []int{6, 8}, Keep{Daily: 1}, "[2 6 8]"},
		"it ages like them": {[][]int{{0, 2, 4, 6, 8}}, []int{0, 2}, Keep{Last: 2}, "[6 8]"},
	} {
		all := daily(test.days...)
		for i, c := range all {
			for j, day := range test.days[i] {
				c.Bases[j].Info.Doubtful = slices.Contains(test.doubtful, day)
			}
		}
		var stay []int
		for i, plan := range PlanPruning(all, test.keep, at(8*minutesPerDay+120)) {
			for j, b := range all[i].Bases {
				if !slices.ContainsFunc(plan.Bases, func(gone Base) bool { return gone.Mark == b.Mark }) {
					stay = append(stay, test.days[i][j])
				}
			}
		}
		if got := fmt.Sprint(stay); got != test.want {
			t.Errorf("%s: %s stay, want %s", name, got, test.want)
		}
	}
}

func TestAChainAvoidsADoubtfulBase(t *testing.T) {
	t.Parallel()
	doubtful := baseAt(30, 15, 20)
	doubtful.Info.Doubtful = true
	for last, want := range map[segment.Revision]segment.Revision{20: 10, 15: 20} {
		chain, err := history([]Base{baseAt(0, 1, 10), doubtful}, segmentAt(20, 11, last)).Chain(20)
		if err != nil || chain.Base.Info.Last != want {
			t.Errorf("with changes up to %d: the base of %d, %v", last, chain.Base.Info.Last, err)
		}
	}
}
