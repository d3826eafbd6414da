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
