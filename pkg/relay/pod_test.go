package relay

import (
	"flag"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

var update = flag.Bool("update", false, "write the golden files again")

var kubeadmPlace = Place{
	Namespace: "kube-system", Node: "node0",
	CA:      "/etc/kubernetes/pki/etcd/ca.crt",
	Cert:    "/etc/kubernetes/pki/etcd/healthcheck-client.crt",
	Key:     "/etc/kubernetes/pki/etcd/healthcheck-client.key",
	Members: []string{"10.0.0.1:2379"},
	Peers:   []string{"10.0.0.1:2380", "10.0.0.2:2380"},
}

func TestPod(t *testing.T) {
	got, err := yaml.Marshal(newPod("kubectl-etcd-relay-abc", kubeadmPlace, "example.com/relay@sha256:0", Pin{}, time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	golden := filepath.Join("testdata", "pod.yaml")
	if *update {
		if err := os.WriteFile(golden, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("pod (-want +got):\n%s", diff)
	}
}

// These restrictions must hold whatever else changes in the pod.
func TestPodIsHarmless(t *testing.T) {
	spec := newPod("x", kubeadmPlace, "i", Pin{}, time.Hour).Spec
	if spec.HostNetwork || spec.HostPID || spec.HostIPC || *spec.AutomountServiceAccountToken || spec.ServiceAccountName != "" {
		t.Errorf("it is more than a pod: %+v", spec)
	}
	if len(spec.Volumes) != 3 || len(spec.Containers) != 1 {
		t.Fatalf("%d volumes, %d containers", len(spec.Volumes), len(spec.Containers))
	}
	for i, volume := range spec.Volumes {
		if volume.HostPath == nil || *volume.HostPath.Type != corev1.HostPathFile || filepath.Ext(volume.HostPath.Path) == "" {
			t.Errorf("volume %s is no single file: %+v", volume.Name, volume.HostPath)
		}
		if mount := spec.Containers[0].VolumeMounts[i]; !mount.ReadOnly || mount.Name != volume.Name {
			t.Errorf("mount %+v", mount)
		}
	}
	security := spec.Containers[0].SecurityContext
	if !*security.ReadOnlyRootFilesystem || *security.AllowPrivilegeEscalation || security.Privileged != nil ||
		len(security.Capabilities.Drop) != 1 || security.Capabilities.Drop[0] != "ALL" || len(security.Capabilities.Add) > 0 {
		t.Errorf("security %+v", security)
	}
}

func TestPlaceValidate(t *testing.T) {
	if err := kubeadmPlace.validate(); err != nil {
		t.Error(err)
	}
	for name, change := range map[string]func(*Place){
		"a folder":        func(p *Place) { p.CA = "/etc/kubernetes/pki/etcd/" },
		"a relative path": func(p *Place) { p.Key = "ca.crt" },
		"a way up":        func(p *Place) { p.Cert = "/etc/kubernetes/pki/etcd/../ca.crt" },
		"no file":         func(p *Place) { p.Cert = "" },
		"the root":        func(p *Place) { p.Cert = "/" },
		"no node":         func(p *Place) { p.Node = "" },
		"no namespace":    func(p *Place) { p.Namespace = "" },
		"no member":       func(p *Place) { p.Members = nil },
		"no port":         func(p *Place) { p.Peers = []string{"10.0.0.1"} },
	} {
		place := kubeadmPlace
		change(&place)
		if err := place.validate(); err == nil {
			t.Errorf("%s was taken", name)
		}
	}
}

func TestPodInTheNodesNetwork(t *testing.T) {
	place := Place{Namespace: "kube-system", Node: "node0", HostNetwork: true}
	pod := newPod("r", place, "image", Pin{}, time.Hour)
	c := pod.Spec.Containers[0]
	if err := place.validate(); err != nil || !pod.Spec.HostNetwork || len(pod.Spec.Volumes)+len(c.VolumeMounts)+len(c.SecurityContext.Capabilities.Add) > 0 || c.Args[len(c.Args)-1] != "--listen=127.0.0.1:0" {
		t.Errorf("%v, %+v", err, pod.Spec)
	}
	if place.Key = "/etc"; place.validate() == nil {
		t.Error("one of three files is accepted")
	}
	for line, want := range map[string]int{LogLine(Pin{}): Port, LogLine(Pin{}) + " port 40000": 40000, LogLine(Pin{}) + " port x": 0} {
		if _, port, err := parseLogLine(line); port != want || (err != nil) != (want == 0) {
			t.Errorf("%s: %d, %v", line, port, err)
		}
	}
}

func TestOnlyPodsWithNodeFilesHaveTheirSELinuxType(t *testing.T) {
	for _, pod := range []*corev1.Pod{
		newPod("relay", kubeadmPlace, "image", Pin{}, time.Hour),
		newPod("without files", Place{HostNetwork: true}, "image", Pin{}, time.Hour),
		idlePod("helper", helperName, kubeadmPlace, "image", false, time.Hour),
	} {
		if got := pod.Spec.SecurityContext.SELinuxOptions; (got != nil && got.Type == "spc_t") != (len(pod.Spec.Volumes) > 0) {
			t.Errorf("%s has %v", pod.Name, got)
		}
	}
}
