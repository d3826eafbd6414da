package snapshot

import "context"

// sampledLeaves is how many pages [Shrinks] looks into. Each may be a seek on a slow disk.
const sampledLeaves = 64

// Shrinks guesses whether a fifth of a database file is free pages and history, as in most snapshots of a running cluster.
// It reads only a few pages, verifies nothing, and says no if it can't read them. [File.KeptSize] has the exact answer.
func Shrinks(ctx context.Context, path string) bool {
	file, size, err := openRegular(path)
	if err != nil {
		return false
	}
	defer file.Close() //nolint:errcheck // only read
	d, err := OpenDatabase(ctx, file, size)
	if err != nil || d.buckets[keyBucket].inline != nil {
		return false
	}
	var live float64
	for i := range sampledLeaves {
		leaf, leaves, err := d.file.leafAt(d.buckets[keyBucket].root, (float64(i)+0.5)/sampledLeaves)
		if err != nil {
			return false
		}
		live += leaves * float64(len(leaf.data)) * d.liveShare(leaf) / sampledLeaves
	}
	return live < 0.8*float64(size)
}

// leafAt returns the leaf at a place in a tree, from 0 up to 1, and how many leaves the tree would have if all its branches
// were like those on the way. The mean of that over all places is the true number (Knuth's estimate of a tree's size).
func (f *boltFile) leafAt(id uint64, place float64) (leaf page, leaves float64, err error) {
	leaves = 1
	for depth := 0; ; depth++ {
		p, err := f.page(id, depth)
		if err != nil || p.flags == flagLeaf {
			return p, leaves, err
		}
		if p.flags != flagBranch || p.count == 0 {
			return p, 0, damaged("page %d: flags %#x and %d elements are not valid in a tree", id, p.flags, p.count)
		}
		place *= float64(p.count)
		child := min(int(place), p.count-1)
		place, leaves = place-float64(child), leaves*float64(p.count)
		_, id, err = p.branch(child)
		if err != nil {
			return p, 0, err
		}
	}
}

// liveShare returns the share of a leaf's records that add a key to the database. Each of the others has made an earlier
// record history.
func (d *Database) liveShare(leaf page) float64 {
	replacing := 0
	_ = leaf.leaves(bounds{}, func(e entry) error { // the verification reports damage
		r, err := ParseRecord(e.key, e.value)
		if err == nil && r.Revision > d.finished && r.Created != r.Revision {
			replacing++
		}
		return err
	})
	return 1 - float64(replacing)/float64(max(leaf.count, 1))
}
