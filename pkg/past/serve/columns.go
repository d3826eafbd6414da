package serve

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	eventsv1 "k8s.io/api/events/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	apiresource "k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/utils/ptr"
)

// builtinTable returns the table of a built-in resource ("deployments.apps"). The columns are those of
// the API server: pkg/printers/internalversion/printers.go in Kubernetes.
func builtinTable(resource string) table {
	switch resource {
	case "pods":
		return typed("Name, Ready, Status, Restarts, Age, +IP, +Node, +Nominated Node, +Readiness Gates", podCells)
	case "replicationcontrollers":
		return typed("Name, #Desired, #Current, #Ready, Age, +Containers, +Images, +Selector", func(o *corev1.ReplicationController, now moment) []any {
			var pod corev1.PodSpec
			if o.Spec.Template != nil {
				pod = o.Spec.Template.Spec
			}
			return []any{o.Name, ptr.Deref(o.Spec.Replicas, 0), o.Status.Replicas, o.Status.ReadyReplicas, now.since(o.CreationTimestamp),
				containers(pod), images(pod), labels.FormatLabels(o.Spec.Selector)}
		})
	case "deployments.apps":
		return typed("Name, Ready, Up-to-date, Available, Age, +Containers, +Images, +Selector", func(o *appsv1.Deployment, now moment) []any {
			pod := o.Spec.Template.Spec
			return []any{o.Name, fmt.Sprintf("%d/%d", o.Status.ReadyReplicas, ptr.Deref(o.Spec.Replicas, 0)), o.Status.UpdatedReplicas,
				o.Status.AvailableReplicas, now.since(o.CreationTimestamp), containers(pod), images(pod), selector(o.Spec.Selector)}
		})
	case "replicasets.apps":
		return typed("Name, #Desired, #Current, #Ready, Age, +Containers, +Images, +Selector", func(o *appsv1.ReplicaSet, now moment) []any {
			pod := o.Spec.Template.Spec
			return []any{o.Name, ptr.Deref(o.Spec.Replicas, 0), o.Status.Replicas, o.Status.ReadyReplicas, now.since(o.CreationTimestamp),
				containers(pod), images(pod), metav1.FormatLabelSelector(o.Spec.Selector)}
		})
	case "statefulsets.apps":
		return typed("Name, Ready, Age, +Containers, +Images", func(o *appsv1.StatefulSet, now moment) []any {
			pod := o.Spec.Template.Spec
			return []any{o.Name, fmt.Sprintf("%d/%d", o.Status.ReadyReplicas, ptr.Deref(o.Spec.Replicas, 0)), now.since(o.CreationTimestamp),
				containers(pod), images(pod)}
		})
	case "daemonsets.apps":
		return typed("Name, #Desired, #Current, #Ready, #Up-to-date, #Available, Node Selector, Age, +Containers, +Images, +Selector",
			func(o *appsv1.DaemonSet, now moment) []any {
				pod, status := o.Spec.Template.Spec, o.Status
				return []any{o.Name, status.DesiredNumberScheduled, status.CurrentNumberScheduled, status.NumberReady,
					status.UpdatedNumberScheduled, status.NumberAvailable, labels.FormatLabels(pod.NodeSelector),
					now.since(o.CreationTimestamp), containers(pod), images(pod), metav1.FormatLabelSelector(o.Spec.Selector)}
			})
	case "jobs.batch":
		return typed("Name, Status, Completions, Duration, Age, +Containers, +Images, +Selector", jobCells)
	case "cronjobs.batch":
		return typed("Name, Schedule, Timezone, Suspend, #Active, Last Schedule, Age, +Containers, +Images, +Selector", func(o *batchv1.CronJob, now moment) []any {
			last, suspend := "<none>", "<unset>"
			if o.Status.LastScheduleTime != nil {
				last = now.since(*o.Status.LastScheduleTime)
			}
			if o.Spec.Suspend != nil {
				suspend = map[bool]string{true: "True", false: "False"}[*o.Spec.Suspend]
			}
			job := o.Spec.JobTemplate.Spec
			return []any{o.Name, o.Spec.Schedule, ptr.Deref(o.Spec.TimeZone, "<none>"), suspend, len(o.Status.Active), last,
				now.since(o.CreationTimestamp), containers(job.Template.Spec), images(job.Template.Spec), metav1.FormatLabelSelector(job.Selector)}
		})
	case "services":
		return typed("Name, Type, Cluster-IP, External-IP, Port(s), Age, +Selector", serviceCells)
	case "endpoints":
		return typed("Name, Endpoints, Age", func(o *corev1.Endpoints, now moment) []any { //nolint:staticcheck // people still look at them
			return []any{o.Name, endpoints(o), now.since(o.CreationTimestamp)}
		})
	case "endpointslices.discovery.k8s.io":
		return typed("Name, AddressType, Ports, Endpoints, Age", func(o *discoveryv1.EndpointSlice, now moment) []any {
			var ports, addresses []string
			for _, port := range o.Ports {
				switch {
				case port.Port != nil:
					ports = append(ports, strconv.Itoa(int(*port.Port)))
				default:
					ports = append(ports, ptr.Deref(port.Name, "*"))
				}
			}
			for _, endpoint := range o.Endpoints {
				addresses = append(addresses, endpoint.Addresses...)
			}
			return []any{o.Name, string(o.AddressType), cmp.Or(some(ports), "<unset>"), cmp.Or(some(addresses), "<unset>"), now.since(o.CreationTimestamp)}
		})
	case "ingresses.networking.k8s.io":
		return typed("Name, Class, Hosts, Address, Ports, Age", ingressCells)
	case "networkpolicies.networking.k8s.io":
		return typed("Name, Pod-Selector, Age", func(o *networkingv1.NetworkPolicy, now moment) []any {
			return []any{o.Name, metav1.FormatLabelSelector(&o.Spec.PodSelector), now.since(o.CreationTimestamp)}
		})
	case "configmaps":
		return typed("Name, Data, Age", func(o *corev1.ConfigMap, now moment) []any {
			return []any{o.Name, len(o.Data) + len(o.BinaryData), now.since(o.CreationTimestamp)}
		})
	case "secrets":
		return typed("Name, Type, Data, Age", func(o *corev1.Secret, now moment) []any {
			return []any{o.Name, string(o.Type), len(o.Data), now.since(o.CreationTimestamp)}
		})
	case "namespaces":
		return typed("Name, Status, Age", func(o *corev1.Namespace, now moment) []any {
			return []any{o.Name, string(o.Status.Phase), now.since(o.CreationTimestamp)}
		})
	case "nodes":
		return typed("Name, Status, Roles, Age, Version, +Internal-IP, +External-IP, +OS-Image, +Kernel-Version, +Container-Runtime", nodeCells)
	case "persistentvolumes":
		return typed("Name, Capacity, Access Modes, Reclaim Policy, Status, Claim, StorageClass, VolumeAttributesClass, Reason, Age, +VolumeMode", volumeCells)
	case "persistentvolumeclaims":
		return typed("Name, Status, Volume, Capacity, Access Modes, StorageClass, VolumeAttributesClass, Age, +VolumeMode", claimCells)
	case "storageclasses.storage.k8s.io":
		return typed("Name, Provisioner, ReclaimPolicy, VolumeBindingMode, AllowVolumeExpansion, Age", func(o *storagev1.StorageClass, now moment) []any {
			name := o.Name
			if o.Annotations["storageclass.kubernetes.io/is-default-class"] == "true" {
				name += " (default)"
			}
			return []any{name, o.Provisioner, string(ptr.Deref(o.ReclaimPolicy, corev1.PersistentVolumeReclaimDelete)),
				string(ptr.Deref(o.VolumeBindingMode, storagev1.VolumeBindingImmediate)), ptr.Deref(o.AllowVolumeExpansion, false), now.since(o.CreationTimestamp)}
		})
	case "events":
		return typed("Last Seen, Type, Reason, Object, +Subobject, +Source, Message, +First Seen, +Count, +Name", eventCells)
	case "events.events.k8s.io":
		return typed("Last Seen, Type, Reason, Object, +Subobject, +Source, Message, +First Seen, +Count, +Name", func(o *eventsv1.Event, now moment) []any {
			return eventCells(&corev1.Event{
				ObjectMeta: o.ObjectMeta, InvolvedObject: o.Regarding, Type: o.Type, Reason: o.Reason, Message: o.Note,
				Source: o.DeprecatedSource, ReportingController: o.ReportingController, ReportingInstance: o.ReportingInstance,
				FirstTimestamp: o.DeprecatedFirstTimestamp, LastTimestamp: o.DeprecatedLastTimestamp, Count: o.DeprecatedCount,
				EventTime: o.EventTime, Series: (*corev1.EventSeries)(o.Series),
			}, now)
		})
	case "rolebindings.rbac.authorization.k8s.io", "clusterrolebindings.rbac.authorization.k8s.io": // with the same fields
		return typed("Name, Role, Age, +Users, +Groups, +ServiceAccounts", func(o *rbacv1.RoleBinding, now moment) []any {
			subjects := map[string][]string{}
			for _, s := range o.Subjects {
				name := s.Name
				if s.Kind == rbacv1.ServiceAccountKind {
					name = s.Namespace + "/" + name
				}
				subjects[s.Kind] = append(subjects[s.Kind], name)
			}
			return []any{o.Name, o.RoleRef.Kind + "/" + o.RoleRef.Name, now.since(o.CreationTimestamp), strings.Join(subjects[rbacv1.UserKind], ", "),
				strings.Join(subjects[rbacv1.GroupKind], ", "), strings.Join(subjects[rbacv1.ServiceAccountKind], ", ")}
		})
	case "horizontalpodautoscalers.autoscaling":
		return typed("Name, Reference, Targets, MinPods, MaxPods, Replicas, Age", func(o *autoscalingv2.HorizontalPodAutoscaler, now moment) []any {
			least := "<unset>"
			if o.Spec.MinReplicas != nil {
				least = strconv.Itoa(int(*o.Spec.MinReplicas))
			}
			return []any{o.Name, o.Spec.ScaleTargetRef.Kind + "/" + o.Spec.ScaleTargetRef.Name, metrics(o), least, o.Spec.MaxReplicas,
				o.Status.CurrentReplicas, now.since(o.CreationTimestamp)}
		})
	case "poddisruptionbudgets.policy":
		return typed("Name, Min Available, Max Unavailable, #Allowed Disruptions, Age", func(o *policyv1.PodDisruptionBudget, now moment) []any {
			least, most := "N/A", "N/A"
			if o.Spec.MinAvailable != nil {
				least = o.Spec.MinAvailable.String()
			}
			if o.Spec.MaxUnavailable != nil {
				most = o.Spec.MaxUnavailable.String()
			}
			return []any{o.Name, least, most, o.Status.DisruptionsAllowed, now.since(o.CreationTimestamp)}
		})
	case "leases.coordination.k8s.io":
		return typed("Name, Holder, Age", func(o *coordinationv1.Lease, now moment) []any {
			return []any{o.Name, ptr.Deref(o.Spec.HolderIdentity, ""), now.since(o.CreationTimestamp)}
		})
	case "customresourcedefinitions.apiextensions.k8s.io":
		return typed("Name, Scope, Versions, Created At, +Group, +Kind, +ShortNames, +Established", func(d *definition, _ moment) []any {
			var versions []string
			for _, version := range d.Spec.Versions {
				if version.Storage {
					version.Name += "(storage)"
				}
				if version.Served {
					versions = append(versions, version.Name)
				}
			}
			slices.Sort(versions)
			return []any{d.Name, d.Spec.Scope, strings.Join(versions, ","), d.CreationTimestamp.UTC().Format(time.RFC3339),
				d.Spec.Group, d.Spec.Names.Kind, strings.Join(d.Spec.Names.ShortNames, ","), meta.IsStatusConditionTrue(d.Status.Conditions, "Established")}
		})
	case "roles.rbac.authorization.k8s.io", "clusterroles.rbac.authorization.k8s.io", "limitranges":
		created := columns("Name, Created At")
		created[1].Type = "date"
		return table{created, func(o *unstructured.Unstructured, _ moment) []any {
			return []any{o.GetName(), o.GetCreationTimestamp().UTC().Format(time.RFC3339)}
		}}
	}
	return table{columns("Name, Age"), func(o *unstructured.Unstructured, now moment) []any {
		return []any{o.GetName(), now.since(o.GetCreationTimestamp())}
	}}
}

