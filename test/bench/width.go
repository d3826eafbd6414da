//go:build unix

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"
)

const (
	cellLimit = 3 * time.Minute
	leastSize = 500 // a smaller story lacks what some tasks look for
)

// cell is one run of a row, at one size.
type cell struct {
	timing
	traffic
	etcd time.Duration // its processor time
	// The servers' peak memory above that at rest, in MB.
	etcdGrowth, apiGrowth float64
}

var columns = []struct {
	title, format string
	of            func(cell) float64
}{
	{"time, s", "%.1f", func(c cell) float64 { return c.wall.Seconds() }},
	{"our CPU, s", "%.2f", func(c cell) float64 { return c.cpu.Seconds() }},
	{"memory, MB", "%.0f", func(c cell) float64 { return c.memory }},
	{"etcd's CPU, s", "%.2f", func(c cell) float64 { return c.etcd.Seconds() }},
	{"etcd's +MB", "%.0f", func(c cell) float64 { return c.etcdGrowth }},
	{"API server's +MB", "%.0f", func(c cell) float64 { return c.apiGrowth }},
	{"requests", "%.0f", func(c cell) float64 { return float64(c.requests) }},
	{"in a row", "%.0f", func(c cell) float64 { return float64(c.inARow) }},
}

// widthOptions are the flags of benchWidth.
type widthOptions struct {
	plugin, sizes, shapes, rows string
	delay                       time.Duration
	rounds                      int // of freshRow
}

// benchWidth prints a table for each shape of data, and then freshRow. A row that fails doesn't end them.
func benchWidth(ctx context.Context, o widthOptions) error {
	var sizes [2]int
	if _, err := fmt.Sscanf(o.sizes, "%d,%d", &sizes[0], &sizes[1]); err != nil || min(sizes[0], sizes[1]) < leastSize {
		return fmt.Errorf("give -sizes two numbers of at least %d, such as 1000,10000", leastSize)
	}
	shapes, err := parseShapes(o.shapes)
	if err != nil {
		return err
	}
	fresh, _ := regexp.MatchString(o.rows, freshRow) // chooseRows reports a bad pattern
	rows, err := chooseRows(o.rows)
	if err != nil && !fresh {
		return err
	}
	var failures []error
	for _, s := range shapes {
		if len(rows) > 0 && ctx.Err() == nil {
			failures = append(failures, o.table(ctx, sizes, s, rows))
		}
	}
	if fresh && ctx.Err() == nil {
		failures = append(failures, benchFresh(ctx, o.plugin, o.rounds))
	}
	return errors.Join(failures...)
}

// table prints what each command costs with each of its sources, at two sizes.
func (o widthOptions) table(ctx context.Context, sizes [2]int, s shape, rows []row) (err error) {
	var labs [2]*lab
	for i, size := range sizes {
		labs[i] = &lab{archiveBench: archiveBench{plugin: o.plugin}, meter: meter{delay: o.delay}, shape: s}
		defer func() { err = errors.Join(err, labs[i].close()) }()
		if err := labs[i].open(ctx, size, rows); err != nil {
			return err
		}
	}
	say("%d → %d objects and changes in the shape %s, with a round trip of %s:", sizes[0], sizes[1], s, o.delay)
	titles := fmt.Sprintf("%-36s", "")
	for _, column := range columns {
		titles += fmt.Sprintf("%17s", column.title)
	}
	say("%s", titles)
	var failures []error
	for _, r := range rows {
		small, smallErr := labs[0].measure(ctx, r)
		large, largeErr := labs[1].measure(ctx, r)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		line := fmt.Sprintf("%-36s", r)
		for _, column := range columns {
			line += fmt.Sprintf("%8s → %-6s", fmt.Sprintf(column.format, column.of(small)), fmt.Sprintf(column.format, column.of(large)))
		}
		if err := cmp.Or(smallErr, largeErr); err != nil {
			line, failures = line+" failed", append(failures, fmt.Errorf("%s, shape %s: %w", r, s, err))
		}
		say("%s", strings.TrimSpace(line))
	}
	return errors.Join(failures...)
}

func chooseRows(pattern string) (rows []row, err error) {
	chosen, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("-rows: %w", err)
	}
	for _, t := range tasks {
		for _, s := range t.sources {
			if r := (row{t, s}); chosen.MatchString(r.String()) {
				rows = append(rows, r)
			}
		}
	}
	if len(rows) == 0 {
		return nil, fmt.Errorf("-rows %q matches no row; they are named like %q", pattern, row{tasks[0], running})
	}
	return rows, nil
}

// measure runs a row with empty caches of its own. After an error, the cell has what was used until then.
func (l *lab) measure(ctx context.Context, r row) (c cell, err error) {
	out, cache := l.file("out"), l.file("cache")
	if err := errors.Join(os.RemoveAll(out), os.RemoveAll(cache), os.Mkdir(out, 0o700)); err != nil {
		return c, err
	}
	target, err := newFarStore(out, 0)
	if err != nil {
		return c, err
	}
	address, stop := l.serve(target)
	defer stop()
	apiGrowth, err := l.apiProcess.watchGrowth(ctx)
	if err != nil {
		return c, err
	}
	defer func() { c.apiGrowth = apiGrowth() }()
	etcdGrowth, err := l.etcdProcess.watchGrowth(ctx)
	if err != nil {
		return c, err
	}
	defer func() { c.etcdGrowth = etcdGrowth() }()
	before, err := etcdCPU(ctx, l.endpoint)
	if err != nil {
		return c, err
	}
	limited, cancel := context.WithTimeout(ctx, cellLimit)
	defer cancel()
	c.timing, err = l.contestant(r, out, bucketAt(address)).time(limited, cache)
	if limited.Err() != nil {
		err = fmt.Errorf("stopped after %s", cellLimit)
	}
	after, restErr := l.restingCPU(ctx)
	c.etcd, c.traffic = max(after-before, 0), l.take()
	return c, errors.Join(err, restErr)
}
