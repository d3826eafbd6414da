package top

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

const (
	minLoop     = 16        // writes of one key, if their history is large
	minBusyLoop = 100       // writes of one key, if they are most of all writes
	loopRate    = 120       // writes a minute; a leader renews its Lease 30 times
	largeObject = 100 << 10 // bytes
	// keptHistory is about how much history a cluster has that is compacted by Kubernetes.
	keptHistory = 5 * time.Minute
)

// judge finds the causes in a counter.
type judge struct {
	*counter
	r *Report
	// scale turns the history of the window into an estimate of that in the database.
	scale float64
}

// findings returns the largest cause, and those others that explain at least a quarter as much. A loop is always named.
func (c *counter) findings(r *Report) []Finding {
	j := judge{counter: c, r: r, scale: historyScale(r)}
	all := j.ofFile()
	loop, looped, inLoop := j.loop()
	if inLoop {
		all = append(all, loop)
	}
	if resources := c.folders.resources.ranked(j.weigh); len(resources) > 0 && j.weigh(resources[0].Count) > 0 {
		top := resources[0]
		if looped != top.Group || 2*loop.bytes < j.weigh(top.Count) { // or else the loop explains it
			all = append(all, j.resource(top))
		}
	}
	slices.SortStableFunc(all, func(a, b Finding) int { return cmp.Compare(b.bytes, a.bytes) })
	kept := []Finding{}
	for _, f := range all {
		if f.Cause == Loop || 4*f.bytes >= all[0].bytes {
			kept = append(kept, f)
		}
	}
	return kept
}

func historyScale(r *Report) float64 {
	w, d := r.Window, r.Database
	switch took := w.Ended.Sub(w.Began); {
	case d == nil && took > keptHistory:
		return float64(keptHistory) / float64(took)
	case d == nil || w.Unread == 0 || d.History == 0:
		return 1
	}
	return min(float64(w.Unread+w.To-w.From)/float64(w.To-w.From), float64(d.History+d.Other)/float64(d.History))
}

func (j judge) history(c Count) int64 { return int64(j.scale * float64(c.HistoryBytes)) }

// weigh returns the bytes that a count explains.
func (j judge) weigh(c Count) int64 {
	if j.growth {
		return c.AddedBytes
	}
	return c.Bytes + j.history(c)
}

// part describes bytes as a part of the database.
func (j judge) part(bytes int64, estimated bool) string {
	text := fmt.Sprintf("%s, %.0f%% of the database", etcd.Size(bytes), 100*float64(bytes)/float64(j.r.Database.Size))
	if estimated {
		return "about " + text
	}
	return text
}

// ofFile returns the causes that no key explains.
func (j judge) ofFile() (found []Finding) {
	d := j.r.Database
	if d == nil {
		return nil
	}
	if 2*d.Free > d.Size && d.Matters(d.Free) {
		found = append(found, Finding{Cause: FreePages, bytes: d.Free, Summary: "free pages take " + j.part(d.Free, false), Remedy: command.Textf("%s", Defrag)})
	}
	if older := d.Other + d.History - j.history(j.total); j.r.Window.Unread > 0 && 2*older > d.Size {
		found = append(found, Finding{Cause: History, bytes: older, Summary: "older history takes " + j.part(older, true), Remedy: command.Textf("%s", j.r.Compact())})
	}
	return found
}

// loop looks for a key whose history is a third of all data, or that gets half of all writes.
func (j judge) loop() (_ Finding, resource Group, found bool) {
	for _, s := range []suspect{j.largest, j.busiest} {
		rate, timed := j.r.Window.PerMinute(s.Writes)
		fast, history := !timed || rate >= loopRate, j.history(s.Count)
		object := objectOf(j.Prefixes, string(s.key))
		large := s.Writes >= minLoop && 3*history >= j.total.Bytes+j.history(j.total) && (fast || object.Resource != "leases")
		if busy := s.Writes >= minBusyLoop && 2*s.Writes >= j.total.Writes && fast; !large && !busy {
			continue
		}
		text := nameOf(object) + " is rewritten in a loop"
		if object.Client = managerOf(s.value); object.Client != "" {
			text += " by " + object.Client
		}
		if timed {
			text += fmt.Sprintf(", %.0f times a minute", rate)
		} else if j.scale > 1 {
			text += ", at least " + etcd.Count(s.Writes, "time")
		} else {
			text += ", " + etcd.Count(s.Writes, "time")
		}
		remedy := command.Textf("stop or fix the program that writes it")
		if !j.growth {
			text += ": its history takes " + j.part(history, j.scale > 1)
		}
		if !j.growth && j.r.Database.Matters(history) {
			remedy = command.Textf("%s; then delete the history: %s", remedy, j.r.Compact())
		}
		resource, _ = groupsOf(j.Prefixes, string(s.key))
		return Finding{Cause: Loop, Group: object, Summary: text, Remedy: remedy, bytes: history}, resource, true
	}
	return Finding{}, Group{}, false
}

