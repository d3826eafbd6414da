package relay

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// leeway is how long after its deadline a pod may still run: the kubelet counts from the pod's
// start, and sweep from its creation.
const leeway = 2 * time.Minute

// readTime is how long after its creation a rejected pod is kept.
const readTime = 30 * time.Second

// sweep deletes pods that earlier runs left behind: those that have ended, and those that are past
// their deadline. It keeps pods that somebody may still use. now is the time on the API server's
// clock, like the pods' creation times.
func sweep(ctx context.Context, client Client, namespace string, now time.Time) error {
	pods, err := client.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		return fmt.Errorf("list relays in %s: %w", namespace, err)
	}
	var errs []error
	for _, pod := range pods.Items {
		if !isLeft(&pod, now) {
			continue
		}
		if err := deletePod(ctx, client, pod.Namespace, pod.Name, pod.UID); err != nil && !apierrors.IsNotFound(err) {
			errs = append(errs, fmt.Errorf("delete pod %s/%s, which an earlier run left: %w", pod.Namespace, pod.Name, err))
		}
	}
	return errors.Join(errs...)
}

// isLeft reports whether the pod can no longer be in use.
func isLeft(pod *corev1.Pod, now time.Time) bool {
	if pod.DeletionTimestamp != nil {
		return false // it is being deleted
	}
	if pod.Status.Reason != "" && now.Sub(pod.CreationTimestamp.Time) < readTime {
		return false // the kubelet has rejected it, and its caller has yet to read why
	}
	if pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
		return true
	}
	limit := pod.Spec.ActiveDeadlineSeconds
	return limit != nil && now.After(pod.CreationTimestamp.Add(time.Duration(*limit)*time.Second+leeway))
}

// deletePod deletes a pod. If uid is not empty, another pod with the same name is not deleted.
// Our pods have nothing to save, so the API server need not keep one until its kubelet has stopped it, which takes seconds.
func deletePod(ctx context.Context, client Client, namespace, name string, uid types.UID) error {
	options := metav1.DeleteOptions{GracePeriodSeconds: new(int64)}
	if uid != "" {
		options.Preconditions = &metav1.Preconditions{UID: &uid}
	}
	err := client.CoreV1().Pods(namespace).Delete(ctx, name, options)
	if apierrors.IsConflict(err) { // another UID, so our pod is gone
		return apierrors.NewNotFound(corev1.Resource("pods"), name)
	}
	return err
}
