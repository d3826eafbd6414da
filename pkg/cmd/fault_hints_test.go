package cmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// reworded is an error with another text.
type reworded struct {
	err  error
	text string
}

func (e reworded) Error() string { return e.text }
func (e reworded) Unwrap() error { return e.err }

// Rewording a message changes no advice, even if it then has the words of all other errors.
func TestHintsIgnoreTheText(t *testing.T) {
	s, _, _ := clitest.NewSession(nil)
	everything := "database space exceeded; --give-up-after; base of revision"
	for _, err := range sentinels {
		everything += ": " + err.Error() + " "
	}
	for name, err := range sentinels {
		want := s.Explain(err, "kubectl etcd restore")
		for _, text := range []string{"x", everything} {
			if got := s.Explain(reworded{err, text}, "kubectl etcd restore"); got.Code != want.Code || !slices.Equal(got.Hints, want.Hints) {
				t.Errorf("%s: code %d and %q, want %d and %q", name, got.Code, got.Hints, want.Code, want.Hints)
			}
		}
	}
}

// A cause gets its own hint, and the exit code of the sentinel that it comes with.
func TestHintsOfCauses(t *testing.T) {
	gzipped := filepath.Join(t.TempDir(), "a.gz")
	if err := os.WriteFile(gzipped, []byte("\x1f\x8bxx"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, gzip := snapshot.Open(t.Context(), gzipped)
	_, identity := store.ReadIdentities([]string{gzipped}, nil)
	_, writer := store.ParseWriters([]string{gzipped})
	_, signer := store.ReadSigner(gzipped, nil)
	_, noList := maintain.FindMember(etcd.Overview{}, "a")
	_, sameName := maintain.FindMember(overviewOf(etcd.Member{ID: 1, Name: "a"}, etcd.Member{ID: 2, Name: "a"}), "a")
	node := &recover.Remote{}
	node.Member = "a"
	for _, test := range []struct {
		err  error
		code int
		want string
	}{
		{gzip, cli.ExitError, "gunzip"},
		{identity, cli.ExitError, "a new key can't open"},
		{writer, cli.ExitError, "ssh-keygen -y"},
		{signer, cli.ExitError, "keygen --signing"},
		{noList, cli.ExitError, "which members are down"},
		{sameName, cli.ExitError, "which ID"},
		{recover.CheckNodes([]*recover.Remote{node}, []string{"a"}), cli.ExitError, "to keep that node"},
		{restore.CheckBaseSpace(store.Base{Info: store.Info{Size: 1 << 62}}, t.TempDir()), cli.ExitError, "--scratch-dir DIR"},
		{restore.CheckFree("base of revision 1", 1<<62, t.TempDir()), cli.ExitError, "--out-dir DIR"},
		{errors.Join(recover.ErrRefused, restore.ErrNoScratchSpace), cli.ExitGivenUp, "remove the cause"},
		{errors.Join(store.ErrNoBase, archive.ErrAfterLatest), cli.ExitError, "--latest"},
		{registry.ErrKMS, cli.ExitError, "only the API server"},
		{recover.ErrNotReady, cli.ExitGivenUp, "--give-up-after DURATION"},
		{recover.ErrAlone, cli.ExitGivenUp, "open that port"},
		{recover.ErrNotAllBack, cli.ExitGivenUp, "start all control plane nodes"},
		{errors.Join(recover.ErrRefused, recover.ErrKubelet), cli.ExitGivenUp, "systemctl start kubelet"},
		{apierrors.NewInternalError(errors.New("etcdserver: mvcc: database space exceeded")), cli.ExitError, "etcd is full"},
		{&fs.PathError{Op: "open", Path: "AGE-SECRET-KEY-1QQQQQQQQQQQQQQQQQQQQ", Err: fs.ErrNotExist}, cli.ExitError, "save it in a file"},
	} {
		s, _, _ := clitest.NewSession(nil)
		if f := s.Explain(fmt.Errorf("do it: %w", test.err), "kubectl etcd x"); f.Code != test.code || len(f.Hints) == 0 || !strings.Contains(f.Hints[0], test.want) {
			t.Errorf("%v: code %d and %q, want %d and %q", test.err, f.Code, f.Hints, test.code, test.want)
		}
	}
}

func TestHintsOfThePastNameNoFlagOfARestore(t *testing.T) {
	for _, name := range []string{"at", "history", "diff", "revert", "undelete"} {
		for _, err := range []error{
			errors.Join(store.ErrNoBase, archive.ErrAfterLatest), &source.ClocksError{Err: archive.ErrClocks}, source.ErrNoTimes, &source.LostStateError{Readable: 7},
		} {
			s, _, _ := clitest.NewSession(nil)
			hints := strings.Join(s.Explain(err, "kubectl etcd "+name).Hints, "\n")
			if !strings.Contains(hints, "ask for") || strings.Contains(hints, "--latest") || strings.Contains(hints, "--to-") {
				t.Errorf("%s, %v: %s", name, err, hints)
			}
		}
	}
}

func TestPastedPlaceholdersAreRefused(t *testing.T) {
	t.Setenv("KUBECONFIG", needs.Missing(t))
	t.Chdir(t.TempDir())
	if err := os.Mkdir("DIR", 0o700); err != nil {
		t.Fatal(err)
	}
	for line, refused := range map[string]bool{
		"keygen -f FILE":                     true,
		"backup --archive LOCATION":          true,
		"backup --archive-name ARCHIVE-NAME": true,
		"status --etcd-user NAME:PASSWORD":   true,
		"status --endpoints 127.0.0.1:1,URL": true,
		"member add MEMBER":                  true,
		"backups --archive DIR":              false, // it exists
		"backups --archive ./LOCATION":       false,
		"backups --archive-name NAME":        false,
		"at 1h -- echo FILE":                 false,
	} {
		if said := typeLine(t, strings.Fields(line)); strings.Contains(said, " is a placeholder") != refused {
			t.Errorf("%s\n%s", line, said)
		}
	}
}
