package health

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

const (
	openShift    = "OpenShift, cluster-etcd-operator"
	spaceQuota   = "etcd maintenance guide, space quota"
	maxQuotaText = "server/v3 storage.MaxQuotaBytes"
)

// spaceChecks returns the checks of the database's size, quota, fragmentation and compaction.
func spaceChecks() []Check {
	return []Check{
		{
			ID: "H20", Title: "alarms", Category: Space, judge: judgeAlarms,
			Measures: "the active alarms of each member and of the whole cluster, as any member reports them",
			Source:   spaceQuota + "; data corruption",
			action:   advice.ExplainAlarm(),
		},
		{
			ID: "H21", Title: "database and quota", Category: Space, judge: judgeQuotaUse,
			Limits:   []string{"db-quota-info", "db-quota", "db-quota-critical"},
			Measures: "database size against the quota; at the quota etcd refuses writes",
			Source:   openShift,
			Remedy:   command.Textf("free unused space: %s; if that is not enough, see what fills it: %s", command.New(command.Cluster, "defrag"), command.New(command.Cluster, "top")),
		},
		{
			ID: "H22", Title: "database growth", Category: Space, judge: judgeGrowth,
			Limits:   []string{"db-growth-horizon", "db-growth-sample", "db-growth-least"},
			Measures: "the growth of etcd_mvcc_db_total_size_in_bytes between two readings, and when the quota is full at that rate",
			Source:   etcdMixin + "etcdExcessiveDatabaseGrowth",
			Remedy:   command.Textf("see which objects are written so often, and stop what writes them: %s", command.New(command.Cluster, "tail")),
		},
		{
			ID: "H23", Title: "fragmentation", Category: Space, judge: judgeFragmentation, Limits: []string{"db-in-use", "db-in-use-least"},
			Measures: "the share of the database that is in use",
			Source:   etcdMixin + "etcdDatabaseHighFragmentationRatio",
			Remedy:   command.Textf("return it to the disk, one member at a time: %s", command.New(command.Cluster, "defrag")),
		},
		{
			ID: "H24", Title: "database sizes", Category: Space, judge: judgeSizes, Limits: []string{"db-size-ratio", "db-size-least"},
			Measures: "the largest database against the smallest",
			Source:   "ours",
			Remedy:   command.Textf("defragment the members: %s", command.New(command.Cluster, "defrag")),
		},
		{
			ID: "H25", Title: "quota", Category: Space, judge: judgeQuota, Limits: []string{"quota-size"},
			Measures: "the quota, compared with 8 GiB and with the node's memory",
			Source:   "etcd FAQ, system requirements; " + maxQuotaText,
			action:   advice.LowerQuota(),
		},
		{
			ID: "H26", Title: "compaction", Category: Space, judge: judgeCompaction,
			Limits:   []string{"compaction-age", "compaction-age-critical"},
			Measures: "etcd_debugging_mvcc_db_compaction_last of each member",
			Source:   "kube-apiserver etcd3/compact.go (every 5 minutes); the limits are ours",
			action:   advice.CompactNow(),
		},
	}
}

func spaceLimits() []Limit {
	const MiB, GiB = 1 << 20, 1 << 30
	return []Limit{
		{"db-quota-info", 0.65, Share, "H21", Info, openShift},
		{"db-quota", 0.75, Share, "H21", Warning, openShift},
		{"db-quota-critical", etcd.NearlyFull, Share, "H21", Critical, openShift},
		{"db-growth-horizon", 4 * 3600, Duration, "H22", Warning, etcdMixin + "etcdExcessiveDatabaseGrowth"},
		{"db-growth-sample", 60, Duration, "H22", Warning, "ours"},
		{"db-growth-least", MiB, Bytes, "H22", Warning, "ours"},
		{"db-in-use", 0.5, Share, "H23", Warning, etcdMixin + "etcdDatabaseHighFragmentationRatio"},
		{"db-in-use-least", 100 * MiB, Bytes, "H23", Warning, etcdMixin + "etcdDatabaseHighFragmentationRatio"},
		{"db-size-ratio", 2, Count, "H24", Info, "ours"},
		{"db-size-least", 100 * MiB, Bytes, "H24", Info, "ours"},
		{"quota-size", 8 * GiB, Bytes, "H25", Warning, maxQuotaText},
		{"compaction-age", 15 * 60, Duration, "H26", Warning, "ours"},
		{"compaction-age-critical", 3600, Duration, "H26", Critical, "ours"},
	}
}

