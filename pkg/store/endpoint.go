package store

import (
	"errors"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"sync"
)

// provider is what the name of a well-known S3 host says.
type provider struct {
	host   string // without the bucket
	bucket string // if the name starts with one
	region string
	amazon bool // one of AWS's regular hosts
}

// providerHosts match an optional bucket, and the host with its region. The first is AWS's.
var providerHosts = sync.OnceValue(func() []*regexp.Regexp {
	return []*regexp.Regexp{
		hostPattern(`s3(?:[.-]([a-z]{2}(?:-[a-z]+)+-\d+))?\.amazonaws\.com`),
		hostPattern(`s3\.([a-z0-9-]+)\.backblazeb2\.com`),
		hostPattern(`s3(?:\.([a-z0-9-]+))?\.wasabisys\.com`),
		hostPattern(`([a-z0-9]+)\.your-objectstorage\.com`), // Hetzner
		hostPattern(`([a-z0-9]+)\.digitaloceanspaces\.com`),
		hostPattern(`[a-z0-9]+(?:\.eu|\.fedramp)?()\.r2\.cloudflarestorage\.com`),
	}
})

func hostPattern(host string) *regexp.Regexp {
	return regexp.MustCompile(`^(?:([a-z0-9.-]+?)\.)??(` + host + `)$`)
}

func providerOf(host string) (provider, bool) {
	for i, pattern := range providerHosts() {
		if m := pattern.FindStringSubmatch(strings.ToLower(host)); m != nil {
			return provider{bucket: m[1], host: m[2], region: m[3], amazon: i == 0}, true
		}
	}
	return provider{}, false
}

// parseEndpoint returns the URL of an S3 server. Without a scheme it uses HTTPS, unless plain is set or the server is
// on this machine. Providers show a bucket's URL with the bucket in it, which is removed.
func parseEndpoint(text, bucket string, plain bool) (string, error) {
	text = unquote(text)
	guess := !strings.Contains(text, "://")
	if guess {
		text = "https://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" || strings.HasSuffix(u.Host, ":") {
		return "", errors.New("the endpoint must be https://HOST or http://HOST, with :PORT if it needs one")
	}
	if plain || guess && isLoopback(u.Hostname()) && u.Port() != "443" {
		u.Scheme = "http"
	}
	path := strings.TrimRight(u.Path, "/")
	if p, known := providerOf(u.Host); known {
		if p.bucket == bucket {
			u.Host = p.host
		}
		path = strings.TrimSuffix(path, "/"+bucket)
	}
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: path}).String(), nil
}

func isIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}
