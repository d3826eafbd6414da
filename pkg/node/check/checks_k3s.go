package check

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// BootstrapKeys is the prefix under which k3s keeps its CAs and keys, encrypted with its token.
const BootstrapKeys = "/bootstrap/"

// bootstrapFiles are the files in that data, below the folder server (k3s pkg/daemons/control/deps).
var bootstrapFiles = map[string]string{
	"ETCDServerCA": "tls/etcd/server-ca.crt", "ETCDServerCAKey": "tls/etcd/server-ca.key",
	"ETCDPeerCA": "tls/etcd/peer-ca.crt", "ETCDPeerCAKey": "tls/etcd/peer-ca.key",
	"ServerCA": "tls/server-ca.crt", "ServerCAKey": "tls/server-ca.key",
	"ClientCA": "tls/client-ca.crt", "ClientCAKey": "tls/client-ca.key",
	"RequestHeaderCA": "tls/request-header-ca.crt", "RequestHeaderCAKey": "tls/request-header-ca.key",
	"ServiceKey": "tls/service.key", "PasswdFile": "cred/passwd", "IPSECKey": "cred/ipsec.psk",
	"EncryptionConfig": "cred/encryption-config.json", "EncryptionHash": "cred/encryption-state.json",
}

func inServer(system distro.System, name string) string {
	return filepath.Join(system.Home(), "server", name)
}

// K3sEncryption returns the encryption config that k3s takes from its data at each start.
func K3sEncryption(system distro.System) string {
	return inServer(system, bootstrapFiles["EncryptionConfig"])
}

// password returns the part of a token that encrypts. The long form is K10HASH::USER:PASSWORD.
func password(token string) string {
	token = strings.TrimSpace(token)
	if !strings.HasPrefix(token, "K10") {
		return token
	}
	_, login, _ := strings.Cut(token, "::")
	_, secret, _ := strings.Cut(login, ":")
	return secret
}

// BootstrapKey returns the key of the bootstrap data for a token of k3s, or "" if there is no token.
func BootstrapKey(token string) string {
	if password(token) == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(password(token)))
	return fmt.Sprintf("%s%x", BootstrapKeys, sum[:6])
}

// bootstrap returns k3s's bootstrap data as it is stored, or nil if it can't be read.
func (s Objects) bootstrap(ctx context.Context) map[string][]byte {
	found := map[string][]byte{}
	for kv, err := range s.Data.Range(ctx, past.Span{From: BootstrapKeys, End: clientv3.GetPrefixRangeEnd(BootstrapKeys)}, 0) {
		if err != nil {
			return nil
		}
		found[kv.Key] = bytes.Clone(kv.Value)
	}
	return found
}

// k3sServer finds what makes a server of k3s reject any data at its start.
func k3sServer(s node.Service) (found []Obstacle) {
	if s.Distro != distro.K3s {
		return nil
	}
	if s.Resets {
		found = append(found, NewObstacle(K3sKind, "k3s still has cluster-reset, so it would not start as usual",
			"delete that setting from "+s.File+", or from the unit "+s.Unit))
	}
	tombstone := filepath.Join(s.DataDir, "tombstone")
	if _, err := os.Lstat(tombstone); err == nil {
		found = append(found, NewObstacle(K3sKind,
			"its member was removed from the cluster, so k3s would throw away the new data",
			"leave that server out, or let it take part: "+command.Join([]string{"rm", tombstone})))
	}
	return found
}

// Bootstrap finds that k3s would exit when it compares the data with its token and its files (k3s pkg/cluster,
// ReconcileBootstrapData).
func Bootstrap(s node.Service, o Origin) []Obstacle {
	if s.Distro != distro.K3s || o.Bootstrap == nil {
		return nil
	}
	if len(o.Bootstrap) == 0 {
		return []Obstacle{NewObstacle(K3sKind, o.name()+" is not from k3s: it lacks the key /bootstrap", "use a backup of this cluster")}
	}
	file := inServer(s.System(), "token")
	token, _ := os.ReadFile(file) // without it, only the configured one counts
	for _, key := range []string{BootstrapKey(string(token)), s.Bootstrap} {
		if _, ok := o.Bootstrap[key]; !ok && key != "" {
			return []Obstacle{NewObstacle(K3sKind,
				o.name()+" is encrypted with another token than this server has, so k3s would not start; it is from another cluster, or from before k3s token rotate",
				fmt.Sprintf("write the token of that time into %s, and wherever k3s's settings have one: %s, or the environment of %s; don't restart k3s", file,
					s.File, s.Unit))}
		}
	}
	newer := newerOnDisk(s.System(), decrypt(password(string(token)), o.Bootstrap[BootstrapKey(string(token))]))
	if newer == nil {
		return nil
	}
	return []Obstacle{NewObstacle(K3sKind,
		fmt.Sprintf("k3s would not start, because these files have changed since %s: %s", o.name(), strings.Join(newer, ", ")),
		"use a later backup; or save these files, and let k3s replace them with the earlier ones: "+command.Join(append([]string{"touch", "-t",
			"200001010000"}, newer...)))}
}

// newerOnDisk returns the files that differ from those in decrypted bootstrap data, and are newer. k3s replaces older ones.
func newerOnDisk(system distro.System, plain []byte) (newer []string) {
	var stored map[string]struct {
		Timestamp time.Time
		Content   []byte
	}
	if json.Unmarshal(plain, &stored) != nil { // it is in a form that we don't know
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		path := inServer(system, bootstrapFiles[name])
		content, unreadable := os.ReadFile(path)
		info, err := os.Stat(path)
		if unreadable == nil && err == nil && !bytes.Equal(content, stored[name].Content) && info.ModTime().Unix()-stored[name].Timestamp.Unix() >= 3 {
			newer = append(newer, path)
		}
	}
	return newer
}

// decrypt returns nil if a value can't be decrypted (k3s pkg/cluster/encrypt.go).
func decrypt(password string, value []byte) []byte {
	salt, encoded, _ := strings.Cut(string(value), ":")
	sealed, malformed := base64.StdEncoding.DecodeString(encoded)
	key, err := pbkdf2.Key(sha1.New, password, []byte(salt), 4096, 32)
	if err != nil || malformed != nil {
		return nil
	}
	block, _ := aes.NewCipher(key) // it has 32 bytes
	gcm, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		return nil
	}
	plain, _ := gcm.Open(nil, nil, sealed, nil)
	return plain
}
