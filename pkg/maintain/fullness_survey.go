package maintain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Contents is the live data of an etcd.
type Contents struct {
	Stored     int64  // bytes that the live keys need in a defragmented database
	Exact      bool   // every key was read; otherwise Stored is an estimate from samples
	HasHistory bool   // there are revisions that a compaction would delete
	Mostly     string // see Largest

	groups []*group
}

// group is the keys that share a prefix, such as those of one resource.
type group struct {
	prefix     string
	keys, read int64
	stored     int64  // of the keys that were read
	last       string // the last key that was read
	pages      int64
}

func (g *group) estimate() int64 { return g.stored / max(g.read, 1) * max(g.keys, g.read) }

func (g *group) add(kv etcd.Record) {
	g.read, g.stored, g.last = g.read+1, g.stored+storedSize(kv), kv.Key
}

// Largest describes the resource or prefix that has most of the live data, such as "secrets (412 keys, about 1.4 GiB)".
// It returns "" if none has a third of it. c may be nil.
func (c *Contents) Largest() string {
	if c == nil {
		return ""
	}
	return c.Mostly
}

func (c *Contents) describeLargest() string {
	if len(c.groups) == 0 {
		return ""
	}
	g := slices.MaxFunc(c.groups, func(a, b *group) int { return cmp.Compare(a.estimate(), b.estimate()) })
	if 3*g.estimate() < c.Stored {
		return ""
	}
	name := fmt.Sprintf("keys that begin with %q", g.prefix)
	if resource, ok := strings.CutPrefix(g.prefix, "/registry/"); ok && resource != "" {
		name = strings.Replace(strings.TrimSuffix(resource, "/"), "minions", "nodes", 1)
	}
	return fmt.Sprintf("%s (%s, about %s)", name, etcd.Count(g.keys, "key"), etcd.Size(g.estimate()))
}

// Limits of a survey.
const (
	firstPage   = 8 // keys; a value may have 1.5 MiB
	largestPage = 128
	pageBytes   = 2 << 20
	mostGroups  = 1000
	mostBytes   = 256 << 20
	// For every page, a member counts all keys up to the end of the range. This many take it about a second.
	mostCounted = 2_000_000
)

// SurveyContents measures the live data at the member's current revision. It counts the keys of every group, and reads as many
// values as it can before ctx ends, up to 256 MiB. It returns an error if it could not even count.
func SurveyContents(ctx context.Context, keys etcd.Keys, revision int64) (*Contents, error) {
	c := &Contents{}
	if revision > 1 {
		_, err := readSample(ctx, keys, etcd.Range{From: "x", End: "y", Limit: 1, Revision: revision - 1})
		if err != nil && !errors.Is(err, rpctypes.ErrCompacted) {
			return nil, err
		}
		c.HasHistory = err == nil
	}
	if err := c.count(ctx, keys, revision); err != nil {
		return nil, err
	}
	c.Exact = c.sample(ctx, keys, revision)
	for _, g := range c.groups {
		c.Stored += g.estimate()
	}
	c.Mostly = c.describeLargest()
	return c, nil
}

// readSample sends one request, which needs no quorum.
func readSample(ctx context.Context, keys etcd.Keys, r etcd.Range) (etcd.Batch, error) {
	r.Serializable = true
	return keys.Get(ctx, r)
}

// count finds the groups. Each answer has the number of keys up to the end, so a group has the difference of two.
func (c *Contents) count(ctx context.Context, keys etcd.Keys, revision int64) error {
	for from := ""; len(c.groups) < mostGroups; {
		page, err := readSample(ctx, keys, etcd.Range{From: from, End: etcd.NoEnd, Limit: firstPage, Revision: revision})
		if err != nil {
			return err
		}
		if n := len(c.groups); n > 0 {
			c.groups[n-1].keys -= page.Count
		}
		var g *group
		for i, kv := range page.Records {
			if g == nil || !strings.HasPrefix(kv.Key, g.prefix) {
				if g != nil {
					g.keys = g.read
				}
				g = &group{prefix: prefixOf(kv.Key), keys: page.Count - int64(i)}
				c.groups = append(c.groups, g)
			}
			g.add(kv)
		}
		if g == nil || page.Count <= int64(len(page.Records)) {
			return nil
		}
		from = g.end()
		if from == etcd.NoEnd {
			return nil
		}
	}
	return fmt.Errorf("survey the keys: more than %d prefixes", mostGroups)
}

// end returns the first key after the group, or etcd.NoEnd.
func (g *group) end() string { return etcd.Prefix(g.prefix).End }

// sample reads more of the groups, in turns, and reports whether it has read all keys.
func (c *Contents) sample(ctx context.Context, keys etcd.Keys, revision int64) bool {
	for total, counted := int64(0), int64(0); total < mostBytes && counted < mostCounted; {
		open := slices.DeleteFunc(slices.Clone(c.groups), func(g *group) bool { return g.read >= g.keys })
		if len(open) == 0 {
			return true
		}
		g := slices.MinFunc(open, func(a, b *group) int {
			return cmp.Or(cmp.Compare(a.pages, b.pages), cmp.Compare(b.estimate(), a.estimate()))
		})
		// The page begins with the last key again: the one after it ends in NUL, which no command line can have.
		limit := 1 + min(max(pageBytes*g.read/g.stored, 1), 2*g.read, largestPage)
		page, err := readSample(ctx, keys, etcd.Range{From: g.last, End: g.end(), Limit: limit, Revision: revision})
		if err != nil || len(page.Records) < 2 {
			return false
		}
		before := g.stored
		for _, kv := range page.Records[1:] {
			g.add(kv)
		}
		g.pages, total, counted = g.pages+1, total+g.stored-before, counted+page.Count
	}
	return false
}

// prefixOf returns /registry/RESOURCE/ or /registry/GROUP/RESOURCE/ for a key of Kubernetes. Of a key with fewer
// slashes, it returns the part before the first digit.
func prefixOf(key string) string {
	parts := strings.SplitAfter(key, "/")
	depth := 3
	if len(parts) > depth+1 && strings.Contains(parts[2], ".") {
		depth++
	}
	if len(parts) > depth {
		return strings.Join(parts[:depth], "")
	}
	if digit := strings.IndexAny(key, "0123456789"); digit >= 0 {
		return key[:max(digit, 1)]
	}
	return key
}

// storedSize returns the room for a record among others of its size. A defragmentation fills 90% of a page, and puts at
// least two records into a node, which takes whole pages (bbolt, node.go, splitIndex).
func storedSize(kv etcd.Record) int64 {
	const page, overhead = 4096, 50
	size := int64(len(kv.Key) + len(kv.Value) + overhead)
	records := max(page*9/10/size, 2)
	return (records*size + page - 1) / page * page / records
}
