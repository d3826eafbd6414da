package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	appsclient "k8s.io/client-go/kubernetes/typed/apps/v1"
	batchclient "k8s.io/client-go/kubernetes/typed/batch/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	rbacclient "k8s.io/client-go/kubernetes/typed/rbac/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

var (
	// ErrHelm means that the agent belongs to a Helm release, which would undo any change.
	ErrHelm = hint.New("the agent was installed with Helm", hint.Plain.Say("change it with helm upgrade, or remove it with helm uninstall"))
	// ErrDeployment means that the agent is a Deployment. It would go on writing beside new agents, with its own keys and rules.
	ErrDeployment = errors.New("the agent is a Deployment of an earlier build, which this one can't change or remove")
)

// Client is the part of kubernetes.Interface that an Installer uses.
type Client interface {
	CoreV1() coreclient.CoreV1Interface
	AppsV1() appsclient.AppsV1Interface
	BatchV1() batchclient.BatchV1Interface
}

// Node is a control plane node.
type Node struct {
	Name string
	// Ready is the node's own state, and EtcdReady that of its member, from which its agent starts.
	Ready, EtcdReady bool
	// Shell runs a script as root on the node. It is only called to copy the program, or to look at a folder.
	Shell func(ctx context.Context, script string, stdin io.Reader, stdout io.Writer) error
}

// Installer installs and removes agents.
type Installer struct {
	Client Client
	Roles  rbacclient.RbacV1Interface // only for a recorder
	Dial   Dial
	Nodes  []Node
	// Step is told what is done or waited for, again at each poll. It may be called from several goroutines.
	Step func(text string)
	// Notice is told what goes otherwise than planned.
	Notice func(warning.Warning)
}

const (
	managedLabel = "app.kubernetes.io/managed-by"
	managedBy    = "kubectl-etcd"
	// copiedAnnotation is on a DaemonSet for which the program was ever copied to the nodes.
	copiedAnnotation = "kubectl-etcd.dev/program-copied"
)

func secretName(agent string) string { return agent + "-store" }
func defragName(agent string) string { return agent + "-defrag" }

// Installed has the objects of an agent that exist. Each may be nil.
type Installed struct {
	Namespace, Name string
	DaemonSet       *appsv1.DaemonSet
	Recorder        Recorder
	// Defrag, Secret, SignKey and Heartbeat are only set if an Installer has made them.
	Defrag    *batchv1.CronJob
	Secret    *corev1.Secret
	SignKey   *corev1.Secret
	Heartbeat *corev1.Secret
	// UsersSignKey means that a Secret of the user has the name of SignKey.
	UsersSignKey bool
}

// Template returns the pod of the agent, or nil if none is installed.
func (i Installed) Template() *corev1.PodTemplateSpec {
	switch {
	case i.DaemonSet != nil:
		return &i.DaemonSet.Spec.Template
	case i.Recorder.Deployment != nil:
		return &i.Recorder.Deployment.Spec.Template
	}
	return nil
}

// Meta returns the metadata of the agent's DaemonSet or Deployment. It is empty if there is none.
func (i Installed) Meta() metav1.ObjectMeta {
	switch {
	case i.DaemonSet != nil:
		return i.DaemonSet.ObjectMeta
	case i.Recorder.Deployment != nil:
		return i.Recorder.Deployment.ObjectMeta
	}
	return metav1.ObjectMeta{}
}

// pods selects those of an agent that has a template.
func (i Installed) pods() podSet {
	if i.DaemonSet != nil {
		return podsOfDaemonSet(i.DaemonSet)
	}
	return podsOfDeployment(i.Recorder.Deployment)
}

// Options returns the options of the installed agent, as [OptionsOf] does.
func (i Installed) Options() Options {
	if t := i.Template(); t != nil {
		return OptionsOf(t.ObjectMeta, t.Spec)
	}
	return Options{}
}

