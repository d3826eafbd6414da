package past

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
)

var errAggregated = errors.New("neither built in nor a custom resource")

// refuseAggregated returns an error for a type of an aggregated API server. Such a server stores its objects where
// it likes: Calico's uses custom resources of another group. If the user may not read APIServices, every type passes.
func (o *objectOptions) refuseAggregated(ctx context.Context, mapper meta.RESTMapper, resource schema.GroupVersionResource) error {
	api, err := o.api()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, connect.APITimeout)
	defer cancel()
	return explainAggregated(ctx, api.Client, mapper, resource)
}

func explainAggregated(ctx context.Context, client dynamic.Interface, mapper meta.RESTMapper, resource schema.GroupVersionResource) error {
	server := aggregatedServer(ctx, client, resource.GroupVersion())
	if server == "" {
		return nil
	}
	err := fmt.Errorf("%s is %w: the aggregated API server %s stores it in its own way", resource.GroupResource(), errAggregated, server)
	if definition := definitionLike(ctx, client, mapper, resource); definition != "" {
		return command.WithHint(err, "it may be stored as a custom resource, so run this again with the type %s; see the names there: kubectl get %s -A",
			command.Quote(definition), command.Quote(definition))
	}
	return command.WithHint(err, "use that server's own backup; if it stores custom resources, name their type instead: kubectl get crd")
}

// aggregatedServer returns NAMESPACE/NAME of the Service that serves an API, or "" if none is known.
func aggregatedServer(ctx context.Context, client dynamic.Interface, api schema.GroupVersion) string {
	services := client.Resource(schema.GroupVersionResource{Group: "apiregistration.k8s.io", Version: "v1", Resource: "apiservices"})
	registered, err := services.Get(ctx, api.Version+"."+api.Group, metav1.GetOptions{})
	if err != nil {
		return ""
	}
	namespace, _, _ := unstructured.NestedString(registered.Object, "spec", "service", "namespace")
	name, _, _ := unstructured.NestedString(registered.Object, "spec", "service", "name")
	if name == "" {
		return ""
	}
	return namespace + "/" + name
}

// definitionLike returns the name of a CustomResourceDefinition with the plural of a resource, or "".
func definitionLike(ctx context.Context, client dynamic.Interface, mapper meta.RESTMapper, resource schema.GroupVersionResource) string {
	definitions := client.Resource(schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"})
	others, _ := mapper.ResourcesFor(schema.GroupVersionResource{Resource: resource.Resource}) // without them, the hint is more general
	for _, other := range others {
		name := other.GroupResource().String()
		if _, err := definitions.Get(ctx, name, metav1.GetOptions{}); err == nil && other.Group != resource.Group {
			return name
		}
	}
	return ""
}
