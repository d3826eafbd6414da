package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/heartbeat"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Request says what to install.
type Request struct {
	// Options describe the agents. If Image is empty, the program is copied to the nodes.
	Options Options
	// EtcdImage is the image in which the copy runs.
	EtcdImage string
	// Load returns the program for the nodes' processors, if it is needed.
	Load func(context.Context) (*node.Binary, error)
	// CopyIfNotPulled copies the program if the nodes can't pull Options.Image.
	CopyIfNotPulled bool
	Store           Store
	// Archive is the agents' archive in Store.Bucket, or nil if there is no Bucket. With HasKey, it can be decrypted.
	Archive *store.Archive
	HasKey  bool
	// SignKey is a private key in PEM, for the Secret Options.SignKey. It is nil if that exists.
	SignKey []byte
	// Heartbeat is the URL for the Secret Options.Heartbeat. It is zero if that exists, or there is none.
	Heartbeat heartbeat.Address
	// DefragArgs and DefragSchedule describe the CronJob that defragments. Without a schedule there is none.
	DefragArgs     []string
	DefragSchedule string
}

// Plan is what Install will change.
type Plan struct {
	Namespace string   `json:"namespace"`
	Name      string   `json:"name"`
	Updates   bool     `json:"updates"`            // the DaemonSet exists
	Replaces  bool     `json:"replaces,omitempty"` // always false; part of the JSON that scripts read
	Nodes     []string `json:"nodes"`
	// ThroughAPI means that the agent is a recorder. Kubernetes chooses its node.
	ThroughAPI       bool `json:"throughAPI,omitempty"`
	CreatesNamespace bool `json:"createsNamespace,omitempty"`
	// LeftOut are the nodes whose agent can't work now, because they or their members are not ready.
	LeftOut []string `json:"leftOut,omitempty"`
	Image   string   `json:"image"`
	Program string   `json:"program,omitempty"` // where it is copied to, through privileged pods
	// FolderNode gets the only agent, unless all nodes turn out to share the archive's folder.
	FolderNode string `json:"folderNode,omitempty"`
	// NodeFiles are the paths from which the agents store their nodes' files.
	NodeFiles []FileMount `json:"nodeFiles,omitempty"`
	// SignSecret is created, with the signing key. Writer is the public key of the agents, if they sign.
	SignSecret string `json:"signSecret,omitempty"`
	Writer     string `json:"writer,omitempty"`
	// Heartbeat is the Secret with the URL that the agents will call.
	Heartbeat string `json:"heartbeat,omitempty"`
	// Secret gets the caller's credentials.
	Secret        string            `json:"secret,omitempty"`
	Credentials   string            `json:"credentials,omitempty"` // which ones, in words
	Defrag        string            `json:"defrag,omitempty"`      // the CronJob's schedule
	RemovesDefrag bool              `json:"removesDefrag,omitempty"`
	Warnings      []warning.Warning `json:"warnings,omitempty"`
	// Changes are the settings in which the new agents differ from the installed ones.
	Changes []Change `json:"changes,omitempty"`

	request   Request
	installed Installed
	program   *node.Binary // nil while the image is used
}

var (
	// ErrNoNode means that no control plane node can run an agent now.
	ErrNoNode = hint.New("no control plane node is ready for an agent", hint.Plain.Say("see which members are down: %s", hint.SeeStatus))
	// ErrFolderNode means that the agent would move away from the only node that has its folder.
	ErrFolderNode = hint.New("the agent would leave its archive behind",
		hint.Plain.Say("start that node; or start a new archive on another one: %s", rerun.Set("--node", rerun.Node)))
)

// Plan plans an installation, and lets the API server check it. It changes nothing.
func (in *Installer) Plan(ctx context.Context, r Request, installed Installed) (*Plan, error) {
	p := newPlan(r, installed, in.Nodes)
	if len(p.Nodes) == 0 && !p.ThroughAPI {
		return nil, ErrNoNode
	}
	if was := installed.Options(); p.FolderNode != "" && was.Folder == r.Options.Folder && was.Node != "" && was.Node != p.FolderNode {
		return nil, fmt.Errorf("%w: %s is on %s, which is not ready", ErrFolderNode, was.Folder, was.Node)
	}
	if err := sameCluster(ctx, r); err != nil {
		return nil, err
	}
	p.Warnings = slices.Concat(p.Warnings, in.WaitingChanges(ctx, installed))
	if r.Options.Image == "" {
		if err := p.useCopy(ctx); err != nil {
			return nil, err
		}
	}
	p.Changes = Compare(installed, p.request)
	var err error
	dryRun := []string{metav1.DryRunAll}
	if !p.ThroughAPI {
		_, err = in.applyAgents(ctx, p, dryRun)
		return p, err
	}
	p.CreatesNamespace, err = LacksNamespace(ctx, in.Client.CoreV1(), p.Namespace)
	if err == nil {
		_, err = in.applyRecorder(ctx, p, dryRun)
	}
	return p, err
}

// NewWarnings returns the warnings without the one about the bucket's versions, if that was as true of the installed agents.
func (p *Plan) NewWarnings() []warning.Warning {
	if !p.Updates || p.Changed(ArchiveSetting) || p.Changed(keepAllSetting) {
		return p.Warnings
	}
	return slices.DeleteFunc(slices.Clone(p.Warnings), func(w warning.Warning) bool { return w.In(p.request.Store.Lasting) })
}

