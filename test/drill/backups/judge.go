// Package backups is the drill of a backup's life. A seed chooses cron or --follow, files or an archive, the rules, how many
// nodes run the job at once, and on which days the store is away or a job is killed. Then it chooses some deeds, such
// as a reinstall or a wipe. There are six rules:
//
//  1. The store holds what the --keep rules say.
//  2. Whatever is listed restores, with the data that etcd had.
//  3. "Damaged" means that a restore fails, or has to do without a backup.
//  4. Nothing that should be encrypted can be read.
//  5. No reporter says "ok", and no heartbeat is called, unless the newest state restores and nothing is missing.
//  6. Once the advice is followed, all say "ok" again.
//
// The drills are tests with the tag drills: make backup-drills. This file has the judge of rule 1, which uses none of our
// packages.
package backups

import (
	"fmt"
	"slices"
	"time"
)

const day = 24 * time.Hour

// rules are the values of the --keep flags.
type rules struct {
	last, daily, weekly int
	within              time.Duration
}

// round is one time at which the jobs have stored full backups.
type round struct {
	at        time.Time
	had, left int // how many of them were there before the last pruning, and are now
}

// judge knows what a store has to hold.
type judge struct {
	rules
	period  time.Duration // between two rounds, unless one has failed
	archive bool          // its last day always stays
}

// lost returns what the rules keep, and is gone. The rounds are the oldest first.
func (j judge) lost(rounds []round) (faults []string) {
	for i, want := range j.keeps(rounds, func(i int) time.Duration { return rounds[len(rounds)-1].at.Sub(rounds[i].at) }) {
		if r := rounds[i]; r.left < want {
			faults = append(faults, fmt.Sprintf("%d backups of %s are left, and the rules keep %d", r.left, r.at.Format(time.DateTime), want))
		}
	}
	return faults
}

// spareRounds is for how many rounds a backup may outlive its time. The program distrusts the newest time and the first
// step of a clock, and keeps the backup that a period begins with.
const spareRounds = 4

// surplus returns what no rule keeps, and is still there. An outage doesn't count as time, and jobs that run at once need not
// see each other's backups.
func (j judge) surplus(rounds []round) (faults []string) {
	rounds, newest := slices.Clone(rounds), len(rounds)-1
	rounds[newest].had = 1
	for i, most := range j.keeps(rounds, func(i int) time.Duration { return time.Duration(max(newest-i-spareRounds, 0)) * j.period })[:newest] {
		if r := rounds[i]; r.left > most {
			faults = append(faults, fmt.Sprintf("%d backups of %s are left, and the rules keep %d", r.left, r.at.Format(time.DateTime), most))
		}
	}
	return faults
}

// keeps returns how many backups of each round the rules keep.
func (j judge) keeps(rounds []round, age func(int) time.Duration) []int {
	kept, last := make([]int, len(rounds)), max(j.last, 1)
	days, weeks := map[int]bool{}, map[int]bool{}
	for i, r := range slices.Backward(rounds) {
		if r.had == 0 {
			continue
		}
		kept[i] = min(r.had, last)
		last -= kept[i]
		_, week := r.at.ISOWeek()
		if !days[r.at.YearDay()] && len(days) < j.daily || !weeks[week] && len(weeks) < j.weekly {
			kept[i] = max(kept[i], 1)
		}
		days[r.at.YearDay()], weeks[week] = true, true
		if age(i) < j.within || j.archive && age(i) < day {
			kept[i] = r.had
		}
	}
	return kept
}
