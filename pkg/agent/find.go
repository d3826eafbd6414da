package agent

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	appsclient "k8s.io/client-go/kubernetes/typed/apps/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
)

// Etcd identifies the etcd whose agents are looked for.
type Etcd struct {
	Name string
	// Port is its client port on the control plane nodes; 0 if it doesn't run there.
	Port  int
	Nodes []string
}

// HasAgent reports whether the pod of an agent backs up this etcd. The etcd may have another name in the archive. Then
// its port decides.
func (e Etcd) HasAgent(pod corev1.PodSpec) bool {
	name := Flag(pod, "--archive-etcd")
	if name == "main" || name == "events" || e.Port == 0 {
		return name == e.Name
	}
	return strings.HasSuffix(Flag(pod, "--endpoints"), ":"+strconv.Itoa(e.Port))
}

// Pods returns the pods of all agents, sorted by node. If kube-system has none for this etcd, it looks in all
// namespaces.
//
// Anyone can give a pod an agent's label. So a pod counts only in kube-system, or on the network of one of the etcd's
// nodes. Both take rights that amount to root there.
func (e Etcd) Pods(ctx context.Context, client coreclient.PodsGetter) ([]corev1.Pod, error) {
	list := func(namespace, version string) ([]corev1.Pod, error) {
		found, err := client.Pods(namespace).List(ctx, metav1.ListOptions{LabelSelector: Selector, ResourceVersion: version})
		if err != nil {
			return nil, fmt.Errorf("list the agents' pods: %w", err)
		}
		return slices.DeleteFunc(found.Items, func(pod corev1.Pod) bool {
			_, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]
			system := pod.Namespace == metav1.NamespaceSystem
			trusted := system || pod.Spec.HostNetwork && slices.Contains(e.Nodes, nodeOf(pod))
			listedBefore := system && namespace == metav1.NamespaceAll
			unfit := mirror || !trusted || isOver(pod)
			return unfit || listedBefore
		}), nil
	}
	pods, err := list(metav1.NamespaceSystem, "")
	if err == nil && len(e.Own(pods)) == 0 {
		var more []corev1.Pod
		more, err = list(metav1.NamespaceAll, "0") // from the API server's cache: otherwise it reads every pod from etcd
		pods = append(pods, more...)
	}
	slices.SortFunc(pods, func(a, b corev1.Pod) int {
		return cmp.Or(strings.Compare(nodeOf(a), nodeOf(b)), strings.Compare(a.Name, b.Name))
	})
	return pods, err
}

// Own returns those of the pods that back up this etcd.
func (e Etcd) Own(pods []corev1.Pod) []corev1.Pod {
	return slices.DeleteFunc(slices.Clone(pods), func(pod corev1.Pod) bool { return !e.HasAgent(pod.Spec) })
}

// WithoutPods returns the state of an etcd that has no agent's pod: Stopped for each DaemonSet in kube-system, or else
// None. It is Unknown if they can't be listed.
func (e Etcd) WithoutPods(ctx context.Context, client appsclient.DaemonSetsGetter) (backups []Backup) {
	sets, err := client.DaemonSets(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{LabelSelector: Selector})
	if ignoreGone(err) != nil {
		return []Backup{{State: Unknown, Reasons: []string{"no agent has a pod, and the DaemonSets can't be listed: " + err.Error()}}}
	}
	if err == nil {
		for _, set := range sets.Items {
			if e.HasAgent(set.Spec.Template.Spec) && set.DeletionTimestamp == nil {
				backups = append(backups, Backup{State: Stopped, Namespace: set.Namespace, Name: set.Name, Reasons: []string{"its DaemonSet has no pod"}})
			}
		}
	}
	if len(backups) == 0 {
		return Judge(nil)
	}
	return backups
}
