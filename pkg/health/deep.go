package health

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/hashes"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Limits for --deep.
const (
	hashTries    = 3 // members may compact between two hashes, which then can't be compared
	hashTimeout  = 60 * time.Second
	secretSample = 50 // number of Secrets to sample
)

// hashAll gets the hash of every voter at the same revision. It asks one after the other, and the
// leader last, because a member reads all keys for a hash. If members compacted in the meantime, it
// tries again.
func hashAll(ctx context.Context, s Sources, facts *Facts) {
	var (
		voters []etcd.Source
		asked  []*Member
	)
	for _, i := range leaderLast(facts.Members) {
		m := &facts.Members[i]
		switch client := s.clientOf(m.View.Source); {
		case m.silent() != "":
			m.Hash = Unknown[etcd.Hash](m.silent())
		case m.View.Status.Learner:
			m.Hash = Unknown[etcd.Hash]("a learner gives no hash")
		case client == nil:
			m.Hash = Unknown[etcd.Hash](errNoWay.Error())
		default:
			voters, asked = append(voters, etcd.Source{Client: client}), append(asked, m)
		}
	}
	for range hashTries {
		_, answers := hashes.Ask(ctx, voters, 1, hashTimeout)
		for i, answer := range answers {
			if asked[i].Hash = Known(answer.Hash); answer.Err != nil {
				asked[i].Hash = Unknown[etcd.Hash](shortReason(ctx, answer.Err))
			}
		}
		if sameCompaction(facts.Members) || ctx.Err() != nil {
			return
		}
	}
}

// sameCompaction reports whether all hashes have the same compact revision. Only then do they cover the
// same records.
func sameCompaction(members []Member) bool {
	revisions := map[int64]bool{}
	for _, m := range members {
		if m.Hash.Known() {
			revisions[m.Hash.Value.CompactRevision] = true
		}
	}
	return len(revisions) <= 1
}

func leaderLast(members []Member) []int {
	indexes := make([]int, len(members))
	for i := range indexes {
		indexes[i] = i
	}
	slices.SortStableFunc(indexes, func(a, b int) int { return parallel.FalseFirst(members[a].View.Leads(), members[b].View.Leads()) })
	return indexes
}

func (s Sources) clientOf(name string) *etcd.Client {
	for _, source := range s.Members {
		if source.Name == name {
			return source.Client
		}
	}
	return nil
}

// SampleEncryption reads some Secrets, and reports how they are encrypted. It doesn't keep their values.
func SampleEncryption(ctx context.Context, client *etcd.Client, prefix string) Fact[Encryption] {
	found := Encryption{By: map[string]int{}}
	err := client.Scan(ctx, prefix+"/secrets/", 10, secretSample, func(stored etcd.KeyValue) bool {
		found.Sampled++
		if by := provider(stored.Value); by == "" {
			found.Plain++
		} else {
			found.By[by]++
		}
		return true
	})
	if err != nil {
		return Unknown[Encryption](shortReason(ctx, err))
	}
	return Known(found)
}

// provider returns the encryption provider and key of a value: "aescbc:v1:key1" for
// "k8s:enc:aescbc:v1:key1:…". It returns "" if the value is not encrypted (apiserver
// pkg/server/options/encryptionconfig).
func provider(value []byte) string {
	if !bytes.HasPrefix(value, []byte("k8s:enc:")) {
		return ""
	}
	return cmp.Or(strings.TrimPrefix(registry.EncryptionKey(value), "k8s:enc:"), "unknown")
}
