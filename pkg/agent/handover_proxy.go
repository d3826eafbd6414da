package agent

import (
	"cmp"
	"maps"
	"net/netip"
	"net/url"
	"strings"

	"golang.org/x/net/http/httpproxy"
)

// Proxy is what HTTPS_PROXY, HTTP_PROXY and NO_PROXY say. The first two may contain a password.
type Proxy struct{ https, http, except string }

// ProxyOf reads the variables as net/http does.
func ProxyOf(getenv func(string) string) Proxy {
	get := func(name string) string { return cmp.Or(getenv(name), getenv(strings.ToLower(name))) }
	if p := (Proxy{get("HTTPS_PROXY"), get("HTTP_PROXY"), get("NO_PROXY")}); p.https != "" || p.http != "" {
		return p
	}
	return Proxy{}
}

// ProxyIn is ProxyOf for the variables of a Secret.
func ProxyIn(env map[string]string) Proxy {
	return ProxyOf(func(name string) string { return env[name] })
}

// For returns the host and port of the proxy for a server, or "" if it is reached directly. It also reports whether that
// host is another one on each machine.
func (p Proxy) For(server *url.URL) (host string, loopback bool) {
	u, err := (&httpproxy.Config{HTTPSProxy: p.https, HTTPProxy: p.http, NoProxy: p.except}).ProxyFunc()(server)
	if u == nil || err != nil {
		return "", false
	}
	ip, err := netip.ParseAddr(u.Hostname())
	return u.Host, u.Hostname() == "localhost" || err == nil && ip.IsLoopback()
}

// linkLocal has the addresses at which clouds give a node or a pod its keys. No proxy can reach them.
const linkLocal = "169.254.0.0/16"

// Into returns a copy of a Secret's variables, with p in the place of their own proxy.
func (p Proxy) Into(env map[string]string) map[string]string {
	if p != (Proxy{}) && !strings.Contains(p.except, linkLocal) {
		p.except = strings.TrimPrefix(p.except+","+linkLocal, ",")
	}
	changed := map[string]string{}
	maps.Copy(changed, env)
	for name, value := range map[string]string{"HTTPS_PROXY": p.https, "HTTP_PROXY": p.http, "NO_PROXY": p.except} {
		delete(changed, name)
		delete(changed, strings.ToLower(name))
		if value != "" {
			changed[name] = value
		}
	}
	return changed
}
