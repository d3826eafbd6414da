package agent

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// stopLimit is how long agents may take to upload their last changes and end.
const stopLimit = (flushSeconds + 30) * time.Second

// Removal is what Uninstall removes.
type Removal struct {
	// Objects are written like "daemonset/NAME".
	Objects   []string `json:"objects"`
	Namespace string   `json:"namespace"`
	// Roles are those objects of a recorder that have no namespace.
	Roles []string `json:"roles,omitempty"`
	// Program is the folder on the nodes from which the copies of the program are deleted, through privileged pods.
	Program string `json:"program,omitempty"`
	// LeftOut are the nodes that are not ready, so their copies stay, and their agents may still run.
	LeftOut []string `json:"leftOut,omitempty"`
	// Left is what Uninstall has returned.
	Left []string `json:"left,omitempty"`
	// Warnings are those of WaitingChanges.
	Warnings []warning.Warning `json:"warnings,omitempty"`
}

// PlanRemoval returns what Uninstall would remove.
func (in *Installer) PlanRemoval(i Installed) Removal {
	r := Removal{Namespace: i.Namespace}
	if i.DaemonSet != nil {
		r.Objects = append(r.Objects, "daemonset/"+i.DaemonSet.Name)
	}
	if i.Recorder.Deployment != nil {
		r.Objects = append(r.Objects, "deployment/"+i.Name)
	}
	if i.Recorder.Account != nil {
		r.Objects = append(r.Objects, "serviceaccount/"+i.Name)
	}
	if i.Recorder.Role != nil {
		r.Roles = append(r.Roles, "clusterrole/"+i.Name)
	}
	if i.Recorder.Binding != nil {
		r.Roles = append(r.Roles, "clusterrolebinding/"+i.Name)
	}
	if i.Defrag != nil {
		r.Objects = append(r.Objects, "cronjob/"+i.Defrag.Name)
	}
	if i.Secret != nil {
		r.Objects = append(r.Objects, "secret/"+i.Secret.Name)
	}
	if i.SignKey != nil {
		r.Objects = append(r.Objects, "secret/"+i.SignKey.Name)
	}
	if i.Heartbeat != nil {
		r.Objects = append(r.Objects, "secret/"+i.Heartbeat.Name)
	}
	if i.copied() {
		r.Program = node.ProgramHome
		if strings.HasPrefix(i.Options().Program, node.MinikubeHome) {
			r.Program = node.MinikubeHome
		}
	}
	for _, n := range in.Nodes {
		if !n.Ready && i.Template() != nil {
			r.LeftOut = append(r.LeftOut, n.Name)
		}
	}
	return r
}

// Uninstall removes an agent and all that Install has made for it, and waits until its pods have ended. It doesn't
// touch the archive. It can be interrupted, and run again. It returns what is left on the nodes, in sentences.
func (in *Installer) Uninstall(ctx context.Context, i Installed) (left []string, err error) {
	if i.Recorder != (Recorder{}) {
		return nil, in.uninstallRecorder(ctx, i)
	}
	if i.DaemonSet != nil { // it stays until the end, because only it says that there are copies of the program
		const nowhere = `{"spec": {"template": {"spec": {"nodeSelector": {"kubectl-etcd.dev/uninstalled": "true"}}}}}`
		bounded, cancel := context.WithTimeout(ctx, apiLimit)
		defer cancel()
		if _, err := in.Client.AppsV1().DaemonSets(i.Namespace).Patch(bounded, i.Name, types.MergePatchType, []byte(nowhere), metav1.PatchOptions{}); ignoreGone(err) != nil {
			return nil, fmt.Errorf("stop the agents: %w", err)
		}
	}
	if err := in.delete(ctx, Installed{Namespace: i.Namespace, Name: i.Name, Defrag: i.Defrag}); err != nil {
		return nil, err
	}
	if err := in.awaitEnd(ctx, i.Namespace, Selector+","+instanceLabel+"="+i.Name, in.onReadyNode); err != nil {
		return nil, err
	}
	for _, node := range in.PlanRemoval(i).LeftOut {
		left = append(left, "node "+node+" is not ready, so its agent and the program may still be there")
	}
	if i.copied() {
		if err := in.pruneProgram(ctx, i.Namespace+"/"+i.Name, 0); ctx.Err() != nil {
			return nil, ctx.Err()
		} else if err != nil {
			left = append(left, err.Error())
		}
	}
	return left, in.delete(ctx, i)
}

// awaitEnd waits until none of the selected pods counts.
func (in *Installer) awaitEnd(ctx context.Context, namespace, selector string, counts func(corev1.Pod) bool) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stopLimit, fmt.Errorf("the agents are told to stop, but are not known to have ended after %s", stopLimit))
	defer cancel()
	in.Step("waiting for the agents to upload their last changes")
	for {
		pods, err := in.Client.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{LabelSelector: selector})
		if err == nil && !slices.ContainsFunc(pods.Items, counts) {
			return nil
		}
		if deadline.Sleep(ctx, pollEvery) != nil {
			return context.Cause(ctx)
		}
	}
}

func (in *Installer) onReadyNode(pod corev1.Pod) bool {
	return slices.ContainsFunc(in.Nodes, func(n Node) bool { return n.Ready && n.Name == nodeOf(pod) })
}

// delete deletes the objects that are set.
func (in *Installer) delete(ctx context.Context, i Installed) (err error) {
	ctx, cancel := context.WithTimeout(ctx, apiLimit)
	defer cancel()
	options := metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationBackground)}
	remove := func(there bool, kind, name string, do func(context.Context, string, metav1.DeleteOptions) error) {
		if !there || err != nil {
			return
		}
		if err = ignoreGone(do(ctx, name, options)); err != nil {
			err = fmt.Errorf("delete %s %s/%s: %w", kind, i.Namespace, name, err)
		}
	}
	remove(i.Defrag != nil, "CronJob", defragName(i.Name), in.Client.BatchV1().CronJobs(i.Namespace).Delete)
	remove(i.DaemonSet != nil, "DaemonSet", i.Name, in.Client.AppsV1().DaemonSets(i.Namespace).Delete)
	remove(i.Secret != nil, "Secret", secretName(i.Name), in.Client.CoreV1().Secrets(i.Namespace).Delete)
	remove(i.SignKey != nil, "Secret", SignSecret(i.Name), in.Client.CoreV1().Secrets(i.Namespace).Delete)
	remove(i.Heartbeat != nil, "Secret", HeartbeatSecret(i.Name), in.Client.CoreV1().Secrets(i.Namespace).Delete)
	if r := i.Recorder; r != (Recorder{}) {
		remove(r.Deployment != nil, "Deployment", i.Name, in.Client.AppsV1().Deployments(i.Namespace).Delete)
		remove(r.Account != nil, "ServiceAccount", i.Name, in.Client.CoreV1().ServiceAccounts(i.Namespace).Delete)
		remove(r.Role != nil, "ClusterRole", i.Name, in.Roles.ClusterRoles().Delete)
		remove(r.Binding != nil, "ClusterRoleBinding", i.Name, in.Roles.ClusterRoleBindings().Delete)
	}
	return err
}
