//go:build tools && unix

package chart

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
)

func TestToolSameRecorderAsAgentManifest(t *testing.T) {
	t.Parallel()
	ca := write(t, certificate())
	for _, c := range []struct {
		name, values, archive string
		helmArgs, flags       []string
	}{
		{name: "defaults"},
		{name: "workload identity", values: "serviceAccount: {name: backup}", archive: "azblob://container/prod", flags: []string{"--service-account=backup"}},
		{name: "a store that is a Service", archive: "s3://bucket/prod?endpoint=http://minio.minio.svc:9000"},
		{
			name: "all that is mounted", values: "{existingSecret: keys, heartbeatSecret: beat, metrics: {enabled: true}, keep: {within: 7d}}",
			helmArgs: []string{"--set-file=storeCA=" + ca},
			flags:    []string{"--env-from=keys", "--heartbeat-from=beat", "--metrics=:9979", "--keep-within=7d", "--store-ca", ca},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			archive := cmp.Or(c.archive, location)
			flags := []string{"--through-api", "--archive", archive, "--recipient", recipient, "--agent-name", release, "--agent-namespace=kube-system"}
			plugin := manifest(t, kubeconfig(t, "kubeadm", "kubernetes"), slices.Concat(flags, c.flags)...)
			chart := render(t, c.values, append(c.helmArgs, "--set=throughAPI=true", "--set-literal=archive="+archive)...)
			compare[appsv1.Deployment](t, "Deployment", plugin, chart)
			compare[rbacv1.ClusterRole](t, "ClusterRole", plugin, chart)
			compare[rbacv1.ClusterRoleBinding](t, "ClusterRoleBinding", plugin, chart)
			if got, want := kinds(t, chart), kinds(t, plugin); !slices.Equal(got, want) {
				t.Errorf("the chart has %v, want %v", got, want)
			} else if slices.Contains(got, "ServiceAccount") {
				compare[corev1.ServiceAccount](t, "ServiceAccount", plugin, chart)
			}
		})
	}
}

func TestToolWrongValuesForARecorder(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"leaveOut: [secrets]":                                    "only with throughAPI",
		"{throughAPI: true, archive: /mnt/etcd}":                 "use a bucket",
		"{throughAPI: true, recipients: [], noEncryption: true}": "always encrypted",
		"{throughAPI: true, defrag: {enabled: true}}":            "defrag is only for a backup of etcd",
		"{throughAPI: true, signKeySecret: ''}":                  "--through-api",
	} {
		if _, err := template(t, values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", values, err, want)
		}
	}
}