// Changed reports whether the plan changes a setting.
func (p *Plan) Changed(name Setting) bool {
	return slices.ContainsFunc(p.Changes, func(c Change) bool { return c.Setting == name })
}

// sameCluster returns store.ErrOtherCluster if the archive has backups, and all are of another cluster.
func sameCluster(ctx context.Context, r Request) (other error) {
	uid := Flag(r.Options.Template().Spec, "--cluster-uid")
	if r.Archive == nil || uid == "" {
		return nil
	}
	timelines, err := r.Archive.Timelines(ctx)
	for _, t := range timelines {
		if t.Identity.KubeSystemUID == "" || t.Identity.KubeSystemUID == uid {
			return nil
		}
		other = fmt.Errorf("%s: %w", r.Archive.Location(), store.ErrOtherCluster)
	}
	if err != nil && !errors.Is(err, store.ErrDamaged) && !errors.Is(err, store.ErrNotFound) { // the agents report what is damaged
		return fmt.Errorf("check that the archive is this cluster's (--skip-store-check leaves that to the agents): %w", err)
	}
	return other
}

// ErrWaiting means that changes would be lost with a recorder's pod, which has no folder on its node.
var ErrWaiting = errors.New("changes that wait for the store would be lost with the agent's pod")

// CheckUploaded returns [ErrWaiting] if the installed agent is a recorder whose store doesn't take its changes, or that runs and
// can't be asked about that.
func (in *Installer) CheckUploaded(ctx context.Context, installed Installed) error {
	if installed.Recorder.Deployment == nil {
		return nil
	}
	pods, err := in.podsOf(ctx, installed.pods())
	if err != nil {
		return err
	}
	for _, a := range Ask(ctx, in.Dial, slices.DeleteFunc(pods, isOver), deadline.Scale(ctx, askLimit)) {
		if a.isStuck() {
			return ErrWaiting
		}
		if a.Silent != "" {
			return fmt.Errorf("%w, and it can't be asked whether there are any: %s", ErrWaiting, a.Silent)
		}
	}
	return nil
}

func (a Agent) isStuck() bool {
	return a.Report != nil && a.Report.Waiting > 0 && a.Report.Problem != ""
}

// WaitingChanges warns of installed agents that have changes which the store has not taken yet, or can't be asked.
func (in *Installer) WaitingChanges(ctx context.Context, installed Installed) (warnings []warning.Warning) {
	if installed.Template() == nil {
		return nil
	}
	pods, err := in.podsOf(ctx, installed.pods())
	if err != nil {
		return []warning.Warning{warning.Advisory(warning.Cost,
			"it is not known whether the agents have changes that wait for the store, which may be lost when they end: %s",
			err.Error())}
	}
	for _, a := range Ask(ctx, in.Dial, pods, deadline.Scale(ctx, askLimit)) {
		if a.isStuck() {
			warnings = append(warnings, warning.Advisory(warning.Cost, "the agent on %s has changes that wait for the store. They are lost when it ends, "+
				"unless a new agent on that node can upload them: if you can, let it upload them first", a.Node))
		}
		if a.Silent != "" {
			warnings = append(warnings, warning.Advisory(
				warning.Cost, "it is not known whether the agent on %s has changes that wait for the store, which may be lost when it ends: %s", a.Node, a.Silent))
		}
	}
	return warnings
}

func newPlan(r Request, installed Installed, nodes []Node) *Plan {
	if r.Store.Credentials != nil {
		r.Options.EnvFrom = secretName(r.Options.Name)
	}
	r.Options.ClusterDNS = r.Store.InCluster
	p := &Plan{
		Namespace: r.Options.Namespace, Name: r.Options.Name, Image: r.Options.Image, Defrag: r.DefragSchedule, Heartbeat: r.Options.Heartbeat,
		ThroughAPI: r.Options.ThroughAPI, Updates: installed.Template() != nil, RemovesDefrag: installed.Defrag != nil && r.DefragSchedule == "",
		NodeFiles: r.Options.NodeFiles, Writer: r.Options.Writer, Warnings: slices.Concat(r.Store.Warnings, r.Store.Lasting),
		request: r, installed: installed,
	}
	if r.Store.Credentials != nil {
		p.Secret = r.Options.EnvFrom
	}
	if r.SignKey != nil {
		p.SignSecret = r.Options.SignKey
	}
	for _, n := range nodes {
		switch {
		case r.Options.Node != "" && n.Name != r.Options.Node:
		case n.Ready && n.EtcdReady:
			p.Nodes = append(p.Nodes, n.Name)
		default:
			p.LeftOut = append(p.LeftOut, n.Name)
		}
	}
	if r.Options.Folder != "" && r.Options.Node == "" && len(p.Nodes) > 0 {
		p.FolderNode = p.Nodes[max(slices.Index(p.Nodes, installed.Options().Node), 0)]
	}
	return p
}

// useCopy changes the plan from an image to a copy of the program.
func (p *Plan) useCopy(ctx context.Context) (err error) {
	p.program, err = p.request.Load(ctx)
	if err != nil {
		return err
	}
	p.Image, p.Program = p.request.EtcdImage, p.program.Path()
	p.request.Options.Image, p.request.Options.Program = p.Image, p.Program
	return nil
}
