package cmd

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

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
		s, _, errOut := clitest.NewSession(nil)
		root, target, archive := newRootCommand(s), cli.NewTarget(s), cli.ArchiveFlags{}
		x := &cobra.Command{Use: "x", FParseErrWhitelist: cobra.FParseErrWhitelist{UnknownFlags: true}, RunE: func(_ *cobra.Command, args []string) error {
			return errors.Join(target.Complete(args), test.err)
		}}
		target.AddFlags(x.Flags())
		archive.AddPlace(x.Flags())
		root.AddCommand(x)
		if code := s.Execute(t.Context(), root, strings.Fields(test.line)); code != cli.ExitError || !strings.HasSuffix(errOut.String(), test.want) {
			t.Errorf("%s: code %d\n%swant %s", test.line, code, errOut, test.want)
		}
	}
}

// A wrong command line is printed again with the mistake corrected.
func TestCorrectedLines(t *testing.T) {
	t.Setenv("KUBECONFIG", needs.Missing(t))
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
		"compact --until 0":                                "compact --until TIME",
		"defrag --min-free much --token x -v":              "defrag --min-free SIZE",
		"restore --archive a":                              "restore --archive a --latest",
		"restore --archive a --latest --to-revision 5":     "restore --archive a --to-revision 5",
		"restore --archive a --latest --at 1h":             "restore --archive a --at 1h",
		"restore b.db --archive a":                         "restore --archive a",
		"restore --from-file a --data-dir b":               "restore --data-dir b --from-file a --member MEMBER",
		"backup a.db b.db":                                 "backup a.db",
		"backup --archive a -f b":                          "backup --archive a",
		"backup a.db --follow":                             "backup --follow --archive LOCATION",
		"history shop":                                     "history TYPE/NAME",
		"prune --archive a --keep-last -1 --max-size 1G":   "prune --archive a --keep-within HOURS-OR-DAYS --keep-daily NUMBER",
		"history a/b c/d":                                  "history a/b",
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
		for _, p := range cli.PlaceholdersIn(corrected) {
			refused := strings.Contains(second, " is a placeholder") || strings.Contains(second, "invalid argument")
			if !refused || !strings.Contains(first, "\n      ") {
				t.Errorf("%s is not explained, or not refused:\n%s%s", p, first, second)
			}
		}
	}
}

// typeLine runs a command line, and returns what it says on stderr.
func typeLine(t *testing.T, args []string) string {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	s, _, errOut := clitest.NewSession(nil)
	s.Execute(ctx, newRootCommand(s), args)
	return errOut.String()
}
