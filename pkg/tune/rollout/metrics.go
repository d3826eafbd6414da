package rollout

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// listener is one URL of --listen-metrics-urls. ip is nil if the URL has no address.
type listener struct {
	scheme, port string
	ip           net.IP
}

func hostIP(host string) net.IP {
	if host == "localhost" {
		host = "127.0.0.1"
	}
	return net.ParseIP(host)
}

func listeners(urls string) (all []listener) {
	for text := range strings.SplitSeq(urls, ",") {
		var l listener
		if u, err := url.Parse(text); err == nil {
			l = listener{u.Scheme, u.Port(), hostIP(u.Hostname())}
		}
		all = append(all, l)
	}
	return all
}

// covers reports whether l takes the connections to an address.
func (l listener) covers(ip net.IP, port string) bool {
	return l.port == port && (l.ip.IsUnspecified() || l.ip.Equal(ip))
}

// checkMetricsURLs returns an error unless every node can listen at these URLs.
func checkMetricsURLs(urls string) error {
	all := listeners(urls)
	for i, l := range all {
		if l.port == "" || !l.ip.IsUnspecified() && !l.ip.IsLoopback() {
			return errors.New("write URLs that fit every node, such as http://0.0.0.0:2381 or http://127.0.0.1:2381; set a node's own address in its manifest")
		}
		if slices.ContainsFunc(all[:i], func(other listener) bool { return l.covers(other.ip, other.port) || other.covers(l.ip, l.port) }) {
			return fmt.Errorf("etcd can't listen twice on port %s; 0.0.0.0 includes the loopback address", l.port)
		}
	}
	return nil
}

// checkProbes returns ErrValue if a probe of the kubelet would no longer reach etcd after a change of the metrics URLs.
// The kubelet would kill the member only minutes later, when nothing puts the old manifest back.
func checkProbes(c *corev1.Container, before, after string) error {
	for _, probe := range []*corev1.Probe{c.StartupProbe, c.LivenessProbe, c.ReadinessProbe} {
		if probe == nil || probe.HTTPGet == nil {
			continue
		}
		get := probe.HTTPGet
		port := get.Port.String()
		if at := slices.IndexFunc(c.Ports, func(p corev1.ContainerPort) bool { return p.Name == port }); at >= 0 {
			port = strconv.Itoa(int(c.Ports[at].ContainerPort))
		}
		scheme := "http"
		if get.Scheme == corev1.URISchemeHTTPS {
			scheme = "https"
		}
		serves := func(l listener) bool { return l.scheme == scheme && l.covers(hostIP(get.Host), port) }
		if slices.ContainsFunc(listeners(before), func(l listener) bool { return l.port == port }) && !slices.ContainsFunc(listeners(after), serves) {
			return fmt.Errorf("%w: the kubelet checks etcd at %s://%s, so %s must include that address, or 0.0.0.0 with that port",
				ErrValue, scheme, net.JoinHostPort(get.Host, port), metricsFlag)
		}
	}
	return nil
}
