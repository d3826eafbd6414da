package check

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha1"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// sealed returns bootstrap data with one file from 2020, as k3s stores it.
func sealed(password, content string) map[string][]byte {
	key, _ := pbkdf2.Key(sha1.New, password, []byte("salt"), 4096, 32)
	block, _ := aes.NewCipher(key)
	gcm, _ := cipher.NewGCM(block)
	plain := fmt.Sprintf(`{"EncryptionConfig": {"Timestamp": "2020-01-01T00:00:00Z", "Content": %q}, "Later": {}}`, base64.StdEncoding.EncodeToString([]byte(content)))
	nonce := make([]byte, gcm.NonceSize())
	return map[string][]byte{BootstrapKey(password): []byte("salt:" + base64.StdEncoding.EncodeToString(gcm.Seal(nonce, nonce, []byte(plain), nil)))}
}

func TestBootstrapKey(t *testing.T) {
	for _, token := range []string{"test", "K10abc::server:test\n"} { // sha256sum says 9f86d081884c7d65…
		if got := BootstrapKey(token); got != "/bootstrap/9f86d081884c" {
			t.Errorf("%q has the key %s", token, got)
		}
	}
}

func TestWhatK3sWouldNotStartWith(t *testing.T) {
	needs.Linux(t, "the commands of the fixes")
	server := filepath.Join(t.TempDir(), "server")
	s := node.Service{Distro: distro.K3s, DataDir: server + "/db/etcd"}
	err := errors.Join(os.MkdirAll(s.DataDir, 0o700), os.Mkdir(server+"/cred", 0o700), os.WriteFile(s.DataDir+"/tombstone", nil, 0o600),
		os.WriteFile(server+"/token", []byte("K10abc::server:now\n"), 0o600), os.WriteFile(K3sEncryption(s.System()), []byte("keys"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	stale := s
	stale.Bootstrap = BootstrapKey("before")
	for _, test := range []struct {
		name    string
		find    func() []Obstacle
		want    string
		curable bool
	}{
		{"the same", func() []Obstacle { return Bootstrap(s, Origin{Bootstrap: sealed("now", "keys")}) }, "", false},
		{"not read", func() []Obstacle { return Bootstrap(s, Origin{}) }, "", false},
		{"kubeadm's", func() []Obstacle { return Bootstrap(s, Origin{Bootstrap: map[string][]byte{}}) }, "is not from k3s", false},
		{"rotated token", func() []Obstacle { return Bootstrap(s, Origin{Bootstrap: sealed("before", "keys")}) }, "another token", false},
		{"outdated settings", func() []Obstacle { return Bootstrap(stale, Origin{Bootstrap: sealed("now", "keys")}) }, "another token", false},
		{"rotated keys", func() []Obstacle { return Bootstrap(s, Origin{Bootstrap: sealed("now", "old keys")}) }, "encryption-config.json", true},
		{"removed", func() []Obstacle { return k3sServer(s) }, "was removed", true},
	} {
		found := test.find()
		if (len(found) == 0) != (test.want == "") || len(found) > 0 && !strings.Contains(found[0].Problem, test.want) {
			t.Fatalf("%s: %v", test.name, found)
		}
		if test.curable {
			fix := found[0].Fix[strings.LastIndex(found[0].Fix, ": ")+2:]
			if out, err := exec.CommandContext(t.Context(), "sh", "-c", fix).CombinedOutput(); err != nil || test.find() != nil {
				t.Errorf("%s: %s: %v %s", test.name, fix, err, out)
			}
		}
	}
}
