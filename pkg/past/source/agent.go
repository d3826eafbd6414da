package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	appsclient "k8s.io/client-go/kubernetes/typed/apps/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	rbacclient "k8s.io/client-go/kubernetes/typed/rbac/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Agent is the way to the backup agent of an etcd, if one is installed.
type Agent struct {
	Client  coreclient.CoreV1Interface
	Apps    appsclient.AppsV1Interface
	Roles   rbacclient.ClusterRoleBindingsGetter // nil if no recording is looked for
	Context string                               // of the kubeconfig; may be empty
	// Unrelated means that the command reaches its nodes without the kubeconfig, so they may be another cluster's.
	Unrelated bool
	Getenv    func(string) string // shows whether the user has a login of their own for the store
	Timeout   time.Duration
	Log       *slog.Logger
}

// cached is the resource version that an API server answers from its cache. That also works while etcd has no quorum.
const cached = "0"

var (
	errNoAgent = errors.New("has no agent")
	errUnasked = errors.New("can't be asked")
)

// installed is an agent's pod, or the template of its DaemonSet.
type installed struct {
	meta metav1.ObjectMeta
	pod  corev1.PodSpec
	// stored means that it is from a member's data, and env is then as in [StoredAgent].
	stored bool
	env    map[string]string
}

// candidate returns the archive that the agent writes.
func (i *installed) candidate(from string) Candidate {
	return Candidate{From: from, agent: i, KeyFileArchive: store.KeyFileArchive{
		Location: agent.Flag(i.pod, "--archive"),
		ID:       store.ArchiveID{Name: agent.Flag(i.pod, "--archive-name"), Etcd: agent.ArchiveEtcd(i.pod)},
		CA:       []byte(agent.OptionsOf(i.meta, i.pod).StoreCA),
	}}
}

// agentArchive returns the archive that the agent writes, or why none was found.
func (s Spec) agentArchive(ctx context.Context) (Candidate, error) {
	to := s.Agent
	if to == nil {
		return Candidate{}, errors.New("an agent is looked for only with a kubeconfig, and without --endpoints")
	}
	where := "this cluster"
	if to.Context != "" {
		where = fmt.Sprintf("context %q", to.Context)
	}
	found, err := to.find(ctx, s.Archive.etcdName())
	if found == nil && fitsEtcd(store.RecordingFolder, s.Archive.etcdName()) {
		if recorder := to.recorder(ctx, s.Archive.Name); recorder != nil {
			found, err = recorder, nil
		}
	}
	if errors.Is(err, errNoAgent) {
		return Candidate{}, fmt.Errorf("%s %w", where, err)
	}
	if err != nil {
		to.Log.Info("can't look for the backup agent", "because", err)
		return Candidate{}, fmt.Errorf("%s %w for its agent: %s", where, errUnasked, etcd.Shorten(err))
	}
	if found == nil {
		return Candidate{}, fmt.Errorf("%s %w for etcd %q in kube-system", where, errNoAgent, s.Archive.etcdName())
	}
	return found.candidate("the agent of " + where), nil
}

// find returns the agent of an etcd, or nil. It looks only in kube-system: otherwise anyone who can create a pod could
// choose what undelete and recover write to etcd.
func (to *Agent) find(ctx context.Context, etcdName string) (*installed, error) {
	ctx, cancel := context.WithTimeout(ctx, to.Timeout)
	defer cancel()
	labeled := metav1.ListOptions{LabelSelector: agent.Selector, ResourceVersion: cached}
	fits := func(pod corev1.PodSpec) bool {
		return agent.Flag(pod, "--archive") != "" && agent.Flag(pod, "--archive-etcd") == etcdName
	}
	pods, err := to.Client.Pods(metav1.NamespaceSystem).List(ctx, labeled)
	if err != nil {
		return nil, err
	}
	// While the agents are changed, their locations may differ. The newest one that works counts.
	slices.SortStableFunc(pods.Items, func(a, b corev1.Pod) int {
		return cmp.Or(cmp.Compare(trouble(a), trouble(b)), b.CreationTimestamp.Compare(a.CreationTimestamp.Time))
	})
	for _, pod := range pods.Items {
		// Each kubelet can create mirror pods in kube-system.
		if _, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]; !mirror && fits(pod.Spec) {
			return &installed{meta: pod.ObjectMeta, pod: pod.Spec}, nil
		}
	}
	sets, err := to.Apps.DaemonSets(metav1.NamespaceSystem).List(ctx, labeled)
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil: // the rights for etcd don't include this
		return nil, fmt.Errorf("%w with a pod, and %w for its DaemonSets: %s", errNoAgent, errUnasked, etcd.Shorten(err))
	}
	for _, set := range sets.Items {
		if template := set.Spec.Template; fits(template.Spec) {
			template.Namespace = set.Namespace
			return &installed{meta: template.ObjectMeta, pod: template.Spec}, nil
		}
	}
	return nil, nil
}

// Records reports whether an agent is seen to record the cluster through the API server.
func (to *Agent) Records(ctx context.Context) bool { return to.recorder(ctx, "") != nil }

// recorder returns the agent that records into the archive of a name, or into any for "". It returns nil if none can be seen.
func (to *Agent) recorder(ctx context.Context, name string) *installed {
	if to == nil || to.Roles == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, to.Timeout)
	defer cancel()
	deployments, err := agent.Recorders(ctx, to.Roles, to.Apps)
	if err != nil { // few users may read roles, and a key file names the archive too
		to.Log.Info("can't look for a recording", "because", err)
	}
	for _, d := range deployments {
		template := d.Spec.Template
		if written := agent.Flag(template.Spec, "--archive-name"); written != "" && cmp.Or(name, written) == written {
			template.Namespace = d.Namespace
			return &installed{meta: template.ObjectMeta, pod: template.Spec}
		}
	}
	return nil
}

