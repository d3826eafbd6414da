//go:build unix

package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// source is where a command reads. For backup, it is where it writes.
type source string

const (
	running   source = "etcd"
	apiServer source = "api" // without etcd
	plainFile source = "file"
	gzipFile  source = "gzip"
	ageFile   source = "age"
	folder    source = "folder"
	bucket    source = "bucket"
)

var (
	live       = []source{running}
	archives   = []source{folder, bucket}
	backups    = []source{plainFile, gzipFile, ageFile, folder, bucket}
	everywhere = slices.Concat(live, backups)
	alsoAPI    = slices.Concat(everywhere, []source{apiServer})
)

// task is a command that is measured with each of its sources.
type task struct {
	name    string
	sources []source
	line    string // its words in capitals are those of lab.words
	shows   string // is in the output if the command has done its work
	exit    int
}

// tasks change nothing in the lab, so their order doesn't matter. TestEveryCommandIsMeasured lists what has no task.
var tasks = []task{
	{name: "status", sources: live, line: "status ETCD --fail-on never", shows: "leader"},
	{name: "status --all-contexts", sources: live, line: "status --all-contexts --fail-on never", shows: "c9"},
	{name: "health", sources: live, line: "health ETCD --sample 0 --fail-on never", shows: "passed"},
	{name: "health --deep", sources: live, line: "health ETCD --sample 0 --fail-on never --deep", shows: "passed"},
	{name: "health --before-upgrade", sources: live, line: "health --sample 0 --before-upgrade 1.38", shows: "don't upgrade", exit: 3},
	{name: "tune", sources: live, line: "tune ETCD --sample 0 --suggest", shows: "election"},
	{name: "member list", sources: live, line: "member list ETCD", shows: "m0"},
	{name: "alarm list", sources: live, line: "alarm list ETCD", shows: "alarm"},
	{name: "compact --dry-run", sources: live, line: "compact ETCD --keep 5h --dry-run", shows: "plan: compact"},
	{name: "defrag --dry-run", sources: live, line: "defrag ETCD --overrule outage --dry-run", shows: "m0"},
	{name: "backup", sources: []source{plainFile, ageFile, folder, bucket}, line: "backup ETCD TARGET", shows: "ok:"},
	{name: "backups", sources: archives, line: "backups LOCATION --late-after never", shows: "bench"},
	{name: "verify", sources: backups, line: "verify LOCATION IDENTITY NEVER-LATE", shows: "ok:"},
	{name: "verify --deep", sources: backups, line: "verify LOCATION IDENTITY NEVER-LATE --deep --scratch-dir OUT", shows: "ok:"},
	{name: "restore", sources: backups, line: "restore FROM LATEST --out-dir OUT --initial-cluster " + oneMember, shows: "m0"},
	{name: "restore --at", sources: archives, line: "restore FROM --at 35h --out-dir OUT --initial-cluster " + oneMember, shows: "m0"},
	{name: "export", sources: backups, line: "export FROM LATEST -f NEW-FILE", shows: "ok:"},
	{name: "copy", sources: archives, line: "copy LOCATION NEW-ARCHIVE", shows: "4 full backups"},
	{name: "copy --recipient", sources: archives, line: "copy LOCATION NEW-ARCHIVE IDENTITY RECIPIENT", shows: "4 full backups"},
	{name: "index", sources: archives, line: "index FROM", shows: "index"},
	{name: "index --repair", sources: archives, line: "index FROM --repair", shows: "index"},
	{name: "prune --dry-run", sources: archives, line: "prune LOCATION --keep-last 1 --drop-rule keep-all --dry-run", shows: "plan: delete"},
	{name: "tail", sources: archives, line: "tail FROM --since BEFORE --deletes -n " + lostNamespace, shows: lostNamespace},
	{name: "top", sources: everywhere, line: "top ONLY-FROM", shows: "widgets"},
	{name: "history", sources: alsoAPI, line: "history ETCD FROM configmap/routes -n " + watchedNamespace, shows: "settings"},
	{name: "history of all", sources: alsoAPI, line: "history ETCD FROM --since BEFORE", shows: lostNamespace},
	{name: "undo --dry-run", sources: alsoAPI, line: "undo ETCD FROM --dry-run --since BEFORE -n " + lostNamespace, shows: "1 namespace"},
	{name: "diff OBJECT", sources: everywhere, line: "diff ETCD FROM --at BEFORE configmap/routes -n " + watchedNamespace, shows: "settings"},
	{name: "diff -n", sources: everywhere, line: "diff ETCD FROM --at BEFORE -n " + lostNamespace, shows: "deleted"},
	{name: "diff", sources: everywhere, line: "diff ETCD FROM --at BEFORE", shows: "deleted"},
	{name: "at", sources: everywhere, line: "at BEFORE ONLY-FROM -- kubectl get pods -n " + lostNamespace, shows: "READY"},
	{name: "revert --dry-run", sources: everywhere, line: "revert ETCD FROM --at BEFORE --dry-run configmap/routes -n " + watchedNamespace, shows: "settings"},
	{name: "undelete", sources: alsoAPI, line: "undelete ETCD FROM", shows: "namespace " + lostNamespace},
	{name: "undelete NAMESPACE --dry-run", sources: alsoAPI, line: "undelete ETCD FROM --dry-run namespace/" + lostNamespace, shows: "1 namespace"},
	{name: "undelete --since --dry-run", sources: everywhere, line: "undelete ETCD FROM --dry-run -A --since BEFORE", shows: "1 namespace"},
	{name: "undelete -l --dry-run", sources: everywhere, line: "undelete ETCD FROM --dry-run configmaps -A -l " + lostLabel, shows: "comes back"},
}

