package advice

import (
	"cmp"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// Exposure is a way in which a member lets in too many.
type Exposure int

// The exposures.
const (
	PlainClients Exposure = iota // the client port has no TLS
	AnyClient                    // it asks for no certificate
	PlainPeers
	AnyPeer
	PublicMetrics
)

// Protect ends an exposure of some members.
func Protect(members string, e Exposure) Action {
	return bySite(func(s Site) Action {
		return say("on the node of %s, in %s, %s%s", members, s.System.Place(), e.change(s.System), s.System.NotTwice())
	})
}

func (e Exposure) change(s distro.System) string {
	ca := command.Quote(cmp.Or(s.Certificates().CA, "CA-FILE"))
	client := "set " + s.Spell("client-cert-auth=true") + " and " + s.Spell("trusted-ca-file="+ca)
	peer := "set " + s.Spell("peer-client-cert-auth=true") + " and " + s.Spell("peer-trusted-ca-file="+strings.Replace(ca, "server-ca", "peer-ca", 1))
	pair := func(prefix string) string {
		return ", name its certificate in " + s.Spell(prefix+"cert-file") + " and " + s.Spell(prefix+"key-file") + ", and "
	}
	switch e {
	case PlainClients:
		return "change http:// to https:// in " + s.Spell("listen-client-urls") + ", " + s.Spell("advertise-client-urls") + " and any " +
			s.Spell("listen-client-http-urls") + pair("") + client + "; its clients then need https:// and a certificate"
	case AnyClient:
		return client
	case PlainPeers:
		return "change http:// to https:// in " + s.Spell("listen-peer-urls") + " and " + s.Spell("initial-advertise-peer-urls") + pair("peer-") + peer +
			"; then announce the new URL: etcdctl member update ID --peer-urls=https://ADDRESS:2380"
	case AnyPeer:
		return peer
	}
	return "set " + s.Spell("listen-metrics-urls=http://127.0.0.1:2381")
}
