package accident

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Name is an object as a user or a manifest names it. Its type may have been deleted too.
type Name struct {
	// Type has a resource, or a kind in lower case. Without a group, it can be of any.
	Type      schema.GroupResource
	Namespace string // "" for any; doesn't count for an object without one
	Name      string // "" for all objects of the type
	// Key is the object's key if its type is known, and "" otherwise.
	Key string

	hook bool // of Helm: it may never have existed, or have been cleaned up
}

// String returns for example "deploy/web in namespace shop".
func (n Name) String() string {
	text := strings.TrimSuffix(n.Type.String()+"/"+n.Name, "/")
	if n.Namespace != "" {
		text += " in namespace " + n.Namespace
	}
	return text
}

// has reports whether the object has a name.
func (d *deletion) has(n Name) bool {
	if n.hook && d.routine {
		return false
	}
	if n.Key != "" {
		return n.Key == d.key || n.Name == "" && strings.HasPrefix(d.key, n.Key)
	}
	plural, _ := meta.UnsafeGuessKindToResource(schema.GroupVersionKind{Kind: n.Type.Resource})
	ofType := d.Resource == n.Type.Resource || d.meta != nil && strings.EqualFold(d.meta.Kind, n.Type.Resource) || d.meta == nil && d.Resource == plural.Resource
	return ofType && (n.Name == "" || d.Name == n.Name) && (d.Namespace == "" || n.Namespace == "" || d.Namespace == n.Namespace) && (n.Type.Group == "" || n.Type.Group == d.Group)
}

// Nearest returns up to three missing objects whose names are most like a name, of any type and in any namespace.
func (l *Log) Nearest(name string) (near []registry.Object) {
	distances := map[registry.Object]int{}
	for _, d := range l.deletions {
		if _, known := distances[d.Object]; known || d.now == back || d.now == replaced || d.isRebuilt() {
			continue
		}
		distance := input.EditDistance(name, d.Name)
		if len(name) > 2 && strings.HasPrefix(d.Name, name) {
			distance = min(distance, 2)
		}
		if distances[d.Object] = distance; distance <= max(2, len(name)/4) && distance < len(name) {
			near = append(near, d.Object)
		}
	}
	slices.SortStableFunc(near, func(a, b registry.Object) int { return cmp.Compare(distances[a], distances[b]) })
	return near[:min(len(near), 3)]
}

// document is what counts in a document of a manifest.
type document struct {
	metav1.TypeMeta `json:",inline"`
	Metadata        struct {
		Name         string            `json:"name"`
		GenerateName string            `json:"generateName"`
		Namespace    string            `json:"namespace"`
		Annotations  map[string]string `json:"annotations"`
	} `json:"metadata"`
	Items []document `json:"items"`
}

// ParseManifest returns the objects of a manifest in YAML or JSON. namespace is for those that name
// none. Its errors repeat no value of the manifest, which may have Secrets.
func ParseManifest(content []byte, namespace string) (names []Name, err error) {
	documents := utilyaml.NewYAMLOrJSONDecoder(bytes.NewReader(input.Text(content)), 4096) // as kubectl does
	for number := 1; ; number++ {
		var text json.RawMessage
		err := documents.Decode(&text)
		if errors.Is(err, io.EOF) {
			break
		}
		var d document
		if err != nil || yaml.Unmarshal(text, &d) != nil {
			return nil, fmt.Errorf("document %d is not a Kubernetes object in YAML or JSON", number)
		}
		if names, err = d.add(names, namespace); err != nil {
			return nil, fmt.Errorf("document %d %w", number, err)
		}
	}
	if len(names) == 0 {
		return nil, errors.New("it names no object")
	}
	return names, nil
}

func (d document) add(names []Name, namespace string) (_ []Name, err error) {
	switch m := d.Metadata; {
	case m.Name == "" && (d.Kind == "" || strings.HasSuffix(d.Kind, "List")): // or it has only comments
		for _, item := range d.Items {
			if names, err = item.add(names, namespace); err != nil {
				return nil, err
			}
		}
		return names, nil
	case m.Name == "" && m.GenerateName != "":
		return names, nil
	case d.Kind == "" || m.Name == "" || strings.Contains(m.Name+m.Namespace, "/"):
		return nil, errors.New("has no kind, or no valid name")
	}
	kind := schema.GroupResource{Group: d.GroupVersionKind().Group, Resource: strings.ToLower(d.Kind)}
	return append(names, Name{Type: kind, Namespace: cmp.Or(d.Metadata.Namespace, namespace), Name: d.Metadata.Name, hook: d.Metadata.Annotations[hookMark] != ""}), nil
}
