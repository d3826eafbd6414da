package cli

import (
	"bytes"
	"crypto/ed25519"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
	"golang.org/x/crypto/ssh"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// The name may be the mistake, but the location is known.
func TestNotFoundListsTheUsersLocation(t *testing.T) {
	for flags, want := range map[string]string{
		"--archive /a --archive-name n --store-ca c --etcd e": "kubectl etcd backups --archive /a --store-ca c",
		"--archive-name n": "kubectl etcd backups", // the location is in the environment
	} {
		s, _, _ := testSession(nil)
		s.HintFlags.Archive = strings.Fields(flags)
		for _, err := range []error{store.ErrNotFound, &source.NameError{Err: errors.New("bad name")}} {
			if hints := s.Explain(err, "kubectl etcd x").Hints; len(hints) != 1 || !strings.HasSuffix(hints[0], want) {
				t.Errorf("%s: %v: %q", flags, err, hints)
			}
		}
	}
}

// The file is the right one, so the hint must not ask for another.
func TestHintsForAKeyWithAPassphrase(t *testing.T) {
	needs.Time(t, "it hashes a passphrase")
	recipient, err := age.NewScryptRecipient("right")
	if err != nil {
		t.Fatal(err)
	}
	recipient.SetWorkFactor(1)
	var ofAge bytes.Buffer
	w, err := age.Encrypt(&ofAge, recipient)
	if err != nil {
		t.Fatal(err)
	}
	ofSSH, err := ssh.MarshalPrivateKeyWithPassphrase(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), "", []byte("right"))
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	s, _, _ := testSession(nil)
	for name, content := range map[string][]byte{"age": ofAge.Bytes(), "ssh": pem.EncodeToMemory(ofSSH)} {
		file := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
		for want, ask := range map[string]func(string) (string, error){
			"run this in a terminal": s.AskPassphrase,
			"type the passphrase":    func(string) (string, error) { return "wrong", nil },
		} {
			_, _, err := store.ReadKeyFile(file, ask)
			if hints := s.Explain(err, "kubectl etcd x").Hints; len(hints) != 1 || !strings.Contains(hints[0], want) {
				t.Errorf("%s: %v: %q", name, err, hints)
			}
		}
	}
}
