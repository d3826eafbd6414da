package agent

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// apiLimit is how long a few requests to the API server may take.
const apiLimit = 30 * time.Second

// spareBuilds is how many earlier builds stay on a node. A cluster that is restored to the time before an upgrade
// needs the build of that time.
const spareBuilds = 2

// settingsAnnotation tells the pods of this installation from those that it replaces.
const settingsAnnotation = "kubectl-etcd.dev/settings"

// Result is what an installation has achieved.
type Result struct {
	Plan   *Plan  `json:"plan"`
	Backup Backup `json:"backup"`
	// Proof is the writer's own; nil if it is turned off.
	Proof *Proof `json:"proof,omitempty"`
	// ReadBack is how the caller has read the backup.
	ReadBack ReadBack `json:"readBack"`
	// Missing says what is not as it was asked for, although the backup works.
	Missing  []string          `json:"missing,omitempty"`
	Warnings []warning.Warning `json:"warnings,omitempty"`
}

// Install carries out a plan, and returns when the agents' first backup was read back. Agents that ran before keep
// writing until the new ones do. It can be interrupted, and run again. Errors are ErrNotStarted, ErrNotReadBack and the
// API server's.
func (in *Installer) Install(ctx context.Context, p *Plan) (*Result, error) {
	result := &Result{Plan: p}
	if p.FolderNode != "" {
		if err := in.placeFolder(ctx, p, result); err != nil {
			return nil, err
		}
	}
	set, err := in.start(ctx, p)
	if errors.Is(err, ErrNotPulled) && p.request.CopyIfNotPulled && p.program == nil {
		in.Notice(warning.Note(warning.Detour, "%s; copying this program to the nodes instead", err.Error()))
		if err = p.useCopy(ctx); err == nil {
			set, err = in.start(ctx, p)
		}
	}
	if err != nil {
		return nil, err
	}
	if err := in.check(ctx, p, set, result); err != nil {
		return nil, err
	}
	if len(p.NodeFiles) > 0 {
		if err := in.awaitFiles(ctx, p, set, result); err != nil {
			return nil, err
		}
	}
	if err := in.awaitHeartbeat(ctx, p, set, result); err != nil {
		return nil, err
	}
	if err := in.finish(ctx, p); err != nil {
		return nil, err
	}
	for _, node := range p.LeftOut {
		result.Missing = append(result.Missing, "node "+node+" or its member of etcd is not ready, so its agent was not checked")
	}
	return result, nil
}

// start makes the planned agents run.
func (in *Installer) start(ctx context.Context, p *Plan) (podSet, error) {
	if p.ThroughAPI {
		return in.startRecorder(ctx, p)
	}
	if p.program != nil {
		err := in.onNodes(ctx, p.request.Options.Node, "copy the program to", func(ctx context.Context, n Node) error {
			return p.program.Copy(ctx, n.Shell, func() { in.Step("copying this program to " + n.Name) })
		})
		if err != nil {
			return podSet{}, err
		}
	}
	set, err := in.applyAgents(ctx, p, nil)
	if err != nil {
		return set, err
	}
	return set, in.awaitAgents(ctx, p, set)
}

// applyAgents applies the Secrets and the DaemonSet.
func (in *Installer) applyAgents(ctx context.Context, p *Plan, dryRun []string) (podSet, error) {
	set := DaemonSet(p.request.Options)
	if err := in.applySecrets(ctx, p, &set.Spec.Template, dryRun); err != nil {
		return podSet{}, err
	}
	set.Labels[managedLabel] = managedBy
	if p.program != nil || p.installed.copied() {
		metav1.SetMetaDataAnnotation(&set.ObjectMeta, copiedAnnotation, "true")
	}
	if _, err := apply(ctx, in.Client.AppsV1().DaemonSets(p.Namespace), set, dryRun); err != nil {
		return podSet{}, fmt.Errorf("apply the agents: %w", err)
	}
	return podsOfDaemonSet(set), nil
}

// applySecrets applies the planned Secrets, and gives the pod its settingsAnnotation.
func (in *Installer) applySecrets(ctx context.Context, p *Plan, template *corev1.PodTemplateSpec, dryRun []string) error {
	o, secrets := p.request.Options, in.Client.CoreV1().Secrets(p.Namespace)
	if p.Secret != "" {
		if _, err := apply(ctx, secrets, newSecret(o, p.request.Store.Credentials), dryRun); err != nil {
			return fmt.Errorf("store the credentials: %w", err)
		}
	}
	if err := in.createSignKey(ctx, p, dryRun); err != nil {
		return err
	}
	if err := in.storeHeartbeat(ctx, p, dryRun); err != nil {
		return err
	}
	settings := sha256.New()
	if err := json.NewEncoder(settings).Encode(template); err != nil {
		return err
	}
	// A pod reads the first two only at its start. It would get a new URL only after a while, and report on the old one meanwhile.
	for _, name := range []string{o.EnvFrom, o.SignKey, o.Heartbeat} {
		planned := name == p.Secret || name == p.SignSecret || name == HeartbeatSecret(p.Name)
		if name == "" || planned && dryRun != nil {
			continue
		}
		secret, err := secrets.Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return fmt.Errorf("in namespace %s: %w", p.Namespace, err)
		}
		settings.Write([]byte(secret.ResourceVersion))
	}
	metav1.SetMetaDataAnnotation(&template.ObjectMeta, settingsAnnotation, fmt.Sprintf("%.8x", settings.Sum(nil)))
	return nil
}

func (i Installed) copied() bool {
	return i.DaemonSet != nil && i.DaemonSet.Annotations[copiedAnnotation] != ""
}

// finish removes what the new agents replace, and applies the CronJob.
func (in *Installer) finish(ctx context.Context, p *Plan) error {
	ctx, cancel := context.WithTimeout(ctx, 4*apiLimit)
	defer cancel()
	o, replaced := p.request.Options, Installed{Namespace: p.Namespace, Name: p.Name}
	if p.RemovesDefrag {
		replaced.Defrag = p.installed.Defrag
	}
	if o.EnvFrom != secretName(p.Name) {
		replaced.Secret = p.installed.Secret
	}
	if o.SignKey != SignSecret(p.Name) {
		replaced.SignKey = p.installed.SignKey
	}
	if o.Heartbeat != HeartbeatSecret(p.Name) {
		replaced.Heartbeat = p.installed.Heartbeat
	}
	if err := in.delete(ctx, replaced); err != nil {
		return err
	}
	if p.Defrag != "" {
		o = Options{Namespace: o.Namespace, Name: defragName(o.Name), Image: o.Image, Program: o.Program, CA: o.CA, Cert: o.Cert, Key: o.Key, Node: o.Node, Nodes: o.Nodes, Args: p.request.DefragArgs}
		job := Defragmentation(o, p.Defrag)[0].(*batchv1.CronJob)
		job.Labels = map[string]string{instanceLabel: o.Name, nameLabel: job.Labels[nameLabel], managedLabel: managedBy}
		if _, err := apply(ctx, in.Client.BatchV1().CronJobs(p.Namespace), job, nil); err != nil {
			return fmt.Errorf("apply the defragmentation: %w", err)
		}
	}
	if p.program == nil || cmp.Or(p.installed.Options().Program, p.Program) == p.Program {
		return nil
	}
	return in.pruneProgram(ctx, "", spareBuilds)
}
