package agent

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// viewPlan shows what install will do. For an update, that is only what changes, unless the screen is wide.
func (o *installOptions) viewPlan(s *render.Screen, site *agentSite, p *agent.Plan) {
	verb := "install"
	if p.Updates {
		verb = "update"
	}
	s.Header("plan: " + verb + " " + o.work(site.cluster))
	if p.Updates {
		viewChanges(s, p.Changes)
	}
	warnings := p.Warnings
	if p.Updates && !s.Wide {
		o.viewUpdate(s, site, p)
		warnings = p.NewWarnings()
	} else {
		o.viewSettings(s, site, p)
	}
	for _, node := range p.LeftOut {
		cli.ViewWarning(s, warning.Advisory(warning.Next, "node %s or its member of etcd is not ready: run this again when it is", node))
	}
	cli.ViewWarnings(s, warnings)
}

// viewSettings shows all of a plan: first the backup, then the keys that it takes and makes, then what runs on the nodes.
func (o *installOptions) viewSettings(s *render.Screen, site *agentSite, p *agent.Plan) {
	s.Fact("archive", command.Quote(o.place.String()))
	if o.Given("archive-name") {
		s.Fact("name", o.ArchiveName+", for this cluster in the archive")
	}
	s.Fact("backups", fmt.Sprintf("each change within %s, in full every %s", deadline.Setting.Format(o.Flush), deadline.Setting.Format(o.Every)))
	s.Fact("keeps", o.keptText(s))
	if s.Wide {
		s.Note(strings.Join(o.Keep.Args(), " "), render.Dim)
	}
	o.viewKeys(s, site.cluster)
	o.viewLogin(s, p)
	o.viewHeartbeatPlan(s, site.installed, p)
	o.viewPods(s, site, p)
}

// keptText says in words what the --keep rules keep.
func (o *installOptions) keptText(s *render.Screen) string {
	var kept []string
	rules := o.Keep.Rules
	if o.Keep.All {
		kept = append(kept, "everything")
	}
	if o.Keep.Within != "" {
		kept = append(kept, "every change for "+o.Keep.Within)
	}
	if rules.Last > 0 {
		kept = append(kept, "the last "+s.Count(int64(rules.Last), "full backup"))
	}
	for _, rule := range []struct {
		count int
		unit  string
	}{{rules.Hourly, "hour"}, {rules.Daily, "day"}, {rules.Weekly, "week"}, {rules.Monthly, "month"}} {
		if rule.count > 0 {
			kept = append(kept, "one backup per "+rule.unit+" for "+s.Count(int64(rule.count), rule.unit))
		}
	}
	if args := o.Keep.Args(); slices.Contains(args, "--max-size") {
		kept = append(kept, "at most "+args[slices.Index(args, "--max-size")+1])
	}
	return strings.Join(kept, ", ")
}

// viewKeys shows who can read and forge the backup, and what that gives away.
func (o *installOptions) viewKeys(s *render.Screen, c discover.Cluster) {
	o.viewArchiveKey(s)
	o.signing.view(s, o.sign)
	o.viewFiles(s, c)
}

func (o *installOptions) viewArchiveKey(s *render.Screen) {
	s.Fact("key", o.key.text(o.NoEncryption, len(o.Recipients)))
	o.key.viewEarlier(s)
	if files := o.key.changes(); len(files) > 0 {
		s.Note("adds the archive's location to "+strings.Join(files, ", ")+", as a comment", render.Plain)
	}
}

func (o *installOptions) viewFiles(s *render.Screen, c discover.Cluster) {
	if o.files.on() {
		s.Fact("files", "stores what a rebuild needs, with the CA keys, from "+o.files.paths())
		s.Note(o.files.price(), render.Warn)
	} else if collect.HasNodeFiles(c) {
		s.Fact("files", noNodeFiles)
	}
	if keep := toKeep(c); keep != "" {
		s.Fact("files", keep)
	}
}

const noNodeFiles = "none of the nodes: this backup can't rebuild lost machines"

// viewLogin shows how the agents reach the store, and what is copied into the cluster for that.
func (o *installOptions) viewLogin(s *render.Screen, p *agent.Plan) {
	switch {
	case o.serviceAccount != "":
		s.Fact("login", "service account "+o.serviceAccount+"; only the agents can try it")
	case o.envFrom != "":
		s.Fact("login", "the keys in Secret "+o.envFrom)
	case p.Secret != "":
		viewCopiedLogin(s, p)
	}
	o.way.view(s)
}

func viewCopiedLogin(s *render.Screen, p *agent.Plan) {
	s.Fact("login", "copies your keys for the store into Secret "+p.Secret)
	s.Note(p.Credentials, render.Plain)
}

