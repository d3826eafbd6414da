package registry

import (
	"bytes"
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"

	"golang.org/x/crypto/nacl/secretbox"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// ErrNoKeys means that a file is not an EncryptionConfiguration, or has no usable keys.
var ErrNoKeys = hint.New("no usable encryption keys",
	hint.Plain.Say("copy the file from a control plane node again, and pass the copy: %s", rerun.Set("--encryption-config", rerun.File)))

// ErrKMS is ErrNoKeys for a file that names only KMS plugins.
var ErrKMS = hint.Wrap(fmt.Errorf("%w: the keys are in a KMS plugin, not in this file", ErrNoKeys),
	hint.Cause.Say("only the API server can decrypt these objects; run this without the file: %s", rerun.Without("--encryption-config")))

// Keys has the keys with which API servers encrypt values, indexed by the prefix of the encrypted value, for example
// "k8s:enc:aescbc:v1:key1". Different resources can have different keys with the same name.
type Keys map[string][]decrypter

// decrypter decrypts the value of an etcd key. It returns nil if the value was encrypted with another key.
type decrypter func(path string, data []byte) []byte

// ParseKeys reads the file of an API server's --encryption-provider-config. The keys of a KMS plugin are not in it.
func ParseKeys(config []byte) (Keys, error) {
	keys, err := ParseProviders(config)
	for _, its := range keys {
		if len(its) > 0 {
			return keys, err
		}
	}
	if err == nil {
		err = ErrKMS
	}
	return nil, err
}

// ParseProviders is ParseKeys for [Keys.Cover], which needs only the names of KMS plugins.
func ParseProviders(config []byte) (Keys, error) {
	var parsed struct {
		Kind      string `json:"kind"`
		Resources []struct {
			Providers []map[string]struct {
				APIVersion string `json:"apiVersion"` // of a KMS plugin
				Name       string `json:"name"`       // of a KMS plugin
				Keys       []struct {
					Name   string `json:"name"`
					Secret []byte `json:"secret"`
				} `json:"keys"`
			} `json:"providers"`
		} `json:"resources"`
	}
	// API servers also accept the older name (k8s.io/apiserver's pkg/apis/apiserver/v1/register.go).
	if err := input.UnmarshalYAML(config, &parsed); err != nil || parsed.Kind != "EncryptionConfiguration" && parsed.Kind != "EncryptionConfig" {
		return nil, fmt.Errorf("%w: it is not a valid EncryptionConfiguration: %s", ErrNoKeys, whyInvalid(err))
	}
	keys := Keys{}
	for _, resource := range parsed.Resources {
		for _, providers := range resource.Providers {
			for provider, its := range providers {
				if provider == "kms" {
					keys[EncryptionKey(fmt.Appendf(nil, "%skms:%s:%s:", encryptedPrefix, cmp.Or(its.APIVersion, "v1"), its.Name))] = nil
				}
				for _, key := range its.Keys {
					open, err := newDecrypter(provider, key.Secret)
					if err != nil {
						return nil, fmt.Errorf("%w: key %q of %s: %w", ErrNoKeys, key.Name, provider, err)
					}
					keys.add(fmt.Appendf(nil, "%s%s:v1:%s:", encryptedPrefix, provider, key.Name), open)
				}
			}
		}
	}
	return keys, nil
}

var yamlLine = regexp.MustCompile(`yaml: (line \d+):`)

// whyInvalid describes the parser's error, which may be nil. That itself might quote a key.
func whyInvalid(err error) string {
	switch line := yamlLine.FindStringSubmatch(fmt.Sprint(err)); {
	case err == nil:
		return "its kind is missing, or another"
	case errors.Is(err, input.ErrAliases):
		return input.ErrAliases.Error()
	case errors.As(err, new(base64.CorruptInputError)):
		return "a secret is not in base64"
	case line != nil:
		return "its YAML is wrong near " + line[1] + "; look for tabs and unusual spaces"
	}
	return "it is not YAML, or a field has the wrong type"
}

// add adds the key for the values that begin with a prefix. A value doesn't show where a name with a colon ends, so the
// key is indexed by the name's first part.
func (k Keys) add(prefix []byte, open decrypter) {
	name := EncryptionKey(prefix)
	k[name] = append(k[name], func(path string, data []byte) []byte {
		if data, ok := bytes.CutPrefix(data, prefix[len(name)+1:]); ok {
			return open(path, data)
		}
		return nil
	})
}

// newDecrypter returns the reverse of k8s.io/apiserver's pkg/storage/value/encrypt. We don't use that package, because it
// registers the API server's metrics when the program starts.
func newDecrypter(provider string, secret []byte) (decrypter, error) {
	if provider == "secretbox" {
		if len(secret) != 32 {
			return nil, fmt.Errorf("it has %d bytes, not 32", len(secret))
		}
		return func(_ string, data []byte) []byte {
			if len(data) < 24 {
				return nil
			}
			plain, _ := secretbox.Open(nil, data[24:], (*[24]byte)(data), (*[32]byte)(secret))
			return plain
		}, nil
	}
	block, err := aes.NewCipher(secret)
	if err != nil {
		return nil, err
	}
	switch provider {
	case "aesgcm":
		gcm, err := cipher.NewGCMWithRandomNonce(block)
		return func(path string, data []byte) []byte {
			plain, _ := gcm.Open(nil, nil, data, []byte(path))
			return plain
		}, err
	case "aescbc":
		return func(_ string, data []byte) []byte {
			if len(data) < 2*aes.BlockSize || len(data)%aes.BlockSize != 0 {
				return nil
			}
			plain := make([]byte, len(data)-aes.BlockSize)
			cipher.NewCBCDecrypter(block, data[:aes.BlockSize]).CryptBlocks(plain, data[aes.BlockSize:])
			padding := int(plain[len(plain)-1])
			if padding > aes.BlockSize || !isObject(plain[:len(plain)-padding]) { // this mode has no other sign of a wrong key
				return nil
			}
			return plain[:len(plain)-padding]
		}, nil
	}
	return nil, errors.New("this provider is unknown")
}

// Decrypt decrypts the value of an etcd key, for example "/registry/secrets/shop/password". ok is false if no key fits.
// The result may be compressed, or have an unknown format, but is not encrypted.
func (k Keys) Decrypt(path string, value []byte) (plain []byte, ok bool) {
	name := EncryptionKey(value)
	for _, open := range k[name] {
		if plain := open(path, value[len(name)+1:]); plain != nil && !bytes.HasPrefix(plain, encryptedPrefix) {
			return plain, true
		}
	}
	return nil, false
}

// isObject reports whether a value has a format in which API servers store objects.
func isObject(value []byte) bool {
	if bytes.HasPrefix(value, protobufMagic) || bytes.HasPrefix(value, []byte(frameMagic)) {
		return true
	}
	text, err := asJSON(value)
	return err == nil && bytes.HasPrefix(text, []byte("{")) && json.Valid(text)
}

// Cover reports whether an API server with these keys can read what is stored under a path. For a KMS plugin, only the
// name is compared.
func (k Keys) Cover(path string, value []byte) bool {
	its, configured := k[EncryptionKey(value)]
	if len(its) == 0 {
		return configured || !bytes.HasPrefix(value, encryptedPrefix)
	}
	_, ok := k.Decrypt(path, value)
	return ok
}

// EncryptionKey returns the provider and name of the key with which a value is encrypted, for example
// "k8s:enc:aescbc:v1:key1". Of a name with a colon, that is the first part. It returns "" if the value is not encrypted.
func EncryptionKey(value []byte) string {
	parts := bytes.SplitN(value, []byte(":"), 6)
	if !bytes.HasPrefix(value, encryptedPrefix) || len(parts) < 6 {
		return ""
	}
	return string(bytes.Join(parts[:5], []byte(":")))
}
