//go:build tools && unix

package chart

import (
	"bytes"
	"cmp"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	agentcmd "github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
)

const sshKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHsKLqeplhpW+uObz5dvMgjz1OxfM/XXUB+VHtZ6isGN"

// ipv4 is where the members of kubeadm's test cluster listen. The chart can't look, and takes localhost.
const ipv4 = "https://127.0.0.1:2379"

// undecided takes nodeFiles.enabled out of the required values.
const undecided = "--set=nodeFiles.enabled=null"

// The values that README.md gives for other distributions.
const (
	k3sValues = `etcd: {ca: /var/lib/rancher/k3s/server/tls/etcd/server-ca.crt, cert: /var/lib/rancher/k3s/server/tls/etcd/client.crt,
  key: /var/lib/rancher/k3s/server/tls/etcd/client.key}`
	kubesprayValues  = `etcd: {ca: /etc/ssl/etcd/ssl/ca.pem, cert: "/etc/ssl/etcd/ssl/node-{node}.pem", key: "/etc/ssl/etcd/ssl/node-{node}-key.pem"}`
	kubesprayMembers = "https://10.0.0.10:2379,https://10.0.0.11:2379,https://10.0.0.20:2379"
)

// manifest returns the output of kubectl etcd agent manifest.
func manifest(t *testing.T, kubeconfig string, flags ...string) []byte {
	t.Helper()
	s, out, stderr := clitest.NewSession(nil) // cmd.Main sets global loggers, so it can't run in parallel
	args := append([]string{"agent", "manifest", "--kubeconfig", kubeconfig, "--image", image}, flags...)
	if !slices.Contains(flags, "--defrag") && !slices.Contains(flags, "--sign=false") { // as in the required values, unless flags has another Secret
		args = slices.Insert(args, 2, "--sign-key-from=sign", "--trusted-writer="+signer)
	}
	if code := s.Execute(t.Context(), cli.NewRoot(s, agentcmd.NewAgentCommand(s)), args); code != 0 {
		t.Fatalf("%v: exit code %d: %s", args, code, stderr)
	}
	return out.Bytes()
}

// compare compares the objects of one kind. A field that Kubernetes doesn't know is an error.
func compare[T any](t *testing.T, kind string, plugin, chart []byte) {
	t.Helper()
	var both [2]T
	for i, manifest := range [][]byte{plugin, chart} {
		object := objects(t, manifest)[kind]
		if err := yaml.UnmarshalStrict(object, &both[i]); err != nil || object == nil {
			t.Fatalf("read the %s: %v in:\n%s", kind, err, manifest)
		}
	}
	if diff := gocmp.Diff(both[0], both[1]); diff != "" {
		t.Errorf("%s (-agent manifest +chart):\n%s", kind, diff)
	}
}

func kinds(t *testing.T, manifest []byte) []string {
	t.Helper()
	return slices.Sorted(maps.Keys(objects(t, manifest)))
}

func certificate() string {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
}

