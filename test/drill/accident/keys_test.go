//go:build linux && drills

package accident

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// key encrypts Secrets at rest.
type key struct{ name, secret string }

func newKey() key { return key{"key-" + rand.Text()[:6], rand.Text()[:16]} }

// reloads returns the API server's metric that counts how often it has read new keys.
func (c *cluster) reloads(t *testing.T) string {
	metrics, err := c.Client.Discovery().RESTClient().Get().AbsPath("/metrics").DoRaw(t.Context())
	must(t, err)
	return string(regexp.MustCompile(`apiserver_encryption_config_controller_automatic_reloads_total\{.*"success".*`).Find(metrics))
}

// writeKeys writes an EncryptionConfiguration.
func writeKeys(t *testing.T, file string, keys ...key) {
	var providers strings.Builder
	for _, k := range keys {
		fmt.Fprintf(&providers, "{aesgcm: {keys: [{name: %s, secret: %q}]}}, ", k.name, base64.StdEncoding.EncodeToString([]byte(k.secret)))
	}
	const config = "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources: [{resources: [secrets], providers: [%s{identity: {}}]}]\n"
	must(t, os.WriteFile(file+".new", fmt.Appendf(nil, config, &providers), 0o600))
	must(t, os.Rename(file+".new", file))
}

// changeKey gives the API server a new key, and encrypts the existing Secrets with it. The API server reads its file once a
// minute. To need only one such change, the Secrets are plain meanwhile.
func (c *cluster) changeKey(t *testing.T, change keyChange) {
	secrets, err := c.of(kindNamed("Secret"), "").List(t.Context(), metav1.ListOptions{})
	must(t, err)
	decrypt := func() {
		for _, u := range secrets.Items {
			u.SetResourceVersion("")
			plain, err := u.MarshalJSON()
			must(t, err)
			_, err = c.etcd.Put(t.Context(), "/registry/secrets/"+u.GetNamespace()+"/"+u.GetName(), string(plain))
			must(t, err)
		}
	}
	decrypt()
	keys := []key{newKey()}
	if change == sameName {
		keys[0].name = c.key.name
	}
	if change == rotated {
		keys = append(keys, c.key)
	}
	c.key = keys[0]
	reloads := c.reloads(t)
	writeKeys(t, c.keyFile, keys...)
	await(t, "the API server has the new key", func() bool {
		time.Sleep(10 * time.Second) // the metrics are large
		return c.reloads(t) != reloads
	})
	decrypt() // a controller may have written one with the old key
	for _, u := range secrets.Items {
		_, err := c.of(kindNamed("Secret"), u.GetNamespace()).Patch(t.Context(), u.GetName(), types.MergePatchType, []byte("{}"), metav1.PatchOptions{})
		must(t, err)
	}
}
