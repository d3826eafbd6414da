package apiserver

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
)

// Query says which objects a client asks for. An empty namespace or name means all.
type Query struct{ Resource, Namespace, Name string }

// ObjectPaths returns the patterns of all objects and their lists.
func ObjectPaths() (patterns []string) {
	for _, version := range []string{"/api/{version}", "/apis/{group}/{version}"} {
		for _, place := range []string{version, version + "/namespaces/{namespace}"} {
			patterns = append(patterns, place+"/{resource}", place+"/{resource}/{name}")
		}
	}
	return patterns
}

// QueryOf returns the query of a request for one of the [ObjectPaths].
func QueryOf(r *http.Request) Query {
	return Query{Resource: r.PathValue("resource"), Namespace: r.PathValue("namespace"), Name: r.PathValue("name")}
}

// Reader returns the JSON of objects, and the revision at which it has read them.
type Reader func(context.Context, Query) (objects []string, revision int64, err error)

type object struct {
	metav1.PartialObjectMetadata
	text string
}

// Add adds objects. Each text is JSON or YAML, and may have several documents. It panics if one is invalid.
func (s *Server) Add(texts ...string) {
	for _, text := range texts {
		documents := utilyaml.NewYAMLOrJSONDecoder(strings.NewReader(text), 4096)
		for {
			var raw json.RawMessage
			err := documents.Decode(&raw)
			if errors.Is(err, io.EOF) {
				break
			}
			o := object{text: cmp.Or(string(raw), "{}")} // a document may have only comments
			if err := errors.Join(err, json.Unmarshal([]byte(o.text), &o.PartialObjectMetadata)); err != nil {
				panic(err)
			}
			s.objects = append(s.objects, o)
		}
	}
}

// Remove removes the objects of a type that were added with one of the names.
func (s *Server) Remove(t Type, names ...string) {
	s.objects = slices.DeleteFunc(s.objects, func(o object) bool { return o.Kind == t.Kind && slices.Contains(names, o.Name) })
}

func (s *Server) readAdded(_ context.Context, q Query) (objects []string, revision int64, err error) {
	t, ok := s.typeOf(q.Resource)
	if !ok {
		return nil, 0, errNoPath
	}
	for _, o := range s.objects {
		if o.Kind == t.Kind && cmp.Or(q.Namespace, o.Namespace) == o.Namespace && cmp.Or(q.Name, o.Name) == o.Name {
			objects = append(objects, o.text)
		}
	}
	return objects, 0, nil
}

func (s *Server) getOrList(r *http.Request) (string, error) {
	q := QueryOf(r)
	if q.Name == "" {
		return s.list(r, q)
	}
	found, _, err := s.Read(r.Context(), q)
	if err != nil {
		return "", err
	}
	if len(found) == 0 {
		return "", apierrors.NewNotFound(schema.GroupResource{Group: r.PathValue("group"), Resource: q.Resource}, q.Name)
	}
	return found[0], nil
}

// list knows label selectors, but no field selectors and no pages.
func (s *Server) list(r *http.Request, q Query) (string, error) {
	selector, err := labels.Parse(r.FormValue("labelSelector"))
	if err != nil {
		return "", apierrors.NewBadRequest(err.Error())
	}
	found, revision, err := s.Read(r.Context(), q)
	if err != nil {
		return "", err
	}
	t, _ := s.typeOf(q.Resource) // a typed client needs none
	var items []string
	for _, text := range found {
		var o metav1.PartialObjectMetadata
		if err := json.Unmarshal([]byte(text), &o); err != nil {
			return "", err
		}
		t.APIVersion, t.Kind = o.APIVersion, o.Kind
		if selector.Matches(labels.Set(o.Labels)) {
			items = append(items, text)
		}
	}
	return t.List(revision, items...), nil
}
