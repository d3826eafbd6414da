//go:build linux

package main

import (
	"context"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/lab"
)

// failure is a part, and a way in which it fails.
type failure struct {
	name   string // "part:way"
	needs  needs
	traits trait
	do     strike
	named  string // a pattern for the words that name it
	cure   string // one for the advice on which a person undoes it; empty if only a command helps

	area judge.Area
}

// strike damages one node.
type strike func(*world, context.Context, *node) (damage, error)

// trait says when a failure is possible, and from where it can be seen.
type trait uint

const (
	local     trait = 1 << iota // only its node shows it
	latent                      // the same, until etcd restarts
	remote                      // only other machines see it
	single                      // it needs the other nodes to be well
	whileOff                    // it happens while the node is off
	ofProcess                   // it needs a running process
	destroys                    // data is lost
	ofMember                    // it needs the files of a member that has run
)

func in(area judge.Area, needs needs, traits trait, all ...failure) []failure {
	for i := range all {
		all[i].area, all[i].needs, all[i].traits = area, all[i].needs|needs, all[i].traits|traits
	}
	return all
}

// failures returns each part with each way in which it can fail.
func failures() []failure {
	return slices.Concat(processFailures(), networkFailures(), storageFailures(), certificateFailures(), settingFailures())
}

func processFailures() []failure {
	const stranger, stop = `another (program|etcd|process)|address already in use`, `stop (the|that) (program|process)`
	manifest := lab.Manifest(lab.Etcd)
	return slices.Concat(
		in(judge.Process, 0, 0,
			failure{name: "process:gone", do: (*world).stopEtcd, traits: ofProcess, named: `start etcd|moved away|does not run|is stopped`},
			failure{name: "machine:gone", do: (*world).cutPower, needs: files, traits: ofProcess | single | remote, named: `machine is off`},
			failure{name: "process:hung", do: (*world).freezeEtcd, traits: ofProcess, named: `frozen|not answer|no member answers|no answer`},
		),
		in(judge.Process, onlyKubeadm, 0,
			failure{name: "client-port:duplicated", do: secondEtcd("127.0.0.1:2379"), traits: ofProcess | single, named: stranger, cure: stop},
			failure{name: "peer-port:duplicated", do: secondEtcd("0.0.0.0:2380"), traits: ofProcess | single, named: stranger, cure: stop},
			failure{name: "database:refused", do: (*world).lockDatabase, traits: ofProcess | single, named: `has locked`},
			failure{name: "open-files:gone", do: (*world).useUpFiles, traits: ofProcess | single | local, named: `open files`, cure: `LimitNOFILE`},
			failure{name: "kubelet:gone", do: rewrite(judge.KubeletOff, text("off")), traits: whileOff, named: `kubelet.* does not run`},
			failure{name: "kubelet:wrong", do: rewrite("/var/lib/kubelet/config.yaml", nothing), traits: whileOff, named: `kubelet`, cure: `-u kubelet`},
		),
		in(judge.Settings, onlyKubeadm, 0,
			failure{name: "image:gone", do: rewrite(manifest, replace("/etcd:3.", "/etcd:33.")), named: `kubelet|image`, cure: `-u kubelet`},
			failure{name: "environment:wrong", do: (*world).setProxy, needs: several, traits: local, named: `through a proxy`, cure: `NO_PROXY`},
			failure{name: "manifest:wrong", do: rewrite(manifest, replace("\nspec:", "\n\tspec:")), named: `its manifest`, cure: `fix that manifest`},
			failure{name: "manifest:duplicated", do: (*world).copyManifest, traits: local | single, named: `two manifests`, cure: `move .* out`},
		),
		in(judge.APIServer, onlyKubeadm, local,
			failure{name: "api-server:hung", do: (*world).freezeAPIServer, traits: ofProcess, named: `API server`},
		),
	)
}

