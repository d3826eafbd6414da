//go:build unix

package main

import (
	"fmt"
	"slices"
	"strings"
)

// shape is what a story has besides the usual objects. It grows with the story's size.
type shape string

const (
	usual shape = "usual"
	// largeValues has a Secret of 1 MB for every 400 objects. They follow the small ones, and a fifth are in lostNamespace.
	largeValues shape = "large"
	// busyObject has an object of 300 KB that is rewritten once in 100 changes.
	busyObject shape = "busy"
	// hugeNamespace has half of all objects in lostNamespace.
	hugeNamespace shape = "namespace"

	largePrefix = "very-large-"
	busyName    = "busy"
)

func parseShapes(list string) (shapes []shape, err error) {
	known := []shape{usual, largeValues, busyObject, hugeNamespace}
	for name := range strings.SplitSeq(list, ",") {
		if !slices.Contains(known, shape(name)) {
			return nil, fmt.Errorf("-shapes: there is no shape %q; choose from %s", name, known)
		}
		shapes = append(shapes, shape(name))
	}
	return shapes, nil
}

// lostObjects returns how many of the usual objects are in lostNamespace.
func (s shape) lostObjects(size int) int {
	if s == hugeNamespace {
		return size / 2
	}
	return size / 50
}

// large returns the large Secrets that stay, and those in lostNamespace.
func (s shape) large(size int) (kept, lost []object) {
	if s != largeValues {
		return nil, nil
	}
	for i := range size / 400 {
		if name := fmt.Sprint(largePrefix, i); i%5 == 0 {
			lost = append(lost, object{"secrets", lostNamespace, name})
		} else {
			kept = append(kept, object{"secrets", watchedNamespace, name})
		}
	}
	return kept, lost
}

// rewritten returns the objects that a step writes besides its usual work.
func (s shape) rewritten(step int) []object {
	if s != busyObject || step%100 != 0 {
		return nil
	}
	return []object{{"configmaps", watchedNamespace, busyName}}
}

// payload returns how many bytes of data an object has, if those of its type usually have so many.
func (o object) payload(usually int) int {
	switch {
	case strings.HasPrefix(o.name, largePrefix):
		return 1_000_000
	case o.name == busyName:
		return 300_000
	}
	return usually
}
