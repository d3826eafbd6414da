// Package store keeps the archive of an etcd cluster in a folder or an object store. It defines the
// objects, their names, encryption and signatures, and retention. docs/archive-format.md describes
// the layout.
//
// An archive has timelines, each an unbroken history of the cluster. A timeline has bases
// (snapshots) and segments (the changes between them). Contents lists a timeline, and
// Contents.Chain finds what a restore to a revision has to read.
//
// Each object is written once, appears only when it is complete, and never changes. Its name
// contains what a plan needs: revisions, time and writer. Only Prune deletes intact backups.
//
// Beside the timelines are the archive's record of its keys and retention rules ([Policy]), which writers and pruning check,
// and its inventory, from which a [Survey] knows what is lost.
//
// # How old a backup is
//
// A base's age comes from the newest time that it, any base before it, or the store gives for it. A step between two
// bases that is much longer than the four before it counts only as much as those, because the clock may have jumped.
// Steps under 4 minutes, as between the jobs of several nodes, are not among those four.
//
// A pause between two timelines counts only as far as the writers' and the store's times agree on it. In a folder, both
// may come from one clock. There it counts at most as two of the steps before it, plus an hour. After a single base
// there is no step to compare with, so it counts in full.
//
// # What pruning reads
//
//   - Each run reads the record, the list of objects, and each timeline.json, .info and pruned.json.
//   - A run that deletes reads the inventory, the first byte of each kept base, and the envelope of each segment that goes.
//   - Above the maximum size, a process reads the envelope of every segment once.
//   - The first run that deletes reads the base that the kept changes start from, in each timeline.
//   - A writer's later runs read the newest base, whenever the last checked one is due for deletion or older than the
//     kept changes. If the first kept base is damaged in between, the moments up to the next base are lost early.
//
// Segments and .info files in cold storage are left alone. If the kept changes start from a base there, the base before
// it stays too. In a folder, .tmp files go once they are a day older than the newest base. Only revisions that could be
// restored before are recorded as pruned, so a loss is still reported.
//
// # Planted objects
//
// A timeline that names another cluster is pruned by itself, and one with a base that doesn't count is never deleted
// entirely. With trusted writers, idle notes are ignored, and a folder without timeline.json counts only if it has a
// signed base. These disturb a writer, but are reported, and delete nothing:
//
//   - Bases without an .info look like crashes, so a writer that needs a base waits up to four minutes.
//   - If an object's name is taken, its upload is tried again with another name.
//   - Before the first backup, a timeline makes the archive look like another cluster's.
//   - In an unsigned archive, a signed base of the same cluster stops pruning, and the writer at its next start, until it
//     is deleted. In a plain archive, an encrypted base stops the writer too.
//
// # Restored copies
//
// A copy becomes the successor of its original only when a person names it: see [Survey.NameSuccessor]. Until then, the
// backups of a copy that runs, or has outlived its original, don't count against the original's. The original of a successor
// ages like any old timeline if they ran together for less than an hour, and the successor alone for over a day. Otherwise
// its last backups stay. After a restore in place, a writer deletes nothing for an hour.
//
// # Requests
//
// Objects are written with If-None-Match, so that none is overwritten. Some S3 servers refuse that header, and Ceph 16
// ignores it in a bucket with versions. So outside AWS, a write first checks that the object doesn't exist.
//
// A request is tried three times, or four at Google, and a segment's upload until it works. A broken download continues at
// the next byte.
package store
