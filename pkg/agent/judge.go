package agent

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// State says in a word whether a cluster is backed up.
type State string

// The states.
const (
	Good     State = "ok"
	Degraded State = "degraded" // the newest changes are stored, but something needs attention
	Late     State = "late"     // an agent writes, and the store has not confirmed the newest changes
	Stopped  State = "stopped"  // no agent writes
	Damaged  State = "damaged"  // the last proof has failed, or the archive has damaged objects
	Lost     State = "lost"     // backups have vanished other than by pruning
	None     State = "none"     // no agent is installed
	Unknown  State = "unknown"  // the agents can't be asked
)

// Fails reports whether a backup is installed, and is known not to protect the newest changes.
func (s State) Fails() bool { return slices.Contains([]State{Late, Stopped, Damaged, Lost}, s) }

// takeover is how long two agents may write while one takes over from the other.
const takeover = 30 * time.Second

// Backup is the state of one continuous backup.
type Backup struct {
	State State `json:"state"`
	// Recording means that the agent records through the API server. That is for undo, and no backup of etcd.
	Recording bool `json:"recording,omitempty"`
	// Removed means that only the role of a recorder is left.
	Removed bool `json:"removed,omitempty"`
	// Namespace and Name are those of the agents' DaemonSet, or of a recorder's Deployment.
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name,omitempty"`
	Archive   string `json:"archive,omitempty"`
	// Stored is the newest state that the store has confirmed to any of the agents.
	Stored *Stored `json:"stored,omitempty"`
	Proofs Proofs  `json:"proofs,omitzero"`
	// NodeFiles is nil if nothing is known of the nodes' files.
	NodeFiles *FilesSummary `json:"nodeFiles,omitempty"`
	// Verdict is zero unless an agent writes. State and Reasons then follow from it.
	Verdict verdict.Verdict `json:"verdict,omitzero"`
	// Reasons say why the state is not Good.
	Reasons []string `json:"reasons,omitempty"`
	Agents  []Agent  `json:"agents,omitempty"`
	// Lacks are the nodes that have no agent's pod: see [Backup.FindLacks].
	Lacks []Lack `json:"withoutAgent,omitempty"`
}

// Writer returns the agent that writes; of several, the one that is furthest.
func (b Backup) Writer() (writer Agent, found bool) {
	for _, a := range b.Agents {
		if a.Report != nil && a.Report.Writes && (!found || newer(a.Report.Stored, writer.Report.Stored)) {
			writer, found = a, true
		}
	}
	return writer, found
}

// WithoutProgram returns the nodes whose agents probably wait for a copy of the program, as on a node that has joined later.
func (b Backup) WithoutProgram() (nodes []string) {
	for _, a := range b.Agents {
		if a.LacksProgram {
			nodes = append(nodes, a.Node)
		}
	}
	return nodes
}

func newer(a, b *Stored) bool { return a != nil && (b == nil || a.Age < b.Age) }

// Judge returns the state of each backup that the agents belong to. Without agents it returns one, with the state None.
func Judge(agents []Agent) (backups []Backup) {
	if len(agents) == 0 {
		return []Backup{{State: None}}
	}
	for _, a := range agents {
		i := slices.IndexFunc(backups, func(b Backup) bool { return b.Namespace == a.Namespace && b.Name == a.Name })
		if i < 0 {
			i, backups = len(backups), append(backups, Backup{Namespace: a.Namespace, Name: a.Name})
		}
		backups[i].Agents = append(backups[i].Agents, a)
	}
	for i := range backups {
		backups[i].judge()
	}
	return backups
}

func (b *Backup) judge() {
	b.NodeFiles = summarizeFiles(b.Agents)
	writer, writes := b.Writer()
	if !writes {
		b.judgeWithoutWriter()
		return
	}
	r := writer.Report
	b.Archive, b.Stored, b.Proofs = r.Archive, r.Stored, r.Proofs
	if r.Stored == nil && r.TakingOver && !r.Proofs.Failing() {
		b.State, b.Reasons = Unknown, append(otherWriters(writer, b.Agents), "the agent on "+r.Node+" is taking over")
		return
	}
	facts := r.Facts()
	facts.Writer.Others = otherWriters(writer, b.Agents)
	if !r.Verdict().Fails() { // or else the heartbeat is silent for that reason, and the other agents have the same problem
		facts.Writer.Others = slices.Concat(facts.Writer.Others, heartbeatProblems(r), spareProblems(b.Agents), fileProblems(b.Agents))
	}
	b.Verdict = verdict.Judge(facts)
	b.State = stateFor(b.Verdict, r)
	for _, finding := range b.Verdict.Findings {
		b.Reasons = append(b.Reasons, finding.Text)
	}
}

// stateFor returns the state for the verdict on a writer.
func stateFor(v verdict.Verdict, r *Report) State {
	switch {
	case v.Code == verdict.OK:
		return Good
	case v.Has(verdict.Lost):
		return Lost
	case v.Has(verdict.Damaged):
		return Damaged
	case r.Stored == nil || store.WriterBehind(r.Stored.Age, r.Flush):
		return Late
	}
	return Degraded
}

// otherWriters returns who else writes. The agents of one archive agree on a writer through the store, so two that go on
// writing don't see the same one.
func otherWriters(writer Agent, agents []Agent) (reasons []string) {
	for _, a := range agents {
		if r := a.Report; r != nil && r != writer.Report && r.Writes && min(r.Since, writer.Report.Since) > takeover {
			why := cmp.Or(r.Problem, writer.Report.Problem, "they don't see the same archive; if it is on a share, check that both nodes have mounted it")
			nodes := slices.Sorted(slices.Values([]string{writer.Node, a.Node}))
			reasons = append(reasons, fmt.Sprintf("two agents write, on %s: %s", strings.Join(nodes, " and "), why))
		}
	}
	return reasons
}

func (b *Backup) judgeWithoutWriter() {
	b.State = Stopped
	other := ""
	for _, a := range b.Agents {
		if a.Silent != "" {
			b.State = Unknown
		}
		if r := a.Report; r != nil {
			b.Archive, other = r.Archive, cmp.Or(other, r.Writer)
			if r.Proofs.History.Count() >= b.Proofs.History.Count() {
				b.Proofs = r.Proofs
			}
			if newer(r.Stored, b.Stored) {
				b.Stored = r.Stored
			}
		}
		if problem := a.Problem(); problem != "" {
			b.Reasons = append(b.Reasons, fmt.Sprintf("the agent%s: %s", onNode(a.Node), problem))
		}
	}
	switch {
	case other != "":
		b.State, b.Stored = Unknown, nil
		b.Reasons = slices.Insert(b.Reasons, 0, "the last writer, on "+other+", could not be asked")
	case b.State == Unknown:
		b.Stored = nil
	case len(b.Reasons) == 0:
		b.Reasons = []string{"the agents are choosing a writer"}
	}
}

// Problem returns why an agent can't write or can't be asked, or "".
func (a Agent) Problem() string {
	if a.Report != nil {
		return a.Report.Problem
	}
	return cmp.Or(a.Down, a.Silent)
}

// spareProblems returns why agents could not take over.
func spareProblems(agents []Agent) (reasons []string) {
	for _, a := range agents {
		switch {
		case a.Silent != "":
			reasons = append(reasons, fmt.Sprintf("the agent on %s can't be asked: %s", a.Node, a.Silent))
		case a.Report == nil || !a.Report.Ready && !a.Report.Writes:
			reasons = append(reasons, fmt.Sprintf("the agent%s can't take over: %s", onNode(a.Node), a.Problem()))
		}
	}
	return reasons
}
