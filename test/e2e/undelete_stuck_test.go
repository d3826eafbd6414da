//go:build e2e

package e2e

import (
	"fmt"
	"strings"

	sh "mvdan.cc/sh/v3/shell"
)

const (
	diskOfScene = `{apiVersion: v1, kind: PersistentVolume, metadata: {name: NS}, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce],
  persistentVolumeReclaimPolicy: Retain, storageClassName: NS, hostPath: {path: /tmp/NS}}}`
	claimOfScene = `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: NS},
  spec: {accessModes: [ReadWriteOnce], storageClassName: NS, resources: {requests: {storage: 1Gi}}}}`
	userOfClaim = `{apiVersion: v1, kind: Pod, metadata: {name: %s, namespace: NS}, spec: {terminationGracePeriodSeconds: 1, tolerations: [{operator: Exists}],
  containers: [{name: c, image: "registry.k8s.io/pause:3.10.2", volumeMounts: [{name: d, mountPath: /d}]}], volumes: [{name: d, persistentVolumeClaim: {claimName: data}}]}}`
)

// A volume, its claim and a custom resource are stuck in Terminating. The Pod that uses them notices nothing, and they work
// as before: another Pod can use the claim, and the next deletion ends.
func undeleteStuck(s *scene) {
	widget := s.widgets() + "/one"
	finalize := func(finalizers string) {
		kubectl(s.T, "patch", "-n", s.ns, widget, "--type=merge", "-p", `{"metadata": {"finalizers": `+finalizers+`}}`)
	}
	finalize(`["example.com/has-data"]`)
	s.removeAtEnd("pv", s.ns)
	s.apply(diskOfScene)
	s.apply(claimOfScene)
	s.apply(fmt.Sprintf(userOfClaim, "writer"))
	s.until("pod/writer", ".status.phase", "Running")
	objects := []string{"pv/" + s.ns, "pvc/data", widget}
	state := func() string {
		return kubectl(s.T, append([]string{"get", "-n", s.ns, "-o", "custom-columns=:.metadata.uid,:.metadata.deletionTimestamp,:.metadata.finalizers," +
			":.status.phase,:.status.containerStatuses[0].containerID", "pod/writer"}, objects...)...)
	}
	before := state()
	remove := func() { kubectl(s.T, append([]string{"delete", "-n", s.ns, "--wait=false"}, objects...)...) }

	remove()
	s.says(s.undelete("pvc/data"), "waits for the Pod writer, and is cancelled", s.ns+" is being deleted too")
	s.says(s.undelete("pv/"+s.ns, "--wait", "5s"), "waits for its claim "+s.ns+"/data, and is cancelled")
	s.says(s.undelete(widget), "waits for the finalizer example.com/has-data, and is cancelled")
	remove()
	s.says(s.undelete(objects[0], objects[1], objects[2], "--wait", "5s"), "ok: ", "3 objects")
	s.apply(fmt.Sprintf(userOfClaim, "reader"))
	s.until("pod/reader", ".status.phase", "Running")
	if after := state(); after != before {
		s.Errorf("before:%s\nafter:%s", before, after)
	}

	finalize("null")
	s.remove("pod/writer", "pod/reader", "pvc/data", "pv/"+s.ns, widget)
}

// A tool has created a claim, a Service and a Node again. The printed commands bring back what the old ones had.
func undeleteReplaced(s *scene) {
	const service = `{apiVersion: v1, kind: Service, metadata: {name: dns, namespace: NS}, spec: {ports: [{port: %d}]}}`
	const machine = `{apiVersion: v1, kind: Node, metadata: {name: NS, labels: {%s}}, spec: {providerID: %s, taints: [%s]}}`
	s.removeAtEnd("pv", s.ns)
	s.removeAtEnd("node", s.ns)
	s.apply(diskOfScene)
	s.apply(claimOfScene)
	s.apply(fmt.Sprintf(service, 53))
	s.apply(fmt.Sprintf(machine, "team: db", "old", "{key: gpu, effect: NoSchedule}"))
	s.until("pvc/data", ".status.phase", "Bound")
	address := s.get("service/dns", ".spec.clusterIP")
	s.remove("pvc/data", "service/dns", "node/"+s.ns)
	s.apply(claimOfScene)
	s.apply(fmt.Sprintf(service, 54))
	s.apply(fmt.Sprintf(machine, "", "new", "{key: fresh, effect: NoSchedule}"))
	s.until("pv/"+s.ns, ".status.phase", "Released")

	s.follow(s.refused("pvc/data", "the old data is on the volume "+s.ns), "kubectl patch ")
	s.until("pvc/data", ".spec.volumeName", s.ns)

	said := s.followTo(1, s.refused("node/"+s.ns, ".metadata.labels[team]", ".spec.taints"), "kubectl etcd revert ")
	s.says(said, "except for its UID", "and .spec.providerID")
	s.says(s.get("node/"+s.ns, ".metadata.labels.team")+" "+s.get("node/"+s.ns, ".spec.taints[*].key"), "db ", "gpu")
	s.remove("node/" + s.ns)

	said = s.followTo(1, s.refused("service/dns", ".spec.clusterIP", ".spec.ports"), "kubectl etcd revert ")
	s.until("service/dns", ".spec.ports[0].port", "53")
	s.follow(said, "kubectl etcd undelete ") // the dry run
	s.follow(said, "kubectl delete ")
	_, last, _ := strings.Cut(said, "kubectl delete ")
	s.follow(last, "kubectl etcd undelete ")
	s.until("service/dns", ".spec.clusterIP", address)
}

// refused runs an undelete that can't bring back its object, and returns what it has printed.
func (s *scene) refused(object string, parts ...string) string {
	s.Helper()
	got := runWithCerts(s.T, "undelete", object, "-n", s.ns, "--yes", "--wait", "0")
	got.wantExit(s.T, 1)
	s.says(got.stdout, parts...)
	return got.stdout + got.stderr
}

// follow runs the printed command that begins with some words, and returns what that has printed.
func (s *scene) follow(said, words string) string {
	s.Helper()
	return s.followTo(0, said, words)
}

// followTo is follow for a command that ends with an exit code.
func (s *scene) followTo(code int, said, words string) string {
	s.Helper()
	_, rest, found := strings.Cut(said, words)
	args, err := sh.Fields(words+rest[:max(0, strings.IndexAny(rest, "&\n"))], nil)
	if !found || err != nil {
		s.Fatalf("no command begins with %q: %v\n%s", words, err, said)
	}
	if args[1] != "etcd" {
		return kubectl(s.T, args[1:]...)
	}
	got := run(s.T, append(args[2:], "--yes")...)
	got.wantExit(s.T, code)
	return got.stdout + got.stderr
}