// row is a task with one of its sources.
type row struct {
	task
	source source
}

func (r row) String() string { return r.name + ", " + string(r.source) }

// contestant returns the row's command. It may write to the folder out, and to an empty bucket.
func (l *lab) contestant(r row, out, emptyBucket string) contestant {
	kubeconfig := l.file("kubeconfig")
	if r.source == apiServer {
		kubeconfig = l.file("kubeconfig-api") // it has no pod that leads to etcd
	}
	call, words := []string{"env", "KUBECONFIG=" + kubeconfig, l.plugin}, l.words(r.source, out, emptyBucket)
	for word := range strings.FieldsSeq(r.line) {
		if meaning, ok := words[word]; ok {
			call = append(call, meaning...)
		} else {
			call = append(call, word)
		}
	}
	return contestant{name: r.String(), calls: [][]string{call}, exit: r.exit, shows: r.shows}
}

// words returns what the words in capitals mean for a source.
func (l *lab) words(s source, out, emptyBucket string) map[string][]string {
	location := map[source]string{
		plainFile: l.file("snapshot.db"), gzipFile: l.file("snapshot.db.gz"), ageFile: l.file("snapshot.db.age"), folder: l.archive, bucket: l.bucket,
	}[s]
	etcd, identity, recipient := []string{"--endpoints", l.farEtcd}, []string{"--identity", l.keyFile()}, []string{"--recipient", l.recipient()}
	newFile, newArchive := filepath.Join(out, "snapshot.db"), filepath.Join(out, "archive")
	from, target := []string{"--from-file", location}, []string{"-f", newFile}
	var latest, neverLate []string
	switch s {
	case running:
		from = nil
	case apiServer:
		etcd, from = nil, nil
	case plainFile, gzipFile:
		identity = nil
	case ageFile:
		from, target = slices.Concat(from, identity), slices.Concat(target, recipient)
	case bucket:
		newArchive = emptyBucket
		fallthrough
	case folder:
		from, target = append([]string{"--archive", location}, identity...), append([]string{"--archive", newArchive, "--archive-name", "bench"}, recipient...)
		latest, neverLate = []string{"--latest"}, []string{"--late-after", "never"}
	}
	only := from
	if s == running {
		only = etcd
	}
	return map[string][]string{
		"ETCD": etcd, "FROM": from, "ONLY-FROM": only, "LOCATION": {location}, "IDENTITY": identity, "LATEST": latest, "NEVER-LATE": neverLate,
		"TARGET": target, "RECIPIENT": recipient, "OUT": {out}, "NEW-FILE": {newFile}, "NEW-ARCHIVE": {newArchive}, "BEFORE": {fmt.Sprint(int64(l.story.beforeLoss))},
	}
}
