package top

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Group says which keys a row counts. The zero Group has those that fit no other: objects without a namespace, or
// versions whose client is not known.
type Group struct {
	Cluster   string `json:"cluster,omitempty"` // the key prefix, if several Kubernetes clusters share the etcd
	Resource  string `json:"resource,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name,omitempty"`
	Client    string `json:"client,omitempty"`
	// Key is a key that names no object of Kubernetes, or the start of such keys and a *. It is in Go's quotes if it is
	// not plain text.
	Key string `json:"key,omitempty"`
}

// String returns for example "events", "configmaps shop/state" or "/jobs/*", without the cluster.
func (g Group) String() string {
	if g.Name != "" {
		return registry.Object{Resource: g.Resource, Namespace: g.Namespace, Name: g.Name}.String()
	}
	return cmp.Or(g.Resource, g.Namespace, g.Client, g.Key)
}

func (g Group) compare(o Group) int {
	return cmp.Or(strings.Compare(g.String(), o.String()), strings.Compare(g.Cluster, o.Cluster))
}

// objectOf returns the group with only this key.
func objectOf(prefixes registry.Prefixes, key string) Group {
	o, ok := prefixes.Parse(key)
	if !ok {
		return Group{Key: readable(key)}
	}
	g := Group{Resource: readable(o.ResourceName()), Namespace: readable(o.Namespace), Name: readable(o.Name)}
	if len(prefixes) > 1 {
		for _, prefix := range prefixes {
			if strings.HasPrefix(key, prefix) && len(prefix) > len(g.Cluster) {
				g.Cluster = prefix
			}
		}
	}
	return g
}

// groupsOf returns the resource and the namespace of a key. For a key that names no object, both are its prefix.
func groupsOf(prefixes registry.Prefixes, key string) (resource, namespace Group) {
	o := objectOf(prefixes, key)
	if o.Resource == "" {
		g := Group{Key: "(no prefix)"}
		if prefix := prefixOf(key); prefix != "" {
			g.Key = readable(prefix + "*")
		}
		return g, g
	}
	return Group{Cluster: o.Cluster, Resource: o.Resource}, Group{Cluster: o.Cluster, Namespace: o.Namespace}
}

// prefixOf returns the first two folders of a key. It leaves out a second one with a digit, which is likely to be an ID.
func prefixOf(key string) string {
	path := strings.TrimPrefix(key, "/")
	root := key[:len(key)-len(path)]
	switch parts := strings.SplitN(path, "/", 3); {
	case len(parts) == 1:
		return root
	case len(parts) == 2 || strings.ContainsAny(parts[1], "0123456789"):
		return root + parts[0] + "/"
	default:
		return root + parts[0] + "/" + parts[1] + "/"
	}
}

// readable quotes a text that a terminal or JSON would change.
func readable(text string) string {
	if quoted := strconv.Quote(text); len(quoted) != len(text)+2 {
		return quoted
	}
	return text
}

// managerOf returns the field manager that wrote a value: the one whose entry has the latest time. It is empty if the
// value is encrypted, or no object.
func managerOf(value []byte) (manager string) {
	object, err := registry.Metadata(value)
	if err != nil {
		return ""
	}
	var latest int64
	for _, entry := range object.ManagedFields {
		if entry.Time != nil && entry.Time.Unix() >= latest {
			manager, latest = entry.Manager, entry.Time.Unix()
		}
	}
	return readable(manager)
}
