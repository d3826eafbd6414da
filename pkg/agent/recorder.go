package agent

import (
	"cmp"
	"slices"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// A recorder is the agent that records through the API server: one ordinary pod with a role that reads everything. It has its own
// label, so that nothing that looks for the backup of an etcd finds it.
const (
	// RecorderName is the default name of a recorder's objects.
	RecorderName = "kubectl-etcd-recorder"
	// RecorderNamespace is the default. In kube-system, GKE Autopilot refuses workloads, and AKS runs no webhooks of its users.
	RecorderNamespace = "kubectl-etcd"

	recorderSelector = nameLabel + "=" + RecorderName
	// ownAccountAnnotation is on a pod whose service account is only for its role, and gives it no access to the store.
	ownAccountAnnotation = "kubectl-etcd.dev/own-account"
)

// Recorder has the objects of a recorder.
type Recorder struct {
	Account    *corev1.ServiceAccount // nil with Options.ServiceAccount
	Role       *rbacv1.ClusterRole
	Binding    *rbacv1.ClusterRoleBinding
	Deployment *appsv1.Deployment
}

// NewRecorder returns the objects for options with ThroughAPI. Their namespace must exist.
func NewRecorder(o Options) Recorder {
	meta := func(namespace string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: namespace, Name: o.Name, Labels: recorderLabels(o)}
	}
	rbac, template := rbacv1.SchemeGroupVersion.String(), recorderPod(o)
	r := Recorder{
		Role: &rbacv1.ClusterRole{
			TypeMeta: metav1.TypeMeta{APIVersion: rbac, Kind: "ClusterRole"}, ObjectMeta: meta(""),
			// The types of later CustomResourceDefinitions can't be named. Without get, it can't reach into a pod or a node.
			Rules: []rbacv1.PolicyRule{{APIGroups: []string{"*"}, Resources: []string{"*"}, Verbs: []string{"list", "watch"}}},
		},
		Binding: &rbacv1.ClusterRoleBinding{
			TypeMeta: metav1.TypeMeta{APIVersion: rbac, Kind: "ClusterRoleBinding"}, ObjectMeta: meta(""),
			RoleRef:  rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: o.Name},
			Subjects: []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: o.Namespace, Name: template.Spec.ServiceAccountName}},
		},
		Deployment: &appsv1.Deployment{
			TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: "Deployment"}, ObjectMeta: meta(o.Namespace),
			Spec: appsv1.DeploymentSpec{
				Replicas: new(int32(1)), Selector: &metav1.LabelSelector{MatchLabels: recorderLabels(o)}, Template: template,
				// The old pod ends only when the new one has stored all objects, so neither an update nor a wrong setting leaves a gap.
				Strategy: appsv1.DeploymentStrategy{
					Type:          appsv1.RollingUpdateDeploymentStrategyType,
					RollingUpdate: &appsv1.RollingUpdateDeployment{MaxSurge: new(intstr.FromInt32(1)), MaxUnavailable: new(intstr.FromInt32(0))},
				},
			},
		},
	}
	if o.ServiceAccount == "" {
		r.Account = &corev1.ServiceAccount{
			TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ServiceAccount"}, ObjectMeta: meta(o.Namespace), AutomountServiceAccountToken: new(false),
		}
	}
	return r
}

// Objects returns them in the order in which they are applied.
func (r Recorder) Objects() []runtime.Object {
	objects := []runtime.Object{r.Role, r.Binding, r.Deployment}
	if r.Account != nil {
		objects = slices.Insert(objects, 0, runtime.Object(r.Account))
	}
	return objects
}

func recorderLabels(o Options) map[string]string {
	return map[string]string{nameLabel: RecorderName, instanceLabel: o.Name}
}

// recorderPod meets the Pod Security Standard "restricted". It names no user or group, because OpenShift assigns them. So its
// files must be readable by all.
func recorderPod(o Options) corev1.PodTemplateSpec {
	port := cmp.Or(o.Port, DefaultPort)
	c := corev1.Container{
		Name: "record", Image: o.Image, ImagePullPolicy: corev1.PullIfNotPresent,
		Args: append([]string{"agent", "run", "--through-api", "--agent-port", strconv.Itoa(port), "--scratch-dir", scratch}, literal(o.Args)...),
		Env:  []corev1.EnvVar{fromField(NodeEnv, "spec.nodeName"), fromField(PodEnv, "metadata.name")},
		SecurityContext: &corev1.SecurityContext{
			AllowPrivilegeEscalation: new(false), ReadOnlyRootFilesystem: new(true), Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
		},
		Resources: corev1.ResourceRequirements{
			Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("50m"), corev1.ResourceMemory: resource.MustParse("128Mi")},
			Limits:   corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("1Gi")},
		},
		VolumeMounts: []corev1.VolumeMount{{Name: "scratch", MountPath: scratch}},
		ReadinessProbe: &corev1.Probe{
			ProbeHandler:  corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Port: intstr.FromInt(port), Path: ReadyPath}},
			PeriodSeconds: 3, TimeoutSeconds: 3, FailureThreshold: 5,
		},
		LivenessProbe: &corev1.Probe{ // some policies demand one
			ProbeHandler:  corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Port: intstr.FromInt(port), Path: LivePath}},
			PeriodSeconds: 20, TimeoutSeconds: 10, FailureThreshold: 15,
		},
		TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
	}
	addLogin(&c, o)
	if o.MetricsPort != 0 {
		c.Ports = []corev1.ContainerPort{{Name: "metrics", ContainerPort: int32(o.MetricsPort)}}
	}
	template := corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: recorderLabels(o)}, Spec: corev1.PodSpec{
		AutomountServiceAccountToken: new(true), EnableServiceLinks: new(false), DNSPolicy: corev1.DNSClusterFirst,
		NodeSelector:                  map[string]string{corev1.LabelOSStable: "linux"},
		TerminationGracePeriodSeconds: new(int64(flushSeconds)),
		SecurityContext: &corev1.PodSecurityContext{
			RunAsNonRoot: new(true), SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		},
		Containers: []corev1.Container{c}, Volumes: storeVolumes(o),
	}}
	addStoreAccess(&template, o)
	if o.ServiceAccount == "" {
		template.Spec.ServiceAccountName = o.Name
		metav1.SetMetaDataAnnotation(&template.ObjectMeta, ownAccountAnnotation, "true")
	}
	for _, v := range template.Spec.Volumes {
		if v.Secret != nil {
			v.Secret.DefaultMode = new(int32(0o444))
		}
	}
	return template
}
