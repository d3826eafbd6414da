package health

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// withSettings returns the members whose settings are known. It adds the reason for the others to o.
func (f *Facts) withSettings(o *outcome) []Member {
	return having(f.Members, o, func(m Member) string { return missing(m, m.Settings, m.Settings.Value == nil) })
}

func judgeFlags(f *Facts, _ Limits, o *outcome) {
	var found findings
	newest := f.newestMinor()
	members := f.withSettings(o)
	for _, m := range members {
		minor := newest // a member that does not answer may have failed to start because of a flag
		if version, err := m.version(); err == nil {
			minor = version.Minor
		}
		for _, flag := range sortedKeys(m.Settings.Value) {
			if minor > 0 && !f.System.Writes(flag) {
				judgeRemoved(&found, m, flag, minor, o)
			}
			if level, text := dangerous(flag, m.Settings.Value[flag]); text != "" {
				found.add(level, m.Name(), "--%s=%s: %s", flag, m.Settings.Value[flag], text).setting = flag + "=" + m.Settings.Value[flag]
			}
		}
	}
	found.addTo(o)
	if o.level.AtLeast(Warning) {
		worst := found.first(o.level)
		remove := advice.UnsetEverywhere(strings.Join(worst.of, ", "), worst.setting)
		if flag, _, _ := strings.Cut(worst.setting, "="); !f.canUnset(flag, newest) {
			remove = remove.ByHand()
		}
		o.advise(remove)
	}
	if len(found) == 0 {
		showSnapshotCount(members, o)
	}
	switch {
	case newest == 0:
		o.unknown("", "no member answers, so which flags its version refuses is not known")
	case len(f.withAllSettings(o)) > 0:
		o.ok("no flag that this etcd refuses")
	}
}

// canUnset reports whether tune --apply can remove a flag. It restarts the members, so all must answer. If etcd 3.7 runs
// with an experimental setting, that is not on its command line.
func (f *Facts) canUnset(flag string, minor int64) bool {
	return flag != "force-new-cluster" && (minor < 7 || !strings.HasPrefix(flag, "experimental-")) &&
		!slices.ContainsFunc(f.Members, func(m Member) bool { return m.silent() != "" })
}

// showSnapshotCount says that a flag which kubeadm sets is no problem, though etcd calls it deprecated.
func showSnapshotCount(members []Member, o *outcome) {
	for _, m := range members {
		if _, ok := m.Settings.Value["snapshot-count"]; ok {
			o.shows("%s: --snapshot-count stays in 3.8, which was to remove it (etcd #21162)", m.Name())
		}
	}
}

// newestMinor returns the highest minor version of the members that answer, for example 6 for 3.6. It
// returns 0 if none answers.
func (f *Facts) newestMinor() (minor int64) {
	for _, m := range f.Members {
		if version, err := m.version(); err == nil {
			minor = max(minor, version.Minor)
		}
	}
	return minor
}

// judgeRemoved checks for a flag that some minor version has removed, and that keeps that version from
// starting. If the member runs anyway, the setting is in its environment or a file, where etcd ignores
// unknown settings.
func judgeRemoved(found *findings, m Member, flag string, minor int64, o *outcome) {
	refusedBy := int64(0)
	switch {
	case strings.HasPrefix(flag, "experimental-"):
		refusedBy = 7
	case flag == "max-snapshots" || flag == "v2-deprecation":
		refusedBy = 8
	default:
		return
	}
	switch {
	case minor >= refusedBy && m.silent() == "":
		found.add(Warning, m.Name(), "--%s: 3.%d ignores it, and what it enabled is off", flag, refusedBy).setting = flag
	case minor >= refusedBy:
		found.add(Critical, m.Name(), "--%s: 3.%d does not start with it", flag, refusedBy).setting = flag
	case refusedBy == 8:
		o.shows("%s: --%s has to go before the upgrade to 3.8", m.Name(), flag)
	case minor+1 == refusedBy:
		found.add(Warning, m.Name(), "--%s: 3.%d, the next minor, does not start with it", flag, refusedBy).setting = flag
	default:
		found.add(Info, m.Name(), "--%s: 3.%d does not start with it", flag, refusedBy).setting = flag
	}
}

// dangerous returns what is wrong with a flag's value in any version, or "".
func dangerous(flag, value string) (level Level, text string) {
	switch {
	case flag == "unsafe-no-fsync" && isTrue(value):
		return Critical, "a crash loses data that was acknowledged"
	case flag == "force-new-cluster" && isTrue(value):
		return Critical, "it removes the other members at every start"
	case flag == "pre-vote" && !isTrue(value):
		return Warning, "a member that comes back may force an election"
	case flag == "strict-reconfig-check" && !isTrue(value):
		return Warning, "a member change can lose the quorum"
	case flag == "max-wals" && value == "0", flag == "max-snapshots" && value == "0":
		return Warning, "old files are never removed"
	case flag == "enable-pprof" && isTrue(value):
		return Warning, "every client may read the process' memory profile"
	}
	return OK, ""
}

