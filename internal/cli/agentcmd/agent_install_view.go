package agentcmd

import (
	"fmt"
	"path"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/warning"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/views"
	"github.com/kubectl-etcd/kubectl-etcd/internal/facts"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// viewPlan shows what install will do.
func (o *installOptions) viewPlan(s *render.Screen, site *agentSite, p *agent.Plan, replaced []string) {
	verb := "install"
	if p.Updates || p.Replaces {
		verb = "update"
	}
	s.Say(2, render.Cell{Text: fmt.Sprintf("plan: %s the continuous backup of etcd %q", verb, site.cluster.Name), Tone: render.Strong})
	views.Fact(s, "archive", "%s", command.Quote(o.place.String()))
	if o.Given("archive-name") {
		views.Fact(s, "name", "%s, for this cluster in the archive", o.ArchiveName)
	}
	views.Fact(s, "backups", "each change within %s, in full every %s", shortDuration(o.Flush), shortDuration(o.Every))
	views.Fact(s, "keeps", "%s", strings.Join(o.Keep.Args(), " "))
	views.Fact(s, "key", "%s", o.key.text(o.NoEncryption, len(o.Recipients)))
	o.key.viewEarlier(s)
	if files := o.key.changes(); len(files) > 0 {
		views.Fact(s, "", "adds the archive's location to %s, as a comment", strings.Join(files, ", "))
	}
	o.signing.view(s, o.sign)
	if o.files.on() {
		views.Fact(s, "files", "stores the keys and manifests that a rebuild needs, from %s", o.files.paths())
		views.Fact(s, "", "%s", o.files.price())
	} else if facts.HasNodeFiles(site.cluster) {
		views.Fact(s, "files", "none of the nodes: this backup can't rebuild lost machines")
	}
	viewKeep(s, site.cluster)
	if len(replaced) > 0 {
		views.Fact(s, "no longer", "%s", strings.Join(replaced, ", "))
	}
	if o.Metrics != "" {
		views.Fact(s, "metrics", "on %s of each node, without a login", o.Metrics)
	}
	switch {
	case o.serviceAccount != "":
		views.Fact(s, "login", "service account %s; only the agents can try it", o.serviceAccount)
	case o.envFrom != "":
		views.Fact(s, "login", "the keys in Secret %s", o.envFrom)
	case p.Secret != "":
		views.Fact(s, "login", "copies your keys for the store into Secret %s", p.Secret)
		if p.Credentials != "" {
			views.Fact(s, "", "%s", p.Credentials)
		}
	}
	o.way.view(s)
	views.Fact(s, "agents", "DaemonSet %s/%s on %s", p.Namespace, p.Name, strings.Join(p.Nodes, ", "))
	if p.FolderNode != "" {
		views.Fact(s, "folder", "privileged pods check whether the nodes share it; if not, only %s gets an agent", p.FolderNode)
	} else if o.place.Folder() != "" && site.installed.Options().Folder != o.place.Folder() {
		views.Fact(s, "folder", "if %s lacks it, a temporary privileged pod creates it", o.node)
	}
	switch {
	case p.Program != "":
		views.Fact(s, "program", "temporary privileged pods copy it to %s on each node", path.Dir(path.Dir(p.Program)))
	case o.fallback == "":
		views.Fact(s, "image", "%s", p.Image)
	default:
		views.Fact(s, "image", "%s; %s", p.Image, o.fallback)
	}
	if p.Replaces {
		views.Fact(s, "replaces", "Deployment %s, once the new agents write", p.Name)
	}
	if p.Defrag != "" {
		views.Fact(s, "defrag", "a CronJob with the schedule %s", p.Defrag)
	} else if p.RemovesDefrag {
		views.Fact(s, "defrag", "its CronJob is deleted")
	}
	for _, node := range p.LeftOut {
		views.Warning(s, warning.Advisory("node %s or its member of etcd is not ready: run this again when it is", node))
	}
	views.Warnings(s, p.Warnings)
}

// toKeep says which files of the nodes the user has to keep, because no agent can store them. It is empty for kubeadm.
func toKeep(c discover.Cluster) string {
	if c.Name != "main" {
		return ""
	}
	return facts.SystemOf(c).Keep()
}

func viewKeep(s *render.Screen, c discover.Cluster) {
	if keep := toKeep(c); keep != "" {
		views.Fact(s, "files", "%s", keep)
	}
}

// viewInstalled shows what install has achieved, and ends with its verdict.
func (o *installOptions) viewInstalled(s *render.Screen, site *agentSite, r *agent.Result) {
	s.Line()
	if writer, ok := r.Backup.Writer(); ok {
		views.Fact(s, "writer", "%s", writer.Node)
	}
	if r.Proof != nil && r.Proof.Outcome == agent.Passed {
		views.Fact(s, "proof", "%s", proofLine(r.Proof))
	}
	if files := r.Backup.NodeFiles; files != nil && len(files.Stored) > 0 {
		views.Fact(s, "files", "stored for %s", strings.Join(files.Stored, ", "))
		if files.ExternalCA {
			views.Fact(s, "", "a CA's private key is not on the nodes, so they are not enough for a rebuild")
		}
		if len(o.files.recipients) > 0 {
			views.Fact(s, "", "the key of --node-files-recipient was not tried; a rebuild needs it too")
		}
	}
	viewKeep(s, site.cluster)
	switch {
	case r.ReadBack == agent.WithKey && o.key.locked:
		views.Fact(s, "key", "%s opens only the new backups. Keep it away from the cluster", o.key.file)
	case r.ReadBack == agent.WithKey && !o.NoEncryption:
		views.Fact(s, "key", "%s opens the backup. Keep it away from the cluster: without it, no backup can be read", o.key.file)
	case !o.NoEncryption:
		views.Fact(s, "key", "no private key was tried; make sure that you have one, away from the cluster")
	}
	o.key.viewEarlier(s)
	if len(o.key.identities) == 0 && r.Plan.Writer != "" { // no key file names it
		views.Fact(s, "signed", "to prove who wrote a backup, keep this: --trusted-writer %s", command.Quote(r.Plan.Writer))
	}
	views.Warnings(s, r.Warnings)
	for _, missing := range r.Missing {
		views.Warning(s, warning.Advisory("%s", missing))
	}
	views.Fix(s, o.LeadOut(views.FilesFix(r.Backup)))
	if len(r.Missing) > 0 {
		s.Say(2, s.State("incomplete", render.Warn), render.Cell{Text: ": etcd is backed up to " + command.Quote(r.Backup.Archive) + ", but see the warnings", Tone: render.Strong})
		return
	}
	s.Say(2, s.State("ok", render.Good), render.Cell{Text: ": etcd is backed up to " + command.Quote(r.Backup.Archive) + ", and the backup was read back", Tone: render.Strong})
}
