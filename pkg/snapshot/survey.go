package snapshot

import (
	"context"
	"math/bits"
)

// Survey reads every record once, and returns the size of the database and of the pages that it uses, as a member
// reports them. It first calls recent, in order, for the records from the last finished compaction on. Then it calls
// older for the rest, of which that compaction has left one for each key. A record is valid until the call returns.
func (d *Database) Survey(ctx context.Context, recent, older func(Record)) (size, inUse int64, err error) {
	defer func() { d.file.claimed = nil }()
	used, compacted := newBitmap(d.file.meta.high), max(d.finished, 0)
	for _, read := range []func() error{
		func() error {
			return d.Records(ctx, compacted, d.Revision, func(r Record, _ []byte) error { recent(r); return nil })
		},
		func() error {
			return d.Records(ctx, 0, compacted-1, func(r Record, _ []byte) error { older(r); return nil })
		},
		func() error { return d.readOthers(ctx) },
	} {
		d.file.claimed = newBitmap(d.file.meta.high) // each has its own, because they share the upper pages
		if err := read(); err != nil {
			return 0, 0, err
		}
		for i, word := range d.file.claimed {
			used[i] |= word
		}
	}
	pages := 2 // the meta pages
	for _, word := range used {
		pages += bits.OnesCount64(word)
	}
	return d.file.meta.size(), int64(pages) * d.file.pageSize, nil
}

// readOthers reads the list of buckets, and every bucket except "key".
func (d *Database) readOthers(ctx context.Context) error {
	all, err := d.file.buckets(ctx)
	if err != nil {
		return err
	}
	for _, b := range all {
		if string(b.name) == keyBucket {
			continue
		}
		if err := d.file.walk(ctx, b, bounds{}, func(entry) error { return nil }); err != nil {
			return err
		}
	}
	return nil
}