// some joins the first three items, and adds how many more there are.
func some(all []string) string {
	const most = 3
	if len(all) <= most {
		return strings.Join(all, ",")
	}
	return fmt.Sprintf("%s + %d more...", strings.Join(all[:most], ","), len(all)-most)
}

func containers(pod corev1.PodSpec) string {
	var names []string
	for _, c := range pod.Containers {
		names = append(names, c.Name)
	}
	return strings.Join(names, ",")
}

func images(pod corev1.PodSpec) string {
	var names []string
	for _, c := range pod.Containers {
		names = append(names, c.Image)
	}
	return strings.Join(names, ",")
}

func selector(s *metav1.LabelSelector) string {
	parsed, err := metav1.LabelSelectorAsSelector(s)
	if err != nil {
		return "<invalid>"
	}
	return parsed.String()
}

func podCells(pod *corev1.Pod, now moment) []any {
	ready, total, restarts, last := 0, len(pod.Spec.Containers), 0, metav1.Time{}
	sidecars := map[string]bool{} // init containers that keep running
	for _, c := range pod.Spec.InitContainers {
		if ptr.Deref(c.RestartPolicy, "") == corev1.ContainerRestartPolicyAlways {
			sidecars[c.Name] = true
			total++
		}
	}
	count := func(c corev1.ContainerStatus) {
		restarts += int(c.RestartCount)
		if ended := c.LastTerminationState.Terminated; ended != nil && last.Before(&ended.FinishedAt) {
			last = ended.FinishedAt
		}
	}
	status := cmp.Or(pod.Status.Reason, string(pod.Status.Phase))
	if hasCondition(pod, corev1.PodScheduled, func(c corev1.PodCondition) bool { return c.Reason == corev1.PodReasonSchedulingGated }) {
		status = corev1.PodReasonSchedulingGated
	}

	initializing, seen := "", 0
	for i, c := range pod.Status.InitContainerStatuses {
		count(c)
		seen++
		switch ended, waiting := c.State.Terminated, c.State.Waiting; {
		case ended != nil && ended.ExitCode == 0:
			continue
		case sidecars[c.Name] && ptr.Deref(c.Started, false):
			if c.Ready {
				ready++
			}
			continue
		case ended != nil:
			initializing = "Init:" + endReason(ended)
		case waiting != nil && waiting.Reason != "" && waiting.Reason != "PodInitializing":
			initializing = "Init:" + waiting.Reason
		default:
			initializing = fmt.Sprintf("Init:%d/%d", i, len(pod.Spec.InitContainers))
		}
		break
	}
	isTrue := func(c corev1.PodCondition) bool { return c.Status == corev1.ConditionTrue }
	status = cmp.Or(initializing, status)
	if initializing == "" || hasCondition(pod, corev1.PodInitialized, isTrue) {
		restarts, last = 0, metav1.Time{}
		for _, c := range pod.Status.InitContainerStatuses[:seen] {
			if sidecars[c.Name] {
				count(c)
			}
		}
		running, failed := false, ""
		for _, c := range slices.Backward(pod.Status.ContainerStatuses) {
			count(c)
			switch ended, waiting := c.State.Terminated, c.State.Waiting; {
			case waiting != nil && waiting.Reason != "":
				status = waiting.Reason
			case ended != nil:
				status = endReason(ended)
				if ended.ExitCode != 0 {
					failed = status
				}
			case c.Ready && c.State.Running != nil:
				running = true
				ready++
			}
		}
		if status == "Completed" {
			switch {
			case running && hasCondition(pod, corev1.PodReady, isTrue):
				status = "Running"
			case failed != "":
				status = failed
			case running:
				status = "NotReady"
			}
		}
	}

	ended := pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
	switch {
	case pod.DeletionTimestamp != nil && pod.Status.Reason == "NodeLost":
		status = "Unknown"
	case pod.DeletionTimestamp != nil && !ended:
		status = "Terminating"
	}
	restarted := strconv.Itoa(restarts)
	if restarts != 0 && !last.IsZero() {
		restarted = fmt.Sprintf("%d (%s ago)", restarts, now.since(last))
	}
	ip, gates := "", "<none>"
	if len(pod.Status.PodIPs) > 0 {
		ip = pod.Status.PodIPs[0].IP
	}
	if all := pod.Spec.ReadinessGates; len(all) > 0 {
		open := 0
		for _, gate := range all {
			if hasCondition(pod, gate.ConditionType, isTrue) {
				open++
			}
		}
		gates = fmt.Sprintf("%d/%d", open, len(all))
	}
	return []any{pod.Name, fmt.Sprintf("%d/%d", ready, total), status, restarted, now.since(pod.CreationTimestamp),
		cmp.Or(ip, "<none>"), cmp.Or(pod.Spec.NodeName, "<none>"), cmp.Or(pod.Status.NominatedNodeName, "<none>"), gates}
}

