package source

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	encryption "filippo.io/age"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func agentWith(objects ...runtime.Object) *Agent {
	client := fake.NewClientset(objects...)
	return &Agent{Client: client.CoreV1(), Apps: client.AppsV1(), Getenv: func(string) string { return "" }, Timeout: time.Minute, Log: slog.New(slog.DiscardHandler)}
}

// keyNaming returns a key file with a comment for each "CLUSTER LOCATION", and its public key. A cluster's name is also its UID.
func keyNaming(t *testing.T, archives ...string) (file, recipient string) {
	t.Helper()
	identity, err := encryption.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	text := []byte(identity.String() + "\n")
	for _, one := range archives {
		name, location, _ := strings.Cut(one, " ")
		text = append(text, store.KeyFileArchive{Location: location, ID: store.ArchiveID{Name: name, Etcd: "main"}, Cluster: name}.Comment()...)
	}
	file = filepath.Join(t.TempDir(), "key.txt")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return file, identity.Recipient().String()
}

func TestFindArchive(t *testing.T) {
	const none, several = "none", "several"
	prod, both := []string{"prod s3://prod"}, []string{"prod s3://prod", "test s3://test"}
	for name, test := range map[string]struct {
		noted                           []string
		cluster, agent                  string // the kubeconfig's, and its agent's location
		otherKey, writesBack, unrelated bool
		name, want, says                string
	}{
		"nothing":                     {want: none},
		"no agent":                    {cluster: "prod", want: none},
		"the agent's":                 {cluster: "prod", agent: "s3://a", want: "s3://a", says: "the agent of"},
		"the cluster is gone":         {noted: prod, want: "s3://prod", says: "key.txt names"},
		"a new cluster":               {noted: prod, cluster: "new", writesBack: true, want: "s3://prod"},
		"moved by a colleague":        {noted: prod, cluster: "prod", agent: "s3://new", writesBack: true, want: "s3://new", says: "--archive s3://prod"},
		"one key for two":             {noted: both, want: several},
		"one key for two, named":      {noted: both, name: "prod", want: "s3://prod"},
		"one key for two, a context":  {noted: both, cluster: "prod", want: "s3://prod"},
		"one key for two, an agent":   {noted: both, cluster: "prod", agent: "s3://prod", writesBack: true, want: "s3://prod"},
		"one key for two, by SSH":     {noted: both, cluster: "test", agent: "s3://test", writesBack: true, unrelated: true, want: several},
		"another cluster's key":       {noted: prod, cluster: "test", agent: "s3://test", otherKey: true, want: "s3://prod", says: "another cluster's"},
		"a shared key":                {noted: prod, cluster: "test", agent: "s3://test", want: "s3://test"},
		"recover in another context":  {noted: prod, cluster: "test", agent: "s3://test", otherKey: true, writesBack: true, want: several},
		"recover, the key's is named": {noted: prod, cluster: "test", agent: "s3://test", writesBack: true, name: "prod", want: "s3://prod"},
		"recover, the agent is named": {noted: prod, cluster: "test", agent: "s3://test", writesBack: true, name: "test", want: "s3://test"},
	} {
		file, recipient := keyNaming(t, test.noted...)
		if test.otherKey {
			_, recipient = keyNaming(t)
		}
		said := ""
		spec := Spec{
			Archive: Archive{Name: test.name, Identities: []string{file}}, WritesBack: test.writesBack,
			Notice: func(text command.Text) { said += text.String() + "\n" },
			Detail: func(text command.Text) { said += text.String() + "\n" },
			Warn:   func(w warning.Warning) { said += w.Line() + "\n" },
		}
		system := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "kube-system", UID: types.UID(test.cluster)}}
		objects := []runtime.Object{system}
		if test.agent != "" { // it has no pod
			objects = append(objects, agent.DaemonSet(agent.Options{Namespace: "kube-system", Name: "agent", Args: []string{
				"--archive", test.agent, "--archive-name", test.cluster, "--archive-etcd", "main", "--recipient", recipient,
			}}))
		}
		if test.cluster != "" {
			spec.Agent = agentWith(objects...)
			spec.Agent.Unrelated = test.unrelated
		}
		a, err := FindArchive(t.Context(), spec)
		got := a.Location
		switch {
		case errors.Is(err, ErrNoLocation):
			got = none
		case errors.As(err, new(*SeveralFoundError)):
			got = several
		}
		if got != test.want || !strings.Contains(said, test.says) || a.Found() != (err == nil) || a.AsGiven().Location != "" {
			t.Errorf("%s: %s, want %s: %v\n%s", name, got, test.want, err, said)
		}
	}
}