// trouble ranks a pod: 0 if it is ready, 1 if not, and 2 if it is terminating.
func trouble(pod corev1.Pod) int {
	switch {
	case pod.DeletionTimestamp != nil:
		return 2
	case slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	}):
		return 0
	}
	return 1
}

// clusterUID returns the UID of the namespace kube-system, or "" if it doesn't show which cluster the user means.
func (to *Agent) clusterUID(ctx context.Context) string {
	if to == nil || to.Unrelated {
		return ""
	}
	system, err := to.Client.Namespaces().Get(ctx, metav1.NamespaceSystem, metav1.GetOptions{ResourceVersion: cached})
	if err != nil {
		return ""
	}
	return string(system.UID)
}

// encryptsFor reports whether one of the keys may open what the agent writes.
func (i *installed) encryptsFor(keys store.Keys) bool {
	public := store.KeyFileRecipients(keys.Identities)
	return len(public) < len(keys.Identities) || // an SSH key doesn't show its public key
		slices.ContainsFunc(agent.Flags(i.pod, "--recipient"), func(recipient string) bool { return slices.Contains(public, recipient) })
}

// ownLogin lists the variables with which users choose their own login for a kind of store.
var ownLogin = map[string][]string{"s3": {"AWS_PROFILE", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "AWS_ACCESS_KEY_ID"}, "azblob": {"AZURE_STORAGE_ACCOUNT"}}

// withAgentAccess adds what an agent knows about its archive at l: its protection, its server and, unless the user
// has chosen a login, the store's keys.
func (s Spec) withAgentAccess(ctx context.Context, a Archive, l store.Location, found *installed) Archive {
	to, o := s.Agent, agent.OptionsOf(found.meta, found.pod)
	a.system = found.system()
	a.byAgent = found.protection()
	if o.EnvFrom == "" || l.Scheme() == "" {
		return a
	}
	own := ownLogin[l.Scheme()]
	chosen := slices.IndexFunc(own, func(name string) bool { return to.Getenv(name) != "" })
	if chosen >= 0 {
		s.detail("using your own login for the store, because %s is set", own[chosen])
	}
	if l.Scheme() == "s3" && cmp.Or(to.Getenv("AWS_ENDPOINT_URL_S3"), to.Getenv("AWS_ENDPOINT_URL")) != "" {
		return a // the user's own way to the server, such as a forwarded port
	}
	env, err := to.secretEnv(ctx, found, o.Namespace, o.EnvFrom)
	if err != nil {
		to.Log.Info("can't use the agent's keys for the store", "because", err)
		if chosen < 0 {
			s.notice("using your own login for the store, because Secret %s/%s can't be read", o.Namespace, o.EnvFrom)
		}
		return a.withNotedServer()
	}
	a.Location = l.With(env).Text()
	if chosen < 0 && hasLogin(ctx, a.Location, env) {
		s.detail("using the keys for the store in Secret %s/%s", o.Namespace, o.EnvFrom)
		a.access.Env = env
	}
	return a
}

// System returns the distribution of the agent through which the archive was found. It is zero for kubeadm, and if that is
// not known.
func (a Archive) System() distro.System { return a.system }

// system recognizes a distribution by the agent's certificate.
func (i *installed) system() distro.System {
	for _, v := range i.pod.Volumes {
		if v.Name != "cert" || v.HostPath == nil {
			continue
		}
		s := distro.ByPath(v.HostPath.Path + "/") // it may be the file's folder
		if home, ok := strings.CutSuffix(v.HostPath.Path, "/server/tls/etcd/client.crt"); ok {
			s = distro.System{ID: cmp.Or(s.ID, distro.K3s), DataDir: home + "/server/db/etcd"}
		}
		if strings.HasSuffix(v.HostPath.Path, "/apiserver-etcd-client.crt") && strings.Contains(agent.Flag(i.pod, "--endpoints"), ",") {
			s.ID = distro.External
		}
		return s
	}
	return distro.System{}
}

// secretEnv returns the variables that a pod gets from a Secret.
func (to *Agent) secretEnv(ctx context.Context, of *installed, namespace, name string) (map[string]string, error) {
	if of.stored && of.env == nil {
		return nil, errors.New("the member's data lacks that Secret, or its node can't decrypt it")
	}
	if of.stored {
		return of.env, nil
	}
	ctx, cancel := context.WithTimeout(ctx, to.Timeout)
	defer cancel()
	secret, err := to.Client.Secrets(namespace).Get(ctx, name, metav1.GetOptions{ResourceVersion: cached})
	if err != nil {
		return nil, err
	}
	env := map[string]string{}
	for key, value := range secret.Data {
		env[key] = string(value)
	}
	return env, nil
}

// hasLogin reports whether variables have keys for a store, in any form that its client takes. It sends no request.
func hasLogin(ctx context.Context, location string, env map[string]string) bool {
	bucket, err := store.OpenBucketWith(ctx, location, false, store.Access{Env: env})
	if err != nil {
		return false
	}
	defer bucket.Close() //nolint:errcheck // it was not used
	_, err = bucket.Login(ctx)
	return err == nil
}

// withNotedServer adds the server that a key file has for an agent's location, if that has none.
func (a Archive) withNotedServer() Archive {
	l, err := store.ParseLocation(a.Location)
	for _, c := range slices.Backward(a.keyFiles.archives) {
		if noted, _ := store.ParseLocation(c.Location); err == nil && l.Endpoint() == "" && c.ID.Name == a.Name && samePath(c.Location, a.Location) {
			a.Location = noted.Text()
			break
		}
	}
	return a
}
