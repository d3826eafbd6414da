package agent

import (
	"fmt"
	"path"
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

// viewPlan shows what install will do.
func (o *installOptions) viewPlan(s *render.Screen, site *agentSite, p *agent.Plan, replaced []string) {
	verb := "install"
	if p.Updates {
		verb = "update"
	}
	s.Say(2, render.Cell{Text: fmt.Sprintf("plan: %s the continuous backup of etcd %q", verb, site.cluster.Name), Tone: render.Strong})
	cli.ViewFact(s, "archive", "%s", command.Quote(o.place.String()))
	if o.Given("archive-name") {
		cli.ViewFact(s, "name", "%s, for this cluster in the archive", o.ArchiveName)
	}
	cli.ViewFact(s, "backups", "each change within %s, in full every %s", deadline.Setting.Format(o.Flush), deadline.Setting.Format(o.Every))
	cli.ViewFact(s, "keeps", "%s", strings.Join(o.Keep.Args(), " "))
	cli.ViewFact(s, "key", "%s", o.key.text(o.NoEncryption, len(o.Recipients)))
	o.key.viewEarlier(s)
	if files := o.key.changes(); len(files) > 0 {
		cli.ViewFact(s, "", "adds the archive's location to %s, as a comment", strings.Join(files, ", "))
	}
	o.signing.view(s, o.sign)
	if o.files.on() {
		cli.ViewFact(s, "files", "stores the keys and manifests that a rebuild needs, from %s", o.files.paths())
		cli.ViewFact(s, "", "%s", o.files.price())
	} else if collect.HasNodeFiles(site.cluster) {
		cli.ViewFact(s, "files", "none of the nodes: this backup can't rebuild lost machines")
	}
	viewKeep(s, site.cluster)
	if len(replaced) > 0 {
		cli.ViewFact(s, "no longer", "%s", strings.Join(replaced, ", "))
	}
	if o.Metrics != "" {
		cli.ViewFact(s, "metrics", "on %s of each node, without a login", o.Metrics)
	}
	switch {
	case o.serviceAccount != "":
		cli.ViewFact(s, "login", "service account %s; only the agents can try it", o.serviceAccount)
	case o.envFrom != "":
		cli.ViewFact(s, "login", "the keys in Secret %s", o.envFrom)
	case p.Secret != "":
		cli.ViewFact(s, "login", "copies your keys for the store into Secret %s", p.Secret)
		if p.Credentials != "" {
			cli.ViewFact(s, "", "%s", p.Credentials)
		}
	}
	o.way.view(s)
	cli.ViewFact(s, "agents", "DaemonSet %s/%s on %s", p.Namespace, p.Name, strings.Join(p.Nodes, ", "))
	if p.FolderNode != "" {
		cli.ViewFact(s, "folder", "privileged pods check whether the nodes share it; if not, only %s gets an agent", p.FolderNode)
	} else if o.place.Folder() != "" && site.installed.Options().Folder != o.place.Folder() {
		cli.ViewFact(s, "folder", "if %s lacks it, a temporary privileged pod creates it", o.node)
	}
	switch {
	case p.Program != "":
		cli.ViewFact(s, "program", "temporary privileged pods copy it to %s on each node", path.Dir(path.Dir(p.Program)))
	case o.fallback == "":
		cli.ViewFact(s, "image", "%s", p.Image)
	default:
		cli.ViewFact(s, "image", "%s; %s", p.Image, o.fallback)
	}
	if p.Defrag != "" {
		cli.ViewFact(s, "defrag", "a CronJob with the schedule %s", p.Defrag)
	} else if p.RemovesDefrag {
		cli.ViewFact(s, "defrag", "its CronJob is deleted")
	}
	for _, node := range p.LeftOut {
		cli.ViewWarning(s, warning.Advisory("node %s or its member of etcd is not ready: run this again when it is", node))
	}
	cli.ViewWarnings(s, p.Warnings)
}

// toKeep says which files of the nodes the user has to keep, because no agent can store them. It is empty for kubeadm.
func toKeep(c discover.Cluster) string {
	if c.Name != "main" {
		return ""
	}
	return collect.SystemOf(c).Keep()
}

func viewKeep(s *render.Screen, c discover.Cluster) {
	if keep := toKeep(c); keep != "" {
		cli.ViewFact(s, "files", "%s", keep)
	}
}

// viewInstalled shows what install has achieved, and ends with its verdict.
func (o *installOptions) viewInstalled(s *render.Screen, site *agentSite, r *agent.Result) {
	s.Line()
	if writer, ok := r.Backup.Writer(); ok {
		cli.ViewFact(s, "writer", "%s", writer.Node)
	}
	if r.Proof != nil && r.Proof.Outcome == agent.Passed {
		cli.ViewFact(s, "proof", "%s", proofLine(r.Proof))
	}
	if files := r.Backup.NodeFiles; files != nil && len(files.Stored) > 0 {
		cli.ViewFact(s, "files", "stored for %s", strings.Join(files.Stored, ", "))
		if files.ExternalCA {
			cli.ViewFact(s, "", "a CA's private key is not on the nodes, so they are not enough for a rebuild")
		}
		if len(o.files.recipients) > 0 {
			cli.ViewFact(s, "", "the key of --node-files-recipient was not tried; a rebuild needs it too")
		}
	}
	viewKeep(s, site.cluster)
	switch {
	case r.ReadBack == agent.WithKey && o.key.locked:
		cli.ViewFact(s, "key", "%s opens only the new backups. Keep it away from the cluster", o.key.file)
	case r.ReadBack == agent.WithKey && !o.NoEncryption:
		cli.ViewFact(s, "key", "%s opens the backup. Keep it away from the cluster: without it, no backup can be read", o.key.file)
	case !o.NoEncryption:
		cli.ViewFact(s, "key", "no private key was tried; make sure that you have one, away from the cluster")
	}
	o.key.viewEarlier(s)
	if len(o.key.identities) == 0 && r.Plan.Writer != "" { // no key file names it
		cli.ViewFact(s, "signed", "to prove who wrote a backup, keep this: --trusted-writer %s", command.Quote(r.Plan.Writer))
	}
	cli.ViewWarnings(s, r.Warnings)
	for _, missing := range r.Missing {
		cli.ViewWarning(s, warning.Advisory("%s", missing))
	}
	cli.ViewFix(s, o.LeadOut(cli.FilesFix(r.Backup)))
	if len(r.Missing) > 0 {
		s.Say(2, s.State("incomplete", render.Warn), render.Cell{Text: ": etcd is backed up to " + command.Quote(r.Backup.Archive) + ", but see the warnings", Tone: render.Strong})
		return
	}
	s.Say(2, s.State("ok", render.Good), render.Cell{Text: ": etcd is backed up to " + command.Quote(r.Backup.Archive) + ", and the backup was read back", Tone: render.Strong})
}
