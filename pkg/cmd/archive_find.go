package cmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// findArchive chooses an archive for history that the running etcd no longer has: the one in the environment,
// or else the installed agent's. It reports whether there is one.
func (f *archiveFlags) findArchive(ctx context.Context, t *target, c *connect.Cluster) (bool, error) {
	if f.take(t.getenv); f.location == "" && ownEtcd(c) {
		if err := f.takeFromAgent(ctx, t, c); err != nil {
			return false, err
		}
	}
	if f.location == "" {
		return false, nil
	}
	t.notice("etcd no longer remembers that time, so it is read from the archive")
	return true, nil
}

// takeFromAgent fills in the archive that the agent writes. It looks only in kube-system: otherwise anyone who can
// create a pod could choose what undelete writes to etcd.
func (f *archiveFlags) takeFromAgent(ctx context.Context, t *target, c *connect.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, connect.APITimeout)
	defer cancel()
	pods, err := c.Kubernetes.Client.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{LabelSelector: agent.Selector})
	if err != nil {
		t.log.Info("can't look for the backup agent", "because", err)
		return nil
	}
	for _, pod := range pods.Items {
		location := agent.Flag(pod.Spec, "--archive")
		// Each kubelet can create mirror pods in kube-system.
		if _, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]; mirror || location == "" || agent.Flag(pod.Spec, "--archive-etcd") != c.Name {
			continue
		}
		// A folder of the same name on this machine may belong to anyone.
		if l, err := store.ParseLocation(location); err == nil && l.Scheme() == "" {
			return withHint(fmt.Errorf("this is not in etcd's recent history, and the agent's archive is in the folder %s on node %s", location, pod.Spec.NodeName),
				"copy or mount that folder here, then run this: %s", command.Again("--archive", "DIR"))
		}
		f.location, f.archiveName, t.name = location, cmp.Or(f.archiveName, agent.Flag(pod.Spec, "--archive-name")), c.Name
		f.access = agentAccess(ctx, t, c, agent.OptionsOf(pod.ObjectMeta, pod.Spec))
		f.signed = agent.Flag(pod.Spec, "--sign-key") != ""
		t.hintFlags.Archive = []string{"--archive", f.location, "--archive-name", f.archiveName}
		if f.caFile != "" {
			t.hintFlags.Archive = append(t.hintFlags.Archive, "--ca-file", f.caFile)
		}
		break
	}
	return nil
}

// ownLogin lists the variables with which users choose their own access to a store.
var ownLogin = []string{"AWS_ACCESS_KEY_ID", "AWS_PROFILE", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "AZURE_STORAGE_ACCOUNT"}

// agentAccess returns an agent's way to its store: its CA and, unless the user has chosen a login, its keys.
func agentAccess(ctx context.Context, t *target, c *connect.Cluster, o agent.Options) store.Access {
	access := store.Access{CA: []byte(o.StoreCA)}
	if o.EnvFrom == "" || slices.ContainsFunc(ownLogin, func(name string) bool { return t.getenv(name) != "" }) {
		return access
	}
	env, err := agent.SecretEnv(ctx, c.Kubernetes.Client.CoreV1(), o.Namespace, o.EnvFrom)
	if err != nil {
		t.log.Info("can't use the agent's keys for the store", "because", err)
	}
	if env["AWS_ACCESS_KEY_ID"]+env["AZURE_STORAGE_KEY"]+env["AZURE_STORAGE_SAS_TOKEN"]+env["AZURE_STORAGE_CONNECTION_STRING"] != "" {
		t.notice("using the keys for the store in Secret %s/%s", o.Namespace, o.EnvFrom)
		access.Env = env
	}
	return access
}
