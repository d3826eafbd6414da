package manifest

import (
	"bytes"
	"encoding/json"
	"iter"
	"regexp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// What "kubectl get -o yaml" prints of a namespace is one List, and often too long to parse at once. So it is cut into Lists of
// one item each, which have the limit of an object.

// maxListFields is the size of a List without its items, which is parsed again for each.
const maxListFields = 1024

var (
	firstItem = regexp.MustCompile(`(?m)^items: *\r?\n( *- )`)
	nextField = regexp.MustCompile(`\n[^-#\s]`)
)

// cutList yields the Lists, each with the number of lines that the document has more before its item. It returns nil if the
// document is no List.
func cutList(document []byte) iter.Seq2[[]byte, int] {
	var list jsonList
	if json.Unmarshal(document, &list) == nil && list.Items != nil && len(list.APIVersion+list.Kind) <= maxListFields {
		return list.cut
	}
	found := firstItem.FindSubmatchIndex(document)
	if found == nil {
		return nil
	}
	start, end := found[2], len(document)
	if after := nextField.FindIndex(document[start:]); after != nil {
		end = start + after[0] + 1
	}
	if len(document)-(end-start) > maxListFields {
		return nil
	}
	return yamlList{document[:start], document[start:end], document[end:], document[start:found[3]]}.cut
}

type jsonList struct {
	metav1.TypeMeta `json:",inline"`
	Items           []json.RawMessage `json:"items"`
}

func (l jsonList) cut(yield func([]byte, int) bool) {
	for item := range slices.Chunk(l.Items, 1) {
		one, _ := json.Marshal(jsonList{l.TypeMeta, item}) // it was JSON before
		if !yield(one, 0) {
			return
		}
	}
}

// yamlList is a List as kubectl prints it. Each item begins with the marker.
type yamlList struct{ head, items, tail, marker []byte }

func (l yamlList) cut(yield func([]byte, int) bool) {
	separator := slices.Concat([]byte("\n"), l.marker)
	skipped := 0
	for item := range bytes.SplitSeq(l.items[len(l.marker):], separator) {
		if !yield(slices.Concat(l.head, l.marker, item, []byte("\n"), l.tail), skipped) {
			return
		}
		skipped += bytes.Count(item, []byte("\n")) + 1
	}
}
