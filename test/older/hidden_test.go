//go:build older && linux

package older

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/test/controlplane"
)

func TestWithoutEtcd(t *testing.T) {
	c := start(t, controlplane.Oldest())
	t.Run("hidden", c.hidden)
	t.Run("one Role", c.oneRole)
	t.Run("hesitation", c.hesitation)
}

// hidden: an administrator undoes changes and the deletion of a namespace through the API server.
func (c cluster) hidden(t *testing.T) {
	run := func(command string, args ...string) string {
		t.Helper()
		out, err := c.plugin(t, command, args...)
		must(t, err)
		contains(t, out, "the API server is read instead")
		return out
	}
	objects := c.shop(t, "hidden")
	then := c.revision(t)
	c.Kubectl(t, "", "patch", "-n", "hidden", "widget/first", "--type=merge", "-p", `{"spec":{"color":"red"}}`)
	contains(t, run("history", "widget/first", "-n", "hidden"), "changed by kubectl-patch", ".spec.color  green → red")
	contains(t, run("diff", "widget/first", "-n", "hidden", "--at", then), "-  color: green\n+  color: red\n")
	contains(t, run("diff", "-n", "hidden", "--at", then), "first")
	contains(t, run("at", then, "--", "kubectl", "get", "deployments,widgets", "-n", "hidden", "-o", "wide"), "web:1", "green")
	run("revert", "widget/first", "-n", "hidden", "--at", then, "--yes")
	contains(t, c.Kubectl(t, "", "get", "widget/first", "-n", "hidden"), "green")

	list := append([]string{"get", "-n", "hidden", "-o", "custom-columns=:.kind,:.metadata.name,:.spec.clusterIPs,:.spec.ports,:.data"}, objects...)
	before := c.Kubectl(t, "", list...)
	c.Kubectl(t, "", "delete", "namespace", "hidden")
	contains(t, run("undelete"), "namespace hidden")
	contains(t, run("undelete", "namespace/hidden", "--yes"), "new UIDs")
	if after := c.Kubectl(t, "", list...); after != before {
		t.Errorf("before:%s\nafter:%s", before, after)
	}
}

// oneRole: a user who may use only the ConfigMaps of one namespace gets those back, and learns what is not read.
func (c cluster) oneRole(t *testing.T) {
	for _, line := range []string{
		"create namespace blog",
		"create role own -n blog --verb=get,list,watch,create,update,patch --resource=configmaps",
		"create rolebinding own -n blog --role=own --user=dev",
		"create configmap own -n blog --from-literal=color=green",
		"create secret generic db -n blog --from-literal=a=b",
		"delete configmap/own secret/db -n blog",
	} {
		c.Kubectl(t, "", strings.Fields(line)...)
	}
	for line, want := range map[string]string{
		"undelete --as dev":                                "undelete --as dev --namespace YOUR-NAMESPACE\n",
		"undelete --as dev -n default":                     "undelete --as dev --namespace YOUR-NAMESPACE\n",
		"at 1s --as dev -- kubectl get configmaps -n blog": "--namespace YOUR-NAMESPACE -- kubectl get configmaps -n blog\n",
	} {
		words := strings.Fields(line)
		out, err := c.plugin(t, words[0], words[1:]...)
		if err == nil {
			t.Errorf("%s: a namespace without rights is no error", line)
		}
		contains(t, out, "you may list nothing in namespace default", want)
	}
	out, err := c.plugin(t, "undelete", "--as", "dev", "-n", "blog")
	must(t, err)
	contains(t, out, "you may not reach etcd", "not known, because they can't be listed", "configmap blog/own")
	out, _ = c.plugin(t, "at", c.revision(t), "--as", "dev", "-n", "blog", "--", "kubectl", "get", "configmaps", "-n", "default")
	contains(t, out, "only namespace blog is read; to read another, give -n to kubectl etcd itself")
	_, err = c.plugin(t, "undelete", "--as", "dev", "configmap/own", "-n", "blog", "--yes")
	must(t, err)
	contains(t, c.Kubectl(t, "", "get", "configmap/own", "-n", "blog", "-o", "yaml"), "color: green")
	out, err = c.plugin(t, "undelete", "--as", "dev", "secret/db", "-n", "blog", "--yes")
	if err == nil {
		t.Error("a Secret that can't be read is no error")
	}
	contains(t, out, "secrets can't be read")
}

// hesitation: while the question is open, etcd forgets the object and the user loses the right to create it.
func (c cluster) hesitation(t *testing.T) {
	c.Kubectl(t, "", "create", "namespace", "slow")
	c.Kubectl(t, "", "create", "rolebinding", "slow", "-n", "slow", "--clusterrole=cluster-admin", "--user=slow")
	c.Kubectl(t, "", "create", "secret", "generic", "db", "-n", "slow", "--from-literal=a=b")
	c.Kubectl(t, "", "delete", "secret/db", "-n", "slow")
	c.awaitRight(t, true)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	inner, outer := clitest.OpenTerminal(t)
	cmd := c.Command(ctx, plugin, "undelete", "secret/db", "-n", "slow", "--as", "slow")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = inner, inner, inner
	must(t, cmd.Start())
	must(t, inner.Close()) // so that a read ends with the command
	var screen []byte
	readTo := func(text string) {
		for part := make([]byte, 4096); !strings.Contains(string(screen), text); {
			n, err := outer.Read(part)
			screen = append(screen, part[:n]...)
			if err != nil {
				t.Fatalf("no %q before %v:\n%s", text, err, screen)
			}
		}
	}
	agree := func() {
		_, err := outer.WriteString("y\n")
		must(t, err)
	}

	readTo("Bring the deleted objects back?")
	c.Kubectl(t, "", "delete", "rolebinding/slow", "-n", "slow")
	c.awaitRight(t, false)
	c.compact(t)
	agree()
	readTo("Try again?")
	c.Kubectl(t, "", "create", "rolebinding", "slow", "-n", "slow", "--clusterrole=cluster-admin", "--user=slow")
	c.awaitRight(t, true)
	agree()
	readTo("is back")
	must(t, cmd.Wait())
	contains(t, c.Kubectl(t, "", "get", "secret/db", "-n", "slow", "-o", "yaml"), "a: Yg==")
}

// awaitRight waits until the API server has noticed whether the user slow may create Secrets.
func (c cluster) awaitRight(t *testing.T, allowed bool) {
	t.Helper()
	review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
		User: "slow", ResourceAttributes: &authorizationv1.ResourceAttributes{Namespace: "slow", Verb: "create", Resource: "secrets"},
	}}
	must(t, wait.PollUntilContextTimeout(t.Context(), 100*time.Millisecond, time.Minute, true, func(ctx context.Context) (bool, error) {
		answer, err := c.Client.AuthorizationV1().SubjectAccessReviews().Create(ctx, review, metav1.CreateOptions{})
		return err == nil && answer.Status.Allowed == allowed, err
	}))
}

// compact makes etcd forget its history.
func (c cluster) compact(t *testing.T) {
	t.Helper()
	client, err := etcd.Open(etcd.Endpoint{Name: "node0", URL: c.Endpoint}, etcd.Options{})
	must(t, err)
	defer client.Close()
	revision, err := strconv.ParseInt(c.revision(t), 10, 64)
	must(t, err)
	must(t, client.Compact(t.Context(), revision, false))
}