func TestToolSameDaemonSetAsAgentManifest(t *testing.T) {
	t.Parallel()
	ca := write(t, certificate())
	for _, c := range []struct {
		name, values string
		helmArgs     []string
		// archive and keys replace the default flags.
		archive       string
		keys, flags   []string
		endpoint      string   // what agent manifest finds there
		cluster, call string   // the test cluster, and its name in the kubeconfig
		edits         []string // to the test cluster
		more          []string // the kinds of the chart's other objects
	}{
		{name: "defaults"},
		{name: "helm upgrade --reuse-values, from a chart without them", values: "{tolerations: null, resources: null, affinity: null, podLabels: null, extraEnv: null}"},
		{name: "namespace", helmArgs: []string{"--namespace=backup"}, flags: []string{"--agent-namespace=backup"}},
		{name: "cluster name", values: "clusterName: '-arn:aws/prod é'", call: "-arn:aws/prod é"},
		{name: "archive name", values: "archiveName: '007'", flags: []string{"--archive-name=007"}},
		{name: "times", values: "{every: 1h30m, flush: 1m, proveEvery: 168h}", flags: []string{"--every=1h30m", "--flush=1m", "--prove-every=168h"}},
		{name: "no proof", values: "proveEvery: 0", flags: []string{"--prove-every=0"}},
		{name: "sizes", values: "{spoolMax: 5GiB, rate: 20MB}", flags: []string{"--spool-max=5GiB", "--rate=20MB"}},
		{
			name: "large numbers", values: "{spoolMax: 5000000000, rate: 1000000, keep: {last: 1000000, maxSize: 100000000000}}",
			flags: []string{"--spool-max=5000000000", "--rate=1000000", "--keep-last=1000000", "--max-size=100000000000"},
		},
		{
			name: "every keep rule", values: "keep: {within: 14d, last: 1, hourly: 2, daily: 3, weekly: 4, monthly: 5, maxSize: 100GiB}",
			flags: strings.Fields("--keep-within=14d --keep-last=1 --keep-hourly=2 --keep-daily=3 --keep-weekly=4 --keep-monthly=5 --max-size=100GiB"),
		},
		{name: "one keep rule", helmArgs: []string{"--set=keep.weekly=8"}, flags: []string{"--keep-weekly=8"}},
		{name: "no default rule", values: "keep: {within: 0, daily: 0, last: 3}", flags: strings.Fields("--keep-within=0 --keep-daily=0 --keep-last=3")},
		{name: "only a size", values: "keep: {maxSize: 1GiB}", flags: []string{"--max-size=1GiB"}},
		{name: "the reused values of an earlier chart", values: "keep: {within: '', daily: 0, monthly: 12, all: false}", flags: []string{"--keep-monthly=12"}},
		{name: "keep all", values: "keep: {all: true}", flags: []string{"--keep-all"}},
		{
			name: "two recipients", values: fmt.Sprintf("recipients: [%s, %q]", recipient, sshKey+` "me": #1 $(HOME) {{ . }}`),
			keys: []string{"--recipient", recipient, "--recipient", sshKey + ` "me": #1 $(HOME) {{ . }}`},
		},
		{name: "no encryption", values: "{recipients: [], noEncryption: true}", keys: []string{"--no-encryption"}},
		{name: "no node files", values: "nodeFiles: {enabled: false}", flags: []string{"--store-node-files=false"}},
		{name: "a key for the node files", values: fmt.Sprintf("nodeFiles: {recipients: [%q]}", sshKey), flags: []string{"--node-files-recipient", sshKey}},
		{name: "more folders", values: "nodeFiles: {folders: [/srv/b, /etc/a]}", flags: []string{"--node-files-folder=/srv/b", "--node-files-folder=/etc/a"}},
		{name: "existing Secret", values: "existingSecret: '123'", flags: []string{"--env-from=123"}},
		{name: "signing key", values: "signKeySecret: 'true'", flags: []string{"--sign-key-from=true"}},
		{name: "no signatures", values: "{sign: false, signKeySecret: '', trustedWriter: ''}", flags: []string{"--sign=false"}},
		{name: "a comment after the public key", values: "trustedWriter: " + signer + " me@laptop"},
		{name: "existing service account", values: "serviceAccount: {name: backup}", flags: []string{"--service-account=backup"}},
		{name: "new service account", values: "serviceAccount: {create: true}", flags: []string{"--service-account=" + release}, more: []string{"ServiceAccount"}},
		{name: "Azure's workload identity", values: "serviceAccount: {name: backup}", archive: "azblob://container/etcd", flags: []string{"--service-account=backup"}},
		{name: "Azure with a key", archive: "azblob://container/etcd"},
		{name: "private CA", helmArgs: []string{"--set-file=storeCA=" + ca}, flags: []string{"--store-ca", ca}},
		{name: "a store that is a Service", archive: "s3://bucket/etcd?endpoint=http://minio.minio.svc:9000"},
		{name: "a Service with a short name", values: "clusterDNS: true", archive: "s3://bucket/etcd?endpoint=http://minio.minio:9000"},
		{name: "a store that is no Service", archive: "s3://bucket/etcd?endpoint=https://s3.example.svcs.com"},
		{
			name: "the etcd for events", cluster: "kubeadm-events", flags: []string{"events"},
			values: "{agentPort: 9977, etcd: {name: events}}", endpoint: "https://127.0.0.1:2479",
		},
		{name: "k3s", cluster: "k3s", values: k3sValues},
		{name: "kubespray", cluster: "kubespray", values: kubesprayValues, endpoint: kubesprayMembers},
		{name: "IPv6", edits: []string{"//127.0.0.1", "//[::1]"}, endpoint: "https://[::1]:2379"},
		{name: "nodes with the role master", edits: []string{"node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master"}},
		{name: "folder on one node", values: "node: node1", archive: `/mnt/a: b #$(HOME) "c"`, flags: []string{"--node=node1"}},
		{name: "shared folder", values: "sharedFolder: true", archive: "/mnt/etcd", flags: []string{"--shared-folder"}},
		{name: "agent port", values: "agentPort: 9000", flags: []string{"--agent-port=9000"}},
		{name: "metrics", values: "metrics: {enabled: true, port: 9100}", flags: []string{"--metrics=:9100"}},
		{
			name: "other certificates", edits: []string{"/etc/kubernetes/pki/etcd", "/srv/pki"},
			values: "{nodeFiles: {folders: [/srv/pki]}, etcd: {ca: /srv/pki/ca.crt, cert: /srv/pki/healthcheck-client.crt, key: /srv/pki/healthcheck-client.key}}",
		},
		{
			name: "everything", helmArgs: []string{"--set-file=storeCA=" + ca}, archive: "/mnt/etcd",
			values: `{sharedFolder: true, existingSecret: keys, signKeySecret: sign, serviceAccount: {create: true, name: backup},
  defrag: {enabled: true}, podMonitor: {enabled: true}, prometheusRule: {enabled: true}, dashboard: {enabled: true}}`,
			flags: []string{"--shared-folder", "--env-from=keys", "--sign-key-from=sign", "--service-account=backup", "--metrics=:9979", "--store-ca", ca},
			more:  []string{"ConfigMap", "CronJob", "PodMonitor", "PrometheusRule", "ServiceAccount"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			archive := cmp.Or(c.archive, location)
			if c.keys == nil {
				c.keys = []string{"--recipient", recipient}
			}
			config := kubeconfig(t, cmp.Or(c.cluster, "kubeadm"), cmp.Or(c.call, "kubernetes"), c.edits...)
			plugin := manifest(t, config, slices.Concat([]string{"--archive", archive}, c.keys, c.flags)...)
			values := []string{"--set-literal=archive=" + archive, "--set-literal=etcd.endpoint=" + cmp.Or(c.endpoint, ipv4)}
			switch named := slices.ContainsFunc(c.flags, func(flag string) bool { return strings.Contains(flag, "node-files") }); {
			case !named && bytes.Contains(plugin, []byte("--store-node-files=true")):
				values = append(values, "--set=nodeFiles.enabled=true") // the chart's default needs a cluster
			case !slices.Contains(c.flags, "--store-node-files=false"):
				values = append(values, undecided)
			}
			chart := render(t, c.values, append(c.helmArgs, values...)...)
			compare[appsv1.DaemonSet](t, "DaemonSet", plugin, chart)
			if got, want := kinds(t, chart), slices.Sorted(slices.Values(append(kinds(t, plugin), c.more...))); !slices.Equal(got, want) {
				t.Errorf("the chart has %v, want %v", got, want)
			}
		})
	}
}

