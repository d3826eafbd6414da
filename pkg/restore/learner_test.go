package restore

import (
	"bytes"
	"errors"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// etcd 3.5.12 doesn't store the promotion of a learner in its list of members, but only in raft's.
func TestAPromotedMemberOf35IsNoLearner(t *testing.T) {
	t.Parallel()
	member := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Members[0]
	member.Stop()
	path := filepath.Join(member.Dir, "member", "snap", "db")
	db, err := bolt.Open(path, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bolt.Tx) error {
		members := tx.Bucket([]byte("members"))
		id, voter := members.Cursor().First()
		return errors.Join(members.Put(id, bytes.Replace(voter, []byte("{"), []byte(`{"isLearner":true,`), 1)),
			members.Put([]byte("ffffffffffffffff"), []byte(`{"isLearner":true}`)))
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	data, err := snapshot.ReadDataDir(t.Context(), path)
	if err != nil || data.Members[0].Learner || !data.Members[1].Learner {
		t.Errorf("only the second is a learner: %+v, %v", data, err)
	}
}
