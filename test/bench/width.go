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
}

var columns = []struct {
	title, format string
	of            func(cell) float64
}{
	{"time, s", "%.1f", func(c cell) float64 { return c.wall.Seconds() }},
	{"our CPU, s", "%.2f", func(c cell) float64 { return c.cpu.Seconds() }},
	{"memory, MB", "%.0f", func(c cell) float64 { return c.memory }},
	{"etcd's CPU, s", "%.2f", func(c cell) float64 { return c.etcd.Seconds() }},
	{"requests", "%.0f", func(c cell) float64 { return float64(c.requests) }},
	{"in a row", "%.0f", func(c cell) float64 { return float64(c.inARow) }},
}

// benchWidth prints what each command costs with each of its sources, at two sizes. A row that fails doesn't end the table.
func benchWidth(ctx context.Context, plugin, twoSizes, pattern string, delay time.Duration) (err error) {
	var sizes [2]int
	if _, err := fmt.Sscanf(twoSizes, "%d,%d", &sizes[0], &sizes[1]); err != nil || min(sizes[0], sizes[1]) < leastSize {
		return fmt.Errorf("give -sizes two numbers of at least %d, such as 1000,10000", leastSize)
	}
	rows, err := chooseRows(pattern)
	if err != nil {
		return err
	}
	var labs [2]*lab
	for i, size := range sizes {
		labs[i] = &lab{archiveBench: archiveBench{plugin: plugin}, meter: meter{delay: delay}}
		defer func() { err = errors.Join(err, labs[i].close()) }()
		if err := labs[i].open(ctx, size, rows); err != nil {
			return err
		}
	}
	say("%d → %d objects and changes, with a round trip of %s:", sizes[0], sizes[1], delay)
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
			line, failures = line+" failed", append(failures, fmt.Errorf("%s: %w", r, err))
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
