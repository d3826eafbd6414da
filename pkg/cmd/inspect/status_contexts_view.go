package inspect

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// viewContexts shows a row for each cluster. They are sorted, so the next step is for the first.
func viewContexts(s *render.Screen, clusters []clusterStatus) {
	table := render.Table{Columns: []render.Column{
		{Title: "CONTEXT"}, {Title: "MEMBERS"}, {Title: "ETCD", Hide: 2}, {Title: "OF QUOTA", Right: true, Hide: 1}, {Title: "BACKUP"},
		{Title: "VERDICT", Min: 30}, {Title: "REASONS", Wide: true, Below: true},
	}}
	counts := map[etcd.Level]int64{}
	for _, c := range clusters {
		counts[c.level()]++
		tone := levelTone(c.level())
		table.Marks, table.Rows = append(table.Marks, tone), append(table.Rows, []render.Cell{
			{Text: contextName(c)}, {Text: membersText(c)}, {Text: cli.Dash(strings.Join(versions(c.Overview), ", "))}, {Text: fullest(c)}, backupCell(c),
			{Text: verdictText(c), Tone: tone}, {Text: cli.Dash(strings.Join(c.Verdict.Reasons, "; "))},
		})
	}
	s.Table(table)
	s.Gap()
	worst, all := clusters[0], s.Count(int64(len(clusters))-counts[etcd.LevelUnmeasured], "cluster")
	switch unwell := counts[etcd.LevelCritical] + counts[etcd.LevelWarning]; {
	case worst.level() == etcd.LevelUnmeasured:
		s.Result(render.Bad, string(etcd.Unknown), "every cluster hides its etcd")
	case !anyAnswers(clusters):
		s.Result(render.Bad, string(etcd.Unknown), "no cluster could be asked")
		s.Next("Next", "look at one alone: "+worst.alone)
	case unwell > 0:
		s.Result(levelTone(worst.level()), string(etcd.Attention), fmt.Sprintf("%d of %s; the worst is %s", unwell, all, contextName(worst)))
		s.Next("Next", "look at it alone: "+worst.alone)
	default:
		s.Result(render.Good, string(etcd.Healthy), all)
	}
}

func contextName(c clusterStatus) string {
	if name := ownName(c); name != "" {
		return c.Context + " (" + name + ")"
	}
	return c.Context
}

func membersText(c clusterStatus) string {
	if c.Verdict.Voters == 0 {
		return "-"
	}
	return fmt.Sprintf("%d of %d", c.Verdict.Healthy, c.Verdict.Voters)
}

// fullest returns the share of its quota that the fullest member uses.
func fullest(c clusterStatus) string {
	if h := c.Hidden; h != nil && h.Size > 0 && h.Quota > 0 {
		return render.Percent(h.Size, h.Quota)
	}
	known := slices.DeleteFunc(slices.Clone(c.Members), func(m etcd.MemberView) bool { return m.Status == nil || m.Quota <= 0 })
	if len(known) == 0 {
		return "-"
	}
	share := func(m etcd.MemberView) float64 { return float64(m.Status.DBSize) / float64(m.Quota) }
	m := slices.MaxFunc(known, func(a, b etcd.MemberView) int { return cmp.Compare(share(a), share(b)) })
	return render.Percent(m.Status.DBSize, m.Quota)
}

func backupCell(c clusterStatus) render.Cell {
	if c.NewestSnapshot != nil {
		return render.Cell{Text: cli.Ago(c.At.Sub(c.NewestSnapshot.Time))}
	}
	if len(c.Backups) == 0 {
		return render.Cell{Text: "-"}
	}
	switch b := c.Backups[max(slices.IndexFunc(c.Backups, func(b agent.Backup) bool { return b.State != agent.Good }), 0)]; {
	case b.State == agent.None:
		return render.Cell{Text: "no agent"}
	case b.State == agent.Good && b.Stored != nil:
		return render.Cell{Text: cli.Ago(b.Stored.Age)}
	default:
		word, tone := cli.BackupWord(b)
		return render.Cell{Text: word, Tone: tone}
	}
}

func verdictText(c clusterStatus) string {
	switch v := c.Verdict; {
	case c.Hidden != nil:
		return hiddenText(c)
	case v.State == etcd.Unknown && len(c.Members) == 0:
		return v.Summary
	case v.Level == etcd.LevelOK:
		return string(v.State)
	case v.State == etcd.Healthy && len(v.Reasons) > 0: // only the backup has a finding
		return v.Reasons[len(v.Reasons)-1]
	default:
		return string(v.State) + ": " + v.Summary
	}
}