func TestToolSameCronJobAsAgentManifest(t *testing.T) {
	t.Parallel()
	for values, flags := range map[string][]string{
		"":                          nil,
		"schedule: '*/30 2 * * *'":  {"--schedule=*/30 2 * * *"},
		"minFree: 1000000":          {"--min-free=1000000"},
		"minFree: 0, settle: 1m30s": {"--min-free=0", "--settle=1m30s"},
		"minFree: 1GiB, minFragmentation: 0.4, minQuotaUsage: 70%, diskSpeed: 50MB, settle: 20s": strings.Fields(
			"--min-free=1GiB --min-fragmentation=0.4 --min-quota-usage=70% --disk-speed=50MB --settle=20s"),
	} {
		t.Run(cmp.Or(values, "defaults"), func(t *testing.T) {
			t.Parallel()
			plugin := manifest(t, kubeconfig(t, "kubeadm", "kubernetes"), append(flags, "--defrag", "--node=node1")...)
			// Except for the node, the backup's settings must not reach the CronJob.
			chart := render(t, "{defrag: {enabled: true, "+values+"}, node: node1, existingSecret: keys, signKeySecret: sign, serviceAccount: {name: backup}}",
				"--set=etcd.endpoint="+ipv4)
			compare[batchv1.CronJob](t, "CronJob", plugin, chart)
		})
	}
}

