package recover

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
)

// agent install adds to what is installed, so the printed command has to end what the restore has brought back.
func TestRestoredRulesAndKeysAreDroppedAgain(t *testing.T) {
	for _, test := range []struct{ group, restored, latest, want string }{
		{"--recipient", "--recipient age1old --recipient age1a", "--recipient age1a", "--recipient age1a --drop-recipient age1old"},
		{"--keep-within", "--keep-within 48h --keep-daily 14", "--keep-within 72h", "--keep-within 72h --keep-daily 0"},
		{"--keep-within", "--keep-within 48h", "--keep-all", "--keep-all"},
		{"--keep-within", "--keep-all", "--keep-daily 3", "--keep-daily 3 --keep-all=false --keep-within 0"},
	} {
		with := func(flags string) Agent {
			return Agent{Namespace: usualNamespace, Name: usualName, Installed: true, Settings: map[string][]string{test.group: strings.Fields(flags)}}
		}
		if got := strings.Join(older(with(test.restored), with(test.latest)).Install, " "); got != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}

func TestRestoredAgentsThatDoNotSignAreAGap(t *testing.T) {
	restored := Agent{Namespace: usualNamespace, Name: usualName, Installed: true}
	latest := restored
	latest.Signs = true
	if gap := older(restored, latest); !strings.Contains(gap.Problem, "older settings") || gap.Install == nil {
		t.Errorf("got %+v", gap)
	}
}

// Otherwise the CA keys would be stored for a key that must not open them, or although the user has said no.
func TestNodeFilesStayAsProtectedAfterARestore(t *testing.T) {
	with := func(flags string) Agent {
		a := Agent{Namespace: usualNamespace, Name: usualName, Installed: true, Location: "/a"}
		a.Settings = settingsOf(a, corev1.PodSpec{Containers: []corev1.Container{{Args: strings.Fields(flags)}}}, agent.Options{})
		return a
	}
	const on = "--node-files=true "
	for _, test := range []struct {
		gap  AgentGap
		want string
	}{
		{missing(with(on)), "/a"},
		{missing(with(on + "--node-files-recipient age1a")), "/a --node-files-recipient age1a"},
		{missing(with("--node-files=false --node-files-recipient age1a")), "/a --store-node-files=false"},
		{older(with(on), with("--node-files=false")), "--store-node-files=false"},
		{older(with(on+"--node-files-recipient age1old"), with(on+"--node-files-recipient age1a")), "--node-files-recipient age1a --drop-recipient age1old"},
	} {
		if got := strings.Join(test.gap.Install, " "); got != test.want {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}
