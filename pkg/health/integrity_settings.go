package health

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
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
				found.add(level, m.Name(), "--%s=%s: %s", flag, m.Settings.Value[flag], text)
			}
		}
	}
	found.addTo(o)
	if o.level.AtLeast(Warning) {
		worst := found.first(o.level)
		flag, _, _ := strings.Cut(worst.text, ": ")
		o.fix("on the node of %s, remove %s from /etc/kubernetes/manifests/etcd.yaml (kubeadm); then remove it from etcd.local.extraArgs, so that no upgrade brings it back: kubectl edit configmap kubeadm-config -n kube-system",
			strings.Join(worst.of, ", "), flag)
		o.ownFix("for %s, remove %s from %s; %s", strings.Join(worst.of, ", "), f.System.Spell(strings.TrimPrefix(flag, "--")), f.System.Place(), f.System.ThenRestart())
		if name, _, _ := strings.Cut(strings.TrimPrefix(flag, "--"), "="); f.canUnset(name, newest) {
			o.fix("remove it from all members; with kubeadm: %s", command.New(command.Kubernetes, "tune", "--apply", "--unset", name))
		}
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
	return f.canApply() && flag != "force-new-cluster" && (minor < 7 || !strings.HasPrefix(flag, "experimental-")) &&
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
		found.add(Warning, m.Name(), "--%s: 3.%d ignores it, and what it enabled is off", flag, refusedBy)
	case minor >= refusedBy:
		found.add(Critical, m.Name(), "--%s: 3.%d does not start with it", flag, refusedBy)
	case refusedBy == 8:
		o.shows("%s: --%s has to go before the upgrade to 3.8", m.Name(), flag)
	case minor+1 == refusedBy:
		found.add(Warning, m.Name(), "--%s: 3.%d, the next minor, does not start with it", flag, refusedBy)
	default:
		found.add(Info, m.Name(), "--%s: 3.%d does not start with it", flag, refusedBy)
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
		{"corrupt-check-time", Warning, always("0s"), duration},
		{"compact-hash-check-time", Warning, always("1m0s"), duration},
		{"watch-progress-notify-interval", Warning, always("10m0s"), duration},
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
			o.fix("its new settings don't apply yet: restart it; with kubeadm, on its node: %s", restartEtcd)
			o.ownFix("its new settings don't apply yet: restart it, on its machine: %s", f.System.Restart())
		}
	}
	if members = f.withAllSettings(o); len(members) == 1 && len(f.Members) > 1 {
		o.unknown("", "the settings of one member alone are known")
		return
	}
	for _, a := range agreements() {
		judgeAgreement(a, members, newest, f.canApply(), o)
	}
	if len(members) > 0 {
		o.ok("%s run with the same settings", etcd.Count(len(members), "member"))
	}
}

