package connect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

// memberOfSize is a pod without a shell, whose etcdctl reports a size in use, and errors as JSON.
func memberOfSize(inUse int64, alarms string) execDialer {
	return execDialer{func(pod tunnel.Pod, container string, argv []string) (string, error) {
		if !slices.Contains(argv, "status") {
			return noShell(pod, container, argv)
		}
		return fmt.Sprintf(`[{"Status":{"dbSize":%d,"dbSizeInUse":%d,"errors":[%s]}}]`, inUse, inUse, alarms), nil
	}}
}

func TestACertificateIsOfferedForALargeMember(t *testing.T) {
	const large, full = etcd.Budget + 1, `"memberID:1 alarm:NOSPACE "`
	podFails := func(o *opener) {
		o.readNode = func(context.Context, relay.HelperOptions) (*relay.Files, error) {
			return nil, errors.New("no room for pods")
		}
	}
	for name, c := range map[string]struct {
		member        execDialer
		change        func(*opener)
		agrees        bool
		offered, used Transport
		says          string
	}{
		"small":          {member: memberOfSize(etcd.Budget, ""), used: Exec},
		"few keys":       {member: memberOfSize(large, ""), change: func(o *opener) { o.ReadsKeys = false }, used: Exec},
		"overruled":      {member: memberOfSize(large, ""), change: func(o *opener) { o.NoBudget = true }, used: Exec},
		"agreed":         {member: memberOfSize(large, ""), agrees: true, offered: Helper, used: Helper, says: "using the certificate"},
		"declined":       {member: memberOfSize(large, ""), offered: Helper, used: Exec, says: "at a time\n"},
		"in a script":    {member: memberOfSize(large, ""), change: func(o *opener) { o.Offer = nil }, used: Exec, says: "--helper"},
		"with an image":  {member: memberOfSize(large, ""), change: func(o *opener) { o.RelayImage = "image" }, offered: Relay, used: Exec, says: "few keys"},
		"the pod fails":  {member: memberOfSize(large, ""), change: podFails, agrees: true, offered: Helper, used: Exec, says: "no room for pods"},
		"full, no relay": {member: memberOfSize(large, full), change: func(o *opener) { o.RelayImage = "image" }, offered: Helper, used: Exec, says: "--on-node"},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := relayCluster()
			for i := range cluster.Pods {
				cluster.Pods[i].Exec = []string{"etcdctl"}
			}
			o := helperOpener(t, cluster, []string{"docker.io/library/alpine:3"}, c.member, new([]relay.HelperOptions))
			said := notices(o)
			var offered Transport
			o.ReadOnly, o.ReadsKeys = true, true
			o.Offer = func(_ context.Context, access Access) (bool, error) { offered = access.Transport; return c.agrees, nil }
			if c.change != nil {
				c.change(o)
			}
			opened, err := o.openOne(t)
			if err != nil {
				t.Fatal(err)
			}
			if offered != c.offered || opened.Transport != c.used {
				t.Errorf("offered %q and used %q, want %q and %q", offered, opened.Transport, c.offered, c.used)
			}
			if text := said.String(); !strings.Contains(text, c.says) || (text == "") != (c.says == "") {
				t.Errorf("said %q, want %q", text, c.says)
			}
		})
	}
}
