// Package objects reads every object that Kubernetes has stored in an etcd, and keeps a summary without their values.
package objects

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

const (
	page = 100 // keys per request; at 1.5 MiB, the largest value that etcd accepts, that is 150 MiB
	kept = 10  // objects in each list
)

// Object is a key with the size of its value in bytes.
type Object struct {
	Key  string
	Size int64
}

// Survey is a summary of all keys below a prefix.
type Survey struct {
	Counts  map[string]int64 // keys by resource as kubectl names it, or "other"
	Largest []Object

	Decoded, Encrypted, Damaged int64    // objects
	DamagedKeys                 []string // the first ones
	Unknown                     int64    // values in a format that we don't know; they may be intact
	UnknownKeys                 []string // the first ones
}

// Read reads each key below prefix once. prefix has no slash at its end.
func Read(ctx context.Context, client *etcd.Client, prefix string) (Survey, error) {
	s := Survey{Counts: map[string]int64{}}
	err := client.Scan(ctx, prefix+"/", page, 0, func(stored etcd.KeyValue) bool {
		s.add(prefix, stored)
		return true
	})
	return s, err
}

func (s *Survey) add(prefix string, stored etcd.KeyValue) {
	s.Largest = append(s.Largest, Object{stored.Key, int64(len(stored.Value))})
	slices.SortStableFunc(s.Largest, func(a, b Object) int { return cmp.Compare(b.Size, a.Size) })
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