func hasCondition(pod *corev1.Pod, kind corev1.PodConditionType, is func(corev1.PodCondition) bool) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == kind && is(c) })
}

func endReason(ended *corev1.ContainerStateTerminated) string {
	if ended.Reason == "" && ended.Signal != 0 {
		return fmt.Sprintf("Signal:%d", ended.Signal)
	}
	return cmp.Or(ended.Reason, fmt.Sprintf("ExitCode:%d", ended.ExitCode))
}

func jobCells(job *batchv1.Job, now moment) []any {
	wanted := "1"
	switch parallel := ptr.Deref(job.Spec.Parallelism, 0); {
	case job.Spec.Completions != nil:
		wanted = strconv.Itoa(int(*job.Spec.Completions))
	case parallel > 1:
		wanted = fmt.Sprintf("1 of %d", parallel)
	}
	took := ""
	if start := job.Status.StartTime; start != nil {
		took = duration.HumanDuration(ptr.Deref(job.Status.CompletionTime, metav1.Time{Time: time.Time(now)}).Sub(start.Time))
	}
	has := func(kind batchv1.JobConditionType) bool {
		return slices.ContainsFunc(job.Status.Conditions, func(c batchv1.JobCondition) bool {
			return c.Type == kind && c.Status == corev1.ConditionTrue
		})
	}
	status := "Running"
	switch {
	case has(batchv1.JobComplete):
		status = "Complete"
	case has(batchv1.JobFailed):
		status = "Failed"
	case job.DeletionTimestamp != nil:
		status = "Terminating"
	case has(batchv1.JobSuspended):
		status = "Suspended"
	case has(batchv1.JobFailureTarget):
		status = "FailureTarget"
	case has(batchv1.JobSuccessCriteriaMet):
		status = "SuccessCriteriaMet"
	}
	pod := job.Spec.Template.Spec
	return []any{job.Name, status, fmt.Sprintf("%d/%s", job.Status.Succeeded, wanted), took, now.since(job.CreationTimestamp),
		containers(pod), images(pod), metav1.FormatLabelSelector(job.Spec.Selector)}
}

