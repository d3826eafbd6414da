package agent

import (
	"cmp"
	"context"
	"net/url"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// StoreHost returns the host of an S3 server, or "" for a provider's own.
func StoreHost(location store.Location, env map[string]string) string {
	endpoint := strings.TrimSpace(cmp.Or(location.Endpoint(), env["AWS_ENDPOINT_URL_S3"], env["AWS_ENDPOINT_URL"]))
	if !strings.Contains(endpoint, "://") {
		endpoint = "https://" + endpoint
	}
	u, err := url.Parse(endpoint)
	if err != nil {
		return ""
	}
	return strings.ToLower(u.Hostname())
}

// IsService reports whether a host is a Service, for a pod in a namespace.
func IsService(ctx context.Context, client coreclient.ServicesGetter, host, namespace string) (bool, error) {
	parts := strings.Split(host, ".")
	if len(parts) > 2 || parts[0] == "" {
		return len(parts) > 2 && parts[2] == "svc", nil
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	_, err := client.Services(append(parts, namespace)[1]).Get(ctx, parts[0], metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	return err == nil, err
}

// ServiceUnknown returns the warning for a store that may be a Service. The agents then don't use the cluster's DNS.
func ServiceUnknown(cause error) warning.Warning {
	return warning.Advisory(warning.Cost,
		"if the store is a Service of this cluster, write its host as NAME.NAMESPACE.svc in the location; that can't be checked: %s", cause)
}
