package discover

import (
	"fmt"
	"os"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// This part of the package reads the manifests of static pods.

// ParseStaticPod returns the pod in a manifest. It has at least one container.
func ParseStaticPod(manifest string) (*corev1.Pod, error) {
	pod := &corev1.Pod{}
	if err := input.UnmarshalYAML([]byte(manifest), pod); err != nil {
		return nil, err
	}
	if pod.Kind != "Pod" || len(pod.Spec.Containers) == 0 {
		return nil, fmt.Errorf("its kind is %q, with %d containers", pod.Kind, len(pod.Spec.Containers))
	}
	return pod, nil
}

// ReadStaticPod is [ParseStaticPod] for a file. It refuses a pipe, because reading one could block for ever.
func ReadStaticPod(path string) (*corev1.Pod, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("read %s: it is not a regular file", path)
	}
	text, err := input.ReadText(path)
	if err != nil {
		return nil, fmt.Errorf("read static pod manifest: %w", err)
	}
	pod, err := ParseStaticPod(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s is not a pod: %w", path, err)
	}
	return pod, nil
}
