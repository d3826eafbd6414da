package cmd

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// A command that is printed reaches the same etcd, and reveals no secrets.
func TestReaching(t *testing.T) {
	s, _, _ := testSession(nil)
	target, flags := newTarget(s), pflag.NewFlagSet("x", pflag.ContinueOnError)
	target.addFlags(flags)
	addHiddenKubeFlags(s, flags)
	flags.Bool("yes", false, "")
	if err := flags.Parse([]string{"--yes", "--on-node=false", "--endpoints", "a,b", "--etcd-user", "root:secret", "--context", "my prod", "--token", "t"}); err != nil {
		t.Fatal(err)
	}
	if got, want := seeMembers.With(s.hintFlagsOf(flags)), "kubectl etcd member list --context 'my prod' --endpoints a,b --etcd-user root --on-node=false"; got != want {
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
		s, _, _ := testSession(map[string]string{archiveEnv: test.env})
		archive, flags := archiveFlags{}, pflag.NewFlagSet("x", pflag.ContinueOnError)
		archive.addPlace(flags)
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
	target := newTarget(s)
	target.all, s.hintFlags.Cluster = true, []string{"--all-etcd", "--context", "prod"}
	events := discover.Cluster{Name: "events", Namespace: "kube-system"}
	if got, want := seeStatus.With(target.hintFlagsFor(events)), "kubectl etcd status --context prod --etcd kube-system/events"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	target.all, s.hintFlags.Cluster = false, []string{"--context", "prod", "--etcd", "etcd", "--namespace", "tenant"}
	tenants := discover.Cluster{Name: "etcd", Namespace: "tenant"}
	if got, want := seeStatus.With(target.hintFlagsFor(tenants)), "kubectl etcd status --context prod --etcd tenant/etcd"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// A hint that is printed has the flags of the command that failed, once.
func TestHintsLeadToTheSameEtcd(t *testing.T) {
	for _, test := range []struct {
		line string
		err  error
		want string
	}{
		{"x prod --context c", maintain.ErrNoMember, "kubectl etcd member list --context c --etcd prod\n"},
		{"x prod --etcd prod", maintain.ErrNoMember, "kubectl etcd member list --etcd prod\n"},
		{"x --archive /a --archive-name n", store.ErrNoBase, "kubectl etcd backups --archive /a --archive-name n\n"},
	} {
		s, _, errOut := testSession(nil)
		root, target, archive := newRootCommand(s), newTarget(s), archiveFlags{}
		x := &cobra.Command{Use: "x", RunE: func(_ *cobra.Command, args []string) error {
			return errors.Join(target.complete(args), test.err)
		}}
		target.addFlags(x.Flags())
		archive.addPlace(x.Flags())
		root.AddCommand(x)
		if code := s.execute(t.Context(), root, strings.Fields(test.line)); code != exitError || !strings.HasSuffix(errOut.String(), test.want) {
			t.Errorf("%s: code %d\n%swant %s", test.line, code, errOut, test.want)
		}
	}
}

// A wrong command line is printed again with the mistake corrected.
func TestCorrectedLines(t *testing.T) {
	t.Setenv("KUBECONFIG", "/nonexistent")
	t.Chdir(t.TempDir())
	for line, want := range map[string]string{
		"status --interval 3s":                             "status --interval 3s --watch",
		"status --fail-on x --context prod":                "status --context prod --fail-on CHOICE",
		"status --timeout 0s":                              "status --timeout DURATION",
		"status main --etcd prod":                          "status --etcd prod",
		"status --cert a":                                  "status --cert a --key FILE",
		"status --on-node --endpoints a":                   "status --on-node",
		"status --helper --endpoints a":                    "status --endpoints a --cacert FILE --cert FILE --key FILE",
		"status --helper --endpoints a --cacert b":         "status --cacert b --endpoints a",
		"status --endpoints ftp://a --etcd-user a:b":       "status --etcd-user a --endpoints URL",
		"status --endpoints= ":                             "status --endpoints VALUE",
		"health --set x --set y=1":                         "health --set NAME=VALUE",
		"tune --simulate rtt=fast":                         "tune --simulate SETTINGS",
		"compact --revision 0":                             "compact --keep DURATION",
		"defrag --min-free much --token x -v":              "defrag --min-free SIZE",
		"restore --archive a":                              "restore --archive a --latest",
		"restore --archive a --latest --to-revision 5":     "restore --archive a --to-revision 5",
		"restore --archive a --latest --to-time 1h":        "restore --archive a --to-time 1h",
		"restore b.db --archive a":                         "restore --archive a",
		"restore --from-file a --data-dir b":               "restore --data-dir b --from-file a --member MEMBER",
		"backup a.db b.db":                                 "backup a.db",
		"backup --archive a -f b":                          "backup --archive a",
		"backup a.db --follow":                             "backup --follow --archive LOCATION",
		"history shop":                                     "history TYPE/NAME",
		"prune --archive a --keep-last -1 --max-size 1G":   "prune --archive a --keep-within HOURS-OR-DAYS --keep-daily NUMBER",
		"undelete a/b c/d":                                 "undelete a/b",
		"at -- kubectl get pods":                           "at TIME -- kubectl get pods",
		"at 1h kubectl --context prod":                     "at 1h --context prod -- kubectl",
		"at yesterday":                                     "at TIME",
		"diff configmap/a --at x":                          "diff configmap/a --at TIME",
		"member add a=b --peer-urls https://a:2380":        "member add MEMBER --peer-urls https://a:2380",
		"member add d --peer-urls https://a:1,https://a:1": "member add d --peer-urls https://a:1",
		"member promote d --wait 0s":                       "member promote d --wait DURATION",
	} {
		first := typeLine(t, strings.Fields(line+" "))
		_, corrected, _ := strings.Cut(first, ": kubectl etcd ")
		if corrected, _, _ = strings.Cut(corrected, "\n"); corrected != want {
			t.Errorf("%s\n%swant %s", line, first, want)
			continue
		}
		wrong, _, _ := strings.Cut(first, "\n")
		second := typeLine(t, shellWords(corrected))
		if strings.Contains(second, wrong) {
			t.Errorf("%s\n%s", corrected, second)
		}
		for _, p := range placeholdersIn(corrected) {
			refused := strings.Contains(second, " is a placeholder") || strings.Contains(second, "invalid argument")
			if !refused || strings.Count(first, "\nhint: ") < 2 {
				t.Errorf("%s is not explained, or not refused:\n%s%s", p, first, second)
			}
		}
	}
}

// typeLine runs a command line, and returns what it says on stderr.
func typeLine(t *testing.T, args []string) string {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	s, _, errOut := testSession(nil)
	s.execute(ctx, newRootCommand(s), args)
	return errOut.String()
}

// Hints fit the cause, and say what to write for their placeholders.
func TestHintsAreComplete(t *testing.T) {
	for want, err := range map[string]error{
		"LOCATION is the folder or bucket":      store.ErrNoBase,
		"agent install or keygen wrote":         store.ErrSealed,
		"wait a moment":                         resumeHints(&maintain.StoppedError{Err: maintain.ErrUnready, Next: texts("wait a moment")[0]}),
		"a new key can't open an existing arch": store.ErrIdentity,
	} {
		s, _, _ := testSession(nil)
		s.hintFlags.Archive = []string{"--archive", "LOCATION"}
		if hints := strings.Join(s.explain(err, "kubectl etcd x").hints, "\n"); !strings.Contains(hints, want) {
			t.Errorf("%v: %s\nwant %q", err, hints, want)
		}
	}
}