func isTrue(value string) bool {
	b, err := strconv.ParseBool(value)
	return err == nil && b
}

// agreement is a setting that must be the same for all members.
type agreement struct {
	flag      string
	level     Level                     // the result's level if it differs
	otherwise func(minor int64) string  // returns etcd's default
	canonical func(value string) string // returns the same text for equal values
}

func agreements() []agreement {
	always := func(value string) func(int64) string { return func(int64) string { return value } }
	before := func(minor int64, old, value string) func(int64) string {
		return func(m int64) string {
			if m < minor {
				return old
			}
			return value
		}
	}
	as := strings.ToLower
	return []agreement{
		{"heartbeat-interval", Critical, always("100"), milliseconds},
		{"election-timeout", Critical, always("1000"), milliseconds},
		{"quota-backend-bytes", Warning, always("2147483648"), quotaBytes},
		{"snapshot-count", Warning, before(6, "100000", "10000"), as},
		{"auto-compaction-mode", Warning, always("periodic"), as},
		{"auto-compaction-retention", Warning, always("0s"), duration},
		{"feature-gates", Warning, always(""), list},
		{"max-request-bytes", Warning, always("1572864"), as},
		{"max-txn-ops", Warning, always("128"), as},
		{"pre-vote", Warning, before(5, "false", "true"), as},
		{"strict-reconfig-check", Warning, always("true"), as},
		{"client-cert-auth", Warning, always("false"), as},
		{"peer-client-cert-auth", Warning, always("false"), as},
		{"auth-token", Warning, always("simple"), as},
		{"max-learners", Warning, always("1"), as},
		{"corrupt-check-time", Warning, always("0s"), period},
		{"compact-hash-check-time", Warning, always("1m0s"), period},
		{"watch-progress-notify-interval", Warning, always("10m0s"), period},
	}
}

// milliseconds returns the number that the flag takes, even if given a duration from
// etcd's log.
func milliseconds(value string) string {
	if d, err := time.ParseDuration(value); err == nil && d > 0 {
		return strconv.FormatInt(d.Milliseconds(), 10)
	}
	return value
}

func duration(value string) string {
	if d, err := time.ParseDuration(value); err == nil {
		return d.String()
	}
	return value
}

// period is duration for a setting that etcd's config file has in nanoseconds, as k3s and RKE2 write it.
func period(value string) string {
	if nanoseconds, err := strconv.ParseInt(value, 10, 64); err == nil {
		return time.Duration(nanoseconds).String()
	}
	return duration(value)
}

// quotaBytes replaces 0 by etcd's default (server/v3 storage, DefaultQuotaBytes).
func quotaBytes(value string) string {
	if value == "0" {
		return "2147483648"
	}
	return value
}

func list(value string) string {
	parts := strings.Split(value, ",")
	slices.Sort(parts)
	return strings.Join(parts, ",")
}

func judgeDrift(f *Facts, _ Limits, o *outcome) {
	members := f.withSettings(o)
	newest := f.newestMinor()
	for _, m := range members {
		for _, flag := range sortedKeys(m.Pending) {
			o.info("restart pending: %s, --%s: %s (its spec ≠ its process)", m.Name(), flag, m.Pending[flag])
			o.advise(advice.ApplyPending())
		}
	}
	if members = f.withAllSettings(o); len(members) == 1 && len(f.Members) > 1 {
		o.unknown("", "the settings of one member alone are known")
		return
	}
	for _, a := range agreements() {
		judgeAgreement(a, members, newest, o)
	}
	if len(members) > 0 {
		o.ok("%s run with the same settings", etcd.Count(len(members), "member"))
	}
}

func judgeAgreement(a agreement, members []Member, newest int64, o *outcome) {
	canApply := true
	values := map[string][]string{}
	for _, m := range members {
		minor := newest
		if version, err := m.version(); err == nil {
			minor = version.Minor
		}
		if a.flag == "feature-gates" && minor > 0 && minor < 6 {
			continue // this version has a separate flag for each feature
		}
		value := a.otherwise(minor)
		for _, name := range []string{"experimental-" + a.flag, a.flag} { // up to 3.6 some have the older name
			if set, ok := m.Settings.Value[name]; ok {
				value = a.canonical(set)
				canApply = canApply && name == a.flag // the members need the same name, too
			}
		}
		values[value] = append(values[value], m.Name())
	}
	if len(values) < 2 {
		return
	}
	var parts []string
	common := ""
	for _, value := range sortedKeys(values) {
		if len(values[value]) > 1 {
			common = value
		}
		parts = append(parts, fmt.Sprintf("%q of %s", value, strings.Join(values[value], ", ")))
	}
	o.say(a.level, "--%s differs: %s", a.flag, strings.Join(parts, "; "))
	fix := advice.AgreeOn(a.flag)
	if odd := outvoted(values); odd != "" {
		fix = advice.MatchOthers(odd, a.flag, common)
	}
	if !canApply {
		fix = fix.ByHand()
	}
	o.adviseSummary(fix)
}

