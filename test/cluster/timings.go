//go:build unix

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

// useDefaultTimings undoes, on a node that has not booted yet, what kubeadm-init.yaml and startupPatch shorten.
func (n *Node) useDefaultTimings(context.Context) error {
	if err := defaultKubeletTimings(n.Path("/var/lib/kubelet/config.yaml")); err != nil {
		return fmt.Errorf("reset the kubelet's timings on %s: %w", n.Name, err)
	}
	for _, part := range []Part{Etcd, APIServer, ControllerManager, Scheduler} {
		if err := n.defaultPodTimings(part); err != nil {
			return fmt.Errorf("reset the timings of %s on %s: %w", part, n.Name, err)
		}
	}
	return nil
}

func defaultKubeletTimings(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var config map[string]json.RawMessage
	if err := yaml.Unmarshal(text, &config); err != nil {
		return err
	}
	for _, setting := range []string{"syncFrequency", "fileCheckFrequency", "crashLoopBackOff", "featureGates", "authorization"} {
		delete(config, setting)
	}
	if text, err = yaml.Marshal(config); err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o600)
}

func (n *Node) defaultPodTimings(part Part) error {
	pod, err := n.manifest(part)
	if err != nil {
		return err
	}
	container := &pod.Spec.Containers[0]
	container.Command = slices.DeleteFunc(container.Command, func(flag string) bool { return strings.HasPrefix(flag, "--request-timeout=") })
	probe := container.StartupProbe
	probe.InitialDelaySeconds, probe.PeriodSeconds, probe.FailureThreshold = 10, 10, 24 // kubeadm's StartupProbe
	return n.writeManifest(part, pod)
}