func TestToolSameCronJobWithEachNodesOwnFiles(t *testing.T) {
	t.Parallel()
	plugin := manifest(t, kubeconfig(t, "kubespray", "kubernetes"), "--defrag")
	chart := render(t, kubesprayValues, "--set=defrag.enabled=true,defrag.maxPause=", "--set-literal=etcd.endpoint="+kubesprayMembers)
	compare[batchv1.CronJob](t, "CronJob", plugin, chart)
}

func TestToolClusterUIDIsReadFromTheCluster(t *testing.T) {
	t.Parallel()
	chart := render(t, "clusterUID: ''", "--dry-run=server", "--disable-openapi-validation", "--kubeconfig", kubeconfig(t, "kubeadm", "kubernetes"))
	pod := find[appsv1.DaemonSet](t, chart, "DaemonSet").Spec.Template.Spec
	if uid, name := agent.Flag(pod, "--cluster-uid"), agent.Flag(pod, "--archive-name"); uid != clusterUID || name+"/main" != Archive {
		t.Errorf("the UID is %q, and the archive's name %q", uid, name)
	}
}

func TestToolNodeFilesAreOnOnlyForNewAgents(t *testing.T) {
	t.Parallel()
	cluster := []string{"--dry-run=server", "--disable-openapi-validation", "--kubeconfig", kubeconfig(t, "kubeadm", "kubernetes")}
	for _, c := range []struct{ values, args, want string }{
		{want: "true"},
		{values: "nodeFiles: null", want: "true"},
		{values: "etcd: {ca: /etc/kubernetes/ssl/kube-ca.pem}"},
		{values: "etcd: {endpoint: 'https://10.9.0.1:2379', cert: /etc/kubernetes/pki/apiserver-etcd-client.crt}"},
		{args: "--is-upgrade"},
		{args: "--take-ownership --namespace=older"},
		{args: "--is-upgrade --namespace=older"},
		{args: "--is-upgrade --namespace=storing", want: "true"},
		{args: "--is-upgrade --namespace=refusing", want: "false"},
		{args: "--is-upgrade --namespace=apart", values: "nodeFiles: {enabled: true}\ndroppedRecipients: [" + recipient + "]", want: "true"},
	} {
		args := append(strings.Fields(c.args), cluster...)
		if !strings.HasPrefix(c.values, "nodeFiles") {
			args = append(args, undecided)
		}
		pod := find[appsv1.DaemonSet](t, render(t, c.values, args...), "DaemonSet").Spec.Template.Spec
		if got := agent.Flag(pod, "--store-node-files"); got != c.want || (len(pod.Volumes) > 6) != (c.want == "true") {
			t.Errorf("%+v: --store-node-files is %q, with %d volumes", c, got, len(pod.Volumes))
		}
	}
	_, err := template(t, "", append(cluster, undecided, "--is-upgrade", "--namespace=apart")...)
	if err == nil || !strings.Contains(err.Error(), "nodeFiles.recipients is missing") {
		t.Errorf("an upgrade that forgets the key for the node files: %v", err)
	}
	if _, err := template(t, "", undecided); err == nil || !strings.Contains(err.Error(), "nodeFiles.enabled is missing") {
		t.Errorf("without a cluster, as with Argo CD: %v", err)
	}
}

