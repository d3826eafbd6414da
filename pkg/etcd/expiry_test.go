package etcd

import (
	"strings"
	"testing"
	"time"
)

func TestExpiring(t *testing.T) {
	now := time.Now()
	texts := Expiring("etcd-a", []Certificate{
		{Side: ServerSide, Subject: "CN=a", NotAfter: now.Add(10 * 24 * time.Hour)},
		{Side: ClientSide, Subject: "CN=me", NotAfter: now.Add(100 * 24 * time.Hour)},
	}, now)
	if len(texts) != 1 || !strings.HasPrefix(texts[0], "the certificate of etcd-a (CN=a) ends in 10 days, at ") {
		t.Errorf("%q", texts)
	}
}