func judgeAgreement(a agreement, members []Member, newest int64, canApply bool, o *outcome) {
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
	switch odd := outvoted(values); {
	case o.system.Known() && (odd == "" || common == ""):
		o.fixSummary("choose one of these values, and give all members the same %s, one after the other, in %s; %s", o.system.Spell(a.flag), o.system.Place(), o.system.ThenRestart())
	case o.system.Known():
		o.fixSummary("give %s the value of the others: %s", odd, o.system.Set(a.flag, common))
	case odd == "" && canApply:
		o.fixSummary("choose one of these values, and set --%s to it on all members; with kubeadm: %s", a.flag, applySetting("FLAG=VALUE"))
	case odd == "":
		o.fixSummary("choose one of these values, and set --%s to the same value on all members, one after the other, in /etc/kubernetes/manifests/etcd.yaml (kubeadm)", a.flag)
	case canApply && common != "" && a.flag != "auth-token": // --set needs a value, and the paths in a token's have lost their capitals
		o.fixSummary("give %s the value of the others; with kubeadm: %s", odd, applySetting(a.flag+"="+common))
	default:
		o.fixSummary("on the node of %s, set --%s=%s like the others, in /etc/kubernetes/manifests/etcd.yaml (kubeadm)", odd, a.flag, common)
	}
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
			judgePort(&found, m, "client", clients, isTrue(s["client-cert-auth"]) || s["trusted-ca-file"] != "")
		}
		peers := cmp.Or(s["listen-peer-urls"], "http://localhost:2380")
		if m.OnlyFlags && s["listen-peer-urls"] == "" || m.mayAsk("peer-") && !strings.Contains(peers, "http:") {
			o.unknown(m.Name()+", peer port", notOnCommandLine)
		} else {
			judgePort(&found, m, "peer", peers, isTrue(s["peer-client-cert-auth"]) || s["peer-trusted-ca-file"] != "")
		}
		for _, port := range []struct{ name, prefix string }{{"client", ""}, {"peer", "peer-"}} {
			if value := s[port.prefix+"client-cert-auth"]; value != "" && !isTrue(value) && s[port.prefix+"trusted-ca-file"] != "" {
				found.add(Warning, m.Name(), "the %s port has --%sclient-cert-auth=%s, so only its trusted CA makes it ask for a certificate", port.name, port.prefix, value)
			}
		}
		for _, u := range parseURLs(s["listen-metrics-urls"]) {
			if u.Scheme == "http" && slices.Contains([]string{"", "0.0.0.0", "::"}, u.Hostname()) {
				found.add(Warning, m.Name(), "everyone who reaches the node can read etcd's metrics, at %s", u)
			}
		}
	}
	found.addTo(o)
	if len(found) > 0 {
		worst := found.first(o.level)
		o.fix("on the node of %s, in /etc/kubernetes/manifests/etcd.yaml (kubeadm), %s", strings.Join(worst.of, ", "), closePort(distro.System{}, worst.text, "/etc/kubernetes/pki/etcd/ca.crt", "/etc/kubernetes/pki/etcd/ca.crt"))
		ca := cmp.Or(f.System.Certificates().CA, "CA-FILE")
		o.ownFix("for %s, in %s, %s%s", strings.Join(worst.of, ", "), f.System.Place(),
			closePort(f.System, worst.text, ca, strings.Replace(ca, "server-ca", "peer-ca", 1)), f.System.NotTwice())
	}
	if len(members) > 0 && !slices.ContainsFunc(o.unmeasured, func(why string) bool { return strings.HasSuffix(why, notOnCommandLine) }) {
		o.ok("clients and peers must show a certificate")
	}
}

// closePort returns the change of flags that fixes a finding of judgeAccess.
func closePort(s distro.System, finding, clientCA, peerCA string) string {
	client := "set " + s.Spell("client-cert-auth=true") + " and " + s.Spell("trusted-ca-file="+command.Quote(clientCA))
	peer := "set " + s.Spell("peer-client-cert-auth=true") + " and " + s.Spell("peer-trusted-ca-file="+command.Quote(peerCA))
	switch {
	case strings.HasPrefix(finding, "the client port has no TLS"):
		return "change http:// to https:// in " + s.Spell("listen-client-urls") + ", " + s.Spell("advertise-client-urls") + " and any " + s.Spell("listen-client-http-urls") + ", and " + client + "; its clients then need https:// and a certificate"
	case strings.HasPrefix(finding, "the client port"):
		return client
	case strings.HasPrefix(finding, "the peer port has no TLS"):
		return "change http:// to https:// in " + s.Spell("listen-peer-urls") + ", and " + peer + "; then announce the new URL: etcdctl member update ID --peer-urls=https://ADDRESS:2380"
	case strings.HasPrefix(finding, "the peer port"):
		return peer
	}
	return "set " + s.Spell("listen-metrics-urls=http://127.0.0.1:2381")
}

// judgePort judges the URLs of the client or the peer port. asks is true if etcd requires a
// certificate, which it also does if a trusted CA is set (client/pkg/v3 transport, TLSInfo).
func judgePort(found *findings, m Member, port, urls string, asks bool) {
	secure := false
	for _, u := range parseURLs(urls) {
		switch {
		case u.Scheme == "https":
			secure = true
		case u.Scheme != "http": // a Unix socket
		case onLoopback(u.Hostname()):
			found.add(Warning, m.Name(), "the %s port has no TLS on the loopback, where every process of the node reaches it", port)
		default:
			found.add(Critical, m.Name(), "the %s port has no TLS: anyone who reaches it can read and change everything", port)
		}
	}
	if secure && !asks {
		found.add(Critical, m.Name(), "the %s port asks for no certificate: anyone who reaches it can read and change everything", port)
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
