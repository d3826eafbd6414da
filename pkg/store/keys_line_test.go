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
)

func TestKeyFileInOneLine(t *testing.T) {
	identity, ageErr := age.GenerateX25519Identity()
	_, signer, sshErr := ed25519.GenerateKey(nil)
	block, err := ssh.MarshalPrivateKey(signer, "")
	if err := errors.Join(ageErr, sshErr, err); err != nil {
		t.Fatal(err)
	}
	for _, lineEnd := range []string{" ", "", "\t", "  "} {
		save := func(text string) string {
			path := filepath.Join(t.TempDir(), "key")
			if err := os.WriteFile(path, []byte(strings.ReplaceAll(text, "\n", lineEnd)), 0o600); err != nil {
				t.Fatal(err)
			}
			return path
		}
		sshFile := save(string(pem.EncodeToMemory(block)))
		ageFile := save("# created: 2026\n# public key: " + identity.Recipient().String() + "\n" + identity.String() + "\n# archive: /backup\n")
		got, err := ReadIdentities([]string{ageFile, sshFile}, nil)
		if err != nil || len(got) != 2 || got[0].(*age.X25519Identity).String() != identity.String() {
			t.Errorf("%q: %d keys, %v", lineEnd, len(got), err)
		}
		if got, err := ReadSigner(sshFile, nil); err != nil || !got.Equal(signer) {
			t.Errorf("%q: signing key: %v", lineEnd, err)
		}
	}
}
