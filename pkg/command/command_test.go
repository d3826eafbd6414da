package command_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

var flags = command.Flags{Cluster: []string{"--context", "my prod"}, Archive: []string{"--archive", "s3://a/b"}}

func TestCommandWithFlags(t *testing.T) {
	for _, test := range []struct {
		command command.Command
		want    string
	}{
		{command.New(command.Nothing, "help", "recovery"), "kubectl etcd help recovery"},
		{command.New(command.Cluster, "member", "remove", "a;b"), "kubectl etcd member remove 'a;b' --context 'my prod'"},
		{command.New(command.Archive, "backups"), "kubectl etcd backups --archive s3://a/b"},
		{command.New(command.Cluster|command.Archive, "backup"), "kubectl etcd backup --context 'my prod' --archive s3://a/b"},
	} {
		if got := test.command.With(flags); got != test.want {
			t.Errorf("%s, want %s", got, test.want)
		}
	}
}

// A text keeps its commands until it is printed, even inside another text. In JSON it is a string.
func TestText(t *testing.T) {
	status := command.New(command.Cluster, "status")
	inner := command.Textf("look first: %s", status)
	text := command.Textf("%s; %d%% is lost: %s", inner, 5, command.New(command.Archive, "verify"))
	if got, want := text.With(flags).Mark(strings.ToUpper), "look first: KUBECTL ETCD STATUS --CONTEXT 'MY PROD'; 5% is lost: KUBECTL ETCD VERIFY --ARCHIVE S3://A/B"; got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
	if got, want := text.String(), "look first: kubectl etcd status; 5% is lost: kubectl etcd verify"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	const want = `{"hint":"look first: kubectl etcd status --context 'my prod'; 5% is lost: kubectl etcd verify --archive s3://a/b"}`
	type report struct {
		Hint command.Text `json:"hint"`
		None command.Text `json:"none,omitzero"`
	}
	got, err := json.Marshal(report{Hint: text.With(flags)})
	if err != nil || string(got) != want {
		t.Errorf("%s, %v, want %s", got, err, want)
	}
	var read report
	if err := json.Unmarshal(got, &read); err != nil || read.Hint.String() != text.With(flags).String() {
		t.Errorf("read back as %s: %v", read.Hint, err)
	}
	if none := (command.Text{}).With(flags); !none.IsZero() || none.String() != "" {
		t.Errorf("nothing became %q", none)
	}
}

func TestThroughKubernetes(t *testing.T) {
	flags := command.Flags{Cluster: []string{"--context", "prod", "--on-node", "--endpoints", "h:1", "--etcd", "events", "--cacert", "ca.crt"}}
	if got := command.New(command.Kubernetes, "agent", "status").With(flags); got != "kubectl etcd agent status --context prod --etcd events" {
		t.Error(got)
	}
}

func TestFoundArchive(t *testing.T) {
	for _, test := range []struct{ cluster, archive, want string }{
		{"--context prod --etcd kube-system/main", "--archive LOCATION --store-ca ca", "--store-ca ca --context prod"},
		{"--context prod", "--archive s3://a", "--archive s3://a"},
		{"--endpoints a", "--archive LOCATION", "--archive LOCATION"},
	} {
		got := command.New(command.FoundArchive, "backups").With(command.Flags{Cluster: strings.Fields(test.cluster), Archive: strings.Fields(test.archive)})
		if got != "kubectl etcd backups "+test.want {
			t.Errorf("%+v: %s", test, got)
		}
	}
}
