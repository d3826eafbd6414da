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
	cure   string // a pattern for the advice on which a person undoes it; empty if only a command helps

	area judge.Area
	also judge.Area // a second one in which it truly lies. Evidence may point there, but no verdict may blame it.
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
	ofLink                      // it lies between its node and the writer
	dormant                     // it may have no effect yet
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
	const stop = `stop (the|that) (program|process)`
	manifest := lab.Manifest(lab.Etcd)
	return slices.Concat(
		in(judge.Process, 0, 0,
			failure{name: "process:gone", do: (*world).stopEtcd, needs: anywhere, traits: ofProcess},
			failure{name: "machine:gone", do: (*world).cutPower, needs: files | anywhere, traits: ofProcess | single | remote, also: judge.Network},
			failure{name: "process:hung", do: (*world).freezeEtcd, needs: anywhere, traits: ofProcess},
		),
		in(judge.Process, onlyKubeadm, 0,
			failure{name: "client-port:duplicated", do: secondEtcd("127.0.0.1:2379"), traits: ofProcess | single, cure: stop},
			failure{name: "peer-port:duplicated", do: secondEtcd("0.0.0.0:2380"), traits: ofProcess | single, cure: stop},
			failure{name: "database:refused", do: (*world).lockDatabase, traits: ofProcess | single},
			failure{name: "open-files:gone", do: (*world).useUpFiles, traits: ofProcess | single | local | dormant, cure: `LimitNOFILE`},
			failure{name: "kubelet:gone", do: rewrite(judge.KubeletOff, text("off")), traits: whileOff},
			failure{name: "kubelet:wrong", do: rewrite("/var/lib/kubelet/config.yaml", nothing), traits: whileOff, cure: `-u kubelet`, also: judge.Settings},
		),
		in(judge.Settings, onlyKubeadm, 0,
			failure{name: "image:gone", do: rewrite(manifest, replace("/etcd:3.", "/etcd:33.")), needs: anywhere, cure: `-u kubelet`},
			failure{name: "environment:wrong", do: (*world).setProxy, needs: several | anywhere, traits: local, cure: `NO_PROXY`},
			failure{name: "manifest:wrong", do: rewrite(manifest, replace("\nspec:", "\n\tspec:")), needs: anywhere, cure: `fix that manifest`},
			failure{name: "manifest:duplicated", do: (*world).copyManifest, traits: local | single | dormant, cure: `move .* out`},
		),
		in(judge.APIServer, onlyKubeadm, local,
			failure{name: "api-server:hung", do: (*world).freezeAPIServer, traits: ofProcess, also: judge.Process},
		),
	)
}

func networkFailures() (all []failure) {
	const open = `\bopen .*\bports?\b|firewall|network`
	for _, way := range []struct{ name, verdict string }{{"refused", "reject with tcp reset"}, {"dropped", "drop"}} {
		all = append(all,
			failure{name: "peer-port:" + way.name, do: filter("tcp dport 2380 "+way.verdict, "tcp dport 2380 "+way.verdict), needs: anywhere, cure: open},
			failure{name: "client-port:" + way.name, do: filter("tcp dport 2379 "+way.verdict, ""), traits: remote | single, cure: `client port`},
			failure{name: "inbound:" + way.name, do: filter("tcp dport 2380 "+way.verdict, ""), needs: files | notK3s | anywhere, traits: remote, cure: open},
			failure{name: "link:" + way.name, do: filter("", "ip daddr OTHER ip protocol tcp "+way.verdict), needs: notK3s | anywhere,
				traits: local | single | ofLink, cure: open},
		)
	}
	return in(judge.Network, several, 0, append(all,
		failure{name: "source-address:wrong", do: (*world).callFromElsewhere, needs: files | onlyKubeadm, traits: ofProcess | remote, cure: `its own address`},
		failure{name: "link:gone", do: filter("ip saddr != 10.9.0.1 drop", ""), cure: open},
		failure{name: "link:wrong", do: filter("ip saddr != 10.9.0.1 ip length > 600 drop", ""), traits: whileOff, cure: `MTU`},
	)...)
}

