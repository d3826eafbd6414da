package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// daysOld implements "daysold DIR [SIGN-KEY]". It creates an unencrypted archive of ten days, the last
// of them two days ago, with one base per day and all changes between them.
func daysOld(ts *testscript.TestScript, _ bool, args []string) {
	var keys store.Keys
	if len(args) > 1 {
		key, err := store.ReadSigner(ts.MkAbs(args[1]), nil)
		ts.Check(err)
		keys.Signer = key
	}
	ctx := context.Background()
	bucket, err := store.OpenBucket(ctx, ts.MkAbs(args[0]), true)
	ts.Check(err)
	defer bucket.Close()
	archive, err := store.NewArchive(bucket, store.ArchiveID{Name: "test", Etcd: "main"}, keys)
	ts.Check(err)
	identity := segment.Identity{KubeSystemUID: "5f1c", Cluster: 0xcdf818194e3a8c32, Members: []segment.ID{1}}
	start := time.Now().UTC().Add(-12 * 24 * time.Hour).Truncate(time.Second)
	timeline := store.Timeline{ID: store.NewTimelineID(start, 1), Opened: start, Reason: store.First, Identity: store.NewIdentity(identity)}
	ts.Check(archive.OpenTimeline(ctx, timeline))
	for day := range 10 {
		at, revision := start.AddDate(0, 0, day), segment.Revision(day*10+1)
		mark := store.Mark{Revision: revision, Time: at, Writer: 1}
		size, sum, err := archive.PutBase(ctx, timeline.ID, mark, func(w io.Writer) error { _, err := w.Write([]byte("x")); return err })
		ts.Check(errors.Join(err, archive.CommitBase(ctx, timeline.ID, mark, store.Info{
			Last: revision, Size: 1, StoredSize: size, StoredSHA256: sum, Identity: timeline.Identity,
		})))
		files, err := filepath.Glob(filepath.Join(ts.MkAbs(args[0]), "test", "main", "*", fmt.Sprintf("base-%s-*", revision)))
		ts.Check(err)
		for _, file := range files { // the age of a base also depends on its file's time
			ts.Check(os.Chtimes(file, at, at))
		}
		var body bytes.Buffer
		encoder := segment.NewEncoder(&body)
		for r := revision + 1; r <= revision+10; r++ {
			record, err := proto.Marshal(&mvccpb.KeyValue{Key: []byte("k"), CreateRevision: 1, ModRevision: int64(r), Version: int64(r)})
			ts.Check(err)
			when := at.Add(time.Duration(r-revision) * time.Hour)
			ts.Check(encoder.Encode(segment.Change{Revision: r, Lower: when, Upper: when, Events: []segment.Event{{Record: record}}}))
		}
		summary, err := encoder.Close()
		ts.Check(err)
		ts.Check(archive.PutSegment(ctx, timeline.ID, &segment.Envelope{
			Identity: identity, Timeline: string(timeline.ID), Writer: 1, Summary: summary,
			Body: segment.Body{Size: int64(body.Len()), SHA256: sha256.Sum256(body.Bytes())},
		}, &body))
	}
}

// forge implements "forge DIR AGE REVISION". It adds a base to the archive in DIR, like an attacker who
// can write files there but has no key. AGE is a duration, and may be negative.
func forge(ts *testscript.TestScript, _ bool, args []string) {
	folders, err := filepath.Glob(filepath.Join(ts.MkAbs(args[0]), "test", "main", "*"))
	ts.Check(err)
	age, err := time.ParseDuration(args[1])
	ts.Check(err)
	data := []byte("junk")
	sum := sha256.Sum256(data)
	content := fmt.Sprintf(`{"last":%s,"floor":1,"size":4,"sha256":%q,"storedSize":4,"storedSHA256":%[2]q,"lastChange":"%064d","identity":{"clusterID":"1","memberIDs":["1"]}}`,
		args[2], hex.EncodeToString(sum[:]), 0)
	digest := sha256.Sum256([]byte(content))
	info, err := json.Marshal(map[string]any{"sha256": hex.EncodeToString(digest[:]), "content": json.RawMessage(content), "signature": []byte("junk")})
	ts.Check(err)
	path := filepath.Join(folders[0], fmt.Sprintf("base-%016x-%s-deadbeef", 1, time.Now().UTC().Add(-age).Format(segment.TimeLayout)))
	ts.Check(errors.Join(os.WriteFile(path+".db.zst", data, 0o600), os.WriteFile(path+".info", info, 0o600)))
}
