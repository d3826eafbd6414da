package collect

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// FilesOf returns those of a folder's snapshots that are of an etcd, when the last one was taken, and how often one is due.
// If no name says that a file is the main etcd's, all but those of the events count for it.
func FilesOf(all []source.SnapshotFile, etcd string) (files []source.SnapshotFile, pace store.Backup) {
	named := func(etcd string) func(source.SnapshotFile) bool {
		return func(f source.SnapshotFile) bool { return strings.HasPrefix(f.Name, "etcd-"+etcd+"-") }
	}
	etcd = cmp.Or(etcd, "main")
	isOwn := named(etcd)
	if etcd == "main" && !slices.ContainsFunc(all, isOwn) {
		isOwn = func(f source.SnapshotFile) bool { return !named("events")(f) }
	}
	var times []time.Time
	for _, f := range all {
		if isOwn(f) && f.Bytes > 0 { // a failed job with a redirection leaves an empty file
			files, times, pace.Newest = append(files, f), append(times, f.Time), latest(pace.Newest, f.Time)
		}
	}
	slices.SortFunc(files, func(a, b source.SnapshotFile) int { return b.Time.Compare(a.Time) })
	pace.Every = store.IntervalOfJob(times)
	return files, pace
}
