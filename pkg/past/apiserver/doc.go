// Package apiserver reads the recent past of a cluster through its API server, with the user's own rights.
//
// [Open] returns a [Source], which shows objects under the keys that they have in etcd. It needs two things of the API:
//
//   - A watch from an old revision repeats each change. The API server answers it from its watch cache, which begins when
//     it starts. For each type, that has the last 100 changes whatever their age, or about 75 seconds if those are more.
//   - A list with resourceVersionMatch=Exact shows a type as it was at any revision that etcd has not compacted. etcd sends
//     whole values for it, even if only names are asked for.
//
// Each type has a journal (journal.go) of the objects and revisions that these have shown. follow.go fills it with three
// requests: a list of the present, a watch that is refused with the oldest revision of the cache, and a watch from there.
// If the cache begins later than etcd's history, gaps.go searches the revisions in between with lists. What was created and
// deleted between two of those lists is not found, and [Source.Gaps] says so. reach.go says how far back each type is
// known. Values that no watch has shown are read when they are needed (values.go), and then kept.
//
// Revisions have an order, but the difference between two is no number of writes: some providers' revisions are timestamps.
//
// A [Recorder] makes the same requests for as long as it runs, and passes what they show to the writer of an archive.
//
// # How it differs from etcd
//
//   - A value is the JSON that the API server shows. It is never encrypted.
//   - CreateRevision is the first revision at which the object was seen. It is still the same for all versions of one
//     object, and differs between objects. For the oldest version that a watch shows, ModRevision is the watch's start.
//   - The newest revision of [Source.Bounds] moves only when a read of the present has shown a change, or with
//     [Source.Refresh], because each new one costs a list of every type.
//   - A read within a type that can't be listed returns a [past.UnreadError]. A read of several types goes on without that
//     one, and [Source.Unread] names it. It also leaves out Events and Leases.
//   - Custom resources can't be read while their definition is gone.
//   - Types in another etcd and those of aggregated API servers have other revisions, and are not read.
package apiserver
