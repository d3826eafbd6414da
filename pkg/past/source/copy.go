package source

import (
	"context"
	"errors"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Copying is a planned copy of the archives in a location.
type Copying struct {
	Copies   []*store.Copy // at least one
	From, To string        // the locations that contain the archives, without secrets

	target  Spec
	sources []*Opened
	bucket  *store.Bucket // of the copies, once they run
}

// PlanCopy compares each archive that fits s.Archive with its copy in another location, and writes nothing. The caller closes
// the result.
func PlanCopy(ctx context.Context, s Spec, to string, o store.CopyOptions) (_ *Copying, err error) {
	s.Archive, err = s.Archive.withKeys()
	if err != nil {
		return nil, err
	}
	if err := s.announce(); err != nil { // with the location as it was typed
		return nil, err
	}
	s.Archive, o.Unprotected = s.Archive.outside(ctx), s.Archive.Unprotected
	ids, err := s.archivesToCopy(ctx)
	if err != nil {
		return nil, err
	}
	if m := archivePath.FindStringSubmatch(to); m != nil && slices.Equal(ids, []store.ArchiveID{{Name: m[2], Etcd: m[3]}}) {
		to = m[1] + m[4] // as with the source, people write the archive's own folder
	}
	c := &Copying{target: s}
	c.target.Archive = Archive{Location: to, CAFile: s.Archive.CAFile}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.Close())
		}
	}()
	bucket, err := c.openTarget(ctx)
	if err != nil {
		return nil, err
	}
	if bucket != nil {
		defer bucket.Close() //nolint:errcheck // only read
	}
	for _, id := range ids {
		s.Archive.Name, s.Archive.Etcd = id.Name, id.Etcd
		if err := c.add(ctx, s, bucket, o); err != nil {
			return nil, err
		}
	}
	if len(c.Copies) == 0 {
		return nil, &NoArchiveError{Location: c.From}
	}
	return c, nil
}

// archivesToCopy returns all archives with the names in s. A reader would take only the main etcd's.
func (s Spec) archivesToCopy(ctx context.Context) ([]store.ArchiveID, error) {
	s.Archive.Use, s.Step = Listing, nil
	opened, err := OpenArchive(ctx, s)
	if several, ok := errors.AsType[*SeveralArchivesError](err); ok {
		return several.Matching, nil
	}
	if err != nil {
		return nil, err
	}
	defer opened.Close() //nolint:errcheck // only read
	if s.Archive.Name != "" || s.Archive.Etcd != "" {
		return []store.ArchiveID{opened.ID()}, nil
	}
	return store.Archives(ctx, opened.bucket)
}

// openTarget returns nil for a folder that doesn't exist yet.
func (c *Copying) openTarget(ctx context.Context) (*store.Bucket, error) {
	bucket, err := c.target.Archive.openBucket(ctx, false)
	if errors.Is(err, store.ErrNotFound) {
		c.To = shown(c.target.Archive.Location)
		return nil, nil
	}
	if err == nil {
		c.To = bucket.String()
	}
	return bucket, err
}

func (c *Copying) add(ctx context.Context, s Spec, to *store.Bucket, o store.CopyOptions) error {
	from, err := OpenArchive(ctx, s)
	if err != nil {
		return err
	}
	c.sources, c.From = append(c.sources, from), from.bucket.String()
	if err := store.CheckApart(c.From, c.To); err != nil {
		return err
	}
	planned, err := store.PlanCopy(ctx, from.Archive, to, o)
	if err == nil && planned != nil {
		c.Copies = append(c.Copies, planned)
	}
	return err
}

// Run makes the copies, one after the other. progress gets how many of all missing bytes are done.
func (c *Copying) Run(ctx context.Context, progress func(done, total int64)) (err error) {
	c.bucket, err = CreateBucket(ctx, c.target)
	if err != nil {
		return err
	}
	var before, total int64
	for _, one := range c.Copies {
		total += one.Report.Missing.Bytes
	}
	for _, one := range c.Copies {
		if err := one.Run(ctx, c.bucket, func(done int64) { progress(before+done, total) }); err != nil {
			return err
		}
		before += one.Report.Missing.Bytes
	}
	return nil
}

// Close closes the connections to the source and to the copies.
func (c *Copying) Close() (err error) {
	if c.bucket != nil {
		err = c.bucket.Close()
	}
	for _, from := range c.sources {
		err = errors.Join(err, from.Close())
	}
	return err
}
