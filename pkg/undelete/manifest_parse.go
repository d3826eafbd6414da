package undelete

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

const (
	// maxYAML is the size of one object in YAML. To read it takes about 35 times as much memory. An API server takes 3 MiB.
	maxYAML          = 4 << 20
	maxObjects       = 200_000
	maxName          = 1024
	manifestMaxDepth = 10 // of Lists in Lists
)

// errLimit is wrapped by the errors for a manifest that kubectl may have read.
var errLimit = errors.New("is past a limit")

// object is what counts in an object or a List.
type object struct {
	metav1.TypeMeta `json:",inline"`
	Metadata        struct {
		Name         string `json:"name"`
		GenerateName string `json:"generateName"`
		Namespace    string `json:"namespace"`
		Annotations  struct {
			Hook string `json:"helm.sh/hook"`
		} `json:"annotations"`
	} `json:"metadata"`
	Items json.RawMessage `json:"items"`
}

// text is a part of a manifest, with the number of its first line.
type text struct {
	content []byte
	line    int
}

// split calls do for each part of t. A part begins at each line for which begins is true.
func (t text) split(begins func(line []byte) bool, do func(text) error) error {
	part, start, end := text{line: t.line}, 0, 0
	for line := range bytes.Lines(t.content) {
		if begins(line) && end > start {
			part.content = t.content[start:end]
			if err := do(part); err != nil {
				return err
			}
			part.line, start = t.line, end
		}
		t.line, end = t.line+1, end+len(line)
	}
	part.content = t.content[start:]
	return do(part)
}

// parse adds the objects of a manifest in YAML or JSON. Its errors repeat no value, because a manifest may have Secrets.
func (r *ManifestReader) parse(content []byte) error {
	var first error // kubectl goes on after a document that is no object
	number := 0
	limit := text{content, 1}.split(func(line []byte) bool { return bytes.HasPrefix(line, []byte("---")) }, func(document text) error {
		number++
		err := r.addDocument(document)
		if err != nil {
			err = fmt.Errorf("document %d %w", number, err)
		}
		if errors.Is(err, errLimit) {
			return err
		}
		first = cmp.Or(first, err)
		return nil
	})
	return cmp.Or(limit, first)
}

func (r *ManifestReader) addDocument(document text) error {
	body := document.content
	if bytes.HasPrefix(body, []byte("---")) {
		_, body, _ = bytes.Cut(body, []byte("\n"))
	}
	if isJSON(body) { // YAML refuses some escapes of JSON, and several objects in a row
		return r.addAll(json.NewDecoder(bytes.NewReader(body)), metav1.TypeMeta{}, document.line, 0)
	}
	if len(document.content) > maxYAML {
		return r.addLongList(document)
	}
	converted, err := toJSON(document)
	if err != nil {
		return err
	}
	return r.addAll(json.NewDecoder(bytes.NewReader(converted)), metav1.TypeMeta{}, document.line, 0)
}

// isJSON reports whether a text is one or more objects in JSON.
func isJSON(content []byte) bool {
	if !bytes.HasPrefix(bytes.TrimSpace(content), []byte("{")) {
		return false
	}
	for values := json.NewDecoder(bytes.NewReader(content)); ; {
		if err := values.Decode(&struct{}{}); err != nil {
			return errors.Is(err, io.EOF)
		}
	}
}

var lineOfError = regexp.MustCompile(`^yaml: line (\d+):`)

func toJSON(t text) ([]byte, error) {
	if len(t.content) > maxYAML {
		return nil, fmt.Errorf("%w: the object in line %d has more than %d MiB of YAML", errLimit, t.line, maxYAML>>20)
	}
	converted, err := input.YAMLToJSON(t.content)
	if err == nil {
		return converted, nil
	}
	if errors.Is(err, input.ErrAliases) {
		return nil, fmt.Errorf("%w: the object in line %d: %w", errLimit, t.line, err)
	}
	if found := lineOfError.FindStringSubmatch(err.Error()); found != nil {
		line, _ := strconv.Atoi(found[1])
		t.line += line - 1
	}
	return nil, noObject(t.line)
}

func noObject(line int) error {
	return fmt.Errorf("is not a Kubernetes object in YAML or JSON: see line %d", line)
}

// listItems matches the start of the items of a List as kubectl prints it, and nextField their end.
var (
	listItems = regexp.MustCompile(`(?m)^items: *\n( *)- `)
	nextField = regexp.MustCompile(`\n[^-#\s]`)
)

// addLongList reads a List in YAML item by item.
func (r *ManifestReader) addLongList(document text) error {
	all := document.content
	found := listItems.FindSubmatchIndex(all)
	if found == nil {
		_, tooLarge := toJSON(document)
		return tooLarge
	}
	start, end, marker := found[2], len(all), all[found[2]:found[1]]
	if after := nextField.FindIndex(all[start:]); after != nil {
		end = start + after[0] + 1
	}
	head, err := toJSON(text{append(bytes.Clone(all[:start]), all[end:]...), document.line})
	if err != nil {
		return err
	}
	var list object
	if json.Unmarshal(head, &list) != nil {
		return noObject(document.line)
	}
	items := text{all[start:end], document.line + bytes.Count(all[:start], []byte("\n"))}
	return items.split(func(line []byte) bool { return bytes.HasPrefix(line, marker) }, func(item text) (err error) {
		if list.Items, err = toJSON(item); err != nil {
			return err
		}
		return r.add(list, item.line, 0)
	})
}

// addAll adds the objects of a stream or an array. of is the type of those that name none.
func (r *ManifestReader) addAll(values *json.Decoder, of metav1.TypeMeta, line, depth int) error {
	for values.More() {
		o := object{TypeMeta: of}
		if values.Decode(&o) != nil {
			return noObject(line)
		}
		if err := r.add(o, line, depth); err != nil {
			return err
		}
	}
	return nil
}

func (r *ManifestReader) add(o object, line, depth int) error {
	m := o.Metadata
	kind, isList := strings.CutSuffix(o.Kind, "List")
	switch {
	case depth > manifestMaxDepth:
		return fmt.Errorf("%w: it has more than %d Lists in each other", errLimit, manifestMaxDepth)
	case m.Name == "" && (isList || o.Kind == ""): // or it has only comments
		items := json.NewDecoder(bytes.NewReader(o.Items))
		if first, _ := items.Token(); first != json.Delim('[') {
			return nil
		}
		return r.addAll(items, metav1.TypeMeta{APIVersion: o.APIVersion, Kind: kind}, line, depth+1)
	case m.Name == "" && m.GenerateName != "":
		return nil
	case o.Kind == "" || m.Name == "" || strings.Contains(m.Name+m.Namespace, "/") || len(m.Name+m.Namespace+o.Kind+o.APIVersion) > maxName:
		return fmt.Errorf("has no kind, or no valid name: see line %d", line)
	case len(r.names) == maxObjects:
		return fmt.Errorf("%w: there are more than %d objects", errLimit, maxObjects)
	}
	r.names = append(r.names, NameOf(o.GroupVersionKind().GroupKind(), cmp.Or(m.Namespace, r.Namespace), m.Name, m.Annotations.Hook != ""))
	return nil
}