func TestFindUsesTheAgentsLogin(t *testing.T) {
	const s3Keys, azure = "AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY=key", "azblob://c?storage_account=x"
	for _, test := range []struct {
		location, secret, own string
		used                  bool
	}{
		{"s3://a", s3Keys, "", true},
		{"s3://a", s3Keys, "AWS_PROFILE", false},
		{"s3://a", s3Keys, "AWS_ACCESS_KEY_ID", false},
		{"s3://a", s3Keys, "AZURE_STORAGE_ACCOUNT", true},
		{"s3://a", "HTTPS_PROXY=http://proxy.example", "", false},
		{azure, "AZURE_STORAGE_KEY=a2V5", "AWS_PROFILE", true},
		{azure, "AZURE_STORAGE_KEY=a2V5", "AZURE_STORAGE_ACCOUNT", false},
		{azure, "AZURE_TENANT_ID=t AZURE_CLIENT_ID=c AZURE_CLIENT_SECRET=s", "AWS_ACCESS_KEY_ID", true},
		{azure, "AZURE_CLIENT_ID=c", "", false},
		{"gs://a", `GOOGLE_APPLICATION_CREDENTIALS={"type":"service_account","client_email":"a@b","private_key":"k"}`, "AWS_PROFILE", true},
		{"gs://a", `GOOGLE_APPLICATION_CREDENTIALS_JSON={"type":"external_account"}`, "", false},
	} {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "keys"}, Data: map[string][]byte{}}
		for variable := range strings.FieldsSeq(test.secret) {
			name, value, _ := strings.Cut(variable, "=")
			secret.Data[name] = []byte(value)
		}
		to := agentWith(secret, agent.DaemonSet(agent.Options{
			Namespace: "kube-system", Name: "agent", EnvFrom: "keys", StoreCA: "CA", Args: []string{"--archive", test.location, "--archive-etcd", "main"},
		}))
		to.Getenv = func(name string) string { return map[string]string{test.own: "mine"}[name] }
		a, err := FindArchive(t.Context(), Spec{Agent: to})
		if err != nil || (a.access.Env != nil) != test.used || string(a.access.CA) != "CA" {
			t.Errorf("%+v: %+v, %v", test, a.access, err)
		}
	}
}

func TestFindTakesTheServerFromTheSecret(t *testing.T) {
	const there = "s3://a?endpoint=https://s3.test"
	for own, want := range map[string]string{"": there, "AWS_PROFILE": there, "AWS_ACCESS_KEY_ID": there, "AWS_ENDPOINT_URL": "s3://a"} {
		to := agentWith(
			agent.DaemonSet(agent.Options{Namespace: "kube-system", Name: "agent", EnvFrom: "keys", Args: []string{"--archive", "s3://a", "--archive-etcd", "main"}}),
			&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "keys"}, Data: map[string][]byte{"AWS_ENDPOINT_URL": []byte("https://s3.test")}})
		to.Getenv = func(name string) string { return map[string]string{own: "mine"}[name] }
		if a, err := FindArchive(t.Context(), Spec{Agent: to}); err != nil || a.Location != want {
			t.Errorf("with %q: %s, %v", own, a.Location, err)
		}
	}
}

