package recover

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

func TestAgentsCompare(t *testing.T) {
	t.Parallel()
	client := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Open(0)
	const secretKey, setKey = "/k/secrets/kube-system/" + usualName + "-store", "/k/daemonsets/kube-system/" + usualName
	read := func() []Agent {
		found, err := readAgents(t.Context(), past.Live{Client: client}, "/k/")
		if err != nil {
			t.Fatal(err)
		}
		return found
	}
	generation := int64(0)
	install := func(manager, program string, args ...string) []Agent {
		set := agent.DaemonSet(agent.Options{
			Namespace: usualNamespace, Name: usualName, Image: "pause", Program: program, EnvFrom: usualName + "-store",
			Args: append([]string{"--archive-name", "prod", "--archive-etcd", "main", "--recipient", "age1a", "--keep-daily", "14", "--keep-within", "48h"}, args...),
		})
		generation++
		set.Labels["app.kubernetes.io/managed-by"], set.Generation = manager, generation
		text, err := json.Marshal(set)
		if err != nil {
			t.Fatal(err)
		}
		etcdtest.Put(t, client.Raw(), setKey, string(text))
		return read()
	}
	etcdtest.Put(t, client.Raw(), "/k/daemonsets/kube-system/other", `{"kind":"DaemonSet","apiVersion":"apps/v1","metadata":{"annotations":{"see":"`+usualName+`"}}}`)
	none := read()
	etcdtest.Put(t, client.Raw(), secretKey, "first-key")
	first := install("kubectl-etcd", "/gone", "--archive", "s3://b/p?region=eu-west-1", "--every", "30m")
	etcdtest.Put(t, client.Raw(), secretKey, "second-key")
	rotated := read()
	moved := install("kubectl-etcd", "/new", "--archive", "s3://c/p", "--every", "1h")
	helm := install("Helm", "", "--archive", "s3://c/p")
	pasted := install("kubectl-etcd", "/new", "--archive", "s3://id:third-key@c/p")
	putSecret := func(key, note string) []Agent {
		secret, err := json.Marshal(corev1.Secret{
			TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}, ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{"note": note}},
			Data: map[string][]byte{"AWS_ENDPOINT_URL_S3": []byte("https://minio.example"), "AWS_SECRET_ACCESS_KEY": []byte(key)},
		})
		if err != nil {
			t.Fatal(err)
		}
		etcdtest.Put(t, client.Raw(), secretKey, string(secret))
		return read()
	}
	atMinIO, annotated, renewed := putSecret("fourth-key", ""), putSecret("fourth-key", "new"), putSecret("fifth-key", "new")
	etcdtest.Put(t, client.Raw(), setKey, "k8s:enc:kms:v2:x:")
	encrypted := read()
	pruned := slices.Clone(first)
	lookForPrograms(pruned, "node0")
	logs := t.TempDir()
	if err := os.Mkdir(filepath.Join(logs, "backup_"+usualName+"-x7k2p_1234"), 0o700); err != nil {
		t.Fatal(err)
	}

	for name, test := range map[string]struct {
		AgentStates
		says, install string // says is empty if there is no gap
	}{
		"never any":         {AgentStates{none, none}, "", ""},
		"the same":          {AgentStates{first, first}, "", ""},
		"no old data":       {AgentStates{first, nil}, "", ""},
		"older old data":    {AgentStates{moved, first}, "", ""},
		"before install":    {AgentStates{none, first}, "backup stops; once Kubernetes works, set the store's keys", "s3://b/p?region=eu-west-1 --archive-name prod --recipient age1a"},
		"unreadable Secret": {AgentStates{first, rotated}, "its values can't be compared", "--copy-credentials"},
		"an annotation":     {AgentStates{atMinIO, annotated}, "", ""},
		"older keys":        {AgentStates{atMinIO, renewed}, "older values in Secret", "https://minio.example/c/p --copy-credentials"},
		"older settings":    {AgentStates{rotated, moved}, "another archive and older settings and an older program", "s3://c/p --every 1h"},
		"program is gone":   {AgentStates{pruned, nil}, "no longer on node0", ""},
		"chart":             {AgentStates{none, helm}, "Helm chart", ""},
		"key in the URL":    {AgentStates{none, pasted}, "no backup agents", "s3://c/p --archive-name prod --recipient age1a"},
		"server in Secret":  {AgentStates{none, atMinIO}, "no backup agents", "https://minio.example/c/p --archive-name prod --recipient age1a"},
		"keys for a server": {AgentStates{pasted, atMinIO}, "an earlier version of Secret", "https://minio.example/c/p --copy-credentials"},
		"encrypted, there":  {AgentStates{encrypted, moved}, "", ""},
		"encrypted, absent": {AgentStates{none, encrypted}, "no backup agents", "LOCATION"},
		"only logs":         {AgentStates{none, agentsFromLogs(logs)}, "no backup agents backup/" + usualName, "LOCATION --agent-namespace backup"},
	} {
		gaps := compareAgents(test.AgentStates)
		if len(gaps) != min(len(test.says), 1) {
			t.Errorf("%s: %+v", name, gaps)
		}
		for _, gap := range gaps {
			if !strings.Contains(gap.Problem+"; "+gap.Fix, test.says) || strings.Join(gap.Install, " ") != test.install || (gap.Install == nil) != (name == "chart") {
				t.Errorf("%s: %+v", name, gap)
			}
		}
		if sent, err := json.Marshal(test.AgentStates); err != nil || strings.Contains(string(sent), "-key") {
			t.Errorf("%s: a node sends %s, %v", name, sent, err)
		}
	}
}
