package check

import (
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"path/filepath"
	"testing"
	"time"

	"k8s.io/client-go/util/keyutil"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

func TestOtherCA(t *testing.T) {
	// certificate returns a new certificate for the key of a name.
	certificate := func(name, issuer string) string {
		of := func(name string) (*x509.Certificate, ed25519.PrivateKey) {
			seed := sha256.Sum256([]byte(name))
			return &x509.Certificate{Subject: pkix.Name{CommonName: "kubernetes"}, IsCA: true, BasicConstraintsValid: true}, ed25519.NewKeyFromSeed(seed[:])
		}
		own, key := of(name)
		parent, signer := of(issuer)
		return string(certs.Pair{Cert: parent, Key: signer}.Sign(own, key).CertPEM)
	}
	a, b, root := certificate("a", "a"), certificate("b", "b"), certificate("root", "root")
	for name, c := range map[string]struct {
		then, now string
		other     bool
	}{
		"the same":             {a, a, false},
		"another":              {a, b, true},
		"renewed":              {a, certificate("a", "a"), false},
		"a rotation has begun": {a, b + a, false},
		"a rotation has ended": {a + b, b, false},
		"cross-signed":         {a + certificate("b", "a"), a, false},
		"only the same root":   {certificate("a", "root") + root, certificate("b", "root") + root, true},
		"not in the backup":    {"", a, false},
	} {
		file := filepath.Join(t.TempDir(), "ca.crt")
		writeFile(t, file, c.now)
		if found := OtherCA(Origin{CA: c.then}, file, ""); (found != nil) != c.other {
			t.Errorf("%s: %q", name, found)
		}
	}
}

func TestOtherSigner(t *testing.T) {
	host := node.StaticPods{Kubernetes: t.TempDir()}
	file := filepath.Join(host.Kubernetes, "sa.pub")
	next := filepath.Join(host.Kubernetes, "next.pub") // of a rotation
	writeFile(t, host.Config(node.APIServer),
		"kind: Pod\nspec:\n  containers:\n  - command: [kube-apiserver, '--service-account-key-file="+file+"', --service-account-key-file, '"+next+"']\n")
	nextKey, err := keyutil.MakeEllipticPrivateKeyPEM()
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, next, string(nextKey))
	key, err := keyutil.MakeEllipticPrivateKeyPEM()
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, file, string(key))
	public, _ := keyutil.ParsePublicKeysPEM(key)
	der, _ := x509.MarshalPKIXPublicKey(public[0])
	sum, encode := sha256.Sum256(der), base64.RawURLEncoding.EncodeToString
	own := signerOf(encode([]byte(`{"alg":"ES256","kid":"`+encode(sum[:])+`"}`)) + ".claims.signature")
	earlier, later := time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	for name, c := range map[string]struct {
		origin Origin
		other  bool
	}{
		"one token is the node's":      {Origin{Signers: []string{"old", own}, Time: earlier}, false},
		"the key was replaced":         {Origin{Signers: []string{"old"}, Time: earlier}, true},
		"the tokens were dead already": {Origin{Signers: []string{"old"}, Time: later}, false},
		"no token":                     {Origin{}, false},
	} {
		if found := OtherSigner(host, c.origin); (found != nil) != c.other {
			t.Errorf("%s: %q", name, found)
		}
	}
}