func storageFailures() []failure {
	const database, log = "/member/snap/db", "/member/wal/*.wal"
	return slices.Concat(
		in(judge.Disk, 0, 0,
			failure{name: "disk:hung", do: delaySync("900s"), needs: notK3s | anywhere, traits: ofProcess | single, cure: `disk`},
			failure{name: "disk:slow", do: delaySync("8s"), needs: notK3s | anywhere, traits: ofProcess, cure: `disk`},
			failure{name: "disk:late", do: delaySync("1500ms"), needs: onlyKubeadm | anywhere, traits: ofProcess | local | single, cure: `disk`},
			failure{name: "disk:refused", do: (*world).mountReadOnly, needs: notK3s, traits: whileOff | single | ofMember, cure: `for writing`},
		),
		in(judge.Settings, onlyKubeadm, whileOff|ofMember,
			failure{name: "data-owner:wrong", do: disown("/var/lib/etcd/member/snap/db"), cure: `\bown(er|s)\b`, also: judge.Data},
			failure{name: "key-owner:wrong", do: disown(etcdPKI + "peer.key"), cure: `\bown(er|s)\b`, also: judge.Certificates},
		),
		in(judge.Data, notK3s, whileOff|destroys,
			failure{name: "database:gone", do: (*world).loseDatabase, traits: single},
			failure{name: "database:wrong", do: spoil(database, overwrite(0, 16<<10)), needs: anywhere},
			failure{name: "log:gone", do: spoil(log, nothing), needs: anywhere, traits: single},
			failure{name: "log:wrong", do: spoil(log, overwrite(2000, 64)), needs: anywhere},
			failure{name: "value:wrong", do: spoil(database, replace("\x0aorder-0001", "\x0aorder-000X")), needs: onlyKubeadm, traits: single},
			failure{name: "data:stale", do: (*world).rollBack, traits: single},
			failure{name: "data:duplicated", do: (*world).cloneData, traits: single},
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
			failure{name: part + "gone", do: rewrite(path+".crt", nothing), needs: anywhere},
			failure{name: part + "wrong", do: reissue(path, lab.Foreign)},
			failure{name: part + "stale", do: reissue(path, lab.Expired)},
			// A member that its peers can't call still works, through the connections that it opens itself.
			failure{name: part + "refused", do: reissue(path, lab.OtherUsage), traits: map[string]trait{"peer": local}[c.part]},
			failure{name: c.part + "-key:wrong", do: copyFile(pki+"apiserver.key", path+".key"), needs: anywhere},
		)...)
	}
	const authority, putBack = etcdPKI + "ca", `\b(copy|put)\b.*(\bCA\b|ca\.crt)|ca\.crt.* aside`
	return append(all, in(judge.Certificates, onlyKubeadm, latent,
		failure{name: "peer-certificate:duplicated", do: reissue(etcdPKI+"peer", lab.OtherHost), needs: several},
		// All nodes share the kernel's clock, so this is a certificate from a machine whose clock was ahead.
		failure{name: "clock:wrong", do: reissue(etcdPKI+"server", lab.Early)},
		failure{name: "ca:gone", do: rewrite(authority+".crt", nothing), cure: putBack},
		failure{name: "ca:wrong", do: copyFile(pki+"front-proxy-ca.crt", authority+".crt"), needs: anywhere, cure: putBack},
		failure{name: "ca:stale", do: reissue(authority, lab.Expired), cure: `\bCA\b`},
		failure{name: "ca:duplicated", do: (*world).ownAuthority, traits: single, cure: putBack},
	)...)
}

func settingFailures() (all []failure) {
	for _, s := range []struct {
		pod, flag, way, value string
		needs                 needs
		traits                trait
		also                  judge.Area
	}{
		{lab.Etcd, "enable-v1", "stale", "true", anywhere, 0, ""},
		{lab.Etcd, "election-timeout", "wrong", "100", anywhere, 0, ""},
		{lab.Etcd, "listen-peer-urls", "wrong", "https://127.0.0.1:2380", several | anywhere, local, ""},
		{lab.Etcd, "listen-peer-urls", "refused", "http://SELF:2380", several | anywhere, local, ""},
		{lab.Etcd, "listen-peer-urls", "duplicated", "https://OTHER:2380", several | anywhere, single, ""},
		{lab.Etcd, "listen-client-urls", "wrong", "https://127.0.0.1:2379", several | anywhere, 0, ""},
		{lab.APIServer, "etcd-servers", "refused", "http://127.0.0.1:2379", anywhere, local, judge.APIServer},
		{lab.Etcd, "listen-metrics-urls", "duplicated", "http://127.0.0.1:2379", anywhere, 0, ""},
		{lab.Etcd, "advertise-client-urls", "duplicated", "https://OTHER:2379", files | anywhere, single, ""},
		{lab.Etcd, "cert-file", "wrong", pki + "server.crt", anywhere, 0, judge.Certificates},
		{lab.Etcd, "trusted-ca-file", "wrong", etcdPKI + "peer.crt", anywhere, 0, judge.Certificates},
		{lab.Etcd, "peer-trusted-ca-file", "wrong", etcdPKI + "server.crt", several | anywhere, 0, judge.Certificates},
		{lab.Etcd, "peer-cert-allowed-cn", "refused", "etcd", several | anywhere, local, judge.Certificates},
		{lab.APIServer, "etcd-servers", "wrong", "https://127.0.0.1:2389", anywhere, local, judge.APIServer},
		{lab.APIServer, "etcd-servers", "dropped", "https://10.9.0.99:2379", 0, local, judge.APIServer},
		{lab.APIServer, "etcd-cafile", "wrong", pki + "ca.crt", anywhere, local, judge.Certificates},
		{lab.APIServer, "etcd-cafile", "gone", "/etc/kubernetes/pk/etcd/ca.crt", anywhere, local, judge.Certificates},
		{lab.APIServer, "etcd-certfile", "gone", "/etc/ssl/client.crt", anywhere, local, judge.Certificates},
		{lab.APIServer, "etcd-prefix", "wrong", "/kubernetes", 0, local, judge.APIServer},
	} {
		all = append(all, failure{
			name: s.flag + ":" + s.way, do: setFlag(s.pod, s.flag, s.value), needs: s.needs, traits: s.traits, cure: s.flag + `|that flag`, also: s.also,
		})
	}
	return in(judge.Settings, onlyKubeadm, 0, all...)
}
