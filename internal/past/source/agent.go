package source

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Agent is the way to the backup agent of an etcd, if one is installed.
type Agent struct {
	Client  coreclient.CoreV1Interface
	Etcd    string              // the name of the etcd: "main"
	Getenv  func(string) string // shows whether the user has a login of their own for the store
	Timeout time.Duration
	Log     *slog.Logger
}

// agentArchive returns the archive that the agent writes, with the user's keys. It has no location if there is none. It
// looks only in kube-system: otherwise anyone who can create a pod could choose what undelete writes to etcd.
func (s Spec) agentArchive(ctx context.Context) (Archive, error) {
	a, to := s.Archive, s.Etcd.Agent
	if to == nil {
		return a, nil
	}
	ctx, cancel := context.WithTimeout(ctx, to.Timeout)
	defer cancel()
	pods, err := to.Client.Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{LabelSelector: agent.Selector})
	if err != nil {
		to.Log.Info("can't look for the backup agent", "because", err)
		return a, nil
	}
	for _, pod := range pods.Items {
		location := agent.Flag(pod.Spec, "--archive")
		// Each kubelet can create mirror pods in kube-system.
		if _, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]; mirror || location == "" || agent.Flag(pod.Spec, "--archive-etcd") != to.Etcd {
			continue
		}
		// A folder of the same name on this machine may belong to anyone.
		if l, err := store.ParseLocation(location); err == nil && l.Scheme() == "" {
			return a, &AgentFolderError{Folder: location, Node: pod.Spec.NodeName}
		}
		a.Location, a.Name, a.Etcd = location, cmp.Or(a.Name, agent.Flag(pod.Spec, "--archive-name")), to.Etcd
		a.access = s.agentAccess(ctx, agent.OptionsOf(pod.ObjectMeta, pod.Spec))
		a.signed = agent.Flag(pod.Spec, "--sign-key") != ""
		break
	}
	return a, nil
}

// ownLogin lists the variables with which users choose their own access to a store.
var ownLogin = []string{"AWS_ACCESS_KEY_ID", "AWS_PROFILE", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "AZURE_STORAGE_ACCOUNT"}

// agentAccess returns an agent's way to its store: its CA and, unless the user has chosen a login, its keys.
func (s Spec) agentAccess(ctx context.Context, o agent.Options) store.Access {
	to, access := s.Etcd.Agent, store.Access{CA: []byte(o.StoreCA)}
	if o.EnvFrom == "" || slices.ContainsFunc(ownLogin, func(name string) bool { return to.Getenv(name) != "" }) {
		return access
	}
	env, err := agent.SecretEnv(ctx, to.Client, o.Namespace, o.EnvFrom)
	if err != nil {
		to.Log.Info("can't use the agent's keys for the store", "because", err)
	}
	if env["AWS_ACCESS_KEY_ID"]+env["AZURE_STORAGE_KEY"]+env["AZURE_STORAGE_SAS_TOKEN"]+env["AZURE_STORAGE_CONNECTION_STRING"] != "" {
		s.notice("using the keys for the store in Secret %s/%s", o.Namespace, o.EnvFrom)
		access.Env = env
	}
	return access
}
