package cli

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// A command that is printed reaches the same etcd, and reveals no secrets.
func TestReaching(t *testing.T) {
	s, _, _ := testSession(nil)
	target, flags := NewTarget(s), pflag.NewFlagSet("x", pflag.ContinueOnError)
	target.AddFlags(flags)
	addHiddenKubeFlags(s, flags)
	flags.Bool("yes", false, "")
	if err := flags.Parse([]string{"--yes", "--on-node=false", "--endpoints", "a,b", "--etcd-user", "root:secret", "--context", "my prod", "--token", "t"}); err != nil {
		t.Fatal(err)
	}
	want := "kubectl etcd member list --context 'my prod' --endpoints a,b --etcd-user root --on-node=false"
	if got := hint.SeeMembers.With(s.hintFlagsOf(flags)); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// A command can't read an archive unless the archive is named, or set in the environment.
func TestHintsNameTheArchive(t *testing.T) {
	for _, test := range []struct {
		args, env, want string
	}{
		{"", "", "--archive LOCATION"},
		{"--archive-name n", "", "--archive LOCATION --archive-name n"},
		{"--archive-name n", "/a", "--archive-name n"},
		{"", "/a", ""},
		{"--archive /b", "/a", "--archive /b"},
		{"s3://key:secret@b --archive-name n", "/a", "--archive s3://b --archive-name n"},
		{"-- curl https://b", "", "--archive LOCATION"},
		{"--archive /b --etcd events", "", "--archive /b --etcd events"},
		{"--archive s3://key:secret@bucket/a@b", "", "--archive s3://bucket/a@b"},
	} {
		s, _, _ := testSession(map[string]string{ArchiveEnv: test.env})
		archive, flags := ArchiveFlags{}, pflag.NewFlagSet("x", pflag.ContinueOnError)
		archive.AddPlace(flags)
		flags.String("etcd", "", "")
		if err := flags.Parse(strings.Fields(test.args)); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(s.hintFlagsOf(flags).Archive, " "); got != test.want {
			t.Errorf("%q, %q in the environment: %q, want %q", test.args, test.env, got, test.want)
		}
	}
}

// With several clusters, each remedy names its own cluster.
func TestHintFlagsForOneOfAll(t *testing.T) {
	s, _, _ := testSession(nil)
	target := NewTarget(s)
	target.all, s.HintFlags.Cluster = true, []string{"--all-etcd", "--context", "prod"}
	events := discover.Cluster{Name: "events", Namespace: "kube-system"}
	if got, want := hint.SeeStatus.With(target.HintFlagsFor(events)), "kubectl etcd status --context prod --etcd kube-system/events"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	target.all, s.HintFlags.Cluster = false, []string{"--context", "prod", "--etcd", "etcd", "--namespace", "tenant"}
	tenants := discover.Cluster{Name: "etcd", Namespace: "tenant"}
	if got, want := hint.SeeStatus.With(target.HintFlagsFor(tenants)), "kubectl etcd status --context prod --etcd tenant/etcd"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	s.HintFlags.Cluster = []string{"--on-node"}
	for several, want := range map[bool]string{false: "kubectl etcd status --on-node", true: "kubectl etcd status --on-node --etcd events"} {
		target.several = several
		if got := hint.SeeStatus.With(target.HintFlagsFor(events)); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
