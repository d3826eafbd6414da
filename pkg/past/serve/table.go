package serve

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/client-go/util/jsonpath"
)

// view is the format that a client requests: whole objects, only their metadata, or rows of a table.
type view struct {
	begin  string // the beginning of a list, up to its first item
	item   func(*unstructured.Unstructured) any
	object func(*unstructured.Unstructured) any // for an object that is not in a list
}

func (s *Server) viewOf(r *http.Request, resource *resource) view {
	whole := func(o *unstructured.Unstructured) any { return o }
	switch accept := r.Header.Get("Accept"); {
	case strings.Contains(accept, "as=Table"):
		row := func(o *unstructured.Unstructured) any {
			row := map[string]any{"cells": resource.table.cells(o, moment(s.Time))}
			switch r.URL.Query().Get("includeObject") {
			case "None":
			case "Object":
				row["object"] = o
			default:
				row["object"] = metadataOf(o)
			}
			return row
		}
		columns, _ := json.Marshal(resource.table.columns) // strings and numbers
		begin := fmt.Sprintf(`{"kind":"Table","apiVersion":"meta.k8s.io/v1","columnDefinitions":%s,"rows":[`, columns)
		return view{begin, row, func(o *unstructured.Unstructured) any {
			return map[string]any{
				"kind": "Table", "apiVersion": "meta.k8s.io/v1", "metadata": map[string]any{"resourceVersion": o.GetResourceVersion()},
				"columnDefinitions": resource.table.columns, "rows": []any{row(o)},
			}
		}}
	case strings.Contains(accept, "as=PartialObjectMetadata"):
		return view{`{"kind":"PartialObjectMetadataList","apiVersion":"meta.k8s.io/v1","items":[`, metadataOf, metadataOf}
	}
	return view{fmt.Sprintf(`{"kind":%q,"apiVersion":%q,"items":[`, resource.Kind+"List", resource.groupVersion()), whole, whole}
}

func metadataOf(o *unstructured.Unstructured) any {
	return map[string]any{"kind": "PartialObjectMetadata", "apiVersion": "meta.k8s.io/v1", "metadata": o.Object["metadata"]}
}

// table is how "kubectl get" shows the objects of a resource.
type table struct {
	columns []metav1.TableColumnDefinition
	cells   func(*unstructured.Unstructured, moment) []any
}

// columns parses names that are separated by commas. "#" marks a number, and "+" a column that only "-o wide" shows.
func columns(text string) (definitions []metav1.TableColumnDefinition) {
	for name := range strings.SplitSeq(text, ", ") {
		d := metav1.TableColumnDefinition{Name: strings.TrimLeft(name, "#+"), Type: "string"}
		if strings.Contains(name, "#") {
			d.Type = "integer"
		}
		if strings.Contains(name, "+") {
			d.Priority = 1
		}
		if d.Name == "Name" {
			d.Format = "name"
		}
		definitions = append(definitions, d)
	}
	return definitions
}

// typed returns a table for objects of a Go type.
func typed[T any](names string, cells func(*T, moment) []any) table {
	return table{columns(names), func(o *unstructured.Unstructured, now moment) []any {
		object := new(T)
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, object); err != nil {
			return []any{o.GetName()} // it is stored in a version with other fields
		}
		return cells(object, now)
	}}
}

// moment is the time for which ages are shown. It is zero if it is unknown.
type moment time.Time

func (m moment) since(t metav1.Time) string {
	if t.IsZero() || time.Time(m).IsZero() {
		return "<unknown>"
	}
	return duration.HumanDuration(time.Time(m).Sub(t.Time))
}

// column is one of a CustomResourceDefinition's additionalPrinterColumns.
type column struct {
	Name     string `json:"name"`
	Type     string `json:"type"`
	Format   string `json:"format"`
	Priority int32  `json:"priority"`
	JSONPath string `json:"jsonPath"`
}

// customTable returns the API server's table for custom resources. We don't use tableconvertor.go in
// apiextensions-apiserver, because it needs all of k8s.io/apiserver.
func customTable(own []column) table {
	if len(own) == 0 {
		own = []column{{Name: "Age", Type: "date", JSONPath: ".metadata.creationTimestamp"}}
	}
	t := table{columns: columns("Name")}
	paths := make([]*jsonpath.JSONPath, len(own))
	for i, c := range own {
		t.columns = append(t.columns, metav1.TableColumnDefinition{Name: c.Name, Type: c.Type, Format: c.Format, Priority: c.Priority})
		path := jsonpath.New(c.Name).AllowMissingKeys(true)
		if path.Parse("{"+c.JSONPath+"}") == nil {
			paths[i] = path
		}
	}
	t.cells = func(o *unstructured.Unstructured, now moment) []any {
		cells := []any{o.GetName()}
		for i, c := range own {
			cells = append(cells, customCell(paths[i], c.Type, o, now))
		}
		return cells
	}
	return t
}

// customCell returns nil if the field is missing or its type doesn't match the column's.
func customCell(path *jsonpath.JSONPath, kind string, o *unstructured.Unstructured, now moment) any {
	if path == nil {
		return nil
	}
	results, err := path.FindResults(o.Object)
	if err != nil || len(results) == 0 || len(results[0]) == 0 {
		return nil
	}
	value := results[0][0].Interface()
	switch kind {
	case "string":
		var text strings.Builder
		if err := path.PrintResults(&text, results[0][:1]); err != nil {
			return nil
		}
		return text.String()
	case "date":
		text, ok := value.(string)
		if !ok {
			return nil
		}
		at, err := time.Parse(time.RFC3339, text)
		if err != nil {
			return "<invalid>"
		}
		return now.since(metav1.NewTime(at))
	case "integer":
		if number, ok := value.(float64); ok {
			return int64(number)
		}
	}
	switch value.(type) {
	case int64, float64:
		if kind == "integer" || kind == "number" {
			return value
		}
	case bool:
		if kind == "boolean" {
			return value
		}
	}
	return nil
}