func judgeAlarms(f *Facts, _ Limits, o *outcome) {
	raised := f.alarms()
	for _, alarm := range sortedKeys(raised) { // CORRUPT before NOSPACE
		o.critical("%s, raised by %s: %s", alarm, strings.Join(raised[alarm], ", "), alarmMeans(alarm))
	}
	switch {
	case raised["CORRUPT"] != nil:
		o.fix("don't disarm it. First find the damaged member: %s; then replace that member: %s",
			command.New(command.Cluster, "health", "--check", "H40", "--deep"), command.New(command.Cluster, "member", "replace", "NAME", "--overrule", "running"))
	case raised["NOSPACE"] != nil:
		o.fix("delete the history, and free its space, which also disarms the alarm: %s", command.New(command.Cluster, "defrag", "--compact"))
	}
	answered := slices.ContainsFunc(f.Members, func(m Member) bool { return m.silent() == "" })
	if !answered { // one member is enough, because each reports all alarms
		f.answering(o)
		return
	}
	o.ok("no alarm is raised")
}

// alarms returns the names of the members that have each type of alarm.
func (f *Facts) alarms() map[string][]string {
	raised := map[string][]string{}
	for _, m := range f.Members {
		for _, alarm := range m.View.Alarms {
			raised[alarm] = append(raised[alarm], m.Name())
		}
	}
	for _, alarm := range f.observed().Alarms {
		by := "member " + alarm.MemberID.String() + ", which is no longer in the cluster"
		switch {
		case alarm.MemberID == 0:
			by = "no known member (0)"
		case len(f.listed()) == 0: // no member list was read
			by = "member " + alarm.MemberID.String()
		}
		raised[alarm.Type] = append(raised[alarm.Type], by)
	}
	return raised
}

func alarmMeans(alarm string) string {
	switch alarm {
	case "CORRUPT":
		return "etcd has seen members with different data, and refuses requests"
	case "NOSPACE":
		return "etcd takes only reads and deletes"
	}
	return "etcd may refuse requests"
}

const noQuota = "its quota is not known"

func judgeQuotaUse(f *Facts, limits Limits, o *outcome) {
	used, most := read(f.Members, o, quotaUse), 0.0
	for _, m := range used {
		most = max(most, m.Value)
		var level Level
		switch {
		case m.Value >= limits.at("db-quota-critical"):
			level = Critical
		case m.Value >= limits.at("db-quota"):
			level = Warning
		case m.Value >= limits.at("db-quota-info"):
			level = Info
		default:
			continue
		}
		o.say(level, "%s uses %.0f%% of its quota: %s of %s", m.Name(), m.Value*100, etcd.Size(last(m.Member).DBSize), etcd.Size(m.View.Quota))
	}
	if len(used) > 0 {
		o.ok("at most %.0f%% of a quota is used", max(math.Ceil(most*100), 1))
	}
}

// quotaUse returns the share of the quota that m's database uses, or 0 if the quota is disabled.
func quotaUse(m Member) Fact[float64] {
	switch {
	case m.silent() != "":
		return Unknown[float64](m.silent())
	case m.View.Quota == 0:
		return Unknown[float64](noQuota)
	case m.View.Quota < 0:
		return Known(0.0)
	}
	return Known(float64(last(m).DBSize) / float64(m.View.Quota))
}

func judgeGrowth(f *Facts, limits Limits, o *outcome) {
	grown := read(f.Members, o, f.growth)
	for _, m := range grown {
		if m.Value.bytes > 0 && m.Value.bytes >= limits.at("db-growth-least") {
			judgeGrowing(m, f.Sample, limits, o)
		}
	}
	if len(grown) > 0 {
		o.ok("no database grows towards its quota")
	}
}

// growth describes how a database has grown.
type growth struct {
	bytes float64
	apart time.Duration // the time in which it grew
	left  float64       // bytes until the quota is full
	limit bool          // there is a quota
}

func (f *Facts) growth(m Member) Fact[growth] {
	const size = "etcd_mvcc_db_total_size_in_bytes"
	change := f.change(m, size)
	if !change.Known() {
		return Unknown[growth](change.Reason)
	}
	if m.View.Quota == 0 {
		return Unknown[growth](noQuota)
	}
	left := float64(m.View.Quota) - m.value(size).Value
	return Known(growth{change.Value, f.twoPages(m).Value.apart, max(left, 0), m.View.Quota > 0})
}

