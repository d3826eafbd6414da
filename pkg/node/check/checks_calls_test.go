package check

import (
	"net"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// loopbackPorts replaces OPEN with an address at which something listens, and CLOSED with one at which nothing does.
func loopbackPorts(t *testing.T) *strings.Replacer {
	t.Helper()
	var listeners [2]net.Listener
	for i := range listeners {
		listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = listener.Close() })
		listeners[i] = listener
	}
	if err := listeners[1].Close(); err != nil {
		t.Fatal(err)
	}
	return strings.NewReplacer("OPEN", listeners[0].Addr().String(), "CLOSED", listeners[1].Addr().String())
}

func TestAnAPIServerThatLeadsToNoEtcdIsAnObstacle(t *testing.T) {
	needs.Linux(t, "the paths of a node")
	ports := loopbackPorts(t)
	other := strings.Replace(ports.Replace("https://CLOSED"), "127.0.0.1", "192.0.2.1", 1) // etcd has that port only at another address
	for servers, refused := range map[string]bool{
		"https://127.0.0.1:2379": false, "https://localhost:2379": false, "https://OPEN": false, "unix:///run/etcd.sock": false, "$(SERVERS)": false,
		"https://CLOSED,https://127.0.0.1:2379": false,
		"http://127.0.0.1:2379":                 true, "https://CLOSED": true, "https://CLOSED,http://127.0.0.1:2379": true,
	} {
		host := node.StaticPods{Kubernetes: t.TempDir()}
		writeFile(t, host.Config(node.Etcd),
			`{kind: Pod, spec: {containers: [{command: [etcd, "--listen-client-urls=https://0.0.0.0:2379,`+other+`"]}]}}`)
		writeFile(t, host.Config(node.APIServer), ports.Replace(`{kind: Pod, spec: {containers: [{command: [kube-apiserver, "--etcd-servers=`+servers+`"]}]}}`))
		if found := Servers(t.Context(), host); len(found) > 0 != refused {
			t.Errorf("%s: got %q", servers, found)
		}
	}
}

func TestOnlyADeadProxyBetweenPeersIsAnObstacle(t *testing.T) {
	needs.Linux(t, "the paths of a node")
	ports := loopbackPorts(t)
	planned := []restore.Target{{Name: "b", PeerURLs: []string{"https://192.0.2.1:2380"}}} // only the proxy is called
	for env, refused := range map[string]bool{
		"": false, `{name: HTTPS_PROXY, value: "http://OPEN"}`: false, `{name: HTTP_PROXY, value: "http://CLOSED"}`: false,
		`{name: HTTPS_PROXY, value: "http://CLOSED"}, {name: no_proxy, value: 192.0.2.0/24}`: false,
		`{name: https_proxy, value: "http://me:secret@CLOSED"}`:                              true,
	} {
		host := node.StaticPods{Kubernetes: t.TempDir()}
		writeFile(t, host.Config(node.Etcd), ports.Replace(`{kind: Pod, spec: {containers: [{command: [etcd], env: [`+env+`]}]}}`))
		if found := Peers(t.Context(), host, planned); len(found) > 0 != refused || refused && strings.Contains(found[0].Problem, "secret") {
			t.Errorf("%s: got %q", env, found)
		}
	}
}