func serviceCells(service *corev1.Service, now moment) []any {
	external := strings.Join(service.Spec.ExternalIPs, ",")
	switch service.Spec.Type {
	case corev1.ServiceTypeClusterIP, corev1.ServiceTypeNodePort:
		external = cmp.Or(external, "<none>")
	case corev1.ServiceTypeLoadBalancer:
		addresses := map[string]bool{}
		for _, ingress := range service.Status.LoadBalancer.Ingress {
			addresses[cmp.Or(ingress.IP, ingress.Hostname)] = true
		}
		external = cmp.Or(strings.Join(append(slices.Sorted(maps.Keys(addresses)), service.Spec.ExternalIPs...), ","), "<pending>")
	case corev1.ServiceTypeExternalName:
		external = service.Spec.ExternalName
	default:
		external = "<unknown>"
	}
	var ports []string
	for _, port := range service.Spec.Ports {
		number := strconv.Itoa(int(port.Port))
		if port.NodePort > 0 {
			number = fmt.Sprintf("%d:%d", port.Port, port.NodePort)
		}
		ports = append(ports, number+"/"+string(port.Protocol))
	}
	internal := "<none>"
	if len(service.Spec.ClusterIPs) > 0 {
		internal = service.Spec.ClusterIPs[0]
	}
	return []any{service.Name, string(service.Spec.Type), internal, external, cmp.Or(strings.Join(ports, ","), "<none>"),
		now.since(service.CreationTimestamp), labels.FormatLabels(service.Spec.Selector)}
}