// judgeGrowing judges a database that has grown. In a short sample, that is only Info, because the next
// compaction may free the space again.
func judgeGrowing(m reading[growth], sample time.Duration, limits Limits, o *outcome) {
	g := m.Value
	text := fmt.Sprintf("%s grew by %s in %s", m.Name(), etcd.Size(g.bytes), max(g.apart.Round(time.Second), time.Second))
	full := g.left / g.bytes * g.apart.Seconds()
	if !g.limit || full > limits.at("db-growth-horizon") {
		o.shows("%s", text)
		return
	}
	text += fmt.Sprintf(": if that goes on, its quota is full in %s", max(time.Duration(full*float64(time.Second)).Round(time.Minute), time.Minute))
	if max(g.apart, sample) < limits.seconds("db-growth-sample") { // the second answer may have come sooner
		o.info("%s", text)
		o.fix("measure for longer: %s", command.New(command.Cluster, "health", "--check", "H22", "--sample", limits.seconds("db-growth-sample").String()))
		return
	}
	o.warn("%s", text)
}

func judgeFragmentation(f *Facts, limits Limits, o *outcome) {
	loose := false
	members := read(f.Members, o, inUse)
	for _, m := range members {
		size, used := last(m.Member).DBSize, last(m.Member).DBSizeInUse
		if m.Value >= limits.at("db-in-use") || float64(used) <= limits.at("db-in-use-least") {
			continue
		}
		loose = true
		o.warn("%s has %.0f%% of its database in use: %s of %s can be reclaimed", m.Name(), m.Value*100, etcd.Size(size-used), etcd.Size(size))
	}
	if loose {
		o.fix("return it to the disk, one member at a time: %s", command.New(command.Cluster, "defrag", "--auto"))
	}
	if len(members) > 0 {
		o.ok("no database has much to reclaim")
	}
}

// inUse returns the share of m's database that is in use.
func inUse(m Member) Fact[float64] {
	if m.silent() != "" {
		return Unknown[float64](m.silent())
	}
	status := last(m)
	switch {
	case status.Learner:
		return Unknown[float64]("it is a learner, which can't be defragmented")
	case status.DBSizeInUse == 0 || status.DBSize == 0:
		return Unknown[float64]("it does not tell what is in use")
	}
	return Known(float64(status.DBSizeInUse) / float64(status.DBSize))
}

func judgeSizes(f *Facts, limits Limits, o *outcome) {
	answered := f.answering(o)
	bySize := func(a, b Member) int { return cmp.Compare(last(a).DBSize, last(b).DBSize) }
	switch {
	case len(answered) == 0:
		return
	case len(answered) == 1 && len(f.Members) > 1:
		o.unknown("", onlyOne)
		return
	}
	least, most := slices.MinFunc(answered, bySize), slices.MaxFunc(answered, bySize)
	small, large := last(least).DBSize, last(most).DBSize
	o.shows("from %s (%s) to %s (%s)", etcd.Size(small), least.Name(), etcd.Size(large), most.Name())
	if float64(large) >= limits.at("db-size-least") && float64(large) > limits.at("db-size-ratio")*float64(small) {
		o.info("the databases differ: %s holds more than %g times what %s does", most.Name(), limits.at("db-size-ratio"), least.Name())
		o.fix("defragment the members: %s", command.New(command.Cluster, "defrag"))
	}
	o.ok("the databases are of about one size")
}

// judgeQuota also judges members that don't answer, because their quota is in their settings.
func judgeQuota(f *Facts, limits Limits, o *outcome) {
	quotas := read(f.Members, o, func(m Member) Fact[int64] {
		if m.View.Quota == 0 {
			return Unknown[int64](cmp.Or(m.silent(), noQuota))
		}
		return Known(m.View.Quota)
	})
	for _, m := range quotas {
		memory := int64(0)
		if m.Pod != nil {
			memory = m.Pod.NodeMemory
		}
		switch {
		case m.Value < 0:
			o.warn("%s has no quota: its database may grow past what etcd is made for, until the disk is full", m.Name())
		case float64(m.Value) > limits.at("quota-size"):
			o.warn("%s has a quota of %s (%d bytes), more than the %s that etcd is made for", m.Name(), etcd.Size(m.Value), int64(m.Value), etcd.Size(limits.at("quota-size")))
		case memory == 0:
			o.unknown(m.Name(), "its node's memory is not known")
		case m.Value > memory:
			o.warn("%s has a quota of %s, more than the %s of memory of its node", m.Name(), etcd.Size(m.Value), etcd.Size(memory))
			o.fixSummary("give the node of %s more than %s of memory", m.Name(), etcd.Size(m.Value))
		}
	}
	if o.remedy.IsZero() && slices.ContainsFunc(f.Members, func(m Member) bool { return needsLargeQuota(m.View) }) {
		o.advise(advice.Shrink())
	}
	if slices.ContainsFunc(quotas, func(m reading[int64]) bool { return m.Pod != nil && m.Pod.NodeMemory > 0 }) {
		o.ok("quotas fit")
	} else if len(quotas) > 0 {
		o.ok("no quota is more than etcd is made for")
	}
}
