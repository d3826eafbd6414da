// Package agent runs the continuous backup inside a cluster: one agent on each control plane node, of which one
// writes.
//
// [DaemonSet] and [Defragmentation] build the Kubernetes objects. An [Installer] plans and makes the changes that put
// them into a cluster, or remove them. [Ask] gets a [Report] from each agent, and [Judge] says what the reports mean
// for the backup.
//
// Where etcd is hidden, a [Recorder] records through the API server instead. It shares the installer and the reports.
//
// The other agents' pods use their node's own client certificate. They need no permissions in Kubernetes. They see the CA's private
// key only if they store their nodes' files, which a rebuild of the cluster needs.
package agent

import (
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Options describe the agent's pod and the command that it runs.
type Options struct {
	Namespace string
	Name      string
	Image     string
	// Program is the path of kubectl-etcd on the nodes. If it is empty, the image's entrypoint must be kubectl-etcd.
	Program string
	// Args are appended to the pod's command, such as "defrag --yes".
	Args []string
	// CA, Cert and Key are files on the node. In a file's name, {node} stands for the name of the node.
	CA, Cert, Key string
	// Folder is the archive's path on the node, which must exist. It is empty if the archive is elsewhere.
	Folder string
	// EnvFrom names a Secret in Namespace whose keys become environment variables, for example
	// AWS_ACCESS_KEY_ID. It is optional.
	EnvFrom string
	// SignKey names a Secret in Namespace that has the writer's private key under "sign-key".
	// If it is empty, backups are not signed.
	SignKey string
	// Node ties the pod to one node. If it is empty, any of Nodes will do: by default, any control plane node.
	Node  string
	Nodes Placement

	// The rest is only for DaemonSet and NewRecorder.

	// ThroughAPI makes the agent a recorder. It uses nothing of a node.
	ThroughAPI bool

	// Writer is the public key of SignKey, for the readers that find the archive through the agents. It is optional.
	Writer string
	// Port is where an agent answers, on its node's loopback address; 0 means DefaultPort.
	Port int
	// MetricsPort is the port of the flag --metrics in Args; 0 if there is none.
	MetricsPort int
	// StoreCA has the certificates of the store's private CA, as PEM. It is optional.
	StoreCA string
	// Heartbeat names a Secret in Namespace that has the heartbeat's URL under "url". It is optional.
	Heartbeat string
	// ServiceAccount is for workload identity. It is optional.
	ServiceAccount string
	// ClusterDNS resolves names through the cluster's DNS, and not the node's. It is for a store that is a Service.
	ClusterDNS bool
	// NodeFiles are the paths of the node that are mounted for the flag --store-node-files in Args.
	NodeFiles []FileMount
}

// Paths in the container. Scratch is for encrypted data waiting to be uploaded.
const (
	certDir = "/etcd-certs"
	keyDir  = "/writer-key"
	scratch = "/scratch"
)

const appName = "kubectl-etcd-agent"

// Selector is the label selector for the pods of backup agents.
const Selector = "app.kubernetes.io/name=" + appName

// Flag returns the value of a flag of an agent's pod, such as "--archive", or "" if it has none.
func Flag(pod corev1.PodSpec, name string) string {
	if values := Flags(pod, name); len(values) > 0 {
		return values[0]
	}
	return ""
}

// Flags is Flag for a flag that may be repeated.
func Flags(pod corev1.PodSpec, name string) (values []string) {
	for _, c := range pod.Containers {
		for i, arg := range c.Args {
			written, value, joined := strings.Cut(arg, "=")
			if stored, isFlag := strings.CutPrefix(written, "--"); !isFlag || "--"+FlagName(stored) != name {
				continue
			}
			if !joined && i+1 == len(c.Args) {
				break
			}
			if !joined {
				value = c.Args[i+1]
			}
			values = append(values, strings.ReplaceAll(value, "$$", "$"))
		}
	}
	return values
}

// ArchiveEtcd returns what an agent's archive calls the etcd, or the recording.
func ArchiveEtcd(pod corev1.PodSpec) string {
	if slices.ContainsFunc(pod.Containers, func(c corev1.Container) bool { return slices.Contains(c.Args, "--through-api") }) {
		return store.RecordingFolder
	}
	return Flag(pod, "--archive-etcd")
}

// FlagName returns today's name of a flag in an agent's pod, without dashes. Installed DaemonSets may have two earlier ones.
func FlagName(stored string) string {
	switch stored {
	case "ca-file":
		return "store-ca"
	case "node-files":
		return "store-node-files"
	}
	return stored
}

// literal keeps the kubelet from replacing $(NAME) in arguments with a variable.
func literal(args []string) []string {
	args = slices.Clone(args)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "$", "$$")
	}
	return args
}

// flushSeconds is how long a backup that is told to stop may upload what it has captured.
const flushSeconds = 60

