package store

import (
	"testing"
	"time"
)

var timelyNoon = time.Date(2026, 7, 25, 12, 0, 0, 0, time.UTC)

const minute, hour = time.Minute, time.Hour

func TestJudge(t *testing.T) {
	for _, test := range []struct {
		name       string
		age, every time.Duration
		want       Timeliness
		critical   bool
	}{
		{"a writer, by a clock that is ahead", 6 * minute, minute, BackupOnTime, false},
		{"a writer that has stopped", 32 * minute, minute, BackupLate, true},
		{"half-hourly, one is running", 35 * minute, 30 * minute, BackupOnTime, false},
		{"half-hourly, one missed", 61 * minute, 30 * minute, BackupLate, false},
		{"half-hourly, two missed", 91 * minute, 30 * minute, BackupLate, true},
		{"daily, a slow run", 24*hour + 30*minute, day, BackupOnTime, false},
		{"daily, last night's failed", 26 * hour, day, BackupLate, false},
		{"daily, three missed", 73 * hour, day, BackupLate, true},
		{"weekly", 6 * day, 7 * day, BackupOnTime, false},
		{"weekly, one missed", 15 * day, 7 * day, BackupLate, false},
		{"no interval", 20 * hour, 0, BackupOnTime, false},
		{"no interval, four days", 4 * day, 0, BackupLate, true},
		{"a little in the future", -minute, minute, BackupOnTime, false},
		{"far in the future", -365 * day, minute, WrongClock, false},
	} {
		if got := DefaultLateLimits().Judge(Backup{timelyNoon.Add(-test.age), test.every}, timelyNoon); got.State != test.want || got.Critical != test.critical {
			t.Errorf("%s: %+v", test.name, got)
		}
	}
	if got := DefaultLateLimits().Judge(Backup{}, timelyNoon); got.State != BackupMissing || !got.Critical {
		t.Errorf("no backup: %+v", got)
	}
	if got := (LateLimits{Age: hour, CriticalAge: hour, ByAge: true}).JudgeAge(32*minute, minute); got.State != BackupOnTime {
		t.Errorf("with a limit of the user's: %+v", got)
	}
}

// stepsBack returns noon and the times that are these steps before it, the newest first.
func stepsBack(steps []time.Duration) []time.Time {
	times := []time.Time{timelyNoon}
	for i, step := range steps {
		times = append(times, times[i].Add(-step))
	}
	return times
}

func TestOfJob(t *testing.T) {
	for _, test := range []struct {
		name  string
		steps []time.Duration
		want  time.Duration
	}{
		{"a single base", nil, 0},
		{"two by hand", []time.Duration{10 * minute}, 0},
		{"some by hand", []time.Duration{10 * minute, 3 * hour, 25 * minute}, 0},
		{"the second week", []time.Duration{7 * day}, 7 * day},
		{"hourly, thinned out", []time.Duration{hour, hour, hour, hour, day, day, day, day, day}, hour},
		{"hourly, after an outage", []time.Duration{3 * day, hour, hour, hour}, hour},
		{"daily, and one by hand", []time.Duration{2 * hour, day, day + minute, day}, day + minute},
		{"daily on three nodes", []time.Duration{time.Second, minute, day, time.Second, minute, day}, day + minute + time.Second},
		{"at 9 and at 17", []time.Duration{8 * hour, 16 * hour, 8 * hour, 16 * hour}, 16 * hour},
		{"a clock that began in 1970", []time.Duration{56 * 365 * day}, 0},
	} {
		if got := IntervalOfJob(stepsBack(test.steps)); got != test.want {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}
}

func TestOfWriter(t *testing.T) {
	const flush = 8 * time.Second
	for _, test := range []struct {
		name  string
		steps []time.Duration
		want  time.Duration
	}{
		{"busy", []time.Duration{flush, flush, flush}, minute},
		{"after an outage", []time.Duration{day, flush, flush, flush}, minute},
		{"only an outage", []time.Duration{day}, minute},
		{"a long --flush", []time.Duration{24 * minute, 24 * minute, 3 * minute}, 24 * minute},
	} {
		if got := IntervalOfWriter(stepsBack(test.steps)); got != test.want {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}
}
