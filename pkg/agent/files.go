package agent

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// filesLimit is how long the agents may take to store their nodes' files: longer than the time between two looks.
const filesLimit = 90 * time.Second

// summarizeFiles returns what the agents say about their nodes' files; nil if none of them stores any.
func summarizeFiles(agents []Agent) (summary *FilesSummary) {
	for _, a := range agents {
		if a.Report == nil || a.Report.NodeFiles == nil {
			continue
		}
		if summary = cmp.Or(summary, &FilesSummary{Setting: FilesOn}); a.Report.NodeFiles.Whole() {
			summary.ExternalCA = a.Report.NodeFiles.ExternalCA && (summary.ExternalCA || len(summary.Stored) == 0)
			summary.Stored = append(summary.Stored, a.Node)
			slices.Sort(summary.Stored)
		}
	}
	return summary
}

// fileProblems returns what the agents can't read or store of their nodes' files. An agent that is not ready has said why.
func fileProblems(agents []Agent) (reasons []string) {
	for _, a := range agents {
		if r := a.Report; r != nil && r.Ready && r.NodeFiles != nil && r.NodeFiles.Problem != "" {
			reasons = append(reasons, fmt.Sprintf("the node files of %s: %s", a.Node, r.NodeFiles.Problem))
		}
	}
	return reasons
}

// awaitFiles waits until the agent of each planned node has stored its node's files, and notes in result what is missing.
func (in *Installer) awaitFiles(ctx context.Context, p *Plan, set podSet, result *Result) error {
	in.Step("waiting for the node files")
	for end := time.Now().Add(filesLimit); ; {
		_, _ = in.writer(ctx, p, set, result) // it asks all agents; the files need no writer
		missing, final := missingFiles(p.Nodes, result.Backup.Agents)
		if final || time.Now().After(end) {
			result.Missing = append(result.Missing, missing...)
			return readFilesBack(ctx, p.request, result)
		}
		in.Step("waiting for the node files: " + missing[0])
		if deadline.Sleep(ctx, pollEvery) != nil {
			return ctx.Err()
		}
	}
}

// missingFiles returns what the nodes' agents have not stored. final means that waiting won't change that.
func missingFiles(nodes []string, agents []Agent) (missing []string, final bool) {
	final = true
	for _, node := range nodes {
		var r FilesReport
		if i := slices.IndexFunc(agents, func(a Agent) bool { return a.Node == node && a.Report != nil && a.Report.NodeFiles != nil }); i >= 0 {
			r = *agents[i].Report.NodeFiles
		}
		switch {
		case !r.Current:
			missing, final = append(missing, "the node files of "+node+" are not stored: "+cmp.Or(r.Problem, r.Waiting, "its agent has not reported them")), false
		case r.Problem != "":
			missing = append(missing, "the node files of "+node+" are incomplete: "+r.Problem)
		}
	}
	return missing, final
}

// readFilesBack looks for the files that the agents have stored, if the caller reaches the store.
func readFilesBack(ctx context.Context, r Request, result *Result) error {
	if r.Archive == nil || result.Backup.NodeFiles == nil {
		return nil
	}
	decrypt := r.HasKey && !slices.Contains(r.Options.Args, "--node-files-recipient")
	if err := ReadBackFiles(ctx, r.Archive, result.Backup.NodeFiles.Stored, decrypt); err != nil {
		result.Missing = append(result.Missing, err.Error())
	}
	return ctx.Err()
}