func podSpec(o Options, c corev1.Container, grace int64) corev1.PodSpec {
	no, root := false, int64(0)
	pod := corev1.PodSpec{
		AutomountServiceAccountToken: &no, EnableServiceLinks: &no,
		HostNetwork: true, DNSPolicy: corev1.DNSClusterFirstWithHostNet, // the members use their nodes' addresses
		Affinity:                      o.Nodes.Affinity(o.Node),
		Tolerations:                   []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
		PriorityClassName:             "system-cluster-critical",
		TerminationGracePeriodSeconds: &grace,
		SecurityContext:               &corev1.PodSecurityContext{RunAsUser: &root, SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault}},
		Containers:                    []corev1.Container{c},
		Volumes:                       volumes(o),
	}
	node.AllowNodeFiles(&pod)
	if o.Program != "" {
		node.RunIn(&pod, o.Program)
	}
	return pod
}

// container returns a container that runs command with the node's certificates.
func container(o Options, name string, command ...string) corev1.Container {
	no, yes := false, true
	command = append(command, "--cacert", path.Join(certDir, "ca.crt"), "--cert", path.Join(certDir, "client.crt"), "--key", path.Join(certDir, "client.key"))
	c := corev1.Container{
		Name: name, Image: o.Image, ImagePullPolicy: corev1.PullIfNotPresent,
		Args: append(command, literal(o.Args)...),
		SecurityContext: &corev1.SecurityContext{
			AllowPrivilegeEscalation: &no, ReadOnlyRootFilesystem: &yes,
			Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
		},
		Resources: corev1.ResourceRequirements{
			Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("50m"), corev1.ResourceMemory: resource.MustParse("128Mi")},
			Limits:   corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("1Gi")},
		},
		VolumeMounts: []corev1.VolumeMount{
			{Name: "ca", MountPath: path.Join(certDir, "ca.crt"), ReadOnly: true},
			{Name: "cert", MountPath: path.Join(certDir, "client.crt"), ReadOnly: true},
			{Name: "key", MountPath: path.Join(certDir, "client.key"), ReadOnly: true},
			{Name: "scratch", MountPath: scratch},
		},
	}
	for i, file := range []string{o.CA, o.Cert, o.Key} {
		if _, name := certificateMount(file, NodeEnv); name != "" {
			c.VolumeMounts[i].SubPathExpr, c.Env = name, []corev1.EnvVar{fromField(NodeEnv, "spec.nodeName")}
		}
	}
	if o.Nodes.OtherOwner {
		c.SecurityContext.Capabilities.Add = []corev1.Capability{"DAC_OVERRIDE"}
	}
	return c
}

// fromField returns a variable with the value of one of the pod's fields.
func fromField(name, field string) corev1.EnvVar {
	return corev1.EnvVar{Name: name, ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: field}}}
}

func backupContainer(o Options, command ...string) corev1.Container {
	c := container(o, "backup", append(command, "--scratch-dir", scratch)...)
	if o.Folder != "" {
		// No propagation: containerd and CRI-O refuse it unless the node's mount is shared or a slave. An agent that
		// misses its archive at the start ends, and the next container gets the folder anew.
		c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: "archive", MountPath: o.Folder})
		c.SecurityContext.Capabilities.Add = []corev1.Capability{"DAC_OVERRIDE"} // the folder may belong to any user
	}
	addLogin(&c, o)
	return c
}

// addLogin gives a container the signing key, and the store's credentials.
func addLogin(c *corev1.Container, o Options) {
	if o.SignKey != "" {
		c.Args = append(c.Args, "--sign-key", path.Join(keyDir, "sign-key"))
		c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: "sign-key", MountPath: keyDir, ReadOnly: true})
	}
	if o.EnvFrom != "" {
		c.EnvFrom = []corev1.EnvFromSource{{SecretRef: &corev1.SecretEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: o.EnvFrom}}}}
	}
}

// volumes mounts the node's three certificate files one by one, so that a pod without Options.NodeFiles can't read the
// CA's private key in their folder.
func volumes(o Options) []corev1.Volume {
	file := func(name, path string) corev1.Volume {
		host, _ := certificateMount(path, NodeEnv)
		return corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{HostPath: host}}
	}
	return append([]corev1.Volume{file("ca", o.CA), file("cert", o.Cert), file("key", o.Key)}, storeVolumes(o)...)
}

// storeVolumes returns the volumes that any writer needs.
func storeVolumes(o Options) []corev1.Volume {
	list := []corev1.Volume{{Name: "scratch", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}}}
	if o.Folder != "" {
		kind := corev1.HostPathDirectory // if it is missing, its share is not mounted yet
		list = append(list, corev1.Volume{Name: "archive", VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: o.Folder, Type: &kind}}})
	}
	if o.SignKey != "" {
		mode := int32(0o400)
		list = append(list, corev1.Volume{Name: "sign-key", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: o.SignKey, DefaultMode: &mode}}})
	}
	return list
}
