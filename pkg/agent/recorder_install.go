package agent

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// ErrOtherNamespace means that the role of that name belongs to a recorder elsewhere, which would lose it.
var ErrOtherNamespace = hint.New("an agent of that name records from another namespace",
	hint.Plain.Say("to change that one: %s", rerun.Without("--agent-namespace")).And("to add a second one: %s", rerun.Set("--agent-name", rerun.Agent)))

// LacksNamespace reports whether a namespace has to be created.
func LacksNamespace(ctx context.Context, client coreclient.NamespacesGetter, name string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, apiLimit)
	defer cancel()
	namespace, err := get(ctx, client.Namespaces(), name)
	if err == nil && namespace != nil && namespace.DeletionTimestamp != nil {
		err = fmt.Errorf("the namespace %s is being deleted: wait until it is gone", name)
	}
	return namespace == nil, err
}

// CreateNamespace creates the namespace of a recorder.
func CreateNamespace(ctx context.Context, client coreclient.NamespacesGetter, name string, dryRun []string) error {
	ctx, cancel := context.WithTimeout(ctx, apiLimit)
	defer cancel()
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"pod-security.kubernetes.io/enforce": "restricted"}}}
	if _, err := client.Namespaces().Create(ctx, namespace, metav1.CreateOptions{DryRun: dryRun}); err != nil {
		return fmt.Errorf("create the namespace: %w", err)
	}
	return nil
}

// applyRecorder is applyAgents for a recorder. The API server checks the caller's rights before it looks for a namespace or a role. So
// a dry run also shows missing rights if those don't exist yet.
func (in *Installer) applyRecorder(ctx context.Context, p *Plan, dryRun []string) (podSet, error) {
	failed := func(err error) bool { return err != nil && (dryRun == nil || ignoreGone(err) != nil) }
	if p.CreatesNamespace {
		if err := CreateNamespace(ctx, in.Client.CoreV1(), p.Namespace, dryRun); err != nil {
			return podSet{}, err
		}
	}
	r := NewRecorder(p.request.Options)
	for _, object := range []metav1.Object{r.Role, r.Binding, r.Deployment} {
		object.GetLabels()[managedLabel] = managedBy
	}
	if _, err := apply(ctx, in.Roles.ClusterRoles(), r.Role, dryRun); err != nil {
		return podSet{}, fmt.Errorf("apply the role: %w", err)
	}
	if r.Account != nil && p.installed.Recorder.Account == nil { // an existing one may have the user's additions
		if _, err := apply(ctx, in.Client.CoreV1().ServiceAccounts(p.Namespace), r.Account, dryRun); failed(err) {
			return podSet{}, fmt.Errorf("apply the service account: %w", err)
		}
	}
	if was := p.installed.Recorder.Binding; was != nil { // the old pod needs its account until it ends
		others := slices.DeleteFunc(slices.Clone(was.Subjects), func(s rbacv1.Subject) bool { return s == r.Binding.Subjects[0] })
		r.Binding.Subjects = append(r.Binding.Subjects, others...)
	}
	if _, err := apply(ctx, in.Roles.ClusterRoleBindings(), r.Binding, dryRun); failed(err) {
		return podSet{}, fmt.Errorf("bind the role: %w", err)
	}
	if err := in.applySecrets(ctx, p, &r.Deployment.Spec.Template, dryRun); err != nil && (failed(err) || !p.CreatesNamespace) {
		return podSet{}, err
	}
	if _, err := apply(ctx, in.Client.AppsV1().Deployments(p.Namespace), r.Deployment, dryRun); failed(err) {
		return podSet{}, fmt.Errorf("apply the agent: %w", err)
	}
	return podsOfDeployment(r.Deployment), nil
}

// startRecorder is start for a recorder. Once the new pod records, only its service account keeps the role.
func (in *Installer) startRecorder(ctx context.Context, p *Plan) (podSet, error) {
	set, err := in.applyRecorder(ctx, p, nil)
	if err != nil {
		return set, err
	}
	if err := in.awaitRecorder(ctx, p, set); err != nil {
		return set, err
	}
	binding := NewRecorder(p.request.Options).Binding
	binding.Labels[managedLabel] = managedBy
	if _, err := apply(ctx, in.Roles.ClusterRoleBindings(), binding, nil); err != nil {
		return set, fmt.Errorf("bind the role: %w", err)
	}
	return set, nil
}

// awaitRecorder waits until the pod with the new settings has stored all objects.
func (in *Installer) awaitRecorder(ctx context.Context, p *Plan, set podSet) error {
	in.Step("starting the agent")
	began := time.Now()
	r := rollout{moved: began, failing: map[string]time.Time{}}
	for first := true; ; first = false {
		state, listing, err := in.recorderState(ctx, p, set)
		switch {
		case err != nil && (ctx.Err() != nil || time.Since(r.moved) > startLimit):
			return err
		case err != nil:
			in.Step("waiting for the API server")
		case first && p.Updates && in.restartStuck(ctx, []nodeState{state}):
		case listing && time.Since(began) < workLimit:
			r.moved = time.Now()
			in.Step("waiting until the agent has stored all objects")
		default:
			if _, waits, err := r.see([]nodeState{state}, time.Now()); !waits || err != nil {
				return err
			}
			in.Step("waiting for the agent: " + state.why)
		}
		if err := deadline.Sleep(ctx, pollEvery); err != nil {
			return err
		}
	}
}

// recorderState returns the state of the new pod. listing means that it takes its first full backup, and has met no error.
func (in *Installer) recorderState(ctx context.Context, p *Plan, set podSet) (s nodeState, listing bool, err error) {
	pods, err := in.podsOf(ctx, set)
	if err != nil {
		return s, false, err
	}
	pods = slices.DeleteFunc(pods, func(pod corev1.Pod) bool { return isOver(pod) || !set.isCurrent(pod) })
	if len(pods) > 0 {
		a := Ask(ctx, in.Dial, pods[:1], deadline.Scale(ctx, askLimit))[0]
		return stateOf(a.Node, &pods[0], true, a), a.Report != nil && a.Report.TakingOver, nil
	}
	ctx, cancel := context.WithTimeout(ctx, apiLimit)
	defer cancel()
	d, err := in.Client.AppsV1().Deployments(p.Namespace).Get(ctx, p.Name, metav1.GetOptions{})
	if err != nil {
		return s, false, err
	}
	s = stateOf("", nil, false, Agent{})
	if why := whyNoPod(d); why != "" {
		s.stage, s.why = failing, why
	}
	return s, false, nil
}

// uninstallRecorder is Uninstall for a recorder. The binding goes last, because it is how the recorder is found.
func (in *Installer) uninstallRecorder(ctx context.Context, i Installed) error {
	if err := in.delete(ctx, Installed{Namespace: i.Namespace, Name: i.Name, Recorder: Recorder{Deployment: i.Recorder.Deployment}}); err != nil {
		return err
	}
	mayRun := func(pod corev1.Pod) bool { return !nodeIsGone(pod) }
	if err := in.awaitEnd(ctx, i.Namespace, recorderSelector+","+instanceLabel+"="+i.Name, mayRun); err != nil {
		return err
	}
	return in.delete(ctx, i)
}
