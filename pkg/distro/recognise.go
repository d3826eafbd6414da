package distro

import (
	"regexp"
	"strings"
)

// The funcs of this file recognise a distribution where discovery has not run. What they return chooses only words.

// ByPath returns the distribution that keeps etcd's certificates in such a place.
func ByPath(file string) System {
	for _, usual := range []struct {
		id  ID
		dir string
	}{{K3s, "/k3s/server/"}, {RKE2, "/rke2/server/"}, {Kubespray, "/etc/ssl/etcd/ssl/"}, {Talos, "/system/secrets/"}, {K0s, "/k0s/pki/"}} {
		if strings.Contains(file, usual.dir) {
			return System{ID: usual.id}
		}
	}
	return System{}
}

// ByIssuer returns k3s or RKE2 if a CA with this common name signs their API servers' certificates.
func ByIssuer(name string) System {
	program, _, found := strings.Cut(name, "-server-ca@")
	if s := Of(program); found && s.Rancher() {
		return s
	}
	return System{}
}

// ByKey returns k3s or RKE2 if etcd has the key in which they list their API servers (k3s pkg/etcd, AddressKey).
func ByKey(has func(key string) bool) System {
	for _, id := range []ID{K3s, RKE2} {
		if has(string(id) + "/apiaddresses") {
			return System{ID: id}
		}
	}
	return System{}
}

var memberSuffix = regexp.MustCompile(`^(.+)-[0-9a-f]{8}$`)

// NodeOfMember returns the node of a member that k3s or RKE2 has named (k3s pkg/etcd, setName), or "".
func NodeOfMember(name string) string {
	if match := memberSuffix.FindStringSubmatch(name); match != nil {
		return match[1]
	}
	return ""
}

// HostOfCertificate returns the name in kubespray's inventory for the subject of a member's certificate, or "".
func HostOfCertificate(subject string) string {
	if host, found := strings.CutPrefix(subject, "CN=etcd-member-"); found {
		return host
	}
	return ""
}
