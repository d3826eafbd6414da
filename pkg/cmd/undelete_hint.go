package cmd

import (
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// undeleteCommand returns the command that brings back an object, with more flags.
func undeleteCommand(o registry.Object, flags ...string) command.Command {
	bringBack := []string{"undelete", o.ResourceName() + "/" + o.Name}
	if o.Namespace != "" {
		bringBack = append(bringBack, "-n", o.Namespace)
	}
	bringBack = append(bringBack, flags...)
	return command.New(command.Cluster, bringBack...)
}

// deletionRank says how likely a user is to want a deleted object back. It is 0 if undelete can't bring it
// back.
func deletionRank(o registry.Object) int {
	switch resource := o.ResourceName(); {
	case o.Name == "" || undelete.IsTransient(resource):
		return 0
	case slices.Contains([]string{"pods", "replicasets", "controllerrevisions", "endpoints", "endpointslices", "ipaddresses"}, resource):
		return 1 // usually deleted by a controller
	case resource == "namespaces" || resource == "customresourcedefinitions.apiextensions.k8s.io":
		return 3 // brings back its contents too
	}
	return 2
}

// ownEtcd reports whether an etcd stores the objects of the kubeconfig's cluster, and not its Events or a tenant's.
func ownEtcd(c *connect.Cluster) bool {
	return c.Kubernetes != nil && c.Name == "main" && (c.Namespace == "" || c.Namespace == metav1.NamespaceSystem)
}

// terminatingNamespace returns the namespace whose deletion began last, if etcd still remembers its contents.
// It returns "" if there is none, or if the API server doesn't answer promptly.
func terminatingNamespace(ctx context.Context, client connect.Client, now time.Time) (name string) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	list, err := client.CoreV1().Namespaces().List(ctx, metav1.ListOptions{FieldSelector: "status.phase=Terminating", ResourceVersion: "0"})
	if err != nil {
		return ""
	}
	since := now.Add(-compactionInterval)
	for _, namespace := range list.Items {
		if at := namespace.DeletionTimestamp; at != nil && at.After(since) {
			name, since = namespace.Name, at.Time
		}
	}
	return name
}