func endpoints(o *corev1.Endpoints) string { //nolint:staticcheck // people still look at them
	var addresses []string
	for _, subset := range o.Subsets {
		if len(subset.Ports) == 0 {
			for _, address := range subset.Addresses {
				addresses = append(addresses, address.IP)
			}
		}
		for _, port := range subset.Ports {
			for _, address := range subset.Addresses {
				addresses = append(addresses, net.JoinHostPort(address.IP, strconv.Itoa(int(port.Port))))
			}
		}
	}
	if len(o.Subsets) == 0 {
		return "<none>"
	}
	return some(addresses)
}

func ingressCells(ingress *networkingv1.Ingress, now moment) []any {
	var hosts []string
	for _, rule := range ingress.Spec.Rules {
		if rule.Host != "" {
			hosts = append(hosts, rule.Host)
		}
	}
	addresses := map[string]bool{}
	for _, address := range ingress.Status.LoadBalancer.Ingress {
		addresses[cmp.Or(address.IP, address.Hostname)] = true
	}
	ports := "80"
	if len(ingress.Spec.TLS) > 0 {
		ports = "80, 443"
	}
	return []any{ingress.Name, ptr.Deref(ingress.Spec.IngressClassName, "<none>"), cmp.Or(some(hosts), "*"),
		strings.Join(slices.Sorted(maps.Keys(addresses)), ","), ports, now.since(ingress.CreationTimestamp)}
}

