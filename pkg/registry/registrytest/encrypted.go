package registrytest

import (
	"crypto/aes"
	"crypto/cipher"
	"testing"
)

// EncryptionConfig has the key of [Encrypted], as API servers read it.
const EncryptionConfig = `
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: ["*.*"]
  providers:
  - aesgcm: {keys: [{name: key1, secret: MDEyMzQ1Njc4OWFiY2RlZg==}]}
  - identity: {}
`

// Encrypted returns a value as the API server stores it under an etcd key if everything is encrypted.
func Encrypted(t testing.TB, path string, value []byte) []byte {
	t.Helper()
	block, err := aes.NewCipher([]byte("0123456789abcdef"))
	if err != nil {
		t.Fatal(err)
	}
	gcm, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		t.Fatal(err)
	}
	return gcm.Seal([]byte("k8s:enc:aesgcm:v1:key1:"), nil, value, []byte(path))
}
