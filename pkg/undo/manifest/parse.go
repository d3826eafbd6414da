package manifest

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/cli-runtime/pkg/resource"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
)

const (
	// maxObject is the size of one object. To read it takes about 35 times as much memory. An API server takes 3 MiB.
	maxObject  = 4 << 20
	maxObjects = 200_000
	maxName    = 1024
)

// errLimit is wrapped by the errors for a manifest that kubectl may have read.
var errLimit = errors.New("is past a limit")

var errLargeObject = fmt.Errorf("%w: an object has more than %d MiB", errLimit, maxObject>>20)

// parse adds the objects of a manifest in YAML or JSON. Its errors repeat no value, because a manifest may have Secrets.
func (r *Reader) parse(content []byte) error {
	var first error // kubectl goes on after a document that is no object
	documents := yaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(content)))
	for number, line := 1, 1; ; number++ {
		document, err := documents.Read()
		switch {
		case errors.Is(err, io.EOF):
			return first
		case err != nil:
			return cmp.Or(first, fmt.Errorf("document %d %w", number, notAnObject(err, line)))
		}
		if err := r.addDocument(document, line); errors.Is(err, errLimit) {
			return fmt.Errorf("document %d %w", number, err)
		} else if err != nil && first == nil {
			first = fmt.Errorf("document %d %w", number, err)
		}
		line += bytes.Count(document, []byte("\n")) + 1 // the separator
	}
}

// addDocument adds the objects of a document that begins in a line.
func (r *Reader) addDocument(document []byte, line int) error {
	err := r.addObjects(document, line)
	if !errors.Is(err, errLargeObject) {
		return err
	}
	lists := cutList(document)
	if lists == nil {
		return err
	}
	for list, skipped := range lists {
		if err := r.addObjects(list, line+skipped); err != nil {
			return err
		}
	}
	return nil
}

// addObjects is addDocument for a text that is parsed at once.
func (r *Reader) addObjects(document []byte, line int) error {
	if err := checkLimits(document, line); err != nil {
		return err
	}
	var refusal error // ours; the library's errors repeat the document
	err := resource.NewLocalBuilder().Unstructured().Flatten().Stream(bytes.NewReader(document), "").Do().Visit(func(info *resource.Info, err error) error {
		if err != nil {
			return err
		}
		refusal = cmp.Or(refusal, r.add(info, line))
		return refusal
	})
	if err != nil {
		return cmp.Or(refusal, notAnObject(err, line))
	}
	return nil
}

// checkLimits refuses a document that would take too much memory. It may begin with any number of objects in JSON. Those have
// no aliases, and are read one by one.
func checkLimits(document []byte, line int) error {
	tooLarge := func() error { return fmt.Errorf("%w: see line %d", errLargeObject, line) }
	values, rest := json.NewDecoder(bytes.NewReader(document)), document
	for yaml.IsJSONBuffer(rest) && values.Decode(&struct{}{}) == nil {
		after := document[values.InputOffset():]
		if len(rest)-len(after) > maxObject {
			return tooLarge()
		}
		rest = after
	}
	if len(rest) > maxObject {
		return tooLarge()
	}
	switch err := input.CheckYAML(rest); {
	case errors.Is(err, input.ErrAliases):
		return fmt.Errorf("%w: the object in line %d: %w", errLimit, line, err)
	case err != nil:
		return notAnObject(err, line)
	}
	return nil
}

var lineOfError = regexp.MustCompile(`yaml: line (\d+):`)

// notAnObject replaces a parser's error for a document that begins in a line. Only the number of its line is kept.
func notAnObject(cause error, line int) error {
	if found := lineOfError.FindStringSubmatch(cause.Error()); found != nil {
		within, _ := strconv.Atoi(found[1])
		line += within - 1
	}
	return fmt.Errorf("is not a Kubernetes object in YAML or JSON: see line %d", line)
}

func (r *Reader) add(info *resource.Info, line int) error {
	object, err := meta.Accessor(info.Object)
	if err != nil {
		return notAnObject(err, line)
	}
	kind := info.Object.GetObjectKind().GroupVersionKind().GroupKind()
	names := info.Name + info.Namespace
	switch {
	case info.Name == "" && object.GetGenerateName() != "":
		return nil
	case info.Name == "" || strings.Contains(names, "/") || len(names+kind.String()) > maxName:
		return fmt.Errorf("has no valid name: see line %d", line)
	case len(r.names) == maxObjects:
		return fmt.Errorf("%w: there are more than %d objects", errLimit, maxObjects)
	}
	r.names = append(r.names, history.NameOfKind(kind, cmp.Or(info.Namespace, r.Namespace), info.Name, object.GetAnnotations()[history.HookAnnotation] != ""))
	return nil
}