func nodeCells(node *corev1.Node, now moment) []any {
	status := "Unknown"
	for _, c := range node.Status.Conditions {
		if c.Type == corev1.NodeReady {
			status = "NotReady"
			if c.Status == corev1.ConditionTrue {
				status = "Ready"
			}
		}
	}
	if node.Spec.Unschedulable {
		status += ",SchedulingDisabled"
	}
	roles := map[string]bool{}
	for label, value := range node.Labels {
		role, ok := strings.CutPrefix(label, "node-role.kubernetes.io/")
		if label == "kubernetes.io/role" {
			role, ok = value, true
		}
		if ok && role != "" {
			roles[role] = true
		}
	}
	address := func(kind corev1.NodeAddressType) string {
		for _, a := range node.Status.Addresses {
			if a.Type == kind {
				return a.Address
			}
		}
		return "<none>"
	}
	info := node.Status.NodeInfo
	kernel := cmp.Or(info.KernelVersion, "<unknown>")
	if info.Architecture != "" {
		kernel += " (" + info.Architecture + ")"
	}
	return []any{node.Name, status, cmp.Or(strings.Join(slices.Sorted(maps.Keys(roles)), ","), "<none>"), now.since(node.CreationTimestamp),
		info.KubeletVersion, address(corev1.NodeInternalIP), address(corev1.NodeExternalIP),
		cmp.Or(info.OSImage, "<unknown>"), kernel, cmp.Or(info.ContainerRuntimeVersion, "<unknown>")}
}

func accessModes(modes []corev1.PersistentVolumeAccessMode) string {
	var short []string
	for _, known := range [][2]string{{"ReadWriteOnce", "RWO"}, {"ReadOnlyMany", "ROX"}, {"ReadWriteMany", "RWX"}, {"ReadWriteOncePod", "RWOP"}} {
		if slices.Contains(modes, corev1.PersistentVolumeAccessMode(known[0])) {
			short = append(short, known[1])
		}
	}
	return strings.Join(short, ",")
}

// statusOrTerminating returns the phase of a volume or claim, or "Terminating" if it is being deleted.
func statusOrTerminating(o metav1.ObjectMeta, phase string) string {
	if o.DeletionTimestamp != nil {
		return "Terminating"
	}
	return phase
}

func volumeCells(volume *corev1.PersistentVolume, now moment) []any {
	claim := ""
	if ref := volume.Spec.ClaimRef; ref != nil {
		claim = ref.Namespace + "/" + ref.Name
	}
	class, old := volume.Annotations[corev1.BetaStorageClassAnnotation]
	if !old {
		class = volume.Spec.StorageClassName
	}
	return []any{volume.Name, volume.Spec.Capacity.Storage().String(), accessModes(volume.Spec.AccessModes), string(volume.Spec.PersistentVolumeReclaimPolicy),
		statusOrTerminating(volume.ObjectMeta, string(volume.Status.Phase)), claim, class, ptr.Deref(volume.Spec.VolumeAttributesClassName, "<unset>"),
		volume.Status.Reason, now.since(volume.CreationTimestamp), string(ptr.Deref(volume.Spec.VolumeMode, "<unset>"))}
}

