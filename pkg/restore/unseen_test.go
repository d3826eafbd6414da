package restore

import (
	"testing"
	"time"
)

func TestAbove(t *testing.T) {
	for year, want := range map[int]int64{1970: 0, 2026: 999_500, 9999: 1<<52 - 500} {
		if got := aboveUnseen(500, time.Date(year, 1, 1, 0, 0, 1, 0, time.UTC)); got != want {
			t.Errorf("in %d: %d, want %d", year, got, want)
		}
	}
}
