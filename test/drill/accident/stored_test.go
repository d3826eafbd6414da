//go:build linux && drills

package accident

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// playStoredForms changes objects whose values in etcd are of no use without the API server, and one whose revert destroys data.
func (c *cluster) playStoredForms(t *testing.T) {
	c.clear(t)
	c.Kubectl(t, "", "create", "namespace", "forms")
	c.Kubectl(t, "", "label", "namespace", "forms", "drill=yes")
	c.Kubectl(t, "", "create", "secret", "generic", "db", "--from-literal=password=old", "-n", "forms")
	c.Kubectl(t, shrinkingSet, "create", "-f", "-", "-n", "forms")
	objects := []string{"secret/db"}
	if strings.Contains(c.Kubectl(t, "", "api-resources", "-o", "name"), "resourceclaimtemplates") { // Kubernetes 1.34 stores them as a beta
		c.Kubectl(t, claimTemplate, "create", "-f", "-", "-n", "forms")
		objects = append(objects, "resourceclaimtemplate/gpu")
	}
	time.Sleep(pause)
	intact, backup := fmt.Sprint(c.advance(t)), filepath.Join(t.TempDir(), "snapshot.db")
	if _, ok := c.run(t, "backup", "-f", backup); !ok {
		t.Fatal("the backup has failed")
	}
	for _, object := range objects {
		for _, args := range [][]string{{"undo", "--since", ""}, {"revert", object, "--at", intact}, {"revert", "-l", "team=b", "--at", intact}} {
			if args[0] == "undo" {
				args[2] = fmt.Sprint(c.advance(t))
			}
			c.Kubectl(t, "", "label", object, "team=b", "-n", "forms")
			_, ok := c.run(t, append(args, "-n", "forms", "--yes")...)
			if labels := c.Kubectl(t, "", "get", object, "-n", "forms", "-o", "jsonpath={.metadata.labels}"); !ok || strings.Contains(labels, "team") {
				t.Fatalf("%s of %s: the exit code is 0: %t, and the labels are %s", args[0], object, ok, labels)
			}
		}
	}
	if len(objects) > 1 { // the API server can't convert what is in a backup
		c.Kubectl(t, "", "label", objects[1], "team=b", "-n", "forms")
		for _, selection := range []string{objects[1], "resourceclaimtemplates"} {
			if out, ok := c.run(t, "revert", selection, "--from-file", backup, "-n", "forms", "--yes"); !ok && !strings.Contains(out, "set them by hand") {
				t.Errorf("revert %s from a backup has failed without a way on", selection)
			}
		}
	}

	c.Kubectl(t, "", "scale", "statefulset/db", "--replicas=2", "-n", "forms")
	revert := []string{"revert", "statefulset/db", "--at", intact, "-n", "forms", "--yes"}
	for i, args := range [][]string{revert, append(revert, "--overrule", "data-loss")} {
		_, ok := c.run(t, args...)
		replicas := c.Kubectl(t, "", "get", "statefulset/db", "-n", "forms", "-o", "jsonpath={.spec.replicas}")
		if agreed := i == 1; ok != agreed || (replicas == "0") != agreed {
			t.Errorf("with consent: %t; the exit code is 0: %t, and there are %s replicas", agreed, ok, replicas)
		}
	}
}

// playUndoneCreation lets an undo delete a namespace, after somebody else has left it.
func (c *cluster) playUndoneCreation(t *testing.T) {
	time.Sleep(pause)
	since := fmt.Sprint(c.advance(t) + 1)
	c.Kubectl(t, "", "create", "namespace", "new")
	c.Kubectl(t, "", "create", "deployment", "web", "--image=web", "-n", "new")
	undo := []string{"undo", "--since", since, "--until", fmt.Sprint(c.advance(t)), "--yes", "--overrule", "data-loss"}
	c.Kubectl(t, "", "create", "configmap", "bobs", "-n", "new")
	if out, ok := c.run(t, undo...); ok || !strings.Contains(out, "new/bobs would be deleted with it") {
		t.Fatal("the undo doesn't spare somebody else's object")
	}
	if out, _ := c.run(t, "undelete", "-n", "new"); !strings.Contains(out, "nothing is missing") || !strings.Contains(out, "an undo has deleted") {
		t.Error("the list takes the undo for an accident")
	}
	c.Kubectl(t, "", "delete", "configmap", "bobs", "-n", "new")
	if _, ok := c.run(t, undo...); !ok || c.Kubectl(t, "", "get", "namespace", "new", "--ignore-not-found") != "" {
		t.Error("the empty namespace is not deleted")
	}
}