// viewPods shows what will run in the cluster.
func (o *installOptions) viewPods(s *render.Screen, site *agentSite, p *agent.Plan) {
	o.viewAgents(s, p)
	if o.Metrics != "" && p.ThroughAPI {
		s.Fact("metrics", "on "+o.Metrics+" of the pod, without a login")
	} else if o.Metrics != "" {
		s.Fact("metrics", "on "+o.Metrics+" of each node, without a login")
	}
	o.viewPrivilegedPods(s, site, p)
	if p.Program == "" {
		s.Fact("image", imageText(s, p.Image))
		s.Note(o.fallback, render.Plain)
	}
	if p.Defrag != "" {
		s.Fact("defrag", "a CronJob with the schedule "+p.Defrag)
	} else if p.RemovesDefrag {
		s.Fact("defrag", "its CronJob is deleted")
	}
}

func (o *installOptions) viewAgents(s *render.Screen, p *agent.Plan) {
	if p.ThroughAPI {
		o.viewRecorder(s, p)
		return
	}
	s.Fact("agents", fmt.Sprintf("DaemonSet %s/%s on %s", p.Namespace, p.Name, strings.Join(p.Nodes, ", ")))
}

// viewPrivilegedPods shows the work on the nodes for which install starts privileged pods.
func (o *installOptions) viewPrivilegedPods(s *render.Screen, site *agentSite, p *agent.Plan) {
	if p.FolderNode != "" {
		s.Fact("folder", "privileged pods check whether the nodes share it; if not, only "+p.FolderNode+" gets an agent")
	} else if o.place.Folder() != "" && site.installed.Options().Folder != o.place.Folder() {
		s.Fact("folder", "if "+o.node+" lacks it, a temporary privileged pod creates it")
	}
	if p.Program != "" {
		s.Fact("program", "temporary privileged pods copy it to "+path.Dir(path.Dir(p.Program))+" on each node")
	}
}

// imageText returns the name of an image. Only -o wide has its digest.
func imageText(s *render.Screen, image string) string {
	if name, _, _ := strings.Cut(image, "@"); !s.Wide {
		return name
	}
	return image
}

// toKeep says which files of the nodes the user has to keep, because no agent can store them. It is empty for kubeadm.
func toKeep(c discover.Cluster) string {
	if c.Name != "main" {
		return ""
	}
	return collect.SystemOf(c).Keep()
}

// viewInstalled shows what the user has to keep, and ends with the verdict.
func (o *installOptions) viewInstalled(s *render.Screen, site *agentSite, r *agent.Result) {
	if writer, ok := r.Backup.Writer(); ok && s.Wide {
		s.Fact("writer", writer.Node)
	}
	if s.Wide && r.Proof != nil && r.Proof.Outcome == agent.Passed {
		s.Fact("proof", proofLine(r.Proof))
	}
	if files := r.Backup.NodeFiles; files != nil && len(files.Stored) > 0 {
		s.Finding(render.Good, "files", "stored for "+strings.Join(files.Stored, ", "))
		if files.ExternalCA {
			s.Note("a CA's private key is not on the nodes, so they are not enough for a rebuild", render.Warn)
		}
		if len(o.files.recipients) > 0 {
			s.Note("the key of --node-files-recipient was not tried; a rebuild needs it too", render.Warn)
		}
	}
	if keep := toKeep(site.cluster); keep != "" {
		s.Finding(render.Warn, "files", keep)
	}
	o.viewKeyToGuard(s, r)
	cli.ViewWarnings(s, r.Warnings)
	for _, missing := range r.Missing {
		cli.ViewWarning(s, warning.Advisory(warning.Verdict, "%s", missing))
	}
	if o.ThroughAPI {
		o.viewRecording(s, r)
		return
	}
	backedUp := "etcd is backed up to " + command.Quote(r.Backup.Archive)
	if len(r.Missing) > 0 {
		s.Result(render.Warn, "incomplete", backedUp+", but see the warnings")
	} else {
		s.Result(render.Good, "ok", backedUp+", and the backup was read back")
	}
	cli.ViewFix(s, o.LeadOut(cli.FilesFix(r.Backup)))
}

func (o *installOptions) viewKeyToGuard(s *render.Screen, r *agent.Result) {
	switch {
	case r.ReadBack == agent.WithKey && o.key.locked:
		s.Finding(render.Warn, "key", o.key.file+" opens only the new backups. Guard it, away from the cluster.")
	case r.ReadBack == agent.WithKey && !o.NoEncryption:
		s.Finding(render.Warn, "key", o.key.file+" opens the backup. Guard it, away from the cluster: without it, no backup can be read.")
	case !o.NoEncryption:
		s.Finding(render.Warn, "key", "no private key was tried; make sure that you have one, away from the cluster")
	}
	o.key.viewEarlier(s)
	if len(o.key.identities) == 0 && r.Plan.Writer != "" { // no key file names it
		s.Finding(render.Warn, "signed", "to prove who wrote a backup, keep this flag:")
		s.Command("--trusted-writer " + command.Quote(r.Plan.Writer))
	}
}
