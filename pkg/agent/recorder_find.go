package agent

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	appsclient "k8s.io/client-go/kubernetes/typed/apps/v1"
	rbacclient "k8s.io/client-go/kubernetes/typed/rbac/v1"
)

// Recorders returns the Deployments of a cluster's recorders. It finds them by their ClusterRoleBindings, which only an administrator
// can create: otherwise anyone who can create a Deployment could choose what undo writes.
func Recorders(ctx context.Context, roles rbacclient.ClusterRoleBindingsGetter, apps appsclient.DeploymentsGetter) (found []*appsv1.Deployment, err error) {
	bindings, err := roles.ClusterRoleBindings().List(ctx, metav1.ListOptions{LabelSelector: recorderSelector})
	if err != nil {
		return nil, ignoreGone(err)
	}
	for _, binding := range bindings.Items {
		if len(binding.Subjects) == 0 {
			continue
		}
		meta := metav1.ObjectMeta{Namespace: binding.Subjects[0].Namespace, Name: binding.Name}
		d, err := get(ctx, apps.Deployments(meta.Namespace), meta.Name)
		if err != nil {
			return nil, err
		}
		found = append(found, cmp.Or(d, &appsv1.Deployment{ObjectMeta: meta})) // one that is gone has no pod, and so counts as stopped
	}
	return found, nil
}

// AskRecorders returns the state of each recorder. It returns one with the state None or Unknown if it finds none.
func (in *Installer) AskRecorders(ctx context.Context, timeout time.Duration) (backups []Backup) {
	listing, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	deployments, err := Recorders(listing, in.Roles, in.Client.AppsV1())
	if err != nil {
		return []Backup{{Recording: true, State: Unknown, Reasons: []string{"it can't be looked for: " + err.Error()}}}
	}
	for _, d := range deployments {
		b := in.askRecorder(ctx, d, timeout)
		b.Recording, b.Namespace, b.Name = true, d.Namespace, d.Name
		backups = append(backups, b)
	}
	if len(backups) > 0 {
		return backups
	}
	b := Backup{Recording: true, State: None}
	if d, _ := get(listing, in.Client.AppsV1().Deployments(RecorderNamespace), RecorderName); d != nil { // few users may read it
		b.State, b.Namespace, b.Name, b.Reasons = Stopped, d.Namespace, d.Name, []string{"its ClusterRoleBinding is gone"}
	}
	return []Backup{b}
}

func (in *Installer) askRecorder(ctx context.Context, d *appsv1.Deployment, timeout time.Duration) Backup {
	if d.Spec.Selector == nil {
		return Backup{State: Stopped, Removed: true, Reasons: []string{"its Deployment is gone"}}
	}
	pods, err := in.podsOf(ctx, podsOfDeployment(d))
	if err != nil {
		return Backup{State: Unknown, Reasons: []string{err.Error()}}
	}
	pods = slices.DeleteFunc(pods, isOver)
	if len(pods) == 0 {
		return Backup{State: Stopped, Reasons: []string{cmp.Or(whyNoPod(d), "its Deployment has no pod")}}
	}
	agents := Ask(ctx, in.Dial, pods, timeout)
	if slices.ContainsFunc(agents, func(a Agent) bool { return a.Report != nil && a.Report.Writes }) { // an update is no trouble
		agents = slices.DeleteFunc(agents, func(a Agent) bool { return a.Report != nil && a.Report.TakingOver })
	}
	return Judge(agents)[0]
}

// isOver reports whether a pod has ended, or is told to.
func isOver(pod corev1.Pod) bool {
	return pod.DeletionTimestamp != nil || pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded
}

// whyNoPod returns why a Deployment's pod is refused, for example by a quota or a policy; or "".
func whyNoPod(d *appsv1.Deployment) string {
	for _, c := range d.Status.Conditions {
		if c.Type == appsv1.DeploymentReplicaFailure && c.Status == corev1.ConditionTrue {
			return "its pod is refused: " + c.Message
		}
	}
	return ""
}

// FindRecorder is [Installer.Find] for a recorder.
func (in *Installer) FindRecorder(ctx context.Context, namespace, name string) (i Installed, err error) {
	ctx, cancel := context.WithTimeout(ctx, apiLimit)
	defer cancel()
	i = Installed{Namespace: namespace, Name: name}
	r := &i.Recorder
	r.Deployment, err = get(ctx, in.Client.AppsV1().Deployments(namespace), name)
	if err != nil {
		return i, err
	}
	r.Binding, err = get(ctx, in.Roles.ClusterRoleBindings(), name)
	if err != nil {
		return i, err
	}
	r.Role, err = get(ctx, in.Roles.ClusterRoles(), name)
	if err != nil {
		return i, err
	}
	r.Account, err = get(ctx, in.Client.CoreV1().ServiceAccounts(namespace), name)
	if err != nil {
		return i, err
	}
	if r.Account != nil && r.Account.Labels[nameLabel] != RecorderName {
		r.Account = nil
	}
	if err := in.findSecrets(ctx, &i); err != nil {
		return i, err
	}
	switch d, b := r.Deployment, r.Binding; {
	case d != nil && d.Labels[managedLabel] == "Helm":
		return i, fmt.Errorf("%w, as release %s in namespace %s", ErrHelm, d.Annotations["meta.helm.sh/release-name"], namespace)
	case d != nil && d.Labels[nameLabel] != RecorderName:
		return i, fmt.Errorf("the Deployment %s/%s exists, and is not an agent", namespace, name)
	case r.Role != nil && r.Role.Labels[nameLabel] != RecorderName, b != nil && b.Labels[nameLabel] != RecorderName:
		return i, fmt.Errorf("a ClusterRole or ClusterRoleBinding %s exists, and is not an agent's", name)
	case b != nil && len(b.Subjects) > 0 && b.Subjects[0].Namespace != namespace:
		return i, fmt.Errorf("%w: %s", ErrOtherNamespace, b.Subjects[0].Namespace)
	}
	return i, nil
}
