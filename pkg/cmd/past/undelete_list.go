package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// deletionList is the result of undelete without arguments.
type deletionList struct {
	From  int64     `json:"from"` // the oldest revision that was looked at
	To    int64     `json:"to"`
	Begin time.Time `json:"begin,omitzero"` // the time of From
	End   time.Time `json:"end,omitzero"`   // the time of To
	// Compared are the times of the older backups that were compared with the cluster, the newest first. The changes between
	// them were not read.
	Compared []time.Time `json:"compared,omitempty"`
	// Partial means that the list doesn't have all deletions of the period that was asked for.
	Partial bool `json:"partial,omitempty"`
	undelete.Listing

	backup bool
	gap    bool      // see [source.Stretch]
	now    time.Time // by the cluster's clock; zero for a backup
}

func (u *undeleter) listing(found undelete.Listing) deletionList {
	list := deletionList{From: max(u.deletions.From, u.filter.Since), To: u.deletions.To, End: u.deletions.Now, Listing: found, backup: !u.running}
	if list.Begin = u.deletions.TimeOf(list.From); u.running {
		list.now = u.deletions.Now
	}
	return list
}

// list shows what was deleted. At a terminal, it returns the plan for the newest accident if the user wants it.
func (u *undeleter) list(ctx context.Context, stretch *source.Stretch) (_ *undelete.Plan, err error) {
	list, unread := u.search(ctx, stretch)
	defer func() { err = errors.Join(err, unread) }() // what was read is still shown
	u.nameUnknownMarks(ctx, list.From)
	if err := u.Print(render.Object{Kind: "Deletions", Value: list}, func(s *render.Screen) { viewDeletions(s, list) }); err != nil || u.Format.Structured() {
		return nil, err
	}
	if len(list.Accidents) == 0 {
		u.hintBegun(list)
		if n := len(list.Unreturned); n > 0 {
			newest := u.again(u.alone(list.Unreturned[n-1].Object)...)
			u.Noticef("%s", command.Textf("hint: bring back each that you need by its name: %s", newest).With(u.HintFlags))
		}
		if u.running {
			u.Noticef("%s", command.Textf("hint: for older deletions, add %s or --from-file; see your backups: %s",
				u.flagForArchive(), command.New(command.FoundArchive, "backups")).With(u.HintFlags))
		}
		return nil, nil
	}
	newest := list.Accidents[0]
	if !newest.Before.IsZero() {
		u.hintByName(newest)
		return nil, nil
	}
	if u.running && u.at == "" { // or the log doesn't show the last compaction
		u.Noticef("%s", command.Textf("note: %s; a snapshot keeps them for --from-file: %s",
			forgetting(u.deletions.TimeOf(u.deletions.From), list.Accidents[len(list.Accidents)-1].At, list.now), command.New(command.Cluster, "backup")).With(u.HintFlags))
	}
	u.Noticef("%s", command.Textf("hint: bring back the newest: %s", u.bringBackCommand(newest)).With(u.HintFlags))
	if oldest := list.Accidents[len(list.Accidents)-1]; !oldest.Before.IsZero() {
		u.hintByName(oldest)
	}
	u.hintBegun(list)
	if !u.AtTerminal() || u.dryRun {
		return nil, nil
	}
	if wanted, err := u.Confirm(ctx, "Show the plan for the newest now?"); !wanted || err != nil {
		return nil, err
	}
	if err := u.checkAPI(ctx); err != nil {
		return nil, err
	}
	u.filter.Since, u.filter.Until = newest.Since, newest.Until
	return u.planChoice(ctx)
}

func (u *undeleter) hintBegun(list deletionList) {
	if len(list.Begun) > 0 {
		u.Noticef("%s", command.Textf("hint: name each of the earlier deletions alone; it may need an older backup: %s", u.again(u.alone(list.Begun[0].Object)...)).With(u.HintFlags))
	}
}

func (u *undeleter) bringBackCommand(a undelete.Accident) command.Command {
	args := []string{"--since", strconv.FormatInt(a.Since, 10), "--until", strconv.FormatInt(a.Until, 10)}
	if u.namespace != "" {
		args = append(args, "-n", u.namespace)
	}
	if u.labels != "" {
		args = append(args, "-l", u.labels)
	}
	if u.all {
		args = append(args, "--all")
	}
	return u.again(args...)
}

// forgetting says when etcd forgets a deletion. Each compaction goes up to the time of the one before it, and floor is
// where the last one went.
func forgetting(floor, deleted, now time.Time) string {
	next := floor.Add(2 * cli.CompactionInterval)
	if deleted.After(floor.Add(cli.CompactionInterval)) {
		next = next.Add(cli.CompactionInterval)
	}
	switch left := next.Sub(now); {
	case now.IsZero() || left < -time.Minute: // the API servers compact at another interval, or not at all
		return "etcd usually forgets these after 5 to 10 minutes"
	case left < 2*time.Minute:
		return "etcd forgets the oldest of these in less than 2 minutes"
	default:
		return fmt.Sprintf("etcd forgets the oldest of these in about %d minutes", int(left.Minutes()))
	}
}

