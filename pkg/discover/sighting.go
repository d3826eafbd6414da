package discover

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// sighting is an etcd pod that was found, with the row that fits it.
type sighting struct {
	row    *distroRow
	object *corev1.Pod
	pod    Pod
}

// candidate is an etcd pod before describe has read its settings.
type candidate struct {
	row     *distroRow
	process process
}

// describe collects everything that the pod shows about its etcd.
func describe(row *distroRow, p process) sighting {
	object, container := p.pod, p.container
	settings := row.settings(p)
	serves := row.serving(p, settings)
	argv, execContainer := row.exec(p, settings)
	pod := Pod{
		Namespace: object.Namespace, Name: object.Name, Container: container.Name, Image: container.Image,
		Node: object.Spec.NodeName, PodIP: object.Status.PodIP, HostIP: object.Status.HostIP,
		NodeReady:  true,
		Settings:   settings,
		ClientPort: serves.clientPort, PeerPort: serves.peerPort, MetricsPort: serves.metricsPort,
		TLS: serves.tls, ServerName: serves.serverName,
		Exec: argv, ExecContainer: execContainer, NodeFiles: row.nodeFiles(p, settings),
		DataDir:    hostPathOf(p, settings["data-dir"].Value),
		LogDir:     logDirOf(p, settings),
		Manifest:   manifestName(object),
		PeerURLs:   settings.concreteURLs("initial-advertise-peer-urls"),
		ClientURLs: settings.concreteURLs("advertise-client-urls"),
	}
	pod.PodFiles = pod.NodeFiles.mounted(p)
	pod.addResources(object, container)
	pod.Liveness = livenessLimit(container.LivenessProbe)
	statuses := object.Status.ContainerStatuses
	at := slices.IndexFunc(statuses, func(s corev1.ContainerStatus) bool { return s.Name == container.Name })
	if at >= 0 {
		pod.addState(statuses[at])
	}
	return sighting{row, object, pod}
}

func (p *Pod) addResources(object *corev1.Pod, container *corev1.Container) {
	p.PriorityClass = object.Spec.PriorityClassName
	p.CPURequest = container.Resources.Requests.Cpu().AsApproximateFloat64()
	p.CPULimit = container.Resources.Limits.Cpu().AsApproximateFloat64()
	p.MemoryLimit = container.Resources.Limits.Memory().Value()
}

// livenessLimit returns how long etcd may fail to answer before the kubelet restarts it. It returns 0 for a
// probe that only opens a connection, because that succeeds even if etcd is blocked. 3 and 10 are the API
// server's defaults.
func livenessLimit(probe *corev1.Probe) time.Duration {
	if probe == nil || probe.TCPSocket != nil {
		return 0
	}
	return time.Duration(cmp.Or(probe.FailureThreshold, 3)) * time.Duration(cmp.Or(probe.PeriodSeconds, 10)) * time.Second
}

func (p *Pod) addState(status corev1.ContainerStatus) {
	p.Ready, p.Restarts = status.Ready, status.RestartCount
	if running := status.State.Running; running != nil {
		p.Started = running.StartedAt.Time
	}
	if ended := status.LastTerminationState.Terminated; ended != nil {
		p.LastEnd, p.LastReason = ended.FinishedAt.Time, ended.Reason
	}
}

// addNode adds the information about the pod's node.
func (s *sighting) addNode(nodes nodeSet) {
	node := nodes[s.pod.Node]
	s.pod.Zone, s.pod.NodeReady, s.pod.NodeMemory = node.zone(), node.isReady(), node.memory()
	s.pod.Architecture = node.architecture()
	if !node.isControlPlane() {
		s.pod.NodeFiles, s.pod.PodFiles = nil, nil
	} else if s.row.id == "rke2" {
		s.pod.addNodeArgs(node.node)
	}
}
