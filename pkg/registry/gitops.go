package registry

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// This part of the package recognizes the objects that Argo CD or Flux keeps as a repository says. These tools undo other changes.

// The tools.
const (
	argo = "Argo CD"
	flux = "Flux"
)

// MarkedByGitOps returns the tool whose label or annotation an object has, or "" if it has none.
func MarkedByGitOps(labels, annotations map[string]string) string {
	switch {
	case annotations["argocd.argoproj.io/tracking-id"] != "", labels["argocd.argoproj.io/instance"] != "":
		return argo
	case labels["kustomize.toolkit.fluxcd.io/name"] != "", labels["helm.toolkit.fluxcd.io/name"] != "":
		return flux
	}
	return ""
}

// GitOpsManager is Marked, and also asks who has written the object. Before version 3, Argo CD's only mark is by default
// app.kubernetes.io/instance, which many other objects have too.
func GitOpsManager(object metav1.ObjectMeta) string {
	if tool := MarkedByGitOps(object.Labels, object.Annotations); tool != "" {
		return tool
	}
	for _, writer := range object.ManagedFields {
		if writer.Manager == "argocd-controller" || writer.Manager == "argocd-application-controller" {
			return argo
		}
	}
	return ""
}