// Find returns what is installed under a name. It returns ErrHelm, ErrDeployment, and an error if the name belongs to
// something else.
func (in *Installer) Find(ctx context.Context, namespace, name string) (i Installed, err error) {
	ctx, cancel := context.WithTimeout(ctx, apiLimit)
	defer cancel()
	i = Installed{Namespace: namespace, Name: name}
	if i.DaemonSet, err = get(ctx, in.Client.AppsV1().DaemonSets(namespace), name); err != nil {
		return i, err
	}
	deployment, err := get(ctx, in.Client.AppsV1().Deployments(namespace), name)
	if err != nil {
		return i, err
	}
	if deployment != nil && deployment.Labels[nameLabel] == appName {
		return i, ErrDeployment
	}
	i.Defrag, err = get(ctx, in.Client.BatchV1().CronJobs(namespace), defragName(name))
	if err != nil {
		return i, err
	}
	if i.Defrag != nil && i.Defrag.Labels[managedLabel] != managedBy {
		i.Defrag = nil
	}
	if err := in.findSecrets(ctx, &i); err != nil {
		return i, err
	}
	switch d := i.DaemonSet; {
	case d != nil && d.Labels[managedLabel] == "Helm":
		return i, fmt.Errorf("%w, as release %s in namespace %s", ErrHelm, d.Annotations["meta.helm.sh/release-name"], namespace)
	case d != nil && d.Labels[nameLabel] != appName:
		return i, fmt.Errorf("DaemonSet %s/%s exists, and is not an agent", namespace, name)
	}
	return i, nil
}

// findSecrets adds the Secrets that an Installer has made for an agent.
func (in *Installer) findSecrets(ctx context.Context, i *Installed) error {
	for name, to := range map[string]**corev1.Secret{secretName(i.Name): &i.Secret, SignSecret(i.Name): &i.SignKey, HeartbeatSecret(i.Name): &i.Heartbeat} {
		secret, err := get(ctx, in.Client.CoreV1().Secrets(i.Namespace), name)
		switch {
		case err != nil:
			return err
		case secret == nil:
		case secret.Labels[managedLabel] == managedBy:
			*to = secret
		case to == &i.SignKey:
			i.UsersSignKey = true
		}
	}
	return nil
}

// objects is the part of a typed client that is used here. T is a pointer to the object.
type objects[T metav1.Object] interface {
	Get(ctx context.Context, name string, options metav1.GetOptions) (T, error)
	Create(ctx context.Context, object T, options metav1.CreateOptions) (T, error)
	Update(ctx context.Context, object T, options metav1.UpdateOptions) (T, error)
}

// get returns an object, or nil if there is none.
func get[T metav1.Object](ctx context.Context, client objects[T], name string) (none T, err error) {
	object, err := client.Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return none, nil
	case err != nil:
		return none, err
	}
	return object, nil
}

// apply creates an object, or replaces one of the same kind of ours.
func apply[T metav1.Object](ctx context.Context, client objects[T], object T, dryRun []string) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, apiLimit)
	defer cancel()
	for {
		old, err := client.Get(ctx, object.GetName(), metav1.GetOptions{})
		switch {
		case apierrors.IsNotFound(err):
			object.SetResourceVersion("")
			return client.Create(ctx, object, metav1.CreateOptions{DryRun: dryRun})
		case err != nil:
			return old, err
		case old.GetLabels()[managedLabel] != managedBy && !slices.Contains([]string{appName, RecorderName}, old.GetLabels()[nameLabel]):
			return old, fmt.Errorf("%s/%s exists, and was not made by this program", old.GetNamespace(), old.GetName())
		}
		object.SetResourceVersion(old.GetResourceVersion())
		if stored, err := client.Update(ctx, object, metav1.UpdateOptions{DryRun: dryRun}); !apierrors.IsConflict(err) {
			return stored, err
		}
	}
}

// ignoreGone returns nil for the error of deleting what doesn't exist.
func ignoreGone(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