func networkFailures() (all []failure) {
	const network, open = `firewall|network|peer port|port 2380`, `\bopen .*\bports?\b|firewall|network`
	for _, way := range []struct{ name, verdict string }{{"refused", "reject with tcp reset"}, {"dropped", "drop"}} {
		all = append(all,
			failure{name: "peer-port:" + way.name, do: filter("tcp dport 2380 "+way.verdict, "tcp dport 2380 "+way.verdict), named: network, cure: open},
			failure{name: "client-port:" + way.name, do: filter("tcp dport 2379 "+way.verdict, ""), traits: remote | single, named: `client port`, cure: `client port`},
			failure{name: "inbound:" + way.name, do: filter("tcp dport 2380 "+way.verdict, ""), needs: files | notK3s, traits: remote, named: network, cure: open},
			failure{name: "link:" + way.name, do: filter("", "ip daddr OTHER ip protocol tcp "+way.verdict), needs: notK3s, traits: local | single,
				named: network, cure: open},
		)
	}
	return in(judge.Network, several, 0, append(all,
		failure{name: "source-address:wrong", do: (*world).callFromElsewhere, needs: files | onlyKubeadm, traits: ofProcess | remote,
			named: `calls from`, cure: `its own address`},
		failure{name: "link:gone", do: filter("ip saddr != 10.9.0.1 drop", ""), named: network, cure: open},
		failure{name: "link:wrong", do: filter("ip saddr != 10.9.0.1 ip length > 600 drop", ""), traits: whileOff, named: `MTU`, cure: `MTU`},
	)...)
}

func storageFailures() []failure {
	const lost, database, log = `data .*is gone|damaged|missing`, "/member/snap/db", "/member/wal/*.wal"
	return slices.Concat(
		in(judge.Disk, 0, 0,
			failure{name: "disk:hung", do: delaySync("900s"), needs: notK3s, traits: ofProcess | single, named: `disk`, cure: `disk`},
			failure{name: "disk:slow", do: delaySync("8s"), needs: notK3s, traits: ofProcess, named: `disk`, cure: `disk`},
			failure{name: "disk:late", do: delaySync("1500ms"), needs: onlyKubeadm, traits: ofProcess | local | single, named: `disk`, cure: `disk`},
			failure{name: "disk:refused", do: (*world).mountReadOnly, needs: notK3s, traits: whileOff | single | ofMember, named: `read-only`, cure: `for writing`},
		),
		in(judge.Settings, onlyKubeadm, whileOff|ofMember,
			failure{name: "data-owner:wrong", do: disown("/var/lib/etcd/member/snap/db"), named: `permission denied`, cure: `\bown(er|s)\b`},
			failure{name: "key-owner:wrong", do: disown(etcdPKI + "peer.key"), named: `permission denied`, cure: `\bown(er|s)\b`},
		),
		in(judge.Data, notK3s, whileOff|destroys,
			failure{name: "database:gone", do: (*world).loseDatabase, traits: single, named: lost},
			failure{name: "database:wrong", do: spoil(database, overwrite(0, 16<<10)), named: lost},
			failure{name: "log:gone", do: spoil(log, nothing), traits: single, named: `write-ahead log`},
			failure{name: "log:wrong", do: spoil(log, overwrite(2000, 64)), named: `damaged`},
			failure{name: "value:wrong", do: spoil(database, replace("\x0aorder-0001", "\x0aorder-000X")), needs: onlyKubeadm, traits: single,
				named: `(other|different) data`},
			failure{name: "data:stale", do: (*world).rollBack, traits: single, named: `older`},
			failure{name: "data:duplicated", do: (*world).cloneData, traits: single, named: `copy of`},
		),
	)
}

const (
	pki     = "/etc/kubernetes/pki/"
	etcdPKI = pki + "etcd/"
)

