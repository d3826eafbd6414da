package past

import (
	"crypto/aes"
	"crypto/cipher"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

// newConfig has another key than [registrytest.EncryptionConfig], under the same name.
var newConfig = strings.Replace(registrytest.EncryptionConfig, "MDEyMzQ1Njc4OWFiY2RlZg==", "ZmVkY2JhOTg3NjU0MzIxMA==", 1)

func (s *stage) putWithOldKey(path string, extra ...string) {
	s.putValue(path, string(registrytest.Encrypted(s.t, "/registry/"+path, []byte(s.value(path, extra...)))))
}

func (s *stage) withNewKey(path, value string) string {
	block, _ := aes.NewCipher([]byte("fedcba9876543210"))
	gcm, _ := cipher.NewGCMWithRandomNonce(block)
	return string(gcm.Seal([]byte("k8s:enc:aesgcm:v1:key1:"), nil, []byte(value), []byte("/registry/"+path)))
}

func (s *stage) file(name, text string) string {
	path := filepath.Join(s.home, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// serveStored starts an API server that reads the stage's etcd with the key of newConfig, and can't decode a value with the
// word "garbled". If fault returns a status, that is the answer.
func (s *stage) serveStored(fault func(*http.Request) int) {
	keys, err := registry.ParseKeys([]byte(newConfig))
	if err != nil {
		s.t.Fatal(err)
	}
	api := apiserver.New()
	api.Types = []apiserver.Type{
		stagedType("Secret"), stagedType("Configmap"), stagedType("Persistentvolumeclaim"), {APIVersion: "v1", Kind: "Persistentvolume"}, apiserver.Namespaces,
	}
	api.Refuse = func(r *http.Request) error { return refusal(fault(r)) }
	for _, pattern := range apiserver.ObjectPaths() {
		api.Answer(pattern, func(r *http.Request) (string, error) { return s.answerStored(r, keys) })
	}
	s.use(api)
}

func (s *stage) answerStored(r *http.Request, keys registry.Keys) (string, error) {
	q := apiserver.QueryOf(r)
	place := path.Join(q.Resource, q.Namespace, q.Name)
	if r.Method == http.MethodPost {
		body, _ := io.ReadAll(r.Body)
		if object, err := registry.Metadata(body); err == nil && q.Resource == "secrets" {
			_, err := s.raw.Put(r.Context(), "/registry/"+place+"/"+object.Name, s.withNewKey(place+"/"+object.Name, string(body)))
			return string(body), err
		}
		return "", refusal(http.StatusForbidden)
	}
	listsSecrets := q.Resource == "secrets" && q.Namespace != "" && q.Name == ""
	if listsSecrets && r.URL.Query().Has("limit") {
		return s.listSecrets(r.Context(), keys, place)
	}
	name, lists := strings.CutPrefix(r.URL.Query().Get("fieldSelector"), "metadata.name=")
	revision, _ := strconv.ParseInt(r.URL.Query().Get("resourceVersion"), 10, 64)
	key := path.Join("/registry", place, name)
	stored, err := s.raw.Get(r.Context(), key, clientv3.WithRev(revision))
	if err != nil {
		return "", refusal(http.StatusGone)
	}
	var value []byte
	for _, kv := range stored.Kvs {
		value = kv.Value
		if registry.EncryptionKey(value) != "" {
			value, _ = keys.Decrypt(key, value)
		}
		if value == nil || strings.Contains(string(value), "garbled") {
			return "", refusal(http.StatusInternalServerError)
		}
	}
	switch {
	case lists:
		const list = `{"apiVersion": "v1", "kind": "List", "metadata": {"resourceVersion": "%d"}, "items": [%s]}`
		return fmt.Sprintf(list, stored.Header.Revision, value), nil
	case r.URL.Query().Has("limit"): // the check then looks into etcd
		return "", refusal(http.StatusForbidden)
	case value == nil:
		return "", refusal(http.StatusNotFound)
	}
	return string(value), nil
}

func noFault(*http.Request) int { return 0 }

// A Secret's key was replaced under its name. Whatever is known beforehand, its old value is not in etcd afterwards.
func TestSecretOfAReplacedKey(t *testing.T) {
	const secret = "secrets/default/db"
	for _, config := range []string{"no", "old", "new"} {
		for _, remembered := range []bool{true, false} {
			for _, others := range []bool{true, false} {
				t.Run(fmt.Sprintf("%s config, remembered %t, others %t", config, remembered, others), func(t *testing.T) {
					s := newStage(t)
					s.putWithOldKey(secret)
					line := "undelete secret/db -n default" + atOnce
					if !remembered {
						snapshot := filepath.Join(s.home, "snapshot.db")
						s.run(0, "backup", "-f", snapshot)
						line += " --from-file " + snapshot
					}
					if config != "no" {
						line += " --encryption-config " + s.file("keys.yaml", map[string]string{"old": registrytest.EncryptionConfig, "new": newConfig}[config])
					}
					if s.remove(secret); others {
						s.putValue("secrets/default/fresh", s.withNewKey("secrets/default/fresh", s.value("secrets/default/fresh")))
					}
					if !remembered {
						s.compact()
					}
					s.serveStored(noFault)
					var all string
					if config == "old" {
						all = s.says(0, line, "new UID", "is back: 1 object")
					} else {
						all = s.says(1, line, "incomplete", "--encryption-config FILE")
						s.want(false, secret)
					}
					now, err := s.raw.Get(t.Context(), "/registry/"+secret)
					if err != nil || config == "old" && (now.Count != 1 || string(now.Kvs[0].Value) == s.whole[secret]) {
						t.Errorf("no copy: %v, %v", now, err)
					}
					if provable := remembered || others && config != "no"; strings.Contains(all, "taken back") == provable {
						t.Errorf("it can be proven beforehand: %t\n%s", provable, all)
					}
				})
			}
		}
	}
}

func TestOnlyWhatIsUnreadableIsTakenBack(t *testing.T) {
	const bad, good, owned = "configmaps/shop/bad", "secrets/shop/good", "configmaps/shop/owned"
	const claim, volume, garbled = "persistentvolumeclaims/shop/data", "persistentvolumes/disk", `/"data": {"a": "garbled"}`
	s := newStage(t)
	s.put("namespaces/shop")
	s.put(bad, garbled, ownedBy("namespaces/shop"))
	s.put(owned, ownedBy("namespaces/shop"))
	s.putValue(good, s.withNewKey(good, s.value(good)))
	s.put(claim, garbled, `/"spec": {"volumeName": "disk"}`)
	s.put(volume, fmt.Sprintf(`/"spec": {"claimRef": {"namespace": "shop", "name": "data", "uid": %q}}`, claim))
	s.remove("namespaces/shop", bad, owned, good, claim, volume)
	s.serveStored(noFault)
	s.says(1, "undelete --since 1 --yes --wait 1ms", "taken back", "incomplete: brought back: 3 objects", "configmaps shop/bad is missing", "--at")
	s.want(true, "namespaces/shop", owned, good)
	s.want(false, bad, claim, volume)
}

func TestUnreadableNamespaceTakesItsObjectsAlong(t *testing.T) {
	s := newStage(t)
	s.put("namespaces/shop", `/"spec": {"a": "garbled"}`)
	s.put("configmaps/shop/settings")
	s.remove("namespaces/shop", "configmaps/shop/settings")
	s.serveStored(noFault)
	s.says(1, "undelete namespace/shop"+atOnce, "taken back")
	s.want(false, "namespaces/shop", "configmaps/shop/settings")
}

func TestAnotherWriteIsNotTakenBack(t *testing.T) {
	s := newStage(t)
	const settings = "configmaps/default/settings"
	s.put(settings)
	s.remove(settings)
	other := s.value(settings, `/"data": {"a": "garbled"}`)
	s.serveStored(func(r *http.Request) int {
		if strings.HasSuffix(r.URL.Path, "/settings") {
			_, _ = s.raw.Put(r.Context(), "/registry/"+settings, other)
		}
		return 0
	})
	if all := s.says(1, "undelete cm/settings -n default"+atOnce, "can't read its stored value"); strings.Contains(all, "taken back") {
		t.Error(all)
	}
	s.whole[settings] = other
	s.want(true, settings)
}

// Trouble that is not about the value takes nothing back, and is named unless it passes.
func TestFailedReadsAreNotBlamedOnTheValue(t *testing.T) {
	const secret = "secrets/default/db"
	for _, code := range []int{http.StatusInternalServerError, http.StatusForbidden, http.StatusServiceUnavailable, http.StatusGatewayTimeout} {
		for _, lasts := range []bool{true, false} {
			t.Run(fmt.Sprint(code, " lasts ", lasts), func(t *testing.T) {
				s := newStage(t)
				s.putValue(secret, s.withNewKey(secret, s.value(secret)))
				s.remove(secret)
				var reads atomic.Int32
				s.serveStored(func(r *http.Request) int {
					if lasts && strings.Contains(r.URL.Path, "/secrets") || strings.HasSuffix(r.URL.Path, "/db") && reads.Add(1) == 1 {
						return code
					}
					return 0
				})
				all := s.says(0, "undelete secret/db -n default"+atOnce)
				if strings.Contains(all, "not known whether the API server can read") != (lasts || code == http.StatusForbidden) {
					t.Error(all)
				}
				s.want(true, secret)
			})
		}
	}
}

// If the API server answers only during the check, the write is taken back then.
func TestTakenBackDuringTheCheck(t *testing.T) {
	s := newStage(t)
	const settings = "configmaps/default/settings"
	s.put(settings, `/"data": {"a": "garbled"}`)
	s.remove(settings)
	var checking atomic.Bool
	s.serveStored(func(r *http.Request) int {
		if r.URL.Query().Has("limit") {
			checking.Store(true)
		}
		if strings.HasSuffix(r.URL.Path, "/settings") && !checking.Load() {
			return http.StatusServiceUnavailable
		}
		return 0
	})
	s.says(1, "undelete cm/settings -n default --yes --wait 1ms", "taken back")
	s.want(false, settings)
}
