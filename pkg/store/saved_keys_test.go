package store

import (
	"crypto/ed25519"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
	"golang.org/x/crypto/ssh"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func saveKey(t *testing.T, text string) []string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{path}
}

func TestKeysAsPeopleSaveThem(t *testing.T) {
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	private := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	block, err := ssh.MarshalPrivateKey(private, "")
	public, failed := ssh.NewPublicKey(private.Public())
	if err := errors.Join(err, failed); err != nil {
		t.Fatal(err)
	}
	for name, save := range map[string]func(string) string{
		"BOM":    func(text string) string { return "\ufeff" + text },
		"UTF-16": func(text string) string { return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00" },
		"blanks": func(text string) string { return " \n  " + strings.ReplaceAll(text, "\n", " \r\n  ") },
		"quotes": func(text string) string { return `"` + strings.TrimSpace(text) + `"` },
	} {
		identities, err := ReadIdentities(saveKey(t, save("# a key\n"+identity.String()+"\n")), nil)
		_, sshErr := ReadIdentities(saveKey(t, save(string(pem.EncodeToMemory(block)))), nil)
		recipients, recipientErr := ParseRecipients(saveKey(t, save(identity.Recipient().String()+"\n")))
		writers, writerErr := ParseWriters(saveKey(t, save(string(ssh.MarshalAuthorizedKey(public)))))
		signer, signerErr := ReadSigner(saveKey(t, save(string(pem.EncodeToMemory(block))))[0], nil)
		if err := errors.Join(err, sshErr, recipientErr, writerErr, signerErr); err != nil || len(identities)+len(recipients)+len(writers) != 3 || !signer.Equal(private) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSSHKeyWithAPassphrase(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it hashes a passphrase")
	block, err := ssh.MarshalPrivateKeyWithPassphrase(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), "", []byte("right"))
	if err != nil {
		t.Fatal(err)
	}
	path := saveKey(t, string(pem.EncodeToMemory(block)))
	for _, word := range []string{"right", "wrong"} {
		if _, err := ReadIdentities(path, func(string) (string, error) { return word, nil }); (err == nil) != (word == "right") {
			t.Errorf("the %s passphrase: %v", word, err)
		}
	}
}

// The wrong file may contain another program's secret.
func TestErrorsShowNoLineOfAKeyFile(t *testing.T) {
	path := saveKey(t, "password=hunter2\n")
	_, identityErr := ReadIdentities(path, nil)
	_, recipientErr := ParseRecipients(path)
	_, writerErr := ParseWriters(path)
	_, signerErr := ReadSigner(path[0], nil)
	for _, err := range []error{identityErr, recipientErr, writerErr, signerErr} {
		if err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("got %v", err)
		}
	}
}
