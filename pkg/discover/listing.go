package discover

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/pager"
)

const (
	// pageSize limits the size of each response in a large cluster.
	pageSize = 500
	// requestTimeout is the timeout for each request. An API server whose etcd is down
	// accepts requests but doesn't answer.
	requestTimeout = 10 * time.Second
	// cached is the resource version that the API server answers from its cache, without
	// etcd.
	cached = "0"
)

// listing has the pods of one place.
type listing struct {
	place
	pods  []corev1.Pod
	stale bool  // read from the API server's cache, because etcd did not answer
	err   error // set if the user may not list the pods
}

// listPods lists the pods of all places concurrently. If the user may not list the pods of a place, its
// listing has the error. All other errors are returned.
func listPods(ctx context.Context, client Client, places []place) ([]listing, error) {
	found := make([]listing, len(places))
	group, ctx := errgroup.WithContext(ctx)
	for i, at := range places {
		group.Go(func() error {
			var err error
			found[i], err = listPlace(ctx, client, at)
			return err
		})
	}
	return found, group.Wait()
}

// listPlace lists the pods of one place. If etcd does not answer, it lists them from the API server's cache,
// because users need this program most when etcd is down.
func listPlace(ctx context.Context, client Client, at place) (listing, error) {
	found := listing{place: at}
	var err error
	if found.pods, err = listPages(ctx, client, at, ""); isUnanswered(ctx, err) {
		found.stale = true
		found.pods, err = listPages(ctx, client, at, cached)
	}
	if apierrors.IsForbidden(err) {
		found.err = fmt.Errorf("list pods in %s: %w", at.where(), err)
		return found, nil
	}
	if err != nil {
		return found, fmt.Errorf("list pods: %w", err) // the place that fails first may be another distribution's
	}
	return found, nil
}

func (p place) where() string {
	if p.namespace == "" {
		return "all namespaces"
	}
	return "namespace " + p.namespace
}

func listPages(ctx context.Context, client Client, at place, version string) ([]corev1.Pod, error) {
	page := func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		return client.CoreV1().Pods(at.namespace).List(ctx, options)
	}
	pages := pager.New(page)
	pages.PageSize = pageSize
	list, _, err := pages.List(ctx, metav1.ListOptions{LabelSelector: at.selector, ResourceVersion: version})
	if err != nil {
		return nil, err
	}
	var pods []corev1.Pod
	err = meta.EachListItem(list, func(item runtime.Object) error {
		pod, ok := item.(*corev1.Pod)
		if !ok {
			return fmt.Errorf("decode pod list: got %T", item)
		}
		pods = append(pods, *pod)
		return nil
	})
	return pods, err
}

// isUnanswered reports whether the API server answers but could not read its etcd.
func isUnanswered(ctx context.Context, err error) bool {
	if err == nil || ctx.Err() != nil {
		return false
	}
	if errors.Is(err, context.DeadlineExceeded) || apierrors.IsTimeout(err) {
		return true
	}
	var status apierrors.APIStatus
	return errors.As(err, &status) && status.Status().Code >= http.StatusInternalServerError
}

// mayList reports whether the user may list the pods of a namespace.
func mayList(listings []listing, namespace string) bool {
	return slices.ContainsFunc(listings, func(l listing) bool { return l.namespace == namespace && l.err == nil })
}
