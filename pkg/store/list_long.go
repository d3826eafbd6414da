package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"gocloud.dev/blob"
	"golang.org/x/sync/errgroup"
)

// A page of a listing has 1,000 names, and needs the page before it. So the segments of two weeks take 120 round trips,
// unless several listings begin in between.
const (
	listsAtOnce  = 32
	basesPerList = 16 // with the usual intervals, their segments fill three pages
)

// errUnordered means that a store doesn't list names in order, like S3's directory buckets.
var errUnordered = errors.New("the store lists in no order")

// timelineObjects is objects for the folder of a timeline. On S3, it lists the segments in several ranges at once.
func (b *Bucket) timelineObjects(ctx context.Context, folder string) ([]stored, error) {
	if _, onS3 := b.account.(*s3Server); !onS3 {
		return b.objects(ctx, folder)
	}
	list, err := b.listInRanges(ctx, folder)
	if errors.Is(err, errUnordered) {
		return b.objects(ctx, folder)
	}
	return list, err
}

func (b *Bucket) listInRanges(ctx context.Context, folder string) ([]stored, error) {
	var starts []string // of segments, by the bases, whose names come first
	head, more, err := b.listRange(ctx, folder, "", func(name string) bool {
		if m, ok := parseData(name); ok {
			starts = append(starts, "seg-"+m.Revision.String())
		}
		return strings.HasPrefix(name, "seg-") && len(starts) >= 2*basesPerList
	})
	if err != nil || !more {
		return head, err
	}
	bounds := []string{head[len(head)-1].name} // everything up to it is in head
	// One listing has the end that grows. Of two, the later one could have a new segment without the one before it.
	starts = starts[:len(starts)-basesPerList]
	for chunk := range slices.Chunk(starts, max(basesPerList, len(starts)/listsAtOnce+1)) {
		if last := chunk[len(chunk)-1]; last > bounds[len(bounds)-1] {
			bounds = append(bounds, last)
		}
	}
	lists := make([][]stored, len(bounds))
	group, all := errgroup.WithContext(ctx)
	for i, after := range bounds {
		group.Go(func() (err error) {
			lists[i], _, err = b.listRange(all, folder, after, func(name string) bool { return i+1 < len(bounds) && name > bounds[i+1] })
			return err
		})
	}
	if err := group.Wait(); err != nil {
		if ctx.Err() == nil && !errors.Is(err, ErrUnreachable) { // the store may not know start-after
			err = errUnordered
		}
		return nil, err
	}
	return slices.Concat(append([][]stored{head}, lists...)...), nil
}

// listRange lists the objects after a name, and stops before the first for which ends is true. more says whether there was one.
func (b *Bucket) listRange(ctx context.Context, folder, after string, ends func(name string) bool) (list []stored, more bool, err error) {
	it := b.List(&blob.ListOptions{Prefix: folder, Delimiter: "/", BeforeList: func(as func(any) bool) error {
		var input *s3.ListObjectsV2Input
		if as(&input) && after != "" && input.ContinuationToken == nil {
			input.StartAfter = aws.String(aws.ToString(input.Prefix) + after)
		}
		return nil
	}})
	for previous := after; ; {
		o, err := it.Next(ctx)
		if err == io.EOF { //nolint:errorlint // a wrapped io.EOF is a broken connection
			return list, false, nil
		}
		if err != nil {
			return nil, false, fmt.Errorf("list %s: %w", b.name+"/"+folder, explain(ctx, err))
		}
		if o.IsDir {
			continue
		}
		name := storedName(o)
		if name <= previous {
			return nil, false, errUnordered
		}
		if ends(name) {
			return list, true, nil
		}
		list, previous = append(list, stored{name, o.Size, o.ModTime}), name
	}
}
