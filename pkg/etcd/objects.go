package etcd

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// This part of the package reads every object that Kubernetes has stored in an etcd, and keeps a summary without their values.

const kept = 10 // objects in each list

// UnreadObject is a key with the size of its value in bytes.
type UnreadObject struct {
	Key  string
	Size int64
}

// ObjectSurvey is a summary of all keys below a prefix.
type ObjectSurvey struct {
	Counts  map[string]int64 // keys by resource as kubectl names it, or "other"
	Largest []UnreadObject

	Decoded, Encrypted, Damaged int64    // objects
	DamagedKeys                 []string // the first ones
	Unknown                     int64    // values in a format that we don't know; they may be intact
	UnknownKeys                 []string // the first ones
}

// ReadObjects reads each key below prefix once, with scan. prefix has no slash at its end.
func ReadObjects(ctx context.Context, scan func(ctx context.Context, prefix string, each func(KeyValue)) error, prefix string) (ObjectSurvey, error) {
	s := ObjectSurvey{Counts: map[string]int64{}}
	err := scan(ctx, prefix+"/", func(stored KeyValue) { s.add(prefix, stored) })
	return s, err
}

func (s *ObjectSurvey) add(prefix string, stored KeyValue) {
	s.Largest = append(s.Largest, UnreadObject{stored.Key, int64(len(stored.Value))})
	slices.SortStableFunc(s.Largest, func(a, b UnreadObject) int { return cmp.Compare(b.Size, a.Size) })
	s.Largest = s.Largest[:min(kept, len(s.Largest))]

	object, ok := registry.ParseKey([]byte("/registry" + strings.TrimPrefix(stored.Key, prefix)))
	if !ok {
		s.Counts["other"]++
		return
	}
	s.Counts[object.ResourceName()]++
	switch err := registry.Check(stored.Value); {
	case err == nil:
		s.Decoded++
	case errors.Is(err, registry.ErrEncrypted):
		s.Encrypted++
	case errors.Is(err, registry.ErrDamaged):
		s.Damaged++
		if len(s.DamagedKeys) < kept {
			s.DamagedKeys = append(s.DamagedKeys, stored.Key)
		}
	default:
		s.Unknown++
		if len(s.UnknownKeys) < kept {
			s.UnknownKeys = append(s.UnknownKeys, stored.Key)
		}
	}
}
