package collect

import (
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// completeLocations adds the server to the reports of earlier builds, which name only the bucket. It is in the pod's
// arguments or in its Secret.
func completeLocations(ctx context.Context, client coreclient.SecretsGetter, agents []agent.Agent, pods []corev1.Pod) {
	secrets := map[string]map[string]string{}
	for _, a := range agents {
		at := slices.IndexFunc(pods, func(pod corev1.Pod) bool { return pod.Namespace == a.Namespace && pod.Name == a.Pod })
		if at < 0 || a.Report == nil || !namesOnlyBucket(a.Report.Archive) {
			continue
		}
		location, err := store.ParseLocation(agent.Flag(pods[at].Spec, "--archive"))
		if err != nil {
			continue
		}
		name := agent.OptionsOf(pods[at].ObjectMeta, pods[at].Spec).EnvFrom
		key := a.Namespace + "/" + name
		if _, read := secrets[key]; !read && name != "" {
			secrets[key], _ = agent.SecretEnv(ctx, client, a.Namespace, name) // the arguments may be enough
		}
		a.Report.Archive = location.With(secrets[key]).String()
	}
}

func namesOnlyBucket(location string) bool {
	return (strings.HasPrefix(location, "s3://") || strings.HasPrefix(location, "azblob://")) && !strings.Contains(location, "?")
}
