package check

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"

	"k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// OtherCA finds that the data is from a cluster with another CA. files are the node's bundles, the main one first.
func OtherCA(o Origin, files ...string) []Obstacle {
	var now []*x509.Certificate
	for _, file := range files {
		more, _ := cert.CertsFromFile(file) // a file that can't be read is an obstacle of its own
		now = append(now, more...)
	}
	then, _ := cert.ParseCertsPEM([]byte(o.CA)) // without any, UnknownCA warns
	if len(then) == 0 || len(now) == 0 || shareCA(then, now) {
		return nil
	}
	return []Obstacle{NewObstacle(CAKind,
		o.name()+" is from a cluster with another CA, so that cluster's kubelets and kubeconfigs would be rejected",
		fmt.Sprintf("check that %s is from this cluster; if so, put back the CA that it had as %s, with all that this CA has signed", o.name(), files[0]))}
}

// UnknownCA returns a warning if [OtherCA] has nothing to compare.
func UnknownCA(o Origin) []warning.Warning {
	if _, err := cert.ParseCertsPEM([]byte(o.CA)); err == nil {
		return nil
	}
	return []warning.Warning{
		warning.Advisory(warning.Cost, "check that %s is from this cluster: its CA was not compared, because its ConfigMap kube-root-ca.crt can't be read", o.name()),
	}
}

// shareCA compares keys, because a renewed CA has a new certificate. One shared CA is enough, as during a rotation. A root
// doesn't count if both sides have their own CA below it.
func shareCA(then, now []*x509.Certificate) bool {
	for _, a := range then {
		for _, b := range now {
			if bytes.Equal(a.RawSubjectPublicKeyInfo, b.RawSubjectPublicKeyInfo) && (!hasIssued(a, then) || !hasIssued(b, now)) {
				return true
			}
		}
	}
	return false
}

// hasIssued reports whether a CA has signed another one in a bundle.
func hasIssued(ca *x509.Certificate, bundle []*x509.Certificate) bool {
	return slices.ContainsFunc(bundle, func(c *x509.Certificate) bool {
		return !bytes.Equal(c.RawSubjectPublicKeyInfo, ca.RawSubjectPublicKeyInfo) && c.CheckSignatureFrom(ca) == nil
	})
}

// OtherSigner finds that the node's keys for service accounts have signed none of the data's tokens. If the node had those
// keys when the data was written, those tokens were of no use then either.
func OtherSigner(host node.Host, o Origin) []Obstacle {
	changed := ""
	for _, file := range host.Files(node.APIServer, "service-account-key-file") { // during a rotation, the flag is repeated
		info, err := os.Stat(file)
		keys, unreadable := keyutil.PublicKeysFromFile(file)
		if err != nil || unreadable != nil {
			return nil
		}
		for _, key := range keys {
			der, _ := x509.MarshalPKIXPublicKey(key) // it was just parsed
			// That is the API server's ID of a key (k8s.io/kubernetes/pkg/serviceaccount, keyIDFromPublicKey).
			if sum := sha256.Sum256(der); slices.Contains(o.Signers, base64.RawURLEncoding.EncodeToString(sum[:])) {
				return nil
			}
		}
		if !info.ModTime().Before(o.Time) {
			changed = file
		}
	}
	if changed == "" || o.Time.IsZero() {
		return nil
	}
	return []Obstacle{NewObstacle(CAKind,
		"the service account tokens in "+o.name()+" were signed with another key, so they would be rejected",
		"add the public key that the cluster had then to "+changed)}
}

// signerOf returns the ID of the key that has signed a token, or "".
func signerOf(token string) string {
	encoded, _, _ := strings.Cut(token, ".")
	text, err := base64.RawURLEncoding.DecodeString(encoded)
	var header struct{ Kid string }
	if err != nil || json.Unmarshal(text, &header) != nil {
		return ""
	}
	return header.Kid
}
