package store_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// A private key that is given in place of a file or a public key is in no error.
func TestErrorsDoNotRepeatPrivateKeys(t *testing.T) {
	const body = "QQQQQQQQQQQQQQQQQQQQQQQQ"
	for _, key := range []string{
		"AGE-SECRET-KEY-1" + body,
		"# public key: age1x\nAGE-SECRET-KEY-1" + body + "\n",
		"-----BEGIN OPENSSH PRIVATE KEY-----\n" + body + "\n-----END OPENSSH PRIVATE KEY-----\n",
	} {
		_, recipient := store.ParseRecipients([]string{key})
		_, identity := store.ReadIdentities([]string{key}, nil)
		_, writer := store.ParseWriters([]string{key})
		_, signer := store.ReadSigner(key, nil)
		for _, err := range []error{recipient, identity, writer, signer} {
			if !errors.Is(err, store.ErrKeys) || strings.Contains(err.Error(), body) || !strings.Contains(err.Error(), "secret key") {
				t.Errorf("%q: %v", key, err)
			}
		}
	}
}
