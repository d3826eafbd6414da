package store

import (
	"slices"
	"time"
)

const (
	// oneRun is the time within which full backups count as one, as those of the same job on several nodes do.
	oneRun = 4 * time.Minute
	// longestJob is the longest interval that is believed. A longer step comes from a wrong clock, or from no schedule.
	longestJob = 32 * day
	// idleNotes is how often a continuous writer notes that nothing has changed.
	idleNotes = time.Minute
)

// IntervalOfJob returns the interval of a job from the times of its full backups, or 0 if they show none.
//
// Only the last steps count, because pruning thins out the older ones. A step is the schedule's if it occurs twice, so an
// outage or a backup by hand doesn't change the result. Without such a step, only a usual one of over a day counts.
func IntervalOfJob(times []time.Time) (every time.Duration) {
	steps := slices.DeleteFunc(timelyLastSteps(times, oneRun, 4), func(step time.Duration) bool { return step > longestJob })
	for i := 1; i < len(steps); i++ {
		if steps[i]-steps[i-1] <= steps[i]/10 {
			every = steps[i]
		}
	}
	if every == 0 && len(steps) > 0 && steps[(len(steps)-1)/2] > day {
		return steps[(len(steps)-1)/2]
	}
	return every
}

// IntervalOfWriter returns the interval of a continuous writer from the times of its segments and idle notes.
func IntervalOfWriter(times []time.Time) time.Duration {
	steps := timelyLastSteps(times, time.Millisecond, 5)
	if len(steps) < 2 { // a single step may be an outage
		return idleNotes
	}
	return max(steps[(len(steps)-1)/2], idleNotes)
}

// timelyLastSteps returns up to count of the newest steps between times, the shortest first. A time that is less than shortest
// before the next one is skipped.
func timelyLastSteps(times []time.Time, shortest time.Duration, count int) (steps []time.Duration) {
	var next time.Time
	for i, at := range slices.Backward(slices.SortedFunc(slices.Values(times), time.Time.Compare)) {
		switch step := next.Sub(at); {
		case i == len(times)-1:
			next = at
		case step >= shortest && len(steps) < count:
			steps, next = append(steps, step), at
		}
	}
	slices.Sort(steps)
	return steps
}
