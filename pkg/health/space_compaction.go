package health

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
)

// kubeCompacts is the default of kube-apiserver's --etcd-compaction-interval.
const kubeCompacts = 5 * time.Minute

// compactor is the program that compacts regularly.
type compactor struct {
	who   string        // empty if there is none
	slack time.Duration // added to the limits if the interval is longer than usual
}

func judgeCompaction(f *Facts, limits Limits, o *outcome) {
	by := f.compactor()
	if !by.Known() {
		o.unknown("", by.Reason)
		return
	}
	warning := limits.seconds("compaction-age") + by.Value.slack
	critical := limits.seconds("compaction-age-critical") + by.Value.slack
	members := read(f.Members, o, func(m Member) Fact[idleness] { return idleSince(m, warning) })
	if by.Value.who == "" {
		judgeUncompacted(f, members, warning, o)
		return
	}
	for _, m := range members {
		idle := m.Value
		o.graded(idle.age.Seconds(), warning.Seconds(), critical.Seconds(), "%s %s", m.Name(), idle.text)
	}
}

// compactor returns the API servers, or else etcd's own auto-compaction.
func (f *Facts) compactor() Fact[compactor] {
	if f.forKubernetes() {
		if every := f.Kubernetes.compactsEvery(); every > 0 {
			return Known(compactor{"the API servers", max(every-kubeCompacts, 0)})
		}
	}
	if f.Kubernetes == nil && f.System.Rancher() { // only their API servers use it
		return Known(compactor{"the API servers", 0})
	}
	return f.autoCompaction()
}

func (f *Facts) forKubernetes() bool { return f.Kubernetes != nil && f.Kubernetes.Serves != "" }

// compactsEvery returns the shortest interval of all API servers, because one that compacts is enough.
// It returns 0 if all have it disabled.
func (k *Kubernetes) compactsEvery() time.Duration {
	every := time.Duration(0)
	for _, server := range k.Servers {
		interval, err := time.ParseDuration(cmp.Or(server.Flags["etcd-compaction-interval"], kubeCompacts.String()))
		if err != nil {
			interval = kubeCompacts // can't happen: the API server would not have started
		}
		if interval > 0 && (every == 0 || interval < every) {
			every = interval
		}
	}
	if len(k.Servers) == 0 {
		return kubeCompacts
	}
	return every
}

// autoCompaction returns etcd's own auto-compaction. The leader does it, but any member may become the
// leader.
func (f *Facts) autoCompaction() Fact[compactor] {
	known := false
	for _, m := range f.Members {
		if len(m.Settings.Value) == 0 {
			continue
		}
		known = known || !f.partial(m)
		retention := autoRetention(m.Settings.Value["auto-compaction-retention"])
		switch {
		case retention == 0:
		case m.Settings.Value["auto-compaction-mode"] == "revision":
			return Unknown[compactor]("auto-compaction counts revisions, not time")
		default: // it compacts at least once in each retention period
			return Known(compactor{"auto-compaction", retention})
		}
	}
	if !known {
		return Unknown[compactor]("whether anything compacts it is not known")
	}
	return Known(compactor{})
}

// autoRetention parses --auto-compaction-retention, which is like "10h" or a number of hours (server/v3 embed
// parseCompactionRetention). 0 means that auto-compaction is off.
func autoRetention(text string) time.Duration {
	if hours, err := strconv.Atoi(text); err == nil {
		return time.Duration(hours) * time.Hour
	}
	retention, _ := time.ParseDuration(text) // with an error, etcd would not have started
	return retention
}

// idleness is the time since a member's last compaction.
type idleness struct {
	age  time.Duration
	text string // for example "last compacted 2m0s ago"
}

// idleSince returns the time since m's last compaction. The metric is 0 when a process starts
// (server/v3 storage/mvcc, dbCompactionLast), so the time is unknown if the process is younger than
// limit and has not compacted yet.
func idleSince(m Member, limit time.Duration) Fact[idleness] {
	last := m.value("etcd_debugging_mvcc_db_compaction_last")
	if !last.Known() {
		return Unknown[idleness](last.Reason)
	}
	revision, compacted := m.value("etcd_debugging_mvcc_current_revision"), m.value("etcd_debugging_mvcc_compact_revision")
	if revision.Known() && compacted.Known() && revision.Value == compacted.Value {
		return Known(idleness{0, "has nothing to compact"})
	}
	if last.Value > 0 {
		age := m.Now.Value.Since(unix(last.Value))
		return Known(idleness{age, fmt.Sprintf("last compacted %s ago", max(age.Round(time.Second), time.Second))})
	}
	uptime := m.uptime()
	switch {
	case !uptime.Known():
		return Unknown[idleness]("it has not compacted since its process began, whenever that was")
	case uptime.Value < limit:
		return Unknown[idleness](fmt.Sprintf("its process began %s ago and has not compacted yet", max(uptime.Value.Round(time.Second), time.Second)))
	}
	return Known(idleness{uptime.Value, fmt.Sprintf("has not compacted since its process began %s ago", max(uptime.Value.Round(time.Second), time.Second))})
}

// judgeUncompacted judges an etcd without regular compaction. Its clients may still compact it.
func judgeUncompacted(f *Facts, members []reading[idleness], limit time.Duration, o *outcome) {
	for _, m := range members {
		if m.Value.age < limit {
			o.ok("%s %s, though nothing is set to compact it", m.Name(), m.Value.text)
			return
		}
		o.shows("%s %s", m.Name(), m.Value.text)
	}
	if f.forKubernetes() {
		o.warn("nothing compacts: the API servers are set not to (--etcd-compaction-interval=0), and etcd has no auto-compaction")
		o.advise(advice.EditAPIServer("on each control plane node, remove --etcd-compaction-interval=0"))
		return
	}
	if f.Kubernetes == nil {
		o.info("etcd itself is not set to compact; whether API servers do that is not seen from here")
		o.fix("nothing to do for an etcd of Kubernetes; for another one, set --auto-compaction-retention=1h")
		return
	}
	o.info("nothing is set to compact: the history of every key is kept, unless its users compact it")
	o.fix("add --auto-compaction-retention=1h to the command line of each member, and restart one after the other; nothing to do if its clients compact it")
}