func claimCells(claim *corev1.PersistentVolumeClaim, now moment) []any {
	capacity, modes := "", ""
	if claim.Spec.VolumeName != "" {
		capacity, modes = claim.Status.Capacity.Storage().String(), accessModes(claim.Status.AccessModes)
	}
	class, old := claim.Annotations[corev1.BetaStorageClassAnnotation]
	if !old {
		class = ptr.Deref(claim.Spec.StorageClassName, "")
	}
	return []any{claim.Name, statusOrTerminating(claim.ObjectMeta, string(claim.Status.Phase)), claim.Spec.VolumeName, capacity, modes, class,
		ptr.Deref(claim.Spec.VolumeAttributesClassName, "<unset>"), now.since(claim.CreationTimestamp), string(ptr.Deref(claim.Spec.VolumeMode, "<unset>"))}
}

func eventCells(event *corev1.Event, now moment) []any {
	first := event.FirstTimestamp
	if first.IsZero() {
		first = metav1.Time(event.EventTime)
	}
	last, count := event.LastTimestamp, event.Count
	if last.IsZero() {
		last = first
	}
	if event.Series != nil {
		last, count = metav1.Time(event.Series.LastObservedTime), event.Series.Count
	}
	object := strings.ToLower(event.InvolvedObject.Kind)
	if event.InvolvedObject.Name != "" {
		object += "/" + event.InvolvedObject.Name
	}
	source := cmp.Or(event.Source.Component, event.ReportingController)
	if host := cmp.Or(event.Source.Host, event.ReportingInstance); host != "" {
		source += ", " + host
	}
	return []any{now.since(last), event.Type, event.Reason, object, event.InvolvedObject.FieldPath, source,
		strings.TrimSpace(event.Message), now.since(first), cmp.Or(count, 1), event.Name}
}

// metrics returns the metrics of an autoscaler, each with its current value and its target.
func metrics(o *autoscalingv2.HorizontalPodAutoscaler) string {
	if len(o.Spec.Metrics) == 0 {
		return "<none>"
	}
	const most = 2
	var all []string
	for i, spec := range o.Spec.Metrics {
		var status autoscalingv2.MetricStatus
		if i < len(o.Status.CurrentMetrics) {
			status = o.Status.CurrentMetrics[i]
		}
		all = append(all, metric(spec, status))
	}
	if len(all) <= most {
		return strings.Join(all, ", ")
	}
	return fmt.Sprintf("%s + %d more...", strings.Join(all[:most], ", "), len(all)-most)
}

func metric(spec autoscalingv2.MetricSpec, status autoscalingv2.MetricStatus) string {
	var (
		target  autoscalingv2.MetricTarget
		current *autoscalingv2.MetricValueStatus
		named   string
	)
	switch {
	case spec.External != nil:
		target = spec.External.Target
		if status.External != nil {
			current = &status.External.Current
		}
	case spec.Object != nil:
		target = spec.Object.Target
		if status.Object != nil {
			current = &status.Object.Current
		}
	case spec.Pods != nil:
		target = spec.Pods.Target
		if status.Pods != nil {
			current = &status.Pods.Current
		}
	case spec.Resource != nil:
		target, named = spec.Resource.Target, string(spec.Resource.Name)+": "
		if status.Resource != nil {
			current = &status.Resource.Current
		}
	case spec.ContainerResource != nil:
		target, named = spec.ContainerResource.Target, string(spec.ContainerResource.Name)+": "
		if status.ContainerResource != nil {
			current = &status.ContainerResource.Current
		}
	default:
		return "<unknown type>"
	}
	quantity := func(q *apiresource.Quantity) string {
		if q == nil {
			return "<unknown>"
		}
		return q.String()
	}
	now := ptr.Deref(current, autoscalingv2.MetricValueStatus{})
	switch {
	case target.AverageValue != nil && (spec.External != nil || spec.Object != nil):
		return fmt.Sprintf("%s/%s (avg)", quantity(now.AverageValue), target.AverageValue)
	case target.AverageValue != nil:
		return fmt.Sprintf("%s%s/%s", named, quantity(now.AverageValue), target.AverageValue)
	case named == "":
		return fmt.Sprintf("%s/%s", quantity(now.Value), quantity(target.Value))
	}
	percent := func(p *int32, none string) string {
		if p == nil {
			return none
		}
		return fmt.Sprintf("%d%%", *p)
	}
	return named + percent(now.AverageUtilization, "<unknown>") + "/" + percent(target.AverageUtilization, "<auto>")
}
