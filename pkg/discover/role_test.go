package discover

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestControlPlane(t *testing.T) {
	for roles, want := range map[string]string{
		"worker":                             "",
		"master worker master":               "master master",
		"master control-plane control-plane": "control-plane control-plane",
	} {
		var nodes []corev1.Node
		for name := range strings.FieldsSeq(roles) {
			label := "node-role.kubernetes.io/" + name
			if RoleMentioned([]byte(label)) == (name == "worker") {
				t.Errorf("%s: mentioned is wrong", label)
			}
			nodes = append(nodes, corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{label: ""}}})
		}
		var got []string
		for _, n := range HasControlPlaneRole(nodes) {
			got = append(got, n.Name)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %q, want %s", roles, got, want)
		}
	}
}