func TestToolUpgradeDropsNothingInPassing(t *testing.T) {
	t.Parallel()
	cluster := []string{
		"--dry-run=server", "--disable-openapi-validation", "--kubeconfig", kubeconfig(t, "kubeadm", "kubernetes"), "--is-upgrade", "--namespace=protected",
		"--values", write(t, "{archiveName: prod, signKeySecret: sign, keep: {monthly: 12}}"),
	}
	const rekey = "archiveName=new,recipients[0]=" + sshKey + ",droppedRecipients[0]=" + recipient
	for set, want := range map[string]string{
		"":                        "",
		"keep.monthly=null":       "keep.monthly is missing",
		"keep.monthly=0":          "",
		"recipients[0]=" + sshKey: "droppedRecipients",
		"recipients[0]=" + sshKey + ",droppedRecipients[0]=" + recipient: "",
		"recipients=null,noEncryption=true":                              "needs a new archive",
		"signKeySecret=,trustedWriter=,sign=false":                       "this archive is signed",
		"signKeySecret=,trustedWriter=,sign=false,archiveName=new":       "",
		"archiveName=new":            "",
		rekey:                        "agent sign-key 's3://bucket/etcd' --archive-name new --agent-namespace protected --identity FILE",
		rekey + ",signKeySecret=new": "",
	} {
		if _, err := template(t, "", append(slices.Clip(cluster), "--set="+set)...); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", set, err, want)
		}
	}
}

func TestToolManifestKeepsNodeFilesWithoutPods(t *testing.T) {
	t.Parallel()
	config := kubeconfig(t, "kubeadm", "kubernetes")
	for installed, want := range map[string]string{"older": " ", "refusing": "false ", "apart": "true " + recipient} {
		plugin := manifest(t, config, "--archive", location, "--recipient", sshKey, "--agent-namespace", installed)
		pod := find[appsv1.DaemonSet](t, plugin, "DaemonSet").Spec.Template.Spec
		if got := agent.Flag(pod, "--store-node-files") + " " + agent.Flag(pod, "--node-files-recipient"); got != want {
			t.Errorf("%s: got %q, want %q", installed, got, want)
		}
	}
}

// Argo CD renders the chart without a cluster.
func TestToolClusterUIDIsOptional(t *testing.T) {
	t.Parallel()
	pod := find[appsv1.DaemonSet](t, render(t, "{clusterUID: '', clusterName: prod}"), "DaemonSet").Spec.Template.Spec
	if args := pod.Containers[0].Args; slices.Contains(args, "--cluster-uid") || agent.Flag(pod, "--archive-name") != "prod" {
		t.Errorf("it runs %q", args)
	}
}

func TestToolDefaultEndpointIsThatForUnknownMembers(t *testing.T) {
	t.Parallel()
	const tls = "/var/lib/rancher/rke2/server/tls/etcd/"
	plugin := manifest(t, kubeconfig(t, "rke2", "kubernetes"), "--archive", location, "--recipient", recipient)
	chart := render(t, `{etcd: {ca: `+tls+`server-ca.crt, cert: `+tls+`client.crt, key: `+tls+`client.key}, affinity: {nodeAffinity: {
  requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: node-role.kubernetes.io/etcd, operator: Exists}]}]}}}}`,
		undecided)
	compare[appsv1.DaemonSet](t, "DaemonSet", plugin, chart)
}