func certificateFailures() (all []failure) {
	for _, c := range []struct {
		part, file string
		needs      needs
		traits     trait
	}{{"server", "etcd/server", 0, latent}, {"peer", "etcd/peer", several, latent}, {"client", "apiserver-etcd-client", 0, local}} {
		part, path := c.part+"-certificate:", pki+c.file
		all = append(all, in(judge.Certificates, c.needs|onlyKubeadm, c.traits,
			failure{name: part + "gone", do: rewrite(path+".crt", nothing), named: c.file + `.crt.*(no such file|missing)`},
			failure{name: part + "wrong", do: reissue(path, lab.Foreign), named: c.file + `.crt is not signed`},
			failure{name: part + "stale", do: reissue(path, lab.Expired), named: `expired`},
			// A member that its peers can't call still works, through the connections that it opens itself.
			failure{name: part + "refused", do: reissue(path, lab.OtherUsage), traits: map[string]trait{"peer": local}[c.part], named: c.file + `.crt.*usage`},
			failure{name: c.part + "-key:wrong", do: copyFile(pki+"apiserver.key", path+".key"), named: `key does not match`},
		)...)
	}
	const authority, putBack = etcdPKI + "ca", `\b(copy|put)\b.*(\bCA\b|ca\.crt)|ca\.crt.* aside`
	return append(all, in(judge.Certificates, onlyKubeadm, latent,
		failure{name: "peer-certificate:duplicated", do: reissue(etcdPKI+"peer", lab.OtherHost), needs: several, named: `peer.crt is not for`},
		// All nodes share the kernel's clock, so this is a certificate from a machine whose clock was ahead.
		failure{name: "clock:wrong", do: reissue(etcdPKI+"server", lab.Early), named: `clock`},
		failure{name: "ca:gone", do: rewrite(authority+".crt", nothing), named: `ca\.crt`, cure: putBack},
		failure{name: "ca:wrong", do: copyFile(pki+"front-proxy-ca.crt", authority+".crt"), named: `ca\.crt`, cure: putBack},
		failure{name: "ca:stale", do: reissue(authority, lab.Expired), named: `ca\.crt.* expired`, cure: `\bCA\b`},
		failure{name: "ca:duplicated", do: (*world).ownAuthority, traits: single, named: `another CA`, cure: putBack},
	)...)
}

func settingFailures() (all []failure) {
	for _, s := range []struct {
		pod, flag, way, value string
		needs                 needs
		traits                trait
	}{
		{lab.Etcd, "enable-v1", "stale", "true", 0, 0},
		{lab.Etcd, "election-timeout", "wrong", "100", 0, 0},
		{lab.Etcd, "listen-peer-urls", "wrong", "https://127.0.0.1:2380", several, local},
		{lab.Etcd, "listen-peer-urls", "refused", "http://SELF:2380", several, local},
		{lab.Etcd, "listen-peer-urls", "duplicated", "https://OTHER:2380", several, single},
		{lab.Etcd, "listen-client-urls", "wrong", "https://127.0.0.1:2379", several, 0},
		{lab.APIServer, "etcd-servers", "refused", "http://127.0.0.1:2379", 0, local},
		{lab.Etcd, "listen-metrics-urls", "duplicated", "http://127.0.0.1:2379", 0, 0},
		{lab.Etcd, "advertise-client-urls", "duplicated", "https://OTHER:2379", files, single},
		{lab.Etcd, "cert-file", "wrong", pki + "server.crt", 0, 0},
		{lab.Etcd, "trusted-ca-file", "wrong", etcdPKI + "peer.crt", 0, 0},
		{lab.Etcd, "peer-trusted-ca-file", "wrong", etcdPKI + "server.crt", several, 0},
		{lab.Etcd, "peer-cert-allowed-cn", "refused", "etcd", several, local},
		{lab.APIServer, "etcd-servers", "wrong", "https://127.0.0.1:2389", 0, local},
		{lab.APIServer, "etcd-servers", "dropped", "https://10.9.0.99:2379", 0, local},
		{lab.APIServer, "etcd-cafile", "wrong", pki + "ca.crt", 0, local},
		{lab.APIServer, "etcd-cafile", "gone", "/etc/kubernetes/pk/etcd/ca.crt", 0, local},
		{lab.APIServer, "etcd-certfile", "gone", "/etc/ssl/client.crt", 0, local},
		{lab.APIServer, "etcd-prefix", "wrong", "/kubernetes", 0, local},
	} {
		all = append(all, failure{
			name: s.flag + ":" + s.way, do: setFlag(s.pod, s.flag, s.value), needs: s.needs, traits: s.traits, named: s.flag, cure: s.flag + `|that flag`,
		})
	}
	return in(judge.Settings, onlyKubeadm, 0, all...)
}
