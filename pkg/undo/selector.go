package undo

import (
	"cmp"
	"strings"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
)

// Selector selects objects of one type, by their labels or by their names.
type Selector struct {
	Labels labels.Selector // if it is nil, Names is used
	Names  []string
}

// MarshalText implements [encoding.TextMarshaler].
func (s Selector) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

func (s Selector) String() string {
	if s.Labels != nil {
		return s.Labels.String()
	}
	return strings.Join(s.Names, ", ")
}

// filter returns what the selection means for a log, except for its period.
func (s Selection) filter() history.Filter {
	f := history.Filter{Labels: s.Target.Selector.Labels, Names: s.Names, Releases: len(s.Manifests) > 0, All: s.All}
	if !s.Several {
		f.Names = s.Target.names()
	}
	if f.Names == nil {
		f.Namespace = s.Namespace
	}
	return f
}

// names returns those of a target of one type.
func (t Target) names() (names []history.Name) {
	whole := history.Name{Type: schema.GroupResource{Group: t.Group, Resource: t.Resource}, Namespace: t.Namespace, Name: t.Name, Key: t.key}
	for _, name := range t.Selector.Names {
		one := whole
		one.Name, one.Key = name, t.key+name
		names = append(names, one)
	}
	if names == nil {
		return []history.Name{whole}
	}
	return names
}

// home returns the only namespace that the selection is about, or "".
func (s Selection) home() string {
	if s.Target.Resource == namespaces && s.Target.Group == "" {
		return s.Target.Name
	}
	return cmp.Or(s.Target.Namespace, s.Namespace)
}