func TestToolUsualValues(t *testing.T) {
	t.Parallel()
	const on = "--set=defrag.enabled=true"
	before := render(t, "", on)
	after := render(t, `{imagePullSecrets: [{name: registry}], nodeSelector: {disk: fast}, tolerations: [{key: a, operator: Exists}], priorityClassName: high,
  resources: {limits: {memory: 2Gi}}, affinity: {podAntiAffinity: {}}, extraEnv: [{name: HTTPS_PROXY, value: 'http://proxy'}],
  extraVolumes: [{name: token, emptyDir: {}}], extraVolumeMounts: [{name: token, mountPath: /token}],
  podLabels: {team: a, app.kubernetes.io/name: other}, podAnnotations: {b: c}}`, on)
	set, job := find[appsv1.DaemonSet](t, before, "DaemonSet"), find[batchv1.CronJob](t, before, "CronJob")
	agents := &set.Spec.Template
	for _, pod := range []*corev1.PodSpec{&agents.Spec, &job.Spec.JobTemplate.Spec.Template.Spec} {
		pod.ImagePullSecrets, pod.NodeSelector = []corev1.LocalObjectReference{{Name: "registry"}}, map[string]string{"disk": "fast"}
		pod.Tolerations, pod.PriorityClassName = []corev1.Toleration{{Key: "a", Operator: corev1.TolerationOpExists}}, "high"
		pod.Affinity.PodAntiAffinity = &corev1.PodAntiAffinity{}
		pod.Containers[0].Resources.Limits[corev1.ResourceMemory] = resource.MustParse("2Gi")
	}
	c := &agents.Spec.Containers[0]
	c.Env = append(c.Env, corev1.EnvVar{Name: "HTTPS_PROXY", Value: "http://proxy"})
	c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: "token", MountPath: "/token"})
	agents.Spec.Volumes = append(agents.Spec.Volumes, corev1.Volume{Name: "token", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}})
	agents.Labels["team"], agents.Annotations = "a", map[string]string{"b": "c", "kubectl-etcd.dev/writer": signer}
	if diff := gocmp.Diff(set, find[appsv1.DaemonSet](t, after, "DaemonSet")) + gocmp.Diff(job, find[batchv1.CronJob](t, after, "CronJob")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// Nothing of one release may replace an object of another, or select its pods.
func TestToolTwoReleases(t *testing.T) {
	t.Parallel()
	const all = "--set=defrag.enabled=true,podMonitor.enabled=true,prometheusRule.enabled=true,dashboard.enabled=true,serviceAccount.create=true"
	first := render(t, "", all)
	second, err := helm(t, "template", "events", Dir(t), "--namespace=kube-system", "--values", write(t, required), all)
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range kinds(t, first) {
		a, b := find[metav1.PartialObjectMetadata](t, first, kind), find[metav1.PartialObjectMetadata](t, second, kind)
		if a.Name == b.Name || maps.Equal(a.Labels, b.Labels) {
			t.Errorf("%s: %s has %v, and %s has %v", kind, a.Name, a.Labels, b.Name, b.Labels)
		}
	}
}

func TestToolObjectsBesidesTheAgent(t *testing.T) {
	t.Parallel()
	chart := render(t, `{podMonitor: {enabled: true, labels: {release: '1'}}, prometheusRule: {enabled: true, labels: {release: '2'}},
  dashboard: {enabled: true, namespace: grafana}, serviceAccount: {create: true, annotations: {example.com/role: 'a: #b'}}}`)
	set := find[appsv1.DaemonSet](t, chart, "DaemonSet").Spec
	monitor := find[struct {
		Metadata metav1.ObjectMeta
		Spec     struct {
			Selector            metav1.LabelSelector
			PodMetricsEndpoints []struct {
				Port        string
				HonorLabels bool
				Relabelings []struct{ TargetLabel, Replacement string }
			}
		}
	}](t, chart, "PodMonitor")
	endpoint := monitor.Spec.PodMetricsEndpoints[0]
	if !maps.Equal(monitor.Spec.Selector.MatchLabels, set.Selector.MatchLabels) || endpoint.Port != set.Template.Spec.Containers[0].Ports[0].Name {
		t.Errorf("the PodMonitor doesn't lead to the agents: %+v", monitor.Spec)
	}
	if label := endpoint.Relabelings[0]; !endpoint.HonorLabels || label.TargetLabel != "archive" || label.Replacement != Archive {
		t.Errorf("the targets don't get the archive's label: %+v", endpoint)
	}
	if rule := find[metav1.PartialObjectMetadata](t, chart, "PrometheusRule"); monitor.Metadata.Labels["release"] != "1" || rule.Labels["release"] != "2" {
		t.Errorf("the PodMonitor has %v, and the PrometheusRule %v", monitor.Metadata.Labels, rule.Labels)
	}
	if d := find[corev1.ConfigMap](t, chart, "ConfigMap"); d.Labels["grafana_dashboard"] != "1" || d.Namespace != "grafana" {
		t.Errorf("the dashboard is in %s with %v", d.Namespace, d.Labels)
	}
	if a := find[corev1.ServiceAccount](t, chart, "ServiceAccount"); a.Name != set.Template.Spec.ServiceAccountName || a.Annotations["example.com/role"] != "a: #b" {
		t.Errorf("the service account is %s with %v", a.Name, a.Annotations)
	}
}

func TestToolWrongValues(t *testing.T) {
	t.Parallel()
	const secret = "S3CR3T" // no message may contain it
	for values, want := range map[string]string{
		"image: ''":                        "image is missing",
		"clusterUID: kube-system":          "clusterUID",
		"archive: ''":                      "archive is missing",
		"archive: s3:/bucket":              "archive must begin with",
		"archive: backups":                 "archive must begin with",
		"archive: 's3://id:S3CR3T@host/b'": "archive contains a password",
		"archive: /mnt/etcd":               "set sharedFolder=true",
		"{archive: /, sharedFolder: true}": "root folder",
		"proveEvery: 1m":                   "or 0 for none",
		"imagePullSecrets: [registry]":     "imagePullSecrets",
		"{node: a, affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: []}}}}": "leave out one",
		"sharedFolder: true":                  "leave out sharedFolder",
		"archiveName: a/b":                    "archiveName",
		"recipients: []":                      "recipients is missing",
		"noEncryption: true":                  "leave out noEncryption",
		"recipients: [AGE-SECRET-KEY-S3CR3T]": "recipients[0] is a private key",
		"recipients: [archive-key.txt]":       "recipients[0] is not one public key",
		"recipients: [" + recipient + ", '-----BEGIN OPENSSH PRIVATE KEY----- S3CR3T']": "recipients[1] is a private key",
		"nodeFiles: {recipients: [AGE-SECRET-KEY-S3CR3T]}":                              "nodeFiles.recipients[0] is a private key",
		"nodeFiles: {folders: [/]}":                                                     "folders",
		"{nodeFiles: {enabled: true}, noEncryption: true, recipients: []}":              "stored only encrypted",
		"{nodeFiles: {enabled: true}, etcd: {name: events}}":                            "main etcd",
		"{signKeySecret: '', trustedWriter: ''}":                                        "agent sign-key 's3://bucket/etcd' --archive-name kubernetes-0f1e2d3c",
		"{sign: null, signKeySecret: ''}":                                               "signKeySecret is missing",
		"trustedWriter: ''":                                                             "--secret sign",
		"sign: false":                                                                   "leave out one",
		"signKeySecret: '-----BEGIN OPENSSH PRIVATE KEY----- S3CR3T'":                   "not the name of a Secret",
		"trustedWriter: '-----BEGIN OPENSSH PRIVATE KEY----- S3CR3T'":                   "not a public signing key",
		"storeCA: ca.crt":                                                               "storeCA is not a certificate",
		"storeCA: '-----BEGIN CERTIFICATE----- -----BEGIN EC PRIVATE KEY----- S3CR3T'":  "storeCA contains a private key",
		"keep: {within: 6m}":                                                            "would mean minutes",
		"keep: {within: 1y}":                                                            "not a number of hours or days",
		"keep: {within: 0h}":                                                            "not a number of hours or days",
		"keep: {daily: -1}":                                                             "daily",
		"keep: {within: 0, daily: 0}":                                                   "no rule is left",
		"keep: {dayly: 7}":                                                              "dayly",
		"keep: {all: true, daily: 7}":                                                   "keep.all keeps everything",
		"every: 4m59s":                                                                  "use at least 5m",
		"every: 30":                                                                     "every",
		"flush: 0s":                                                                     "use at least 1s",
		"rate: fast":                                                                    "rate",
		"existingSecrets: keys":                                                         "existingSecrets",
		"podMonitor: {interval: 2m}":                                                    "use at most 1m",
		"serviceAccount: {name: a, annotations: {b: c}}":                                "set serviceAccount.create=true",
		"prometheusRule: {enabled: true}":                                               "need metrics",
		"dashboard: {enabled: true}":                                                    "need metrics",
		"metrics: {enabled: true, port: 9978}":                                          "are the same",
	} {
		t.Run(values, func(t *testing.T) {
			t.Parallel()
			if _, err := template(t, values); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret) {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}

func TestToolLint(t *testing.T) {
	t.Parallel()
	out, err := helm(t, "lint", "--strict", Dir(t), "--values", write(t, required))
	if err != nil || !bytes.Contains(out, []byte("0 chart(s) failed")) {
		t.Errorf("%v: %s", err, out)
	}
}
