package serve

// builtin is a built-in resource of Kubernetes.
type builtin struct {
	group, version string
	plural, kind   string
	namespaced     bool
	short          string // comma-separated names
	category       string
}

// builtins are the resources that Kubernetes 1.37 stores, in the order and the versions of its API.
// If objects exist, their stored version is used instead of version.
//
// The list is from Kubernetes' api/discovery and test/integration/etcd/data.go.
var builtins = []builtin{
	{"", "v1", "configmaps", "ConfigMap", true, "cm", ""},
	{"", "v1", "endpoints", "Endpoints", true, "ep", ""},
	{"", "v1", "events", "Event", true, "ev", ""},
	{"", "v1", "limitranges", "LimitRange", true, "limits", ""},
	{"", "v1", "namespaces", "Namespace", false, "ns", ""},
	{"", "v1", "nodes", "Node", false, "no", ""},
	{"", "v1", "persistentvolumeclaims", "PersistentVolumeClaim", true, "pvc", ""},
	{"", "v1", "persistentvolumes", "PersistentVolume", false, "pv", ""},
	{"", "v1", "pods", "Pod", true, "po", "all"},
	{"", "v1", "podtemplates", "PodTemplate", true, "", ""},
	{"", "v1", "replicationcontrollers", "ReplicationController", true, "rc", "all"},
	{"", "v1", "resourcequotas", "ResourceQuota", true, "quota", ""},
	{"", "v1", "secrets", "Secret", true, "", ""},
	{"", "v1", "serviceaccounts", "ServiceAccount", true, "sa", ""},
	{"", "v1", "services", "Service", true, "svc", "all"},
	{"apiregistration.k8s.io", "v1", "apiservices", "APIService", false, "", "api-extensions"},
	{"apps", "v1", "controllerrevisions", "ControllerRevision", true, "", ""},
	{"apps", "v1", "daemonsets", "DaemonSet", true, "ds", "all"},
	{"apps", "v1", "deployments", "Deployment", true, "deploy", "all"},
	{"apps", "v1", "replicasets", "ReplicaSet", true, "rs", "all"},
	{"apps", "v1", "statefulsets", "StatefulSet", true, "sts", "all"},
	{"events.k8s.io", "v1", "events", "Event", true, "ev", ""},
	{"autoscaling", "v2", "horizontalpodautoscalers", "HorizontalPodAutoscaler", true, "hpa", "all"},
	{"batch", "v1", "cronjobs", "CronJob", true, "cj", "all"},
	{"batch", "v1", "jobs", "Job", true, "", "all"},
	{"certificates.k8s.io", "v1", "certificatesigningrequests", "CertificateSigningRequest", false, "csr", ""},
	{"certificates.k8s.io", "v1beta1", "clustertrustbundles", "ClusterTrustBundle", false, "", ""},
	{"certificates.k8s.io", "v1beta1", "podcertificaterequests", "PodCertificateRequest", true, "", ""},
	{"networking.k8s.io", "v1", "ingressclasses", "IngressClass", false, "", ""},
	{"networking.k8s.io", "v1", "ingresses", "Ingress", true, "ing", ""},
	{"networking.k8s.io", "v1", "ipaddresses", "IPAddress", false, "ip", ""},
	{"networking.k8s.io", "v1", "networkpolicies", "NetworkPolicy", true, "netpol", ""},
	{"networking.k8s.io", "v1", "servicecidrs", "ServiceCIDR", false, "", ""},
	{"policy", "v1", "poddisruptionbudgets", "PodDisruptionBudget", true, "pdb", ""},
	{"rbac.authorization.k8s.io", "v1", "clusterrolebindings", "ClusterRoleBinding", false, "", ""},
	{"rbac.authorization.k8s.io", "v1", "clusterroles", "ClusterRole", false, "", ""},
	{"rbac.authorization.k8s.io", "v1", "rolebindings", "RoleBinding", true, "", ""},
	{"rbac.authorization.k8s.io", "v1", "roles", "Role", true, "", ""},
	{"storage.k8s.io", "v1", "csidrivers", "CSIDriver", false, "", ""},
	{"storage.k8s.io", "v1", "csinodes", "CSINode", false, "", ""},
	{"storage.k8s.io", "v1", "csistoragecapacities", "CSIStorageCapacity", true, "", ""},
	{"storage.k8s.io", "v1", "storageclasses", "StorageClass", false, "sc", ""},
	{"storage.k8s.io", "v1", "volumeattachments", "VolumeAttachment", false, "", ""},
	{"storage.k8s.io", "v1", "volumeattributesclasses", "VolumeAttributesClass", false, "vac", ""},
	{"admissionregistration.k8s.io", "v1", "mutatingadmissionpolicies", "MutatingAdmissionPolicy", false, "", "api-extensions"},
	{"admissionregistration.k8s.io", "v1", "mutatingadmissionpolicybindings", "MutatingAdmissionPolicyBinding", false, "", "api-extensions"},
	{"admissionregistration.k8s.io", "v1", "mutatingwebhookconfigurations", "MutatingWebhookConfiguration", false, "", "api-extensions"},
	{"admissionregistration.k8s.io", "v1", "validatingadmissionpolicies", "ValidatingAdmissionPolicy", false, "", "api-extensions"},
	{"admissionregistration.k8s.io", "v1", "validatingadmissionpolicybindings", "ValidatingAdmissionPolicyBinding", false, "", "api-extensions"},
	{"admissionregistration.k8s.io", "v1", "validatingwebhookconfigurations", "ValidatingWebhookConfiguration", false, "", "api-extensions"},
	{"apiextensions.k8s.io", "v1", "customresourcedefinitions", "CustomResourceDefinition", false, "crd,crds", "api-extensions"},
	{"scheduling.k8s.io", "v1", "priorityclasses", "PriorityClass", false, "pc", ""},
	{"scheduling.k8s.io", "v1beta1", "podgroups", "PodGroup", true, "", ""},
	{"scheduling.k8s.io", "v1beta1", "workloads", "Workload", true, "", ""},
	{"scheduling.k8s.io", "v1alpha3", "compositepodgroups", "CompositePodGroup", true, "", ""},
	{"coordination.k8s.io", "v1", "leases", "Lease", true, "", ""},
	{"coordination.k8s.io", "v1beta1", "leasecandidates", "LeaseCandidate", true, "", ""},
	{"node.k8s.io", "v1", "runtimeclasses", "RuntimeClass", false, "", ""},
	{"discovery.k8s.io", "v1", "endpointslices", "EndpointSlice", true, "", ""},
	{"resource.k8s.io", "v1", "deviceclasses", "DeviceClass", false, "", ""},
	{"resource.k8s.io", "v1beta2", "devicetaintrules", "DeviceTaintRule", false, "", ""},
	{"resource.k8s.io", "v1", "resourceclaims", "ResourceClaim", true, "", ""},
	{"resource.k8s.io", "v1", "resourceclaimtemplates", "ResourceClaimTemplate", true, "", ""},
	{"resource.k8s.io", "v1", "resourceslices", "ResourceSlice", false, "", ""},
	{"resource.k8s.io", "v1alpha3", "resourcepoolstatusrequests", "ResourcePoolStatusRequest", false, "", ""},
	{"flowcontrol.apiserver.k8s.io", "v1", "flowschemas", "FlowSchema", false, "", ""},
	{"flowcontrol.apiserver.k8s.io", "v1", "prioritylevelconfigurations", "PriorityLevelConfiguration", false, "", ""},
	{"internal.apiserver.k8s.io", "v1alpha1", "storageversions", "StorageVersion", false, "", ""},
	{"storagemigration.k8s.io", "v1beta1", "storageversionmigrations", "StorageVersionMigration", false, "", ""},
	{"lifecycle.k8s.io", "v1alpha1", "evictionrequests", "EvictionRequest", true, "", ""},
	{"lifecycle.k8s.io", "v1alpha1", "evictions", "Eviction", true, "", ""},
}
