package distro

import "strings"

// Busybox is the repository, after the registry, from which k3s and RKE2 take busybox.
const Busybox = "/rancher/mirrored-library-busybox"

// BusyboxIn returns the busybox of the bundles for nodes without internet. RKE2 has it only in that for Multus.
func (s System) BusyboxIn(registry string) string {
	if s.ID == RKE2 {
		return registry + Busybox + ":1.36.1"
	}
	return registry + Busybox + ":1.37.0"
}

// ByImage returns k3s or RKE2 and its registry, if that has the image of a discovered member.
func ByImage(image string) (_ System, registry string) {
	for repository, id := range map[string]ID{"/rancher/mirrored-pause": K3s, Busybox: K3s, "/rancher/hardened-etcd": RKE2} {
		if registry, _, found := strings.Cut(image, repository); found {
			return System{ID: id}, registry
		}
	}
	return System{}, ""
}

// IsGuessed reports whether the image of a discovered member only stands in for one that its node doesn't list.
func IsGuessed(image string) bool { return strings.Contains(image, Busybox+":") }
