package agent

import (
	"cmp"
	"encoding/pem"
	"maps"
	"path"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// DefaultPort is where the agents of the main etcd answer, on each node's loopback address.
const DefaultPort = 9978

// The environment variables that give an agent the names of its node and its pod.
const (
	NodeEnv = "KUBECTL_ETCD_AGENT_NODE"
	PodEnv  = "KUBECTL_ETCD_AGENT_POD"
)

const (
	nameLabel     = "app.kubernetes.io/name"
	instanceLabel = "app.kubernetes.io/instance"
	// componentLabel is in the selector of installed DaemonSets, which can't be changed.
	componentLabel = "app.kubernetes.io/component"
	// caAnnotation has the store's CA. Unlike a ConfigMap, it changes together with the pods, and a kubelet needs no
	// API server to read it.
	caAnnotation = "kubectl-etcd.dev/store-ca"
	// writerAnnotation has Options.Writer.
	writerAnnotation = "kubectl-etcd.dev/writer"
	caDir            = "/store-ca"
	loopback         = "127.0.0.1"
)

// DaemonSet returns the agents that back up continuously.
func DaemonSet(o Options) *appsv1.DaemonSet {
	labels := map[string]string{nameLabel: appName, instanceLabel: o.Name, componentLabel: "backup"}
	template := corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: maps.Clone(labels)}, Spec: podSpec(o, daemon(o), flushSeconds)}
	pod := &template.Spec
	pod.PriorityClassName = "system-node-critical" // it can't move to another node
	addWaiting(pod)
	addFileFlags(pod, o.NodeFiles)
	addStoreAccess(&template, o)
	return &appsv1.DaemonSet{
		TypeMeta:   metav1.TypeMeta{APIVersion: "apps/v1", Kind: "DaemonSet"},
		ObjectMeta: metav1.ObjectMeta{Namespace: o.Namespace, Name: o.Name, Labels: maps.Clone(labels)},
		Spec: appsv1.DaemonSetSpec{
			Selector: &metav1.LabelSelector{MatchLabels: labels}, Template: template,
			// One node at a time, and only while the new agents get ready: wrong settings stop only one of them.
			UpdateStrategy: appsv1.DaemonSetUpdateStrategy{Type: appsv1.RollingUpdateDaemonSetStrategyType},
		},
	}
}

// Template returns the pod of the agent that the options describe.
func (o Options) Template() corev1.PodTemplateSpec {
	if o.ThroughAPI {
		return recorderPod(o)
	}
	return DaemonSet(o).Spec.Template
}

// addStoreAccess adds to a pod what it needs to reach the store and the heartbeat's service, and what readers need to know.
func addStoreAccess(template *corev1.PodTemplateSpec, o Options) {
	pod := &template.Spec
	if !o.ClusterDNS {
		pod.DNSPolicy = corev1.DNSDefault // the cluster's DNS is often down when a backup matters
	}
	pod.ServiceAccountName = o.ServiceAccount
	if o.ServiceAccount != "" && strings.HasPrefix(Flag(*pod, "--archive"), "azblob:") {
		template.Labels["azure.workload.identity/use"] = "true" // Azure's webhook ignores other pods
	}
	if o.StoreCA != "" {
		addStoreCA(template, o.StoreCA)
	}
	if o.Heartbeat != "" {
		addHeartbeat(pod, o.Heartbeat)
	}
	if o.Writer != "" {
		metav1.SetMetaDataAnnotation(&template.ObjectMeta, writerAnnotation, o.Writer)
	}
}

// waitingOnNode is the folder on each node for the changes that wait for the store, so that they outlive the pod.
const waitingOnNode = "/var/lib/kubectl-etcd-waiting"

func addWaiting(pod *corev1.PodSpec) {
	host := &corev1.HostPathVolumeSource{Path: waitingOnNode, Type: new(corev1.HostPathDirectoryOrCreate)}
	pod.Volumes = append(pod.Volumes, corev1.Volume{Name: backup.WaitingDir, VolumeSource: corev1.VolumeSource{HostPath: host}})
	c := &pod.Containers[0]
	c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: backup.WaitingDir, MountPath: path.Join(scratch, backup.WaitingDir)})
}

