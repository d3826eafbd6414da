package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/kubectl-etcd/kubectl-etcd/internal/keyindex"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// indexFolder is in a timeline's folder. Programs that know no indexes don't look into it.
const indexFolder = "index/"

// indexPattern also matches the name of a file in a folder while it is written.
var indexPattern = regexp.MustCompile(`^keys-([0-9a-f]{16})-([0-9a-f]{16})-[0-9a-f]{8}\.kidx(\.age)?(\.[0-9a-f]+\.tmp)?$`)

// index is the object of an index.
type index struct {
	stored
	keyindex.Range
}

// indexes lists the indexes of a timeline, ascending by first revision.
func (a *Archive) indexes(ctx context.Context, timeline TimelineID) (list []index, err error) {
	objects, err := a.bucket.objects(ctx, a.key(timeline, indexFolder))
	for _, o := range objects {
		if part := indexPattern.FindStringSubmatch(o.name); part != nil {
			first, err1 := strconv.ParseInt(part[1], 16, 64)
			last, err2 := strconv.ParseInt(part[2], 16, 64)
			if err1 == nil && err2 == nil {
				list = append(list, index{o, keyindex.Range{First: segment.Revision(first), Last: segment.Revision(last)}})
			}
		}
	}
	return list, err
}

// MayChange returns those of some segments in which a key may have changed: all but those that an index rules out.
// An index that can't be used, for whatever reason, rules out nothing.
func (a *Archive) MayChange(ctx context.Context, t Timeline, segments []Segment, key string) []Segment {
	return without(segments, a.fromIndexes(ctx, t, segments, func(_ index, unchanged []keyindex.Range) []keyindex.Range { return unchanged }, key))
}

// Unindexed returns those of some segments for which a has no index that it can use.
func (a *Archive) Unindexed(ctx context.Context, t Timeline, segments []Segment) []Segment {
	return without(segments, a.fromIndexes(ctx, t, segments, func(x index, _ []keyindex.Range) []keyindex.Range { return []keyindex.Range{x.Range} }, ""))
}

// fromIndexes looks up a key in each usable index that has some of the segments, and collects what choose returns.
func (a *Archive) fromIndexes(ctx context.Context, t Timeline, segments []Segment, choose func(index, []keyindex.Range) []keyindex.Range, key string) (ranges []keyindex.Range) {
	if len(segments) == 0 {
		return nil
	}
	first := slices.MinFunc(segments, func(a, b Segment) int { return cmp.Compare(a.First, b.First) }).First
	last := slices.MaxFunc(segments, func(a, b Segment) int { return cmp.Compare(a.Last, b.Last) }).Last
	list, _ := a.indexes(ctx, t.ID) // a store that has failed fails again for the segments
	list = slices.DeleteFunc(list, func(x index) bool {
		return x.Last < first || x.First > last || x.size > keyindex.MaxSize+64<<10 || strings.HasSuffix(x.name, ".tmp")
	})
	hash := keyindex.HashOf([]byte(key))
	look := func(ctx context.Context, x index) ([]keyindex.Range, error) {
		unchanged, err := a.readIndex(ctx, t, x, hash)
		switch {
		case errors.Is(err, ErrUnreachable): // don't wait for each of the others
			return nil, err
		case err != nil:
			return nil, nil
		}
		return choose(x, unchanged), nil
	}
	for found := range readAhead(ctx, list, aheadSmall, func(x index) int64 { return 4 * x.size }, look, func([]keyindex.Range) {}) {
		ranges = append(ranges, found...)
	}
	return ranges
}

// indexDecoder limits what a forged index unpacks to.
var indexDecoder = sync.OnceValues(func() (*zstd.Decoder, error) {
	return zstd.NewReader(nil, zstd.WithDecoderMaxMemory(keyindex.MaxSize))
})

// readIndex returns the revisions in which a key did not change, according to an index.
func (a *Archive) readIndex(ctx context.Context, t Timeline, x index, hash keyindex.Hash) ([]keyindex.Range, error) {
	key := a.key(t.ID, indexFolder+x.name)
	r, err := a.bucket.open(ctx, key, -1)
	if err != nil {
		return nil, err
	}
	defer r.Close() //nolint:errcheck // only read
	object, err := io.ReadAll(io.LimitReader(r, x.size))
	if err != nil {
		return nil, err
	}
	if len(object) == 0 || len(object) <= int(object[0]) {
		return nil, damaged("it is cut off")
	}
	signature, body := object[1:1+int(object[0])], object[1+int(object[0]):]
	if err := a.verifyOrigin(key, body, signature); err != nil {
		return nil, err
	}
	plain, err := a.unpackIndex(body, strings.HasSuffix(x.name, ageSuffix))
	if err != nil {
		return nil, err
	}
	head, unchanged, err := keyindex.Unchanged(plain, x.Last, hash)
	if err == nil && (head.Timeline != string(t.ID) || head.First != x.First) {
		err = damaged("it belongs elsewhere")
	}
	return unchanged, cmp.Or(err, SameCluster(t.Identity.Segment(), segment.Identity{KubeSystemUID: head.KubeSystemUID, Cluster: head.Cluster}))
}

func (a *Archive) unpackIndex(body []byte, sealed bool) ([]byte, error) {
	r, err := a.keys.unseal(bytes.NewReader(body), sealed)
	if err != nil {
		return nil, err
	}
	packed, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	decoder, err := indexDecoder()
	if err != nil {
		return nil, err
	}
	return decoder.DecodeAll(packed, nil)
}

// without returns the segments that have a revision outside some ranges.
func without(segments []Segment, ranges []keyindex.Range) (rest []Segment) {
	slices.SortFunc(ranges, func(a, b keyindex.Range) int { return cmp.Compare(a.First, b.First) })
	var joined []keyindex.Range
	for _, r := range ranges {
		if n := len(joined); n > 0 && r.First-1 <= joined[n-1].Last {
			joined[n-1].Last = max(joined[n-1].Last, r.Last)
			continue
		}
		joined = append(joined, r)
	}
	for _, s := range segments {
		i, _ := slices.BinarySearchFunc(joined, s.Last, func(r keyindex.Range, last segment.Revision) int { return cmp.Compare(r.Last, last) })
		if i == len(joined) || joined[i].First > s.First {
			rest = append(rest, s)
		}
	}
	return rest
}

// expiredIndexes returns the names of the indexes that are of no use after a pruning, within the timeline's folder.
func (a *Archive) expiredIndexes(ctx context.Context, p *Pruning) (names []string, err error) {
	if len(p.Segments) == 0 && !p.Whole {
		return nil, nil
	}
	list, err := a.indexes(ctx, p.Timeline)
	for _, x := range list {
		if p.Whole || x.Last <= p.Window {
			names = append(names, indexFolder+x.name)
		}
	}
	return names, err
}
