package source

import (
	"context"
	"regexp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// archivePath matches what [store.Archive.Location] returns: a location, the archive's ID, and the location's options.
var archivePath = regexp.MustCompile(`^([^?]+)/([^/?]+)/(main|events|` + store.RecordingFolder + `)/?(\?.*)?$`)

// outside returns a with the location that contains the archive, if a.Location is the archive's own folder. Messages
// show that folder, so people paste it.
func (a Archive) outside(ctx context.Context) Archive {
	m := archivePath.FindStringSubmatch(a.Location)
	if m == nil {
		return a
	}
	outer := a
	outer.Location, outer.Name, outer.Etcd = m[1]+m[4], m[2], m[3]
	if a.Name != "" && a.Name != outer.Name || !fitsEtcd(outer.Etcd, a.Etcd) {
		return a
	}
	bucket, err := outer.openBucket(ctx, false)
	if err != nil {
		return a
	}
	defer bucket.Close() //nolint:errcheck // only read
	archive, err := store.NewArchive(bucket, store.ArchiveID{Name: outer.Name, Etcd: outer.Etcd}, store.Keys{})
	if err != nil {
		return a
	}
	if timelines, _ := archive.Timelines(ctx); len(timelines) == 0 { // a's own location gives the error
		return a
	}
	return outer
}

// Location returns the location of the plan's archive, in a form that works on another machine.
func (p *Plan) Location() string { return p.timeline.given }
