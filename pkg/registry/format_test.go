package registry_test

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
)

func settings(t testing.TB) []byte {
	return registrytest.Stored(t, &corev1.ConfigMap{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"},
		ObjectMeta: metav1.ObjectMeta{Name: "settings", Finalizers: []string{"example.com/keep"}},
		Data:       map[string]string{"text": strings.Repeat("one", 500)},
	})
}

// frame returns a frame with the right checksum.
func frame(algorithm byte, body ...[]byte) []byte {
	head, rest := append([]byte("\x00k8s"), algorithm), slices.Concat(body...)
	sum := crc32.Checksum(slices.Concat(head, rest), crc32.MakeTable(crc32.Castagnoli))
	return append(binary.LittleEndian.AppendUint32(head, sum), rest...)
}

func TestCompressedValuesReadLikePlainOnes(t *testing.T) {
	for _, plain := range [][]byte{settings(t), []byte(`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"settings"}}`)} {
		want, err := registry.Decode(plain)
		if err != nil {
			t.Fatal(err)
		}
		for _, value := range [][]byte{registrytest.Compressed(t, plain), frame(0, plain)} {
			if got, err := registry.Decode(value); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("Decode: %v, %v", got, err)
			}
			if got, err := registry.Metadata(value); err != nil || got.Name != "settings" {
				t.Errorf("Metadata: %v, %v", got, err)
			}
			if got := registry.Peek(value); !got.Known || !reflect.DeepEqual(got, registry.Peek(plain)) {
				t.Errorf("Peek: %+v", got)
			}
			if edited, err := registry.Recreate(value, time.Unix(1e9, 0)); err != nil || registry.Check(edited) != nil {
				t.Errorf("Recreate: %q, %v", edited, err)
			}
			if !bytes.Equal(registry.Unpack(value), plain) {
				t.Errorf("Unpack: %q", registry.Unpack(value))
			}
		}
	}
}

func TestOnlyAKnownFormatIsCalledDamaged(t *testing.T) {
	plain := settings(t)
	packed := registrytest.Compressed(t, plain)
	stream := packed[9+2:] // after the header and the size
	size := func(n int) []byte { return binary.AppendUvarint(nil, uint64(n)) }
	envelope := func(kind, encoding string) []byte {
		message, err := (&runtime.Unknown{TypeMeta: runtime.TypeMeta{APIVersion: "v1", Kind: kind}, Raw: []byte{0xff}, ContentEncoding: encoding}).Marshal()
		if err != nil {
			t.Fatal(err)
		}
		return append([]byte("k8s\x00"), message...)
	}
	for name, c := range map[string]struct {
		value []byte
		want  error
	}{
		"plain":                    {plain, nil},
		"compressed":               {frame(1, size(len(plain)), stream), nil},
		"encrypted":                {[]byte("k8s:enc:aescbc:v1:key1:x"), registry.ErrEncrypted},
		"another magic":            {append([]byte("k9s\x01"), plain...), registry.ErrUnknownFormat},
		"another algorithm":        {frame(2, plain), registry.ErrUnknownFormat},
		"another format inside":    {registrytest.Compressed(t, []byte("something new")), registry.ErrUnknownFormat},
		"larger than declared":     {frame(1, size(len(plain)-1), stream), registry.ErrUnknownFormat},
		"smaller than declared":    {frame(1, size(len(plain)+1), stream), registry.ErrUnknownFormat},
		"bytes after the stream":   {frame(1, size(len(plain)), stream, []byte{0}), registry.ErrUnknownFormat},
		"declares a terabyte":      {frame(1, size(1<<40), stream), registry.ErrUnknownFormat},
		"too large to unpack":      {registrytest.Compressed(t, append([]byte("{"), make([]byte, 2<<20)...)), registry.ErrUnknownFormat},
		"another type":             {envelope("FromALaterRelease", ""), registry.ErrUnknownFormat},
		"another content encoding": {envelope("ConfigMap", "zstd"), registry.ErrUnknownFormat},
		"another program's JSON":   {[]byte(`{"version":2}`), registry.ErrUnknownFormat},
		"bad protobuf":             {envelope("ConfigMap", ""), registry.ErrDamaged},
		"bad protobuf inside":      {registrytest.Compressed(t, plain[:100]), registry.ErrDamaged},
		"a cut frame":              {packed[:len(packed)-1], registry.ErrDamaged},
		"a cut header":             {packed[:6], registry.ErrDamaged},
		"cut JSON":                 {[]byte(`{"kind":"Sh`), registry.ErrDamaged},
		"a lost kind":              {[]byte(`{"apiVersion":"v1","kinc":"Pod","metadata":{}}`), registry.ErrDamaged},
		"a zeroed beginning":       {append(make([]byte, 512), plain[512:]...), registry.ErrDamaged},
		"empty":                    {nil, registry.ErrDamaged},
	} {
		if err := registry.Check(c.value); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

func TestTheRightKeyFitsWhateverIsInside(t *testing.T) {
	const path = "/registry/configmaps/shop/settings"
	keys, err := registry.ParseKeys([]byte(registrytest.EncryptionConfig))
	if err != nil {
		t.Fatal(err)
	}
	packed := registrytest.Compressed(t, settings(t))
	for _, inside := range [][]byte{packed, []byte("something new")} {
		value := registrytest.Encrypted(t, path, inside)
		if plain, _ := keys.Decrypt(path, value); !bytes.Equal(plain, inside) || !keys.Cover(path, value) {
			t.Errorf("aesgcm: got %q, want %q", plain, inside)
		}
	}

	block, err := aes.NewCipher([]byte("0123456789abcdef"))
	if err != nil {
		t.Fatal(err)
	}
	padding := aes.BlockSize - len(packed)%aes.BlockSize
	iv, text := make([]byte, aes.BlockSize), slices.Concat(packed, bytes.Repeat([]byte{byte(padding)}, padding))
	cipher.NewCBCEncrypter(block, iv).CryptBlocks(text, text)
	keys, err = registry.ParseKeys([]byte(strings.Replace(registrytest.EncryptionConfig, "aesgcm", "aescbc", 1)))
	if plain, _ := keys.Decrypt(path, slices.Concat([]byte("k8s:enc:aescbc:v1:key1:"), iv, text)); err != nil || !bytes.Equal(plain, packed) {
		t.Errorf("aescbc: got %q, %v", plain, err)
	}
}

func FuzzCheck(f *testing.F) {
	f.Add(byte(1), registrytest.Compressed(f, settings(f))[9:])
	f.Add(byte(0), settings(f))
	f.Fuzz(func(t *testing.T, algorithm byte, body []byte) {
		for _, value := range [][]byte{body, frame(algorithm, body)} {
			err := registry.Check(value)
			known := []error{nil, registry.ErrEncrypted, registry.ErrUnknownFormat, registry.ErrDamaged}
			if !slices.ContainsFunc(known, func(want error) bool { return errors.Is(err, want) }) {
				t.Errorf("%q: %v", value, err)
			}
		}
	})
}
