package etcd

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

func protobuf(t *testing.T, kind string, message []byte) string {
	envelope, err := (&runtime.Unknown{TypeMeta: runtime.TypeMeta{APIVersion: "v1", Kind: kind}, Raw: message}).Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return "k8s\x00" + string(envelope)
}

func TestOnlyDamageIsReported(t *testing.T) {
	message, err := (&corev1.ConfigMap{Data: map[string]string{"k": "vvvvvvvv"}}).Marshal()
	if err != nil {
		t.Fatal(err)
	}
	const custom = `{"apiVersion":"example.com/v1","kind":"Shop"}`
	whole := protobuf(t, "ConfigMap", message)
	for value, damaged := range map[string]bool{
		whole: false, custom: false, "k8s:enc:aescbc:v1:key1:x": false, protobuf(t, "FromALaterRelease", message): false, whole[1:]: false,
		strings.Replace(whole, "\x08vvv", "\x48vvv", 1): true, whole[:len(whole)/2]: true, custom[:20]: true, "{}": true, "": true,
	} {
		s := ObjectSurvey{Counts: map[string]int64{}}
		s.add("/own", KeyValue{Key: "/own/health", Value: []byte(value)})
		for range 2 * kept {
			s.add("/own", KeyValue{Key: "/own/configmaps/shop/a", Value: []byte(value)})
		}
		counted := s.Damaged+s.Decoded+s.Encrypted+s.Unknown == 2*kept
		bounded := len(s.DamagedKeys)+len(s.UnknownKeys) <= kept && len(s.Largest) == kept
		if (s.Damaged > 0) != damaged || !counted || !bounded {
			t.Errorf("%q: %+v", value, s)
		}
	}
}