// Without a quorum, an API server answers only from its cache.
func TestFindWithoutQuorum(t *testing.T) {
	client := fake.NewClientset(
		agent.DaemonSet(agent.Options{Namespace: "kube-system", Name: "agent", EnvFrom: "keys", Args: []string{"--archive", "s3://a", "--archive-etcd", "main"}}),
		&corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "keys"},
			Data:       map[string][]byte{"AWS_ACCESS_KEY_ID": []byte("id"), "AWS_SECRET_ACCESS_KEY": []byte("key")},
		})
	client.PrependReactor("*", "*", func(action clienttesting.Action) (bool, runtime.Object, error) {
		version := ""
		switch action := action.(type) {
		case clienttesting.ListActionImpl:
			version = action.ListOptions.ResourceVersion
		case clienttesting.GetActionImpl:
			version = action.GetOptions.ResourceVersion
		}
		return version != "0", nil, errors.New("etcdserver: request timed out")
	})
	to := agentWith()
	to.Client, to.Apps = client.CoreV1(), client.AppsV1()
	if a, err := FindArchive(t.Context(), Spec{Agent: to}); err != nil || a.access.Env == nil {
		t.Errorf("%q, %+v, %v", a.Location, a.access, err)
	}
}

// The objects of one cluster must not get into another one because of a key file.
func TestFindForAnEtcdTakesOnlyItsOwn(t *testing.T) {
	client := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Open(0)
	system := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "kube-system", UID: "prod"}}
	etcdtest.Put(t, client.Raw(), "/registry/namespaces/kube-system", string(registrytest.Stored(t, system)))
	for noted, want := range map[string]string{"prod s3://prod": "s3://prod", "test s3://test": ""} {
		file, _ := keyNaming(t, noted)
		a, err := FindArchive(t.Context(), Spec{Etcd: &Etcd{Source: past.Live{Client: client}}, Archive: Archive{Identities: []string{file}}})
		if a.Location != want || errors.Is(err, ErrNoLocation) != (want == "") {
			t.Errorf("%s: %q, %v", noted, a.Location, err)
		}
	}
}

func TestFindAFolder(t *testing.T) {
	needs.Unix(t, "the owners of folders")
	folder := t.TempDir()
	file, _ := keyNaming(t, "prod "+folder)
	spec := Spec{Archive: Archive{Identities: []string{file}}}
	if _, err := FindArchive(t.Context(), spec); !errors.As(err, new(*AgentFolderError)) {
		t.Errorf("a folder without the archive: %v", err)
	}
	if err := os.Mkdir(filepath.Join(folder, "prod"), 0o700); err != nil {
		t.Fatal(err)
	}
	if a, err := FindArchive(t.Context(), spec); err != nil || a.Location != folder {
		t.Errorf("a share that is mounted here: %q, %v", a.Location, err)
	}
}

func TestAgentShowsItsDistribution(t *testing.T) {
	for cert, says := range map[string]string{
		"/etc/kubernetes/pki/etcd/healthcheck-client.crt":  "",
		"/var/lib/rancher/rke2/server/tls/etcd/client.crt": "/var/lib/rancher/rke2/server/token",
		"/data/server/tls/etcd/client.crt":                 "/data/server/token",
		"/etc/ssl/etcd/ssl/node-{node}.pem":                "inventory",
		"/etc/kubernetes/pki/apiserver-etcd-client.crt":    "keys and settings",
	} {
		found := installed{pod: agent.DaemonSet(agent.Options{Cert: cert, Args: []string{"--endpoints", "https://a:2379,https://b:2379"}}).Spec.Template.Spec}
		if keep := found.system().Keep(); !strings.Contains(keep, says) || says == "" && keep != "" {
			t.Errorf("%s: %q", cert, keep)
		}
	}
}

func TestAgentThatCannotBeAskedIsAShortfall(t *testing.T) {
	file, _ := keyNaming(t)
	for refused, shortfall := range map[string]bool{"nothing": false, "daemonsets": false, "*": true} {
		client := fake.NewClientset()
		client.PrependReactor("*", refused, func(clienttesting.Action) (bool, runtime.Object, error) { return true, nil, errors.New("forbidden") })
		var said []warning.Warning
		spec := Spec{Archive: Archive{Identities: []string{file}}, Agent: agentWith(), Warn: func(w warning.Warning) { said = append(said, w) }}
		spec.Agent.Client, spec.Agent.Apps = client.CoreV1(), client.AppsV1()
		if _, found, err := spec.Further(t.Context()); found || err != nil {
			t.Fatalf("%s refused: found %t, %v", refused, found, err)
		}
		if len(said) != 1 || said[0].IsShortfall() != shortfall {
			t.Errorf("%s refused: got %v, want a shortfall: %t", refused, said, shortfall)
		}
	}
}
