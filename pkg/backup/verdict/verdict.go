// Package verdict has the one function that judges a backup: [Judge].
//
// Everything that reports on a backup collects [Facts] and shows the [Verdict]: backups, verify, copy, backup, status, health, agent
// status, the metrics and the heartbeat. They differ only in which facts they have, and the verdict's [Depth] says so. A reporter that
// needs another reason adds a fact here.
package verdict

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Code says in a word what was found.
type Code string

// The codes.
const (
	OK                = Code(store.BackupOnTime)
	Late              = Code(store.BackupLate)
	Missing           = Code(store.BackupMissing)
	WrongClock        = Code(store.WrongClock)
	OtherCluster Code = "otherCluster"
	Lost         Code = "lost" // backups have vanished other than by pruning
	Damaged      Code = "damaged"
	NotVerified  Code = "notVerified" // the private keys don't open everything, or a part is in cold storage
	Failed       Code = "failed"      // something could not be checked
	Incomplete   Code = "incomplete"  // a recording lacks types that it should have
	TwoHistories Code = "twoHistories"
	WrongKeys    Code = "wrongKeys" // the newest backups don't have the archive's keys
	NoRebuild    Code = "noRebuild"
	Doubtful     Code = "doubtful" // the newest data is from a member that no other has confirmed
	Unproven     Code = "unproven"
	Degraded     Code = "degraded" // anything else that needs attention
)

// Depth says how closely a backup was looked at.
type Depth string

// The depths.
const (
	ByAge    Depth = "age"      // only the time of the newest backup is known
	Listed   Depth = "listed"   // the names, sizes and records of its objects
	Reported Depth = "reported" // as Listed, by its writer, with that writer's progress and proofs
	Read     Depth = "read"     // every object was read back
	Restored Depth = "restored" // and restored as a test
)

// A Finding is one thing that is wrong.
type Finding struct {
	Code Code   `json:"code"`
	Text string `json:"text"`
	// Minor means that the newest state can be restored all the same, and that nothing is missing.
	Minor bool `json:"minor,omitempty"`
	// Read means that it sums up the faults of a [Reading], which its reporter shows one by one.
	Read bool `json:"-"`
	// Fix is zero where the next step depends on who writes the backup.
	Fix command.Text `json:"-"`
}

// Verdict is the result of [Judge].
type Verdict struct {
	Code     Code      `json:"verdict"` // that of the first finding
	Depth    Depth     `json:"depth"`
	Findings []Finding `json:"findings,omitempty"` // the worst first
}

// Fails reports whether the backup can't be relied on. It then gets no heartbeat.
func (v Verdict) Fails() bool { return len(v.Findings) > 0 && !v.Findings[0].Minor }

// Why returns the worst finding of a verdict that fails, or "".
func (v Verdict) Why() string {
	if !v.Fails() {
		return ""
	}
	return v.Findings[0].Text
}

// Has reports whether there is a finding with a code.
func (v Verdict) Has(code Code) bool {
	return slices.ContainsFunc(v.Findings, func(f Finding) bool { return f.Code == code })
}

// With returns v with one more minor finding, for a fact that takes further requests.
func (v Verdict) With(minor Finding) Verdict {
	v.Findings = append(slices.Clip(v.Findings), minor)
	v.Code = v.Findings[0].Code
	return v
}

// Facts are what is known of one backup. A part that was not looked at is nil or zero.
type Facts struct {
	// Freshness is its age by the reporter's limits.
	Freshness store.Freshness
	// OtherCluster means that it is not of the cluster that the reporter has asked about.
	OtherCluster bool
	Listing      *Listing
	Reading      *Reading
	Writer       *Writer
}

// Reading is what was found by reading every object.
type Reading struct {
	Restored  bool
	Damaged   bool
	LacksKey  bool // no given private key opens some objects
	Cold      int  // counts the objects that could not be read for that reason
	NoRebuild bool // the node files don't fit the data
	// Failure says what could not be checked.
	Failure string
}

// Judge says whether a backup is this cluster's, current, complete, readable with its keys and proven, whether it can rebuild the
// cluster, and whether it has two histories.
func Judge(f Facts) Verdict {
	v := Verdict{Code: OK, Depth: f.depth()}
	if f.OtherCluster {
		v.Findings = append(v.Findings, Finding{Code: OtherCluster, Text: "it has the backups of another cluster",
			Fix: command.Textf("name this cluster's archive, with --archive and --archive-name")})
	}
	v.Findings = slices.Concat(v.Findings, f.Reading.findings(), f.Writer.findings(), f.Listing.findings(f), ageFindings(f.Freshness))
	slices.SortStableFunc(v.Findings, func(a, b Finding) int { return f.rank(a) - f.rank(b) })
	if len(v.Findings) > 0 {
		v.Code = v.Findings[0].Code
	}
	return v
}

// rank orders findings, the worst first. Changes that are missing between others are damage, and are reported as that.
func (f Facts) rank(one Finding) int {
	order := []Code{
		OtherCluster, Lost, Damaged, NotVerified, Failed, Missing, TwoHistories, WrongKeys, NoRebuild, Late, WrongClock, Incomplete, Doubtful, Unproven,
	}
	if l := f.Listing; l != nil && l.Lost.Bases == 0 && l.Lost.Began.IsZero() {
		order[1], order[2] = Damaged, Lost
	}
	if one.Minor {
		return len(order)
	}
	return slices.Index(order, one.Code)
}

func (f Facts) depth() Depth {
	switch {
	case f.Reading != nil && f.Reading.Restored:
		return Restored
	case f.Reading != nil:
		return Read
	case f.Writer != nil:
		return Reported
	case f.Listing != nil:
		return Listed
	}
	return ByAge
}