func viewDeletions(s *render.Screen, list deletionList) {
	if len(list.Accidents) > 0 {
		viewAccidents(s, list)
	} else if len(list.Orphans) > 0 {
		s.Text(0, "what is missing comes back only by its name, or with its owner", render.Strong)
	} else if len(list.Begun) > 0 {
		s.Text(0, "what is missing was deleted before the history begins", render.Strong)
	} else if len(list.Unreturned) > 0 {
		s.Text(0, "what is missing has a controller, which may have deleted it on purpose", render.Strong)
	} else {
		s.Text(0, nothingFound(list), render.Strong)
	}
	if list.Partial && len(list.Accidents) > 0 {
		s.Text(0, list.limits(), render.Warn)
	}
	if n := len(list.Compared); n > 0 {
		s.Text(0, fmt.Sprintf("older deletions were looked for in %s back to %s; what existed only between two of them is not known",
			etcd.Count(n, "backup"), render.Time(list.Compared[n-1])), render.Plain)
	}
	if len(list.Replaced) > 0 {
		s.Text(0, "was deleted, but exists again and is left alone: "+summarize(list.Replaced), render.Plain)
	}
	if len(list.Orphans) > 0 {
		s.Text(0, "was deleted with an owner that exists again, or that -n or -l leaves out: "+summarize(list.Orphans), render.Warn)
	}
	if len(list.Begun) > 0 {
		s.Text(0, "its deletion began before the history does: "+summarize(list.Begun), render.Warn)
	}
	if len(list.Unreturned) > 0 {
		s.Text(0, "was deleted, and its controller has not created it again: "+summarize(list.Unreturned), render.Warn)
	}
	if list.Sealed > 0 {
		s.Text(0, "not shown: "+etcd.Count(list.Sealed, "object")+" with encrypted labels; --encryption-config reads them", render.Warn)
	}
	if hidden := list.Housekeeping - len(list.Unreturned); hidden > 0 {
		s.Text(0, "not shown: "+etcd.Count(hidden, "object")+" that Kubernetes has cleaned up; --all shows them", render.Dim)
	}
}

// period returns the ends of the changes that were read, for a sentence.
func (list deletionList) period() (since, until string) {
	if list.Begin.IsZero() {
		return fmt.Sprintf("revision %d", list.From), fmt.Sprintf("revision %d", list.To)
	}
	return render.Time(list.Begin), render.Time(list.End)
}

// limits says what a partial list has read.
func (list deletionList) limits() string {
	since, until := list.period()
	if list.gap {
		return fmt.Sprintf("the changes from %s to %s have a gap", since, until)
	}
	return fmt.Sprintf("only the changes from %s to %s were read", since, until)
}

// nothingFound says that no accident was found, and in which time.
func nothingFound(list deletionList) string {
	since, until := list.period()
	switch {
	case list.Partial:
		return "no deletion was found, but " + list.limits()
	case list.backup:
		return fmt.Sprintf("nothing is missing that the backup has from %s to %s", since, until)
	}
	return "nothing is missing that was deleted since " + since
}

func viewAccidents(s *render.Screen, list deletionList) {
	table := render.Table{Columns: []render.Column{
		{Title: "DELETED"}, {Title: "SINCE", Right: true}, {Title: "UNTIL", Right: true}, {Title: "OBJECTS", Right: true}, {Title: "WHAT", Below: true},
	}}
	for _, a := range list.Accidents {
		when, since, until := render.Time(a.At), strconv.FormatInt(a.Since, 10), strconv.FormatInt(a.Until, 10)
		switch {
		case !a.Before.IsZero(): // no period brings them back
			when, since, until = when+" to "+render.Time(a.Before), "-", "-"
		case a.Later:
			when = "after the backup"
		case a.At.IsZero():
			when = "time not recorded"
		case !list.now.IsZero():
			when = cli.Ago(list.now.Sub(a.At))
		}
		table.Rows = append(table.Rows, []render.Cell{
			{Text: when}, {Text: since, Tone: render.Dim}, {Text: until, Tone: render.Dim},
			{Text: strconv.Itoa(a.Objects)}, {Text: summarize(a.Roots), Tone: render.Strong},
		})
	}
	s.Table(table)
	for _, a := range list.Accidents {
		if s.Wide {
			s.Line()
			s.Line(render.Cell{Text: fmt.Sprintf("since %d:", a.Since), Tone: render.Strong})
			for _, root := range a.Roots {
				s.Item(root.String(), render.Plain)
			}
		}
	}
}

// summarize returns for example "namespace shop, 11 CRDs, 7 clusterroles, 3 more". What holds other objects comes first.
func summarize(objects []undelete.LoggedObject) string {
	const some = 3
	var kinds [][]undelete.LoggedObject
	for _, o := range objects {
		i := slices.IndexFunc(kinds, func(kind []undelete.LoggedObject) bool { return kind[0].ResourceName() == o.ResourceName() })
		if i < 0 {
			i, kinds = len(kinds), append(kinds, nil)
		}
		kinds[i] = append(kinds[i], o)
	}
	weight := func(kind []undelete.LoggedObject) int {
		return map[string]int{"namespaces": 4, "customresourcedefinitions": 3, "statefulsets": 2, "deployments": 2, "daemonsets": 2, "persistentvolumeclaims": 1}[kind[0].Resource]
	}
	slices.SortStableFunc(kinds, func(a, b []undelete.LoggedObject) int { return cmp.Or(weight(b)-weight(a), len(b)-len(a)) })
	var parts []string
	more := len(objects)
	for _, kind := range kinds[:min(len(kinds), some)] {
		o := kind[0]
		one, many := strings.ToLower(cmp.Or(o.Kind, strings.TrimSuffix(o.Resource, "s"))), o.Resource
		if many == "customresourcedefinitions" {
			one, many = "CRD", "CRDs"
		}
		if more -= len(kind); len(kind) == 1 {
			parts = append(parts, one+" "+strings.TrimPrefix(o.Namespace+"/"+o.Name, "/"))
		} else {
			parts = append(parts, fmt.Sprintf("%d %s", len(kind), many))
		}
	}
	if more > 0 {
		parts = append(parts, fmt.Sprintf("%d more", more))
	}
	return strings.Join(parts, ", ")
}
