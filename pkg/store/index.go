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

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// indexFolder is in a timeline's folder. Programs that know no indexes don't look into it.
const indexFolder = "index/"

// maxIndex limits the stored size of an index.
const maxIndex = segment.MaxIndexSize + 64<<10

// indexPattern also matches the name of a file in a folder while it is written.
var indexPattern = regexp.MustCompile(`^keys-([0-9a-f]{16})-([0-9a-f]{16})-[0-9a-f]{8}\.kidx(\.age)?(\.[0-9a-f]+\.tmp)?$`)

// index is the object of an index.
type index struct {
	stored
	segment.IndexRange
}

// indexes lists the indexes of a timeline, ascending by first revision.
func (a *Archive) indexes(ctx context.Context, timeline TimelineID) (list []index, err error) {
	objects, err := a.bucket.objects(ctx, a.key(timeline, indexFolder))
	for _, o := range objects {
		if part := indexPattern.FindStringSubmatch(o.name); part != nil {
			first, err1 := strconv.ParseInt(part[1], 16, 64)
			last, err2 := strconv.ParseInt(part[2], 16, 64)
			if err1 == nil && err2 == nil {
				list = append(list, index{o, segment.IndexRange{First: segment.Revision(first), Last: segment.Revision(last)}})
			}
		}
	}
	return list, err
}

// MayChange returns those of some segments in which a key may have changed: all but those that an index rules out.
// An index that can't be used, for whatever reason, rules out nothing. If indexes disagree, the segment is read: so adding
// a correct one repairs a wrong one, also where nothing can be replaced.
func (a *Archive) MayChange(ctx context.Context, t Timeline, segments []Segment, key string) []Segment {
	indexed, changed := map[segment.WriterID][]segment.IndexRange{}, map[segment.WriterID][]segment.IndexRange{}
	for _, found := range a.lookUp(ctx, t, segments, key) {
		indexed[found.writer] = append(indexed[found.writer], found.all)
		changed[found.writer] = append(changed[found.writer], subtract([]segment.IndexRange{found.all}, found.unchanged)...)
	}
	for writer, ranges := range indexed {
		indexed[writer] = subtract(join(ranges), join(changed[writer]))
	}
	return without(segments, indexed)
}

// subtract returns the revisions of some ranges that are not in others. Both ascend, and don't overlap.
func subtract(ranges, others []segment.IndexRange) (rest []segment.IndexRange) {
	for _, r := range ranges {
		for ; len(others) > 0 && others[0].First <= r.Last; others = others[1:] { // each is within one of ranges
			if r.First < others[0].First {
				rest = append(rest, segment.IndexRange{First: r.First, Last: others[0].First - 1})
			}
			r.First = others[0].Last + 1
		}
		if 0 < r.First && r.First <= r.Last { // a forged one may end at the highest number
			rest = append(rest, r)
		}
	}
	return rest
}

// Indexes returns the indexes of a timeline, for an audit. Without a private key, encrypted ones are checked only as
// they are stored.
func (a *Archive) Indexes(ctx context.Context, t Timeline) (files []segment.IndexFile, err error) {
	list, err := a.indexes(ctx, t.ID)
	for _, x := range slices.DeleteFunc(list, func(x index) bool { return strings.HasSuffix(x.name, ".tmp") }) {
		files = append(files, segment.IndexFile{Name: indexFolder + x.name, IndexRange: x.IndexRange, Read: func(ctx context.Context) ([]byte, error) {
			plain, err := a.openIndex(ctx, t, x)
			if err == nil {
				_, err = x.lookUp(t, plain, 0)
			}
			switch {
			case errors.Is(err, ErrNotFound), errors.Is(err, ErrSealed) && len(a.keys.Identities) == 0: // the first is pruned
				return nil, nil
			case unusable(err), errors.Is(err, ErrSealed), errors.Is(err, ErrOtherCluster):
				return nil, &segment.UnusableIndexError{Err: err, OtherKey: errors.Is(err, ErrSealed)}
			}
			return plain, err
		}})
	}
	return files, err
}

// Unindexed returns those of some segments for which a has no index that it can use.
func (a *Archive) Unindexed(ctx context.Context, t Timeline, segments []Segment) []Segment {
	indexed := map[segment.WriterID][]segment.IndexRange{}
	for _, found := range a.lookUp(ctx, t, segments, "") {
		indexed[found.writer] = append(indexed[found.writer], found.all)
	}
	return without(segments, indexed)
}

// lookup is what an index says about a key, in the segments of one writer.
type lookup struct {
	writer    segment.WriterID
	all       segment.IndexRange
	unchanged []segment.IndexRange
}