const notOnCommandLine = "its command line doesn't have these settings, and its environment can't be read from here"

func judgeAccess(f *Facts, _ Limits, o *outcome) {
	var found findings
	members := f.withAllSettings(o)
	for _, m := range members {
		s := m.Settings.Value
		clients := cmp.Or(s["listen-client-urls"], "http://localhost:2379") + "," + s["listen-client-http-urls"]
		if m.mayAsk("") && !strings.Contains(clients, "http:") {
			o.unknown(m.Name()+", client port", notOnCommandLine)
		} else {
			judgePort(&found, m, clientPort, clients, isTrue(s["client-cert-auth"]) || s["trusted-ca-file"] != "")
		}
		peers := cmp.Or(s["listen-peer-urls"], "http://localhost:2380")
		if m.OnlyFlags && s["listen-peer-urls"] == "" || m.mayAsk("peer-") && !strings.Contains(peers, "http:") {
			o.unknown(m.Name()+", peer port", notOnCommandLine)
		} else {
			judgePort(&found, m, peerPort, peers, isTrue(s["peer-client-cert-auth"]) || s["peer-trusted-ca-file"] != "")
		}
		for _, port := range []listener{clientPort, peerPort} {
			if value := s[port.prefix+"client-cert-auth"]; value != "" && !isTrue(value) && s[port.prefix+"trusted-ca-file"] != "" {
				found.add(Warning, m.Name(), "the %s port has --%sclient-cert-auth=%s, so only its trusted CA makes it ask for a certificate",
					port.name, port.prefix, value).exposure = port.open
			}
		}
		for _, u := range parseURLs(s["listen-metrics-urls"]) {
			if u.Scheme == "http" && slices.Contains([]string{"", "0.0.0.0", "::"}, u.Hostname()) {
				found.add(Warning, m.Name(), "everyone who reaches the node can read etcd's metrics, at %s", u).exposure = advice.PublicMetrics
			}
		}
	}
	found.addTo(o)
	if len(found) > 0 {
		worst := found.first(o.level)
		o.advise(advice.Protect(strings.Join(worst.of, ", "), worst.exposure))
	}
	if len(members) > 0 && !slices.ContainsFunc(o.unmeasured, func(why string) bool { return strings.HasSuffix(why, notOnCommandLine) }) {
		o.ok("clients and peers must show a certificate")
	}
}

// listener is a port of etcd, with the prefix of its flags, and what it lacks without TLS or without a demand for certificates.
type listener struct {
	name, prefix string
	plain, open  advice.Exposure
}

var (
	clientPort = listener{"client", "", advice.PlainClients, advice.AnyClient}
	peerPort   = listener{"peer", "peer-", advice.PlainPeers, advice.AnyPeer}
)

// judgePort judges the URLs of the client or the peer port. asks is true if etcd requires a
// certificate, which it also does if a trusted CA is set (client/pkg/v3 transport, TLSInfo).
func judgePort(found *findings, m Member, port listener, urls string, asks bool) {
	secure := false
	for _, u := range parseURLs(urls) {
		switch {
		case u.Scheme == "https":
			secure = true
		case u.Scheme != "http": // a Unix socket
		case onLoopback(u.Hostname()):
			found.add(Warning, m.Name(), "the %s port has no TLS on the loopback, where every process of the node reaches it",
				port.name).exposure = port.plain
		default:
			found.add(Critical, m.Name(), "the %s port has no TLS: anyone who reaches it can read and change everything", port.name).exposure = port.plain
		}
	}
	if secure && !asks {
		found.add(Critical, m.Name(), "the %s port asks for no certificate: anyone who reaches it can read and change everything",
			port.name).exposure = port.open
	}
}

func parseURLs(text string) []*url.URL {
	var urls []*url.URL
	for _, part := range strings.Split(text, ",") {
		if u, err := url.Parse(strings.TrimSpace(part)); err == nil && u.Scheme != "" {
			urls = append(urls, u)
		}
	}
	return urls
}

func onLoopback(host string) bool {
	return host == "localhost" || host == "::1" || strings.HasPrefix(host, "127.")
}
