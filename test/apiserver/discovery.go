package apiserver

import (
	"net/http"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Type is a type of objects. The name of its resource is the plural of the kind.
type Type struct {
	APIVersion, Kind string
	Namespaced       bool
}

// The types that many tests need.
var (
	Namespaces = Type{APIVersion: "v1", Kind: "Namespace"}
	Nodes      = Type{APIVersion: "v1", Kind: "Node"}
	Pods       = Type{APIVersion: "v1", Kind: "Pod", Namespaced: true}
	ConfigMaps = Type{APIVersion: "v1", Kind: "ConfigMap", Namespaced: true}
)

func (t Type) resource() schema.GroupVersionResource {
	plural, _ := meta.UnsafeGuessKindToResource(schema.FromAPIVersionAndKind(t.APIVersion, t.Kind))
	return plural
}

func (s *Server) typeOf(resource string) (found Type, ok bool) {
	i := slices.IndexFunc(s.Types, func(t Type) bool { return t.resource().Resource == resource })
	if i < 0 {
		return Type{}, false
	}
	return s.Types[i], true
}

// groups lists the API groups, each with the version of its first type.
func (s *Server) groups(*http.Request) (string, error) {
	var list metav1.APIGroupList
	for _, t := range s.Types {
		r := t.resource()
		if r.Group == "" || slices.ContainsFunc(list.Groups, func(g metav1.APIGroup) bool { return g.Name == r.Group }) {
			continue
		}
		version := metav1.GroupVersionForDiscovery{GroupVersion: t.APIVersion, Version: r.Version}
		list.Groups = append(list.Groups, metav1.APIGroup{Name: r.Group, Versions: []metav1.GroupVersionForDiscovery{version}, PreferredVersion: version})
	}
	return Encode(&list), nil
}

func (s *Server) resources(r *http.Request) (string, error) {
	list := metav1.APIResourceList{GroupVersion: schema.GroupVersion{Group: r.PathValue("group"), Version: r.PathValue("version")}.String()}
	for _, t := range s.Types {
		if t.APIVersion == list.GroupVersion {
			list.APIResources = append(list.APIResources,
				metav1.APIResource{Name: t.resource().Resource, Kind: t.Kind, Namespaced: t.Namespaced, Verbs: []string{"get", "list"}})
		}
	}
	if len(list.APIResources) == 0 {
		return "", errNoPath
	}
	return Encode(&list), nil
}
