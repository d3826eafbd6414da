package registry

import (
	"slices"
	"strings"
)

// Prefixes are the key prefixes of the clusters in an etcd, each with its last slash.
type Prefixes []string

// ownKeys follow the prefix in keys that every cluster has. The Leases are written every few seconds.
var ownKeys = [...]struct {
	text  string
	named bool // a name follows
}{{"/masterleases/", true}, {"/leases/kube-system/", true}, {"/leases/kube-node-lease/", true}, {"/namespaces/kube-system", false}}

// maxPrefixes limits the memory for keys that only look like those.
const maxPrefixes = 1000

// Learn adds the prefix of a key, if the key shows it. A prefix within another one is taken for a custom resource.
func (p *Prefixes) Learn(key string) {
	if _, known := p.trim(key); known || len(*p) >= maxPrefixes {
		return
	}
	for _, own := range ownKeys {
		if before, name, ok := strings.Cut(key, own.text); ok && (name != "") == own.named && !strings.Contains(name, "/") {
			if _, usual := ParseKey([]byte(key)); !usual || slices.Contains(prefixes[:], before+"/") {
				*p = append(*p, before+"/")
			}
			return
		}
	}
}

// Parse is [ParseKey] for these prefixes, and the usual ones.
func (p Prefixes) Parse(key string) (o Object, ok bool) {
	if path, ok := p.trim(key); ok {
		if o, ok := ParseKey([]byte(prefixes[0] + path)); ok {
			return o, true
		}
	}
	return ParseKey([]byte(key))
}

// trim removes the longest prefix that a key has.
func (p Prefixes) trim(key string) (path string, ok bool) {
	for _, prefix := range p {
		if rest, has := strings.CutPrefix(key, prefix); has && (!ok || len(rest) < len(path)) {
			path, ok = rest, true
		}
	}
	return path, ok
}