func nameOf(g Group) string {
	if g.Cluster != "" {
		return g.String() + " of the cluster " + readable(g.Cluster)
	}
	return g.String()
}

// resource describes the resource or key prefix that explains the most.
func (j judge) resource(row Row) Finding {
	f := Finding{Cause: Objects, Group: row.Group, bytes: j.weigh(row.Count)}
	f.Namespace = j.folders.mainNamespace(row, j.weigh)
	name, noun := nameOf(row.Group), "object"
	if row.Resource == "" {
		name, noun = "the keys "+name, "key"
	}
	helm := row.Resource == "secrets" && 2*j.weigh(j.helm) > f.bytes
	f.Remedy = j.afterRoom(j.remedyFor(f.Group, helm))
	switch history := j.history(row.Count); {
	case j.growth:
		f.Summary = fmt.Sprintf("%s grew by %s: from %d to %s", name, etcd.Size(f.bytes), row.Objects-row.AddedObjects, etcd.Count(row.Objects, noun))
	case history > row.Bytes && j.r.Database.Matters(history):
		f.Summary = fmt.Sprintf("%s take %s: mostly history of %s", name, j.part(f.bytes, j.scale > 1), etcd.Count(row.Writes, "write"))
		f.Remedy = j.andSee(command.Textf("delete the history: %s", j.r.Compact()), "see who writes", ByClient)
	default:
		f.Summary = fmt.Sprintf("%s take %s: %s", name, j.part(f.bytes, j.scale > 1 && history > 0), etcd.Count(row.Objects, noun))
	}
	if f.Namespace != "" {
		f.Summary += ", mostly in namespace " + f.Namespace
	}
	if resource, _ := groupsOf(j.Prefixes, string(j.largest.key)); helm {
		f.Summary += ", mostly Helm's releases"
	} else if resource == row.Group && j.weigh(Count{Bytes: j.largest.Bytes, AddedBytes: j.largest.AddedBytes}) >= largeObject {
		largest := objectOf(j.Prefixes, string(j.largest.key))
		f.Summary += fmt.Sprintf("; %s alone has %s", strings.TrimPrefix(largest.String(), largest.Resource+" "), etcd.Size(j.largest.Bytes))
	}
	return f
}

// afterRoom puts a step before a remedy that a full etcd refuses: it takes no change of an object, and 3.5 no deletion.
func (j judge) afterRoom(remedy command.Text) command.Text {
	d := j.r.Database
	if d == nil || !d.Full {
		return remedy
	}
	kept := d.Live
	if j.r.Window.Unread == 0 {
		kept += d.Other
	}
	first := command.Textf("free space: %s", j.r.Compact())
	if 10*kept >= 8*cmp.Or(d.Quota, d.Size) && !j.raiseQuota.IsZero() {
		first = j.raiseQuota
	}
	return command.Textf("etcd is full, so first %s; then %s", first, remedy)
}

// remedyFor says how to have less of a resource.
func (j judge) remedyFor(g Group, helm bool) command.Text {
	switch plural, group, _ := strings.Cut(g.Resource, "."); {
	case g.Resource == "events":
		return command.Textf("fix what reports them, shorten the API servers' --event-ttl, or move Events to a second etcd: %s", command.New(command.Nothing, "help", "events-etcd"))
	case helm:
		return command.Textf("keep fewer old releases: add --history-max 3 to the next helm upgrade")
	case group != "" && strings.HasSuffix(plural, "reports"):
		return command.Textf("let the policy engine or scanner write fewer reports, or store them outside etcd")
	case g.Resource == "replicasets" || g.Resource == "controllerrevisions":
		return command.Textf("keep fewer old versions: lower spec.revisionHistoryLimit in their owners")
	case g.Resource == "jobs":
		return command.Textf("let Kubernetes delete finished Jobs: set their spec.ttlSecondsAfterFinished")
	}
	return j.andSee(command.Textf("delete those that you don't need"), "list the largest", ByObject)
}

// andSee adds the user's command with other rows to a remedy, unless the report has these rows.
func (j judge) andSee(remedy command.Text, purpose string, by By) command.Text {
	if j.By == by {
		return remedy
	}
	return command.Textf("%s; %s: %s", remedy, purpose, rerun.Set("--by", rerun.From(&by)))
}

// Defrag is the command that returns free pages to the disk.
var Defrag = command.New(command.Cluster, "defrag")

// Compact returns the command that deletes the history. It keeps less than Kubernetes, whose five minutes may be what
// fills the database. Without Leases, it needs a revision. A full etcd renews no Lease, and needs its space back too.
func (r *Report) Compact() command.Command {
	if r.Database != nil && r.Database.Full {
		return command.New(command.Cluster, "defrag", "--compact")
	}
	if r.Window.Began.IsZero() {
		previous := strconv.FormatInt(max(r.Window.To-1, 1), 10) // Kubernetes' watches need the newest
		return command.New(command.Cluster, "compact", "--until", previous)
	}
	return command.New(command.Cluster, "compact", "--keep", "1m")
}
