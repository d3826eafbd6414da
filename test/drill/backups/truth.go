package backups

import "fmt"

// This file has the judge of rules 5 and 6. It uses none of our packages either.

// depth is how closely a reporter looks, in the words of its output.
type depth string

const (
	listed   depth = "listed" // names, sizes, times and records, and the objects that were written again
	readBack depth = "read"
	restored depth = "restored"
)

// report is what one reporter has said.
type report struct {
	reporter string
	depth    depth
	ok       bool
}

// truth is what the drill knows about an archive, without asking for a verdict.
type truth struct {
	// restores means that each of the archive's keys has restored the newest state, with the data that the cluster has.
	restores bool
	// missing are the backups that were deleted or overwritten, and that no one has given up.
	missing []string
	// hidden means that no one has read the damaged object yet, and that a listing has nothing to notice: the object has kept its
	// size and time, or it has changes from after the newest full backup, which no inventory has yet.
	hidden bool
	// settled means that nothing has gone wrong, or that the advice was followed. Until then, a reporter may always warn.
	settled bool
}

// faults returns the reports that the truth contradicts.
func (t truth) faults(reports ...report) (faults []string) {
	if t.settled && !t.restores {
		faults = append(faults, "rule 6: all should be well, and the newest state is not restored")
	}
	for _, r := range reports {
		switch {
		case !r.ok && t.settled:
			faults = append(faults, fmt.Sprintf("rule 6: all is well, and %s is not ok", r.reporter))
		case !r.ok, t.hidden && r.depth == listed:
		case !t.restores:
			faults = append(faults, fmt.Sprintf("rule 5: %s is ok, and the newest state is not restored", r.reporter))
		case len(t.missing) > 0:
			faults = append(faults, fmt.Sprintf("rule 5: %s is ok, and the archive lacks %s", r.reporter, t.missing[0]))
		}
	}
	return faults
}
