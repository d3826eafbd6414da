package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// These rules find alarms, and the limits that lead to one or to an outage. They too need only the members' answers.

// alarmHolders returns who has each type of alarm. etcd refuses writes for every alarm (server/v3 etcdserver/apply, uberApplier).
func (f facts) alarmHolders() map[string][]string {
	raised := map[string][]string{}
	for _, m := range f.Members {
		for _, alarm := range m.Alarms {
			who := m.Name
			if share, known := quotaShare(m); known && alarm == "NOSPACE" {
				who += fmt.Sprintf(" at %.0f%% of its quota", 100*share)
			}
			raised[alarm] = append(raised[alarm], who)
		}
	}
	for _, alarm := range f.Alarms {
		by := "a member that was removed, " + alarm.MemberID.String()
		switch {
		case alarm.MemberID == 0:
			by = "the whole cluster"
		case !slices.ContainsFunc(f.Members, isListed):
			by = "member " + alarm.MemberID.String()
		}
		raised[alarm.Type] = append(raised[alarm.Type], by)
	}
	return raised
}

// quotaShare returns how much of its quota a member's database takes.
func quotaShare(m etcd.MemberView) (share float64, known bool) {
	if m.Status == nil || m.Quota <= 0 {
		return 0, false
	}
	return float64(m.Status.DBSize) / float64(m.Quota), true
}

func (f facts) corruptAlarm() []Finding {
	if who := f.alarmHolders()["CORRUPT"]; who != nil {
		return asCritical(etcd.AtRisk, "members hold different data (alarm CORRUPT: "+strings.Join(who, ", ")+")", advice.FindOddMember())
	}
	return nil
}

func (f facts) otherAlarms() (all []Finding) {
	raised := f.alarmHolders()
	for _, alarm := range sortedKeys(raised) {
		switch who := strings.Join(raised[alarm], ", "); alarm {
		case "CORRUPT":
		case "NOSPACE":
			all = append(all, asCritical(etcd.ReadOnly, "the database is full ("+who+")", advice.FreePages(f.Members...))...)
		default:
			all = append(all, asCritical(etcd.AtRisk, "the alarm "+alarm+" is raised ("+who+")", advice.FindCause())...)
		}
	}
	return all
}

func (f facts) nearlyFullMembers() (all []Finding) {
	for _, m := range f.Members {
		if share, _ := quotaShare(m); share > etcd.NearlyFull && !slices.Contains(m.Alarms, "NOSPACE") {
			text := fmt.Sprintf("%s uses %.0f%% of its quota; etcd stops taking writes when it is full", m.Name, share*100)
			all = append(all, asWarning(etcd.AtRisk, text, advice.FreePages(m))...)
		}
	}
	return all
}

func (f facts) largeQuotas() (all []Finding) {
	fix := advice.LowerQuota()
	if slices.ContainsFunc(f.Members, needsLargeQuota) {
		fix = advice.Shrink()
	}
	for _, m := range f.Members {
		if m.Status != nil && m.Quota > etcd.LargestQuota {
			text := fmt.Sprintf("%s has a quota of %.1f GiB, more than the 8 GiB that etcd is made for", m.Name, float64(m.Quota)/(1<<30))
			all = append(all, asWarning(etcd.Attention, text, fix)...)
		}
	}
	return all
}

// needsLargeQuota reports whether a member's database needs more than the quota that etcd is made for.
func needsLargeQuota(m etcd.MemberView) bool {
	return m.Status != nil && etcd.QuotaFor(m.Status.DBSize) > etcd.LargestQuota
}

// endingCertificates finds those that expire soon. It begins with the one that expires first, and omits duplicates.
func (f facts) endingCertificates() (all []Finding) {
	type held struct {
		etcd.Certificate
		by string
	}
	var certificates []held
	for _, m := range f.Members {
		for _, c := range m.Certificates {
			certificates = append(certificates, held{c, m.Name})
		}
	}
	slices.SortStableFunc(certificates, func(a, b held) int { return cmp.Or(a.NotAfter.Compare(b.NotAfter), cmp.Compare(a.by, b.by)) })
	for _, c := range certificates {
		level, text := c.Expiry(c.by, f.At)
		if level != etcd.LevelOK && !slices.ContainsFunc(all, func(said Finding) bool { return said.Text == text }) {
			all = append(all, newFinding(etcd.AtRisk, level, text, advice.Renew()))
		}
	}
	return all
}
