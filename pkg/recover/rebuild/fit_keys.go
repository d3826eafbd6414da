package rebuild

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"encoding/base64"
	"math/big"
	"path"
	"slices"
	"strings"
	"time"

	certutil "k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// checkClusterCA checks that the files have the key of a CA that the backup's pods trust.
func (t *trial) checkClusterCA() error {
	cluster := t.view.cluster
	file, bundle := path.Join(cluster.CertificatesDir, "ca.crt"), []byte(cluster.rootCA)
	if root := discover.StaticFile(t.pods[controllerManager], "root-ca-file"); len(bundle) == 0 || root != "" && root != file {
		bundle = slices.Concat(bundle, []byte("\n"), cluster.publishedCA())
	}
	trusted, err := certutil.ParseCertsPEM(bundle)
	if err != nil {
		return reject(Incomplete, "use a backup from another moment", "the backup has no CA in the ConfigMaps kube-root-ca.crt and cluster-info, so no files can be compared with it")
	}
	return t.checkCA("ca", func(c *x509.Certificate) bool {
		return slices.ContainsFunc(trusted, func(known *x509.Certificate) bool { return sameKey(known.PublicKey, c.PublicKey) })
	})
}

// checkOtherCAs checks the CAs of which the data has no reliable trace.
func (t *trial) checkOtherCAs() error {
	for _, name := range []string{"front-proxy-ca", "etcd/ca"} {
		if err := t.checkCA(name, func(*x509.Certificate) bool { return true }); err != nil {
			return err
		}
	}
	return nil
}

// checkCA checks that kubeadm can sign with a CA, and that the backup trusts the result.
func (t *trial) checkCA(name string, trusted func(*x509.Certificate) bool) error {
	certFile, keyFile := path.Join(t.view.cluster.CertificatesDir, name+".crt"), path.Join(t.view.cluster.CertificatesDir, name+".key")
	text, err := t.read(certFile)
	if err != nil {
		return err
	}
	bundle, err := certutil.ParseCertsPEM(text)
	switch {
	case err != nil:
		return reject(Incomplete, nextAdd, "%s has no valid certificate", certFile)
	case !slices.ContainsFunc(bundle, trusted):
		return reject(OtherCA, nextSame, "%s is not the backup's CA", certFile)
	case t.find(keyFile) < 0 && t.leftOut(keyFile) == "":
		return reject(ExternalCA, "if you have that key, pass it with the other files in --node-files; with an external CA, "+nextByHand,
			"%s is missing, as with an external CA, so kubeadm can't sign a new node's certificates", keyFile)
	}
	key, err := t.publicHalf(keyFile)
	if err != nil {
		return err
	}
	own := slices.DeleteFunc(slices.Clone(bundle), func(c *x509.Certificate) bool { return !sameKey(c.PublicKey, key) })
	if len(own) == 0 {
		return reject(OtherCA, nextSame, "%s is not the key of %s", keyFile, certFile)
	}
	signer := slices.MaxFunc(own, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	switch {
	case !trusted(signer):
		return reject(OtherCA, nextSame, "%s is not the key of the backup's CA", keyFile)
	case t.now.After(signer.NotAfter):
		return reject(ExpiredCA, "check this machine's clock; if it is right, renew the certificate with the same key, and pass all files as a tar file with --node-files",
			"the CA %s expired on %s", certFile, signer.NotAfter.UTC().Format(time.DateOnly))
	case signer != bundle[0]: // kubeadm signs with the first one
		others := slices.DeleteFunc(bundle, func(c *x509.Certificate) bool { return c == signer })
		t.set.Files[t.find(certFile)].Data, err = certutil.EncodeCertificates(slices.Insert(others, 0, signer)...)
	}
	return err
}

// publicHalf returns the public key of a file with a private key.
func (t *trial) publicHalf(file string) (crypto.PublicKey, error) {
	text, err := t.read(file)
	if err != nil {
		return nil, err
	}
	key, _ := keyutil.ParsePrivateKeyPEM(text)
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, reject(Incomplete, nextAdd, "%s has no valid private key", file)
	}
	return signer.Public(), nil
}

func sameKey(a, b crypto.PublicKey) bool {
	first, err := x509.MarshalPKIXPublicKey(a)
	second, _ := x509.MarshalPKIXPublicKey(b)
	return err == nil && bytes.Equal(first, second)
}

// checkServiceAccountKey checks that the API server would accept the tokens that it signs.
func (t *trial) checkServiceAccountKey() error {
	const flag = "service-account-key-file"
	pod := t.pods[apiServer]
	signing := discover.StaticFile(pod, "service-account-signing-key-file")
	if signing == "" {
		t.caveats = append(t.caveats, "the API server has no key file for the tokens of service accounts; its external signer must run on the new machine")
		return nil
	}
	key, err := t.publicHalf(signing)
	if err != nil {
		return err
	}
	for _, file := range discover.StaticFiles(pod, flag) { // during a rotation, the flag is repeated
		text, err := t.read(file)
		if err != nil {
			return err
		}
		keys, _ := keyutil.ParsePublicKeysPEM(text)
		for _, key := range keys {
			t.tokenKeys = append(t.tokenKeys, key)
		}
	}
	if !slices.ContainsFunc(t.tokenKeys, func(k crypto.PublicKey) bool { return sameKey(k, key) }) {
		return reject(Incomplete, nextSame, "the API server's --%s lacks the public key of %s", flag, signing)
	}
	return nil
}

// checkTokens checks that the API server would accept one of the tokens in the backup, if there are any.
func (t *trial) checkTokens() error {
	if len(t.view.tokens) == 0 || len(t.tokenKeys) == 0 {
		return nil
	}
	for _, token := range t.view.tokens {
		if slices.ContainsFunc(t.tokenKeys, func(key crypto.PublicKey) bool { return signed(token, key) }) {
			return nil
		}
	}
	return reject(OtherTokens, "after a rebuild, create those Secrets again and restart the pods",
		"the service account key has signed none of the tokens in the backup's Secrets, so they won't be accepted")
}

// signed checks the signature of a JSON Web Token, with the algorithms of Kubernetes' pkg/serviceaccount/jwt.go.
func signed(token string, key crypto.PublicKey) bool {
	dot := strings.LastIndexByte(token, '.')
	signature, err := base64.RawURLEncoding.DecodeString(strings.TrimSpace(token[dot+1:]))
	if err != nil {
		return false
	}
	content := []byte(token[:dot])
	sum256, sum384, sum512 := sha256.Sum256(content), sha512.Sum384(content), sha512.Sum512(content)
	switch key := key.(type) {
	case *rsa.PublicKey:
		return rsa.VerifyPKCS1v15(key, crypto.SHA256, sum256[:], signature) == nil
	case *ecdsa.PublicKey:
		sum, half := map[int][]byte{256: sum256[:], 384: sum384[:], 521: sum512[:]}[key.Params().BitSize], len(signature)/2
		return sum != nil && ecdsa.Verify(key, sum, new(big.Int).SetBytes(signature[:half]), new(big.Int).SetBytes(signature[half:]))
	}
	return false
}
