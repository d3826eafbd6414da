package verdict

import (
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

var (
	seeDamage  = command.New(command.FoundArchive, "verify")
	acceptLoss = command.New(command.FoundArchive, "prune", "--accept-loss")
)

func ageFindings(v store.Freshness) []Finding {
	if v.State == "" || v.State == store.BackupOnTime {
		return nil
	}
	return []Finding{{Code: Code(v.State), Text: Lateness(v)}}
}

// Lateness says why a backup is not on time.
func Lateness(v store.Freshness) string {
	switch v.State {
	case store.BackupMissing:
		return "there is none that can be restored"
	case store.WrongClock:
		return "the newest backup is from " + stamp(v.Newest) + ", in the future, so its age is not known"
	}
	text := "the newest backup is from " + duration.HumanDuration(max(v.Age, time.Second)) + " ago, and the limit is " + duration.HumanDuration(v.LateAfter)
	if v.Every > 0 {
		text += "; one was stored every " + duration.HumanDuration(v.Every)
	}
	return text
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

func (r *Reading) findings() (found []Finding) {
	if r == nil {
		return nil
	}
	if r.Damaged {
		found = append(found, Finding{Code: Damaged, Read: true, Text: "some objects are damaged",
			Fix: command.Textf("copy them back from a second archive if you have one; or give them up: %s", acceptLoss)})
	}
	if r.LacksKey {
		found = append(found, Finding{Code: NotVerified, Read: true, Text: "the given private keys don't open everything"})
	}
	if r.Cold > 0 {
		found = append(found, coldFinding(r.Cold))
	}
	if r.Failure != "" {
		found = append(found, Finding{Code: Failed, Read: true, Text: r.Failure})
	}
	if r.NoRebuild {
		found = append(found, Finding{Code: NoRebuild, Read: true, Text: "the node files can't rebuild the cluster"})
	}
	return found
}

func coldFinding(objects int) Finding {
	return Finding{Code: NotVerified, Text: etcd.Count(objects, "object") + " in cold storage could not be read",
		Fix: command.Textf("bring them back with the store's own tools, and run this again")}
}

// findings leaves out the damage if all objects were read, and the doubt about a member if a later proof has passed.
func (l *Listing) findings(f Facts) (found []Finding) {
	if l == nil {
		return nil
	}
	if !l.Lost.isZero() {
		found = append(found, l.Lost.finding())
	}
	if f.Reading == nil {
		found = append(found, l.damageFindings()...)
	}
	if l.BadRecords {
		found = append(found, Finding{Code: Damaged, Text: "the archive's record or inventory can't be read, so a loss might not show",
			Fix: command.Textf("the next full backup stores it again; if there will be none: %s", acceptLoss)})
	}
	if l.Cold > 0 && f.Reading == nil && f.Freshness.State == store.BackupMissing {
		found = append(found, coldFinding(l.Cold))
	}
	if l.Unread != "" {
		found = append(found, Finding{Code: Failed, Text: "it is not known whether the archive is complete: " + l.Unread})
	}
	if l.OtherRecord {
		found = append(found, Finding{Code: OtherCluster, Text: "the archive's record names another cluster than its backups",
			Fix: command.Textf("find out who has written the archive's folder records/policy, and delete that folder")})
	}
	if l.Rival != "" && (l.Outlived || f.Writer == nil) { // a writer reports a copy that runs beside it
		found = append(found, l.rivalFinding())
	}
	if len(l.Lacks) > 0 {
		found = append(found, Finding{Code: WrongKeys, Text: "the newest backups are not encrypted for the archive's key " + store.JoinKeyIDs(l.Lacks),
			Fix: command.Textf("give their writer that public key as another --recipient; if it is no longer in use, add --drop-recipient %s", l.Lacks[0])})
	}
	if len(l.Dropped) > 0 {
		found = append(found, Finding{Code: WrongKeys, Text: "the newest full backup is encrypted for the dropped key " + store.JoinKeyIDs(l.Dropped),
			Fix: command.Textf("take that key away from its writer, and take another backup")})
	}
	if l.UnknownSigner {
		found = append(found, Finding{Code: WrongKeys, Text: "the newest backups are signed with a key that is not the archive's",
			Fix: command.Textf("give their writer the archive's signing key; if readers know the new one, add --overrule archive-keys")})
	}
	if len(l.Unrecorded) > 0 {
		found = append(found, unrecordedFinding("the newest full backup lacks", l.Unrecorded))
	}
	if l.Doubtful && !f.Writer.isProven() {
		found = append(found, Finding{Code: Doubtful, Text: "the last full backup is doubtful: its member may lack data, or have wrong data",
			Fix: command.Textf("repair etcd, and take another backup; see what is wrong: %s", command.New(command.Cluster, "status"))})
	}
	return found
}

func unrecordedFinding(lacks string, types []string) Finding {
	return Finding{Code: Incomplete, Text: lacks + " " + store.FirstOf(types) + ", which the API server doesn't show",
		Fix: command.Textf("repair that type, or pass it to the writer in --leave-out; see what fails: kubectl get %s -A", command.Quote(types[0]))}
}

func (l *Listing) damageFindings() []Finding {
	fix := command.Textf("see what is intact: %s", seeDamage)
	switch {
	case l.Damaged > 1:
		return []Finding{{Code: Damaged, Text: fmt.Sprintf("%s (and %d more)", l.Damage, l.Damaged-1), Fix: fix}}
	case l.Damaged > 0:
		return []Finding{{Code: Damaged, Text: l.Damage, Fix: fix}}
	case l.Faults > 0:
		return []Finding{{Code: Damaged, Text: "it had " + etcd.Count(l.Faults, "fault") + " when it was last read back", Fix: fix}}
	}
	return nil
}

func (l *Listing) rivalFinding() Finding {
	if !l.Outlived {
		return Finding{Code: TwoHistories, Minor: true, Text: "a restored copy of the cluster writes to the same archive, in timeline " + string(l.Rival),
			Fix: command.Textf("stop the copy's backup, or give it an archive of its own")}
	}
	return Finding{Code: TwoHistories, Text: "its newest backups are of a restored copy that has run beside its original, in timeline " + string(l.Rival),
		Fix: command.Textf("if that is a restore test, stop it, and keep the original's backup going; if it is the cluster now: %s",
			command.New(command.FoundArchive, "prune", "--successor", string(l.Rival)))}
}

func (l Loss) isZero() bool { return l.Bases+len(l.Nodes) == 0 && l.Revisions == 0 && l.Began.IsZero() }

func (l Loss) finding() Finding {
	if !l.Began.IsZero() {
		return Finding{Code: Lost, Text: "backups were deleted or overwritten from " + stamp(l.Began) + " on, and the bucket has their old versions",
			Fix: command.Textf("replace the store's keys, and read the bucket as it was: %s; once you have what you need, accept the loss: %s",
				command.New(command.Nothing, "backups", "--archive", l.Before), acceptLoss)}
	}
	return Finding{Code: Lost, Text: "deleted other than by pruning: " + l.String(),
		Fix: command.Textf("find out what has deleted them, such as a lifecycle rule; copy them back from a second archive, or accept the loss: %s", acceptLoss)}
}

// String lists what is lost.
func (l Loss) String() string {
	var parts []string
	switch {
	case l.Bases == 1:
		parts = append(parts, "the full backup of "+stamp(l.From))
	case l.Bases > 1:
		parts = append(parts, etcd.Count(l.Bases, "full backup")+" from "+stamp(l.From)+" to "+stamp(l.To))
	}
	if l.Revisions > 0 {
		parts = append(parts, "the changes of "+etcd.Count(int(l.Revisions), "revision"))
	}
	if len(l.Nodes) > 0 {
		parts = append(parts, "node files of "+strings.Join(l.Nodes, ", "))
	}
	if len(parts) == 0 {
		return "the backups from before " + stamp(l.Began)
	}
	return strings.Join(parts, "; ")
}
