package tune

import (
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

const gib = int64(1) << 30

// etcd's own limits for a warning (server/v3 etcdserver recommendedMaxRequestBytes)
// and defaults (embed DefaultMaxRequestBytes, storage DefaultQuotaBytes).
const (
	defaultRequest = 3 << 19
	maxRequest     = 10 << 20
	defaultQuota   = 2 * gib
)

// rules returns all flags except the two timeouts, for members of a version. Defaults are from
// NewConfig of server/v3 embed in 3.5.35, 3.6.16, 3.7.3 and 3.8.0-alpha.0; those of 3.4 are from
// its documentation.
func rules(minor Minor) []flag {
	catchUp := flag{name: "snapshot-catchup-entries", older: "experimental-snapshot-catchup-entries", defaults: []since{{oldest, "5000"}}, normal: wholeNumber,
		source: "server/v3 etcdserver, DefaultSnapshotCatchUpEntries", judge: always("a follower that is further behind gets a whole snapshot")}
	if minor < featureGates {
		catchUp.name = catchUp.older
	}
	all := []flag{
		{name: "snapshot-count", defaults: []since{{4, "100000"}, {6, "10000"}}, normal: wholeNumber,
			source: "etcd.io/docs tuning, Snapshot tuning", judge: judgeSnapshotCount},
		catchUp,
		{name: "quota-backend-bytes", defaults: []since{{oldest, "0"}}, normal: quotaBytes,
			source: "etcd.io/docs FAQ, Space quota", judge: judgeQuota},
		{name: "auto-compaction-mode", defaults: []since{{oldest, "periodic"}},
			source: "etcd.io/docs maintenance, Auto Compaction", judge: always("it says how auto-compaction-retention counts")},
		{name: "auto-compaction-retention", defaults: []since{{oldest, "0"}},
			source: "etcd.io/docs maintenance, Auto Compaction", judge: judgeRetention},
		{name: "max-request-bytes", defaults: []since{{oldest, strconv.Itoa(defaultRequest)}}, normal: wholeNumber,
			source: "etcd.io/docs system limits, Request size limit", judge: judgeRequest},
		{name: "pre-vote", defaults: []since{{4, "false"}, {5, "true"}}, normal: truth,
			source: "etcd CHANGELOG-3.5", judge: must("true", LevelWarning, "a member that comes back does not disturb the leader")},
		{name: "initial-election-tick-advance", defaults: []since{{oldest, "true"}}, normal: truth,
			source: "etcd-io/etcd#9333", judge: judgeTickAdvance},
		{name: "max-wals", defaults: []since{{oldest, "5"}}, normal: wholeNumber,
			source: "etcd.io/docs configuration", judge: judgeFiles},
		{name: "metrics", defaults: []since{{oldest, "basic"}},
			source: "etcd.io/docs configuration", judge: always("extensive adds the latency of each gRPC method (grpc_server_handling_seconds)")},
		{name: "listen-metrics-urls", own: true,
			source: "etcd.io/docs monitoring", judge: judgeMetricsURLs},
		{name: "unsafe-no-fsync", defaults: []since{{oldest, "false"}}, normal: truth,
			source: "etcd.io/docs configuration, Unsafe", judge: must("false", LevelCritical, "with it, what was acknowledged is lost when the power goes")},
		{name: "force-new-cluster", defaults: []since{{oldest, "false"}}, normal: truth,
			source: "etcd.io/docs configuration, Unsafe", judge: must("false", LevelCritical, "with it, the next restart makes a cluster of this member alone")},
		{name: "strict-reconfig-check", defaults: []since{{oldest, "true"}}, normal: truth,
			source: "etcd.io/docs configuration", judge: must("true", LevelWarning, "it refuses a change of members that loses the quorum")},
		{name: "enable-pprof", defaults: []since{{oldest, "false"}}, normal: truth,
			source: "etcd.io/docs configuration", judge: must("false", LevelWarning, "with it, every client may take profiles, which costs time and shows memory")},
	}
	if minor < 8 { // removed in 3.8: etcd-io/etcd#22306
		all = append(all, flag{name: "max-snapshots", defaults: []since{{oldest, "5"}}, normal: wholeNumber,
			source: "etcd.io/docs configuration", judge: judgeFiles})
	}
	return append(all, corruptionChecks(minor)...)
}

// corruptionChecks returns the flags for finding corruption. Since 3.6 they are feature gates
// (3.6's features.ExperimentalFlagToFeatureMap).
func corruptionChecks(minor Minor) []flag {
	const source = "etcd.io/docs data corruption"
	if minor >= featureGates {
		return []flag{{name: "feature-gates", defaults: []since{{oldest, ""}}, normal: sortedList, source: source, judge: judgeGates}}
	}
	initial := flag{name: "experimental-initial-corrupt-check", defaults: []since{{oldest, "false"}}, normal: truth, has: ungated, source: source,
		judge: must("true", LevelSuggest, "a member compares its data with the others' before it serves any")}
	if minor < 5 {
		return []flag{initial}
	}
	return []flag{initial, {name: "experimental-compact-hash-check-enabled", defaults: []since{{oldest, "false"}}, normal: truth, has: hashChecked, source: source,
		judge: must("true", LevelSuggest, "the leader compares the members' hashes every minute, and raises CORRUPT")}}
}

// always returns a rule that accepts every value.
func always(reason string) func(*adviser, string) ruling {
	return func(*adviser, string) ruling { return ruling{LevelKeep, "", reason} }
}

// must returns a rule that accepts one value.
func must(want string, level Level, reason string) func(*adviser, string) ruling {
	return func(_ *adviser, value string) ruling {
		if value != want {
			return ruling{level, want, reason}
		}
		return ruling{LevelKeep, "", reason}
	}
}

func judgeSnapshotCount(a *adviser, value string) ruling {
	n, _ := strconv.ParseInt(value, 10, 64)
	switch {
	case n > 100000:
		return ruling{LevelWarning, "10000", "so many entries between snapshots may slow writes down"}
	case n > 0 && n < a.options.FewEntries: // 0 means etcd's default
		return ruling{LevelSuggest, "10000", fmt.Sprintf("less than %d makes snapshots all the time (our own number; OpenShift's is 5000)", a.options.FewEntries)}
	case a.minor() < 6:
		return ruling{LevelKeep, "", "before 3.6 the memory for raft's entries grows with it"}
	}
	return ruling{LevelKeep, "", "from 3.6 on it costs no memory: entries are trimmed every 100"}
}

func judgeQuota(a *adviser, value string) ruling {
	current, _ := strconv.ParseInt(value, 10, 64)
	size, missing := a.largestDB()
	most, share := max(etcd.LargestQuota, etcd.QuotaFor(size)), float64(size)/float64(current)
	switch {
	case current < 0:
		return ruling{LevelWarning, strconv.FormatInt(most, 10), "there is no quota: the database may grow until the disk is full"}
	case current > etcd.LargestQuota && most > etcd.LargestQuota:
		return ruling{LevelWarning, "", "etcd itself warns of more than 8 GiB, but the database needs more: make it smaller first"}
	case current > etcd.LargestQuota:
		return ruling{LevelWarning, strconv.FormatInt(most, 10), "etcd itself warns of more than 8 GiB: a restart reads all of it, and memory must hold it"}
	case share >= a.options.FullDB && current < etcd.LargestQuota:
		return ruling{LevelWarning, strconv.FormatInt(etcd.RaisedQuota(size, current), 10),
			fmt.Sprintf("the database has %.0f%% of it (from %.0f%% on is our own number): compact and defragment, or raise it", 100*share, 100*a.options.FullDB)}
	case share >= a.options.FullDB:
		return ruling{LevelWarning, "", fmt.Sprintf("the database has %.0f%% of it: compact and defragment", 100*share)}
	case missing != "":
		return ruling{LevelUnknown, "", "how full it is was not measured: " + missing}
	}
	return ruling{LevelKeep, "", fmt.Sprintf("the database has %.0f%% of it; memory must hold all of it", 100*share)}
}

// largestDB returns the size of the largest known database, and why there may be a larger one.
func (a *adviser) largestDB() (size int64, missing string) {
	if len(a.facts.Members) == 0 {
		return 0, "no member is known"
	}
	for _, m := range a.facts.Members {
		if m.DBSize.Value == nil {
			missing = m.Name + ": " + m.DBSize.why()
			continue
		}
		size = max(size, *m.DBSize.Value)
	}
	return size, missing
}

func judgeRetention(a *adviser, value string) ruling {
	off := slices.Contains([]string{"", "0", "0s", "0m", "0h"}, value)
	kubernetes, interval := a.facts.Kubernetes.Value, a.facts.Compaction.Value
	switch {
	case kubernetes == nil:
		return ruling{LevelUnknown, "", "whether Kubernetes' API server compacts it is not known: " + a.facts.Kubernetes.why()}
	case !*kubernetes && off:
		return ruling{LevelSuggest, a.retention(), "nothing compacts it, and the database grows with every write: 1h to 10h is usual"}
	case !*kubernetes:
		return ruling{LevelKeep, "", "etcd compacts by itself"}
	case !off && interval != nil && *interval == 0:
		return ruling{LevelKeep, "", "the API server doesn't compact (--etcd-compaction-interval=0), etcd does"}
	case !off:
		return ruling{LevelSuggest, "0", "Kubernetes' API server compacts already, every 5 minutes by default"}
	case interval == nil:
		return ruling{LevelUnknown, "", "the API server compacts, unless --etcd-compaction-interval is 0, which is not known: " + a.facts.Compaction.why()}
	case *interval == 0:
		return ruling{LevelWarning, a.retention(), "nothing compacts it: the API server has --etcd-compaction-interval=0"}
	}
	return ruling{LevelKeep, "", fmt.Sprintf("Kubernetes' API server compacts every %s", deadline.Latency.Format(*interval))}
}

// retention returns a suggestion in the members' unit: time or revisions.
func (a *adviser) retention() string {
	for _, c := range a.read(flag{name: "auto-compaction-mode"}) {
		if c.Value == "revision" {
			return "10000"
		}
	}
	return "1h"
}

func judgeRequest(_ *adviser, value string) ruling {
	n, _ := strconv.ParseInt(value, 10, 64)
	switch {
	case n > maxRequest:
		return ruling{LevelWarning, strconv.Itoa(defaultRequest), "etcd itself warns of more than 10 MiB: a large request holds up all others"}
	case n != defaultRequest:
		return ruling{LevelWarning, strconv.Itoa(defaultRequest), "it is not the default, 1.5 MiB, which etcd and Kubernetes are tested with"}
	}
	return ruling{LevelKeep, "", "larger requests hold up all others"}
}

func judgeTickAdvance(a *adviser, value string) ruling {
	switch {
	case value == "false":
		return ruling{LevelKeep, "", "a member that restarts waits for its leader for the whole timeout"}
	case a.Timing == nil:
		return ruling{LevelUnknown, "", "it depends on the election-timeout, which is not settled"}
	case a.Timing.Election > defaultElection && *a.Timing != a.options.Usual:
		return ruling{LevelSuggest, "false", "with it, a distant member that restarts may start an election too early"}
	}
	return ruling{LevelKeep, "", "the default suits short round trips"}
}

func judgeFiles(_ *adviser, value string) ruling {
	if value == "0" {
		return ruling{LevelWarning, "5", "0 keeps every file there ever was, until the disk is full"}
	}
	return ruling{LevelKeep, "", "older files are removed"}
}

func judgeMetricsURLs(_ *adviser, value string) ruling {
	if value == "" {
		return ruling{LevelSuggest, "http://127.0.0.1:2381", "without it metrics and health need a client certificate"}
	}
	for text := range strings.SplitSeq(value, ",") {
		if u, err := url.Parse(text); err == nil && u.Scheme == "http" && !loopback(u.Hostname()) {
			return ruling{LevelKeep, "", "metrics are there without TLS for whoever reaches " + u.Host}
		}
	}
	return ruling{LevelKeep, "", "metrics and health are there without a client certificate"}
}

func loopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// judgeGates suggests the two checks for corruption, in addition to the gates that are set. It leaves out a gate whose
// former flag is set: 3.6 doesn't start with both (server/v3 embed, SetFeatureGatesFromExperimentalFlags).
func judgeGates(a *adviser, value string) ruling {
	gates := map[string]string{}
	for text := range strings.SplitSeq(value, ",") {
		if name, on, ok := strings.Cut(text, "="); ok {
			gates[name] = on
		}
	}
	var missing, off []string
	for _, gate := range []struct{ name, former string }{
		{"CompactHashCheck", "experimental-compact-hash-check-enabled"}, {"InitialCorruptCheck", "experimental-initial-corrupt-check"},
	} {
		set, on, unread := 0, 0, 0
		for _, m := range a.facts.Members {
			switch former := m.specified(flag{name: gate.former}); {
			case former.Missing != "":
				unread++
			case former.Value != "":
				if set++; isTrue(former.Value) {
					on++
				}
			}
		}
		switch {
		case isTrue(gates[gate.name]), on > 0 && on+unread == len(a.facts.Members):
		case set > 0:
			off = append(off, fmt.Sprintf("replace --%s with the gate %s=true on each member", gate.former, gate.name))
		default:
			gates[gate.name], missing = "true", append(missing, gate.name+"=true")
		}
	}
	if off != nil {
		return ruling{LevelWarning, "", strings.Join(off, ", and ") + ", so that the members compare their data"}
	}
	if missing == nil {
		return ruling{LevelKeep, "", "the members compare their data at each start and every minute"}
	}
	var texts []string
	for _, name := range slices.Sorted(maps.Keys(gates)) {
		texts = append(texts, name+"="+gates[name])
	}
	return ruling{LevelSuggest, strings.Join(texts, ","), "add " + strings.Join(missing, ",") + ", so that the members compare their data"}
}

func isTrue(text string) bool {
	on, err := strconv.ParseBool(text)
	return err == nil && on
}

func wholeNumber(text string) (string, error) {
	n, err := strconv.ParseInt(text, 0, 64)
	if err != nil {
		return "", fmt.Errorf("%q is no number", text)
	}
	return strconv.FormatInt(n, 10), nil
}

// quotaBytes replaces 0 by etcd's default.
func quotaBytes(text string) (string, error) {
	if n, err := wholeNumber(text); err != nil || n != "0" {
		return n, err
	}
	return strconv.FormatInt(defaultQuota, 10), nil
}

func truth(text string) (string, error) {
	on, err := strconv.ParseBool(text)
	if err != nil {
		return "", fmt.Errorf("%q is neither true nor false", text)
	}
	return strconv.FormatBool(on), nil
}

// sortedList makes lists comparable, because their order has no meaning.
func sortedList(text string) (string, error) {
	list := strings.Split(strings.ReplaceAll(text, " ", ""), ",")
	slices.Sort(list)
	return strings.Join(list, ","), nil
}