// playPendingRelease undoes an installation that Helm has not finished.
func (c *cluster) playPendingRelease(t *testing.T) {
	time.Sleep(pause)
	undo := []string{"undo", "--since", fmt.Sprint(c.advance(t) + 1), "-n", "forms", "--yes"}
	c.Kubectl(t, pendingRecord, "create", "-f", "-", "-n", "forms", "--field-manager=helm")
	records := func() string {
		return c.Kubectl(t, "", "get", "secrets", "-l", "owner=helm", "-n", "forms", "-o", "name")
	}
	if out, ok := c.run(t, undo...); ok || !strings.Contains(out, "--overrule running") || records() == "" {
		t.Fatal("the undo doesn't wait for Helm")
	}
	if _, ok := c.run(t, append(undo, "--overrule", "running")...); !ok || records() != "" {
		t.Error("the record of a Helm that was killed stays")
	}
}

// playHeldRollout deletes a StatefulSet in the middle of a staged update. Only with its status does it stay there.
func (c *cluster) playHeldRollout(t *testing.T) {
	const held = `{"spec": {"replicas": 1, "updateStrategy": {"rollingUpdate": {"partition": 1}}}}`
	c.Kubectl(t, "", "create", "serviceaccount", "db", "-n", "forms")
	c.Kubectl(t, "", "set", "serviceaccount", "statefulset/db", "db", "-n", "forms")
	c.Kubectl(t, "", "patch", "statefulset/db", "-p", held, "-n", "forms")
	c.Kubectl(t, "", "wait", "statefulset/db", "--for=jsonpath={.status.replicas}=1", "-n", "forms")
	c.Kubectl(t, "", "set", "image", "statefulset/db", "db=canary", "-n", "forms")
	generation := c.Kubectl(t, "", "get", "statefulset/db", "-n", "forms", "-o", "jsonpath={.metadata.generation}")
	c.Kubectl(t, "", "wait", "statefulset/db", "--for=jsonpath={.status.observedGeneration}="+generation, "-n", "forms")
	c.Kubectl(t, "", "delete", "statefulset/db", "-n", "forms")
	undelete := []string{"undelete", "statefulset/db", "-n", "forms", "--yes"}
	c.operator = c.Kubeconfig // it shows no etcd
	if out, ok := c.run(t, undelete...); ok || !strings.Contains(out, "partition") {
		t.Fatal("a copy gives every Pod the newest template")
	}
	c.operator = ""
	if _, ok := c.run(t, undelete...); !ok {
		t.Error("it doesn't come back in etcd")
	}
}

func TestStoredForms(t *testing.T) {
	if *as != "" {
		t.Skip("this is about the values in etcd")
	}
	eachSeed(t, []uint64{1}, func(uint64) bool { return true }, func(t *testing.T, c *cluster, _ uint64) {
		c.playStoredForms(t)
		c.playUndoneCreation(t)
		c.playPendingRelease(t)
		c.playHeldRollout(t)
	})
}

const (
	claimTemplate = `{"apiVersion": "resource.k8s.io/v1", "kind": "ResourceClaimTemplate", "metadata": {"name": "gpu"},
		"spec": {"spec": {"devices": {"requests": [{"name": "a", "exactly": {"deviceClassName": "gpu.example.com"}}]}}}}`
	pendingRecord = `{"apiVersion": "v1", "kind": "Secret", "type": "helm.sh/release.v1", "metadata": {"name": "sh.helm.release.v1.web.v1",
		"labels": {"owner": "helm", "name": "web", "version": "1", "status": "pending-install"}}}`
	shrinkingSet = `{"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db"}, "spec": {
		"replicas": 0, "persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"}, "selector": {"matchLabels": {"app": "db"}},
		"template": {"metadata": {"labels": {"app": "db"}}, "spec": {"containers": [{"name": "db", "image": "db"}]}}}}`
)
