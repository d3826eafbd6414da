package store

import (
	"crypto/ed25519"
	"io"
	"testing"
	"time"

	"filippo.io/age"
)

func TestPlainBaseDoesNotDisplaceAnEncryptedOne(t *testing.T) {
	now := time.Date(2026, 7, 25, 12, 0, 0, 0, time.UTC)
	c := &Contents{}
	for i, sealed := range []bool{false, true, false} {
		c.Bases = append(c.Bases, Base{Mark: Mark{Time: now.AddDate(0, 0, i-9)}, Sealed: sealed})
	}
	good, ignored := c.plausible(now)
	if len(good) != 2 || !good[1].Sealed || len(ignored) != 1 {
		t.Errorf("%d count, and %v don't", len(good), ignored)
	}
}

func TestNodeFilesFromBeforeTheSignaturesAreLeftOut(t *testing.T) {
	bucket, err := OpenBucket(t.Context(), t.TempDir(), true)
	if err != nil {
		t.Fatal(err)
	}
	defer bucket.Close()
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	signer, since := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), time.Date(2026, 7, 25, 12, 0, 0, 0, time.UTC)
	folder := func(keys Keys) NodeFolder {
		return NodeFolder{&Archive{bucket: bucket, id: ArchiveID{"a", "main"}, keys: keys}}
	}
	for minutes, key := range map[time.Duration]ed25519.PrivateKey{-2: nil, -1: signer, 1: nil} {
		o := NodeObject{Node: "node0", Time: since.Add(minutes * time.Minute), Digest: "0123456789abcdef"}
		if _, err := folder(Keys{Signer: key}).Put(t.Context(), o, []age.Recipient{identity.Recipient()}, func(io.Writer) error { return nil }); err != nil {
			t.Fatal(err)
		}
	}
	list, err := folder(Keys{Trusted: []ed25519.PublicKey{publicHalf(signer)}, ProtectedSince: since}).List(t.Context(), "node0")
	if err != nil || len(list) != 2 || !list[1].Time.Equal(since.Add(-time.Minute)) {
		t.Errorf("got %v, %v; want the signed one, and the later one for verify to report", list, err)
	}
}
