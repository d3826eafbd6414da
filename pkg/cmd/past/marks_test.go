package past

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// listSecrets is the API server's answer to a list.
func (s *stage) listSecrets(ctx context.Context, keys registry.Keys, path string) (string, error) {
	stored, err := s.raw.Get(ctx, "/registry/"+path+"/", clientv3.WithPrefix())
	if err != nil {
		return "", err
	}
	var items []string
	for _, kv := range stored.Kvs {
		value, ok := keys.Decrypt(string(kv.Key), kv.Value)
		if !ok {
			return "", refusal(http.StatusInternalServerError)
		}
		items = append(items, strings.Replace(string(value), `"metadata": {`, fmt.Sprintf(`"metadata": {"resourceVersion": "%d", `, kv.ModRevision), 1))
	}
	return stagedType("Secret").List(stored.Header.Revision, items...), nil
}

const (
	sealedOwner  = "configmaps/default/owner"
	sealedSecret = "secrets/default/db"
	sealedHolder = `"finalizers": ["example.com/stuck"]`
)

// markSealed begins the deletion of an encrypted Secret.
func (s *stage) markSealed() {
	value := s.value(sealedSecret, sealedHolder, ownedBy(sealedOwner), fmt.Sprintf(`"deletionTimestamp": %q`, s.clock.UTC().Format(time.RFC3339)))
	etcdtest.Put(s.t, s.raw, "/registry/"+sealedSecret, s.withNewKey(sealedSecret, value))
}

func forbid(path string) func(*http.Request) int {
	return func(r *http.Request) int {
		return map[bool]int{true: http.StatusForbidden}[strings.Contains(r.URL.Path, path)]
	}
}

func sealedStage(t *testing.T) *stage {
	t.Helper()
	s := newStage(t)
	s.limits.Stuck, s.limits.Grace = 100*time.Millisecond, 5*time.Second
	s.put(sealedOwner, `"labels": {"a": "b"}`)
	s.putValue(sealedSecret, s.withNewKey(sealedSecret, s.value(sealedSecret, sealedHolder, ownedBy(sealedOwner))))
	return s
}

func TestStuckEncryptedObjectComesBack(t *testing.T) {
	for _, way := range []string{"cm/owner", "cm -l a=b", "--since 1", "cm/owner secret/db", "secret/db"} {
		t.Run(way, func(t *testing.T) {
			s := sealedStage(t)
			if way != "secret/db" {
				s.remove(sealedOwner)
			}
			for range 2 { // the user may not list this one
				s.putValue("secrets/a/other", s.withNewKey("secrets/a/other", s.value("secrets/a/other")))
			}
			s.markSealed()
			s.serveStored(forbid("/a/secrets"))
			s.says(0, "undelete", "secret default/db")
			s.says(0, "undelete -n default "+way+atOnce, "example.com/stuck")
			s.want(true, sealedOwner, sealedSecret)
		})
	}
}

// The marked value may be the only one that anything can read.
func TestStuckEncryptedObjectStaysWithoutProof(t *testing.T) {
	for _, doubt := range []string{"replaced key", "snapshot", "dependent", "marked before"} {
		t.Run(doubt, func(t *testing.T) {
			s, line := sealedStage(t), "undelete cm/owner -n default"+atOnce
			switch doubt {
			case "replaced key":
				s.putWithOldKey(sealedSecret, sealedHolder, ownedBy(sealedOwner))
			case "snapshot":
				file := filepath.Join(s.home, "snapshot.db")
				s.run(0, "backup", "-f", file)
				line += " --from-file " + file
			case "dependent":
				s.put("configmaps/default/dependent", strings.Replace(ownedBy(sealedSecret), `"Owner"`, `"Secret"`, 1))
			case "marked before":
				s.markSealed()
				s.compact()
			}
			s.remove(sealedOwner)
			s.markSealed()
			if doubt == "snapshot" {
				s.compact()
			}
			s.serveStored(noFault)
			s.says(1, line, "ending it would risk", "holds up its deletion", "--encryption-config FILE")
			if now, err := s.raw.Get(t.Context(), "/registry/"+sealedSecret); err != nil || now.Count != 1 || now.Kvs[0].Version == 1 {
				t.Errorf("it was removed: %v, %v", now, err)
			}
		})
	}
}

func TestUnknownMarkIsNamed(t *testing.T) {
	for _, served := range []bool{true, false} {
		t.Run(fmt.Sprint("API server ", served), func(t *testing.T) {
			s := sealedStage(t)
			s.remove(sealedOwner)
			s.markSealed()
			if served {
				s.serveStored(forbid("/secrets"))
			}
			for line, code := range map[string]int{"undelete": 0, "undelete cm/owner -n default" + atOnce: 0, "undelete secret/db -n default": 1} {
				s.says(code, line, "it is not known whether the last, encrypted write", "default/db")
			}
		})
	}
}

// With the key, the deletion begins at its mark, and the controller makes it housekeeping.
func TestListedPeriodMeansTheSameWithTheKey(t *testing.T) {
	s := sealedStage(t)
	const dependent = "configmaps/default/dependent"
	s.put(dependent, strings.Replace(ownedBy(sealedSecret), `"Owner"`, `"Secret"`, 1))
	s.markSealed()
	line := fmt.Sprintf("undelete --since %d --until %[1]d", s.remove(sealedSecret, dependent))
	s.says(0, "undelete", line)
	s.says(0, line+atOnce+" --encryption-config "+s.file("keys.yaml", newConfig))
	s.want(true, sealedSecret, dependent)
}

func TestDependentOfAnEncryptedObjectKeepsItsUID(t *testing.T) {
	s := newStage(t)
	const owner, owned = "secrets/shop/owner", "configmaps/shop/owned"
	s.put("namespaces/shop")
	s.putValue(owner, "k8s:enc:aescbc:v1:key1:owner")
	s.put(owned, strings.Replace(ownedBy(owner), `"Owner"`, `"Secret"`, 1))
	s.remove("namespaces/shop", owner, owned)
	for range 2 { // the second time, the owner is back already
		s.says(0, "undelete namespace/shop"+atOnce)
		s.want(true, owner, owned)
		now, err := s.live.Newest(t.Context(), []string{"/registry/" + owner, "/registry/" + owned})
		if err != nil || now["/registry/"+owner].CreateRevision > now["/registry/"+owned].CreateRevision {
			t.Errorf("the owner was not written first: %v, %v", now, err)
		}
		s.remove(owned)
	}
}

func TestPeriodWithOnlyADependentNamesItsOwner(t *testing.T) {
	s := sealedStage(t)
	s.remove(sealedOwner)
	keys := " --encryption-config " + s.file("keys.yaml", newConfig)
	const hinted = "undelete configmaps/owner -n default"
	s.says(1, fmt.Sprintf("undelete --since %d --until %[1]d", s.remove(sealedSecret))+keys+atOnce, hinted)
	s.says(0, hinted+keys+atOnce)
	s.want(true, sealedOwner, sealedSecret)
}
