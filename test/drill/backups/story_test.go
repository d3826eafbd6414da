//go:build linux && drills

package backups

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// job is how the backups are taken.
type job string

const (
	cronFiles   job = "cron with files"
	cronArchive job = "cron with an archive"
	follow      job = "--follow" // it is started anew in each round
)

// event is what happens in a round.
type event string

const (
	quiet   event = "quiet"
	idle    event = "idle"    // etcd has not changed
	forgets event = "forgets" // etcd is compacted first
	away    event = "away"    // the store is away from the start
	blinks  event = "blinks"  // the store goes away during --follow, and comes back
	killed  event = "killed"
	read    event = "read" // verify runs beside the jobs
)

// harm is what happens to the newest backups in the end.
type harm string

const (
	changed harm = "changed"
	cutOff  harm = "cut off"
	emptied harm = "emptied"
	rotten  harm = "rotten" // changed, and the file keeps its time
)

// deed is what is done to the archive or the cluster after the rounds.
type deed string

const (
	reinstall     deed = "a reinstall"
	newKeys       deed = "a change of keys"
	copied        deed = "a copy"
	wipe          deed = "a wipe"
	overwrite     deed = "an overwrite"
	lifecycle     deed = "a lifecycle rule"
	drillCluster  deed = "a drill cluster"
	damagedMember deed = "a damaged member"
)

// story is all that a seed chooses.
type story struct {
	judge
	job       job
	bucket    bool // or else a share
	encrypted bool
	nodes     int // that run the job at the same time
	events    []event
	harm      harm
	deeds     []deed
}

func pick[T any](dice *rand.Rand, from ...T) T { return from[dice.IntN(len(from))] }

func newStory(dice *rand.Rand) story {
	s := story{job: pick(dice, cronFiles, cronFiles, cronArchive, cronArchive, follow), encrypted: dice.IntN(4) > 0, harm: pick(dice, changed, cutOff, emptied)}
	s.period, s.nodes, s.archive = pick(dice, day/2, day, day, 3*day), pick(dice, 1, 1, 1, 2, 2, 3, 5), s.job != cronFiles
	s.bucket = s.archive && dice.IntN(2) == 0
	for s.rules == (rules{}) {
		s.rules = rules{pick(dice, 0, 0, 1, 2, 4), pick(dice, 0, 0, 2, 3), pick(dice, 0, 0, 0, 2), pick(dice, 0, 0, 30*time.Hour)}
	}
	possible := []event{quiet, quiet, idle, forgets, forgets, away, killed, read}
	if s.job == follow {
		s.nodes, possible = min(s.nodes, 2), append(possible, blinks, blinks)
	}
	s.events = []event{quiet}
	for range 7 + dice.IntN(3) {
		s.events = append(s.events, pick(dice, possible...))
	}
	s.events = append(s.events, quiet)
	return s
}

// chooseDeeds returns two different deeds.
func (s story) chooseDeeds(dice *rand.Rand) []deed {
	deeds := []deed{reinstall, copied, wipe, overwrite, lifecycle, drillCluster, damagedMember}
	if s.encrypted {
		deeds = append(deeds, newKeys)
	}
	dice.Shuffle(len(deeds), func(i, j int) { deeds[i], deeds[j] = deeds[j], deeds[i] })
	return deeds[:2]
}

func (r rules) flags() []string {
	flags := []string{fmt.Sprint("--keep-last=", r.last), fmt.Sprint("--keep-daily=", r.daily), fmt.Sprint("--keep-weekly=", r.weekly)}
	if r.within > 0 {
		flags = append(flags, fmt.Sprintf("--keep-within=%.0fh", r.within.Hours()))
	}
	return flags
}

func (s story) String() string {
	return fmt.Sprintf("%s on %d nodes, every %s, in a bucket: %t, encrypted: %t, %s, %s, then %s, then %q",
		s.job, s.nodes, s.period, s.bucket, s.encrypted, s.flags(), s.events, s.harm, s.deeds)
}
