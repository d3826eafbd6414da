package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"
)

// This part of the package finds in a bucket's versions when somebody began to destroy its archives.
//
// Pruning deletes too, so only these changes are signs of a loss. Pruning makes none of them:
//
//   - An object that is written once was overwritten.
//   - A node's files were deleted.
//   - A base or a segment was deleted that was at most half a day older than the newest base.
//   - A base's data was deleted before its .info.
//
// The first deletions may have hit old backups, which is no sign. So the loss begins with the deletions that led up to its first
// sign, unless they began as a pruning does.

const (
	// neverPruned is a part of the last day, which every pruning keeps.
	neverPruned = day / 2
	// oneLoss is the longest pause between two signs of one loss, if a base was stored in between.
	oneLoss = time.Hour
	// onePass is the longest pause before a deletion that leads up to a sign, and unbroken that between deletions without a pause.
	onePass, unbroken = time.Minute, time.Second
)

// Loss is when the backups in a bucket began to be deleted or overwritten, other than by pruning. Its times are the store's.
type Loss struct {
	Began  time.Time `json:"began"`  // zero if there is no such loss
	Before time.Time `json:"before"` // for as-of: the bucket had all its backups then
}

// FindLoss returns the latest loss among the archives with the parts of an ID that are not empty. In a bucket as it was, that
// is the latest until then, or any if nothing was stored yet. Unless damaged is set, it lists the segments only if the bases or the
// nodes' files show a loss. If that fails, it returns their loss with the error. For Google and Azure, the error is
// [errors.ErrUnsupported].
func (b *Bucket) FindLoss(ctx context.Context, id ArchiveID, damaged bool) (Loss, error) {
	server, onS3 := b.account.(*s3Server)
	switch {
	case b.dir != "":
		return Loss{}, nil
	case !onS3:
		return Loss{}, errors.ErrUnsupported
	}
	loss, err := server.findLoss(ctx, b.prefix, id, b.asOf, damaged)
	if err != nil && !errors.Is(err, errNoVersions) {
		return loss, fmt.Errorf("list the versions in %s: %w", b, explain(ctx, err))
	}
	return loss, nil
}

func (s *s3Server) findLoss(ctx context.Context, root string, id ArchiveID, until time.Time, damaged bool) (Loss, error) {
	if none, err := s.keepsNoVersions(ctx); err != nil || none {
		return Loss{}, err
	}
	archives, err := s.archiveFolders(ctx, root, []string{id.Name, id.Etcd})
	if err != nil {
		return Loss{}, err
	}
	quick, err := s.readLog(ctx, archives, "base-")
	if err != nil || !damaged && len(quick.signs) == 0 {
		return Loss{}, err
	}
	all, err := s.readLog(ctx, archives, "")
	if err != nil {
		return quick.loss(until), err
	}
	return all.loss(until), nil
}

// archiveFolder is an archive that exists, or has existed.
type archiveFolder struct {
	key       string
	timelines []string // the keys of their folders
}