func daemon(o Options) corev1.Container {
	port := cmp.Or(o.Port, DefaultPort)
	c := backupContainer(o, "agent", "run", "--agent-port", strconv.Itoa(port))
	c.Env = []corev1.EnvVar{fromField(NodeEnv, "spec.nodeName"), fromField(PodEnv, "metadata.name")}
	get := func(path string) corev1.ProbeHandler {
		return corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Host: loopback, Port: intstr.FromInt(port), Path: path}}
	}
	c.ReadinessProbe = &corev1.Probe{ProbeHandler: get(ReadyPath), PeriodSeconds: 3, TimeoutSeconds: 3, FailureThreshold: 5}
	c.LivenessProbe = &corev1.Probe{ProbeHandler: get(LivePath), PeriodSeconds: 20, TimeoutSeconds: 10, FailureThreshold: 6}
	c.TerminationMessagePolicy = corev1.TerminationMessageFallbackToLogsOnError
	if o.MetricsPort != 0 {
		c.Ports = []corev1.ContainerPort{{Name: "metrics", ContainerPort: int32(o.MetricsPort)}}
	}
	return c
}

// Certificates returns the certificates in a PEM file, for Options.StoreCA. The file may have a private key too, which
// must not get into a pod's annotation.
func Certificates(file []byte) string {
	var kept []byte
	for block, rest := pem.Decode(file); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			kept = append(kept, pem.EncodeToMemory(block)...)
		}
	}
	return string(kept)
}

func addStoreCA(template *corev1.PodTemplateSpec, certificates string) {
	const volume, file = "store-ca", "ca.crt"
	template.Annotations = map[string]string{caAnnotation: certificates}
	template.Spec.Volumes = append(template.Spec.Volumes, corev1.Volume{Name: volume, VolumeSource: corev1.VolumeSource{
		DownwardAPI: &corev1.DownwardAPIVolumeSource{Items: []corev1.DownwardAPIVolumeFile{{
			Path: file, FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.annotations['" + caAnnotation + "']"},
		}}},
	}})
	c := &template.Spec.Containers[0]
	c.Args = append(c.Args, "--store-ca", path.Join(caDir, file))
	c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: volume, MountPath: caDir, ReadOnly: true})
}

// OptionsOf returns what an installed agent's pod says about the way to its store: Namespace, Name, Image, Program,
// Folder, EnvFrom, SignKey, Writer, Port, StoreCA, Heartbeat, ServiceAccount, Node and ThroughAPI.
func OptionsOf(meta metav1.ObjectMeta, pod corev1.PodSpec) Options {
	o := Options{
		Namespace: meta.Namespace, Name: meta.Labels[instanceLabel], Program: node.ProgramUsedBy(pod),
		StoreCA: meta.Annotations[caAnnotation], Writer: meta.Annotations[writerAnnotation], ServiceAccount: pod.ServiceAccountName,
	}
	if meta.Annotations[ownAccountAnnotation] != "" {
		o.ServiceAccount = ""
	}
	o.ThroughAPI = meta.Labels[nameLabel] == RecorderName
	o.Port, _ = strconv.Atoi(Flag(pod, "--agent-port"))
	for _, c := range pod.Containers[:min(len(pod.Containers), 1)] {
		o.Image = c.Image
		for _, from := range c.EnvFrom {
			if from.SecretRef != nil {
				o.EnvFrom = from.SecretRef.Name
			}
		}
	}
	for _, v := range pod.Volumes {
		switch {
		case v.Name == "sign-key" && v.Secret != nil:
			o.SignKey = v.Secret.SecretName
		case v.Name == heartbeatVolume && v.Secret != nil:
			o.Heartbeat = v.Secret.SecretName
		case v.Name == "archive" && v.HostPath != nil:
			o.Folder = v.HostPath.Path
		}
	}
	if a := pod.Affinity; a != nil && a.NodeAffinity != nil && a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution != nil {
		for _, term := range a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms {
			if len(term.MatchFields) == 1 && term.MatchFields[0].Operator == corev1.NodeSelectorOpIn && len(term.MatchFields[0].Values) == 1 {
				o.Node = term.MatchFields[0].Values[0]
			}
		}
	}
	return o
}
