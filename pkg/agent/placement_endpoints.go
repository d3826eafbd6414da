package agent

import (
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// MemberEndpoints returns the value of --endpoints for a pod on the network of any member's node. If possible, that is one
// loopback address, which also works on a node that joins later. Otherwise it has the address of each member, and own is
// false.
func MemberEndpoints(members []discover.Pod) (urls string, own bool) {
	if len(members) == 0 {
		return "", true
	}
	for _, u := range loopbacks(members[0]) {
		if !slices.ContainsFunc(members, func(m discover.Pod) bool { return !slices.Contains(loopbacks(m), u) }) {
			return u, true
		}
	}
	var each []string
	for _, m := range members {
		if u := address(m); !slices.Contains(each, u) {
			each = append(each, u)
		}
	}
	return strings.Join(each, ","), false
}

// ClientURLs returns the value of --endpoints for a pod beside an API server: the URLs that the API servers use.
func ClientURLs(members []discover.Pod) string {
	var urls []string
	for _, m := range members {
		urls = append(urls, m.ClientURLs...)
	}
	slices.Sort(urls)
	return strings.Join(slices.Compact(urls), ",")
}

// loopbacks returns the URLs at which only a member's own node reaches it, the best first. A client tries both IP
// families for localhost, so that name also stands for a member whose settings are in a file on the node.
func loopbacks(m discover.Pod) (urls []string) {
	listens := parse(strings.Split(m.Settings["listen-client-urls"].Value, ","))
	if len(listens) == 0 {
		scheme := "http"
		if m.TLS {
			scheme = "https"
		}
		return []string{scheme + "://localhost:" + strconv.Itoa(m.ClientPort)}
	}
	for _, u := range listens {
		var hosts []string
		switch host := u.Hostname(); host {
		case "", "0.0.0.0", "::": // Go listens on both families
			hosts = []string{"127.0.0.1", "localhost"}
		case "127.0.0.1", "::1":
			hosts = []string{host, "localhost"}
		default:
			if isLocal(host) {
				hosts = []string{host}
			}
		}
		for _, host := range hosts {
			urls = append(urls, u.Scheme+"://"+net.JoinHostPort(host, u.Port()))
		}
	}
	return urls
}

// address returns the URL at which other nodes reach a member, or else the one for its own node.
func address(m discover.Pod) string {
	for _, u := range parse(slices.Concat(m.ClientURLs, strings.Split(m.Settings["listen-client-urls"].Value, ","))) {
		if !isLocal(u.Hostname()) {
			return u.Scheme + "://" + u.Host
		}
	}
	return loopbacks(m)[0] // it listens nowhere else
}

func isLocal(host string) bool {
	ip, _ := netip.ParseAddr(host) // a name is neither
	return host == "" || host == "localhost" || ip.IsLoopback() || ip.IsUnspecified()
}

// parse leaves out sockets, and URLs with a variable that only the kubelet knows.
func parse(texts []string) (urls []*url.URL) {
	for _, text := range texts {
		if u, err := url.Parse(strings.TrimSpace(text)); err == nil && strings.HasPrefix(u.Scheme, "http") && u.Port() != "" && !strings.Contains(text, "$") {
			urls = append(urls, u)
		}
	}
	return urls
}
