package store

import "time"

// This part of the package decides whether a backup is late, by its own interval. Every command that reports on a backup asks
// here, so that they agree. Commands that restore never do: a late backup is as good as it was.

// Timeliness says whether a backup is on time.
type Timeliness string

// The states.
const (
	BackupOnTime  Timeliness = "ok"
	BackupLate    Timeliness = "late"
	BackupMissing Timeliness = "missing"    // nothing can be restored
	WrongClock    Timeliness = "wrongClock" // its time is in the future, so its age is not known
)

const (
	// skew is how far a time may be in the future while both clocks count as correct.
	skew = 5 * time.Minute
	// soonest is the lowest age at which an interval makes a backup late. It allows for skew, and for a writer's restart.
	soonest = 10 * time.Minute
	// grace is how much longer than its interval a change may wait, as it does while etcd elects a leader.
	grace = 20 * time.Second
	day   = 24 * time.Hour
)

// Backup is when a backup was last written, and how often that is due.
type Backup struct {
	Newest time.Time     `json:"newest,omitzero"` // the last time that can be restored; zero if there is none
	Every  time.Duration `json:"every,omitempty"` // 0 if it is not known
}

// LateLimits say from when on a backup is late, and critically late.
type LateLimits struct {
	Intervals, CriticalIntervals float64
	// Age and CriticalAge are for a backup whose interval is not known, and with ByAge for all.
	Age, CriticalAge time.Duration
	ByAge            bool
}

// DefaultLateLimits returns the usual limits. The numbers of intervals are Gardener's. The ages are those of a daily backup.
func DefaultLateLimits() LateLimits {
	return LateLimits{Intervals: 2, CriticalIntervals: 3, Age: day + time.Hour, CriticalAge: 3 * day}
}

// Freshness is the result of [LateLimits.Judge].
type Freshness struct {
	State Timeliness `json:"state"`
	Backup
	Age       time.Duration `json:"age,omitempty"`
	LateAfter time.Duration `json:"lateAfter"`
	// Critical means that it is missing, or has missed several runs.
	Critical bool `json:"-"`
}

// Judge says whether a backup is on time.
func (l LateLimits) Judge(b Backup, now time.Time) Freshness {
	v := l.JudgeAge(now.Sub(b.Newest), b.Every)
	v.Newest = b.Newest
	if b.Newest.IsZero() {
		v.State, v.Age, v.Critical = BackupMissing, 0, true
	}
	return v
}

// JudgeAge is Judge for a backup whose age is known, and not its time.
func (l LateLimits) JudgeAge(age, every time.Duration) Freshness {
	late, critical := l.ages(every)
	v := Freshness{State: BackupOnTime, Backup: Backup{Every: every}, Age: age, LateAfter: late}
	switch {
	case v.Age < -skew:
		v.State = WrongClock
	case v.Age >= min(late, critical):
		v.State, v.Critical = BackupLate, v.Age >= critical
	}
	return v
}

func (l LateLimits) ages(every time.Duration) (late, critical time.Duration) {
	if every <= 0 || l.ByAge {
		return l.Age, l.CriticalAge
	}
	late, critical = time.Duration(l.Intervals*float64(every)), time.Duration(l.CriticalIntervals*float64(every))
	if (every - day).Abs() <= time.Hour { // last night's failure must show today
		late = max(late-every+time.Hour, min(late, every))
	}
	return max(late, soonest), max(critical, soonest)
}

// WriterBehind reports whether a running writer is late by its own report. That has its setting, and an age by one clock, so
// it needs none of the allowances of [LateLimits.Judge].
func WriterBehind(age, flush time.Duration) bool { return age > flush+grace }