// archiveFolders returns the archives in a folder, or the one that it is. names are those of the folders on the way, or empty.
func (s *s3Server) archiveFolders(ctx context.Context, folder string, names []string) (all []archiveFolder, err error) {
	own := archiveFolder{key: folder}
	var inner []string
	err = s.eachVersioned(ctx, versionQuery{prefix: folder, delimiter: "/"}, func(o versioned) {
		name := nameIn(folder, o.key)
		switch _, isTimeline := parseTimelineID(name); {
		case !o.isFolder():
		case isTimeline:
			own.timelines = append(own.timelines, o.key)
		case len(names) == 0:
		case name == names[0], names[0] == "" && folderPattern.MatchString(name):
			inner = append(inner, o.key)
		}
	})
	if err != nil || len(own.timelines) > 0 {
		return []archiveFolder{own}, err
	}
	for _, key := range inner {
		found, err := s.archiveFolders(ctx, key, names[1:])
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

// instants are times of the store, in milliseconds since 1970. A month of versions has half a million.
type instants []int64

// lastBefore returns the latest one before a time, or 0. They must be sorted.
func (list instants) lastBefore(at int64) int64 {
	if i, _ := slices.BinarySearch(list, at); i > 0 {
		return list[i-1]
	}
	return 0
}

// bucketLog says when things happened to some archives.
type bucketLog struct {
	stored   instants // a backup or a node's files
	bases    instants // a base was complete
	removed  instants // any object was deleted or overwritten
	signs    instants // of a loss
	prunings instants // a pruning may have begun
}

// readLog lists the nodes' files of some archives, and those objects of their timelines whose names have a prefix.
func (s *s3Server) readLog(ctx context.Context, archives []archiveFolder, prefix string) (all bucketLog, err error) {
	for _, archive := range archives {
		one := archiveLog{bucketLog: &all, dataGone: map[string]int64{}}
		for _, timeline := range archive.timelines {
			if err := s.eachVersioned(ctx, versionQuery{prefix: timeline + prefix}, one.add); err != nil {
				return all, err
			}
		}
		if err := s.eachVersioned(ctx, versionQuery{prefix: archive.key + nodesFolder + "/"}, one.add); err != nil {
			return all, err
		}
		one.addRecent()
	}
	for _, list := range []instants{all.stored, all.bases, all.removed, all.signs, all.prunings} {
		slices.Sort(list)
	}
	return all, nil
}

// archiveLog adds the objects of one archive to a bucketLog.
type archiveLog struct {
	*bucketLog
	taken    []dated          // its bases, with when they were complete
	deleted  []dated          // its bases and segments, with when they were deleted
	dataGone map[string]int64 // when the data of a base was deleted, by the key of its .info, which is listed later
}

// dated is a backup's time by its name, and the time of a change to it.
type dated struct{ named, at int64 }

func (c *archiveLog) add(o versioned) {
	folder, name := path.Split(o.key)
	base, isInfo := parseMark(basePattern, strings.TrimSuffix(name, infoSuffix))
	data, isData := parseData(name)
	segment, isSegment := parseSegment(stored{name: name})
	isFiles, isPruned := filesPattern.MatchString(name), name == prunedObject || strings.HasSuffix(folder, "/"+editionsFolder+"pruned/")
	isBackup := slices.Contains([]bool{isInfo, isData, isSegment, isFiles}, true)
	var previous *version // nil while the object doesn't exist
	for _, v := range slices.Backward(o.versions) {
		at := v.at.UnixMilli()
		switch {
		case v.deleted && previous == nil: // what it has deleted has expired
		case v.deleted:
			c.removed = append(c.removed, at)
			switch gone, dataIsGone := c.dataGone[o.key]; {
			case isFiles, dataIsGone && gone < at:
				c.signs = append(c.signs, at)
			case isData:
				c.dataGone[folder+data.name("base")+infoSuffix] = at
			case isSegment:
				c.deleted = append(c.deleted, dated{segment.Time.UnixMilli(), at})
			case isInfo:
				c.deleted = append(c.deleted, dated{base.Time.UnixMilli(), at})
				if gone > at {
					c.prunings = append(c.prunings, at)
				}
			}
		case isPruned && previous == nil:
			c.prunings = append(c.prunings, at)
		case previous == nil && isBackup:
			c.stored = append(c.stored, at)
			if isInfo {
				c.bases, c.taken = append(c.bases, at), append(c.taken, dated{base.Time.UnixMilli(), at})
			}
		case previous != nil && (v.etag != previous.etag || v.size != previous.size): // an upload may have been repeated
			c.removed = append(c.removed, at)
			if isBackup || name == timelineObject {
				c.signs = append(c.signs, at)
			}
		}
		previous = &v
		if v.deleted {
			previous = nil
		}
	}
}

// addRecent adds the deletions of backups that were too new to be pruned.
func (c *archiveLog) addRecent() {
	byChange := func(a, b dated) int { return cmp.Compare(a.at, b.at) }
	slices.SortFunc(c.taken, byChange)
	slices.SortFunc(c.deleted, byChange)
	newest, taken := int64(0), c.taken
	for _, gone := range c.deleted {
		for len(taken) > 0 && taken[0].at <= gone.at {
			newest, taken = max(newest, taken[0].named), taken[1:]
		}
		if newest > 0 && gone.named >= newest-neverPruned.Milliseconds() {
			c.signs = append(c.signs, gone.at)
		}
	}
}

// loss returns the latest loss. It ignores the signs after until, unless that is zero or before the first backup.
func (c bucketLog) loss(until time.Time) Loss {
	signs := c.signs
	if end := until.UnixMilli() + 1; !until.IsZero() && c.bases.lastBefore(end) > 0 {
		n, _ := slices.BinarySearch(signs, end)
		signs = signs[:n]
	}
	if len(signs) == 0 {
		return Loss{}
	}
	first := signs[len(signs)-1]
	for _, earlier := range slices.Backward(signs) {
		if first-earlier > oneLoss.Milliseconds() && c.bases.lastBefore(first) > earlier { // the archive was begun again
			break
		}
		first = earlier
	}
	began := c.leadUpTo(first)
	if c.bases.lastBefore(began) == 0 { // no time has a base without the loss
		return Loss{}
	}
	before := began - 1
	if second := before - before%1000; c.stored.lastBefore(began) <= second && c.removed.lastBefore(began) <= second {
		before = second // it is easier to read, and means the same
	}
	return Loss{Began: time.UnixMilli(began).UTC(), Before: time.UnixMilli(before).UTC()}
}

// leadUpTo returns when the deletions began that led up to a sign. They began after the last base before it.
func (c bucketLog) leadUpTo(sign int64) int64 {
	base := c.bases.lastBefore(sign)
	startOfRun := func(at int64) int64 {
		for earlier := c.removed.lastBefore(at); earlier > base && at-earlier <= unbroken.Milliseconds(); earlier = c.removed.lastBefore(at) {
			at = earlier
		}
		return at
	}
	began := startOfRun(sign)
	for {
		earlier := c.removed.lastBefore(began)
		if earlier <= base || began-earlier > onePass.Milliseconds() {
			return began
		}
		start := startOfRun(earlier)
		if start-c.prunings.lastBefore(start+1) <= 2*unbroken.Milliseconds() {
			return began
		}
		began = start
	}
}
