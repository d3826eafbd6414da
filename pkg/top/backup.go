package top

import (
	"context"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// File reports on the database of a snapshot or a data directory.
func File(ctx context.Context, db *snapshot.Database, o Options) (*Report, error) {
	return reportOn(ctx, db, o, Member{})
}

// reportOn is File for the database of a member, which may be the zero one.
func reportOn(ctx context.Context, db *snapshot.Database, o Options, m Member) (*Report, error) {
	window := Window{From: max(db.CompactRevision, 1), To: db.Revision}
	var size, inUse int64
	c, err := countBackup(o, window, func(c *counter) (err error) {
		size, inUse, err = db.Survey(ctx, c.change, c.older)
		return err
	})
	if err != nil {
		return nil, err
	}
	return m.report(c, window, size, inUse), nil
}

// Growth reports on what grew in a period of an archive. Its rows are in the order of their growth.
func Growth(ctx context.Context, p *source.Period, o Options) (*Report, error) {
	window := Window{From: p.From, To: p.To}
	c, err := countBackup(o, window, func(c *counter) (err error) {
		c.growth, c.objects.limit = true, 0 // an object that leads now may be deleted later
		window.Began, window.Ended, err = p.Records(ctx, c.change)
		return err
	})
	if err != nil {
		return nil, err
	}
	return c.report(window, nil), nil
}

// countBackup returns a counter that read has filled. It reads once more if the keys have an unusual prefix.
func countBackup(o Options, window Window, read func(*counter) error) (*counter, error) {
	c := newCounter(o, window.From)
	if err := read(c); err != nil || !c.misnamed() {
		return c, err
	}
	o.Prefixes = c.learned
	c = newCounter(o, window.From)
	return c, read(c)
}
