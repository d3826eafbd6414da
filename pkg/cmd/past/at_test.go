package past

import (
	"strings"
	"testing"
)

func TestAtReadsTheNamespaceOfItsCommand(t *testing.T) {
	for line, want := range map[string]string{
		"kubectl get pods -n shop": "shop", "/bin/kubectl -nshop get pods": "shop", "oc get pods -n=shop": "shop",
		"helm list --namespace shop": "shop", "kubectl -n blog get pods --namespace=shop": "shop",
		"kubectl get pods --no-headers": "", "kubectl get pods -n": "", "kubectl exec web -- head -n 5": "", "head -n 5": "", "": "",
	} {
		if got := namespaceIn(strings.Fields(line)); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