// lookUp looks up a key in each usable index that has some of the segments.
func (a *Archive) lookUp(ctx context.Context, t Timeline, segments []Segment, key string) (all []*lookup) {
	if len(segments) == 0 {
		return nil
	}
	first := slices.MinFunc(segments, func(a, b Segment) int { return cmp.Compare(a.First, b.First) }).First
	last := slices.MaxFunc(segments, func(a, b Segment) int { return cmp.Compare(a.Last, b.Last) }).Last
	list, _ := a.indexes(ctx, t.ID) // a store that has failed fails again for the segments
	list = slices.DeleteFunc(list, func(x index) bool {
		return x.Last < first || x.First > last || x.size > maxIndex || strings.HasSuffix(x.name, ".tmp")
	})
	hash := segment.KeyHashOf([]byte(key))
	look := func(ctx context.Context, x index) (*lookup, error) {
		found, err := a.readIndex(ctx, t, x, hash)
		if errors.Is(err, ErrUnreachable) { // don't wait for each of the others
			return nil, err
		}
		return found, nil
	}
	for found, err := range readAhead(ctx, list, aheadSmall, func(x index) int64 { return 4 * x.size }, look, func(*lookup) {}) {
		if err != nil { // the segments without an index are read
			break
		}
		if found != nil {
			all = append(all, found)
		}
	}
	return all
}

// indexDecoder limits what a forged index unpacks to.
var indexDecoder = sync.OnceValues(func() (*zstd.Decoder, error) {
	return zstd.NewReader(nil, zstd.WithDecoderMaxMemory(segment.MaxIndexSize))
})

// readIndex returns what an index says about a key, or nil with an error.
func (a *Archive) readIndex(ctx context.Context, t Timeline, x index, hash segment.KeyHash) (*lookup, error) {
	plain, err := a.openIndex(ctx, t, x)
	if err != nil {
		return nil, err
	}
	return x.lookUp(t, plain, hash)
}

// openIndex returns an index, unpacked.
func (a *Archive) openIndex(ctx context.Context, t Timeline, x index) ([]byte, error) {
	if x.size > maxIndex {
		return nil, damaged("it is too large")
	}
	sealed := strings.HasSuffix(x.name, ageSuffix)
	body, err := a.getSigned(ctx, a.key(t.ID, indexFolder+x.name), x.size, sealed)
	if err != nil {
		return nil, err
	}
	plain, err := a.unpackIndex(body, sealed)
	if err != nil && !errors.Is(err, ErrSealed) && !errors.Is(err, ErrDamaged) {
		return nil, damaged("%v", err)
	}
	return plain, err
}

// lookUp returns what the unpacked index says about a key.
func (x index) lookUp(t Timeline, plain []byte, hash segment.KeyHash) (*lookup, error) {
	head, unchanged, err := segment.Unchanged(plain, x.Last, hash)
	if err != nil {
		err = damaged("%v", err)
	} else if head.Timeline != string(t.ID) || head.First != x.First {
		err = damaged("it belongs elsewhere")
	}
	if err := cmp.Or(err, SameCluster(t.Identity.Segment(), segment.Identity{KubeSystemUID: head.KubeSystemUID, Cluster: head.Cluster})); err != nil {
		return nil, err
	}
	return &lookup{head.Writer, x.IndexRange, unchanged}, nil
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

// without returns the segments that have a revision outside the ranges for their writer.
func without(segments []Segment, ranges map[segment.WriterID][]segment.IndexRange) (rest []Segment) {
	for writer := range ranges {
		ranges[writer] = join(ranges[writer])
	}
	for _, s := range segments {
		own := ranges[s.Writer]
		i, _ := slices.BinarySearchFunc(own, s.Last, func(r segment.IndexRange, last segment.Revision) int { return cmp.Compare(r.Last, last) })
		if i == len(own) || own[i].First > s.First {
			rest = append(rest, s)
		}
	}
	return rest
}

// join sorts ranges, and makes one of those that touch.
func join(ranges []segment.IndexRange) (joined []segment.IndexRange) {
	slices.SortFunc(ranges, func(a, b segment.IndexRange) int { return cmp.Compare(a.First, b.First) })
	for _, r := range ranges {
		if n := len(joined); n > 0 && r.First-1 <= joined[n-1].Last {
			joined[n-1].Last = max(joined[n-1].Last, r.Last)
			continue
		}
		joined = append(joined, r)
	}
	return joined
}

// removeIndexes deletes the indexes that are of no use after a pruning.
func (a *Archive) removeIndexes(ctx context.Context, p *Pruning) error {
	if len(p.Segments) == 0 && !p.Whole {
		return nil
	}
	list, err := a.indexes(ctx, p.Timeline)
	var names []string
	for _, x := range list {
		if p.Whole || x.Last <= p.Window {
			names = append(names, indexFolder+x.name)
		}
	}
	return errors.Join(err, a.removeAll(ctx, p.Timeline, names))
}
