//go:build linux && drills

package backups

import (
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

// secret is in every Secret.
const secret = "correct-horse-battery-staple"

// site is the etcd, the store and the key of one drill.
type site struct {
	story
	t    *testing.T
	dice *rand.Rand

	cluster   *etcdtest.Cluster
	endpoints string
	etcd      *clientv3.Client
	revision  int64
	states    map[int64]map[string]string // etcd's keys at each revision

	home, share, point string // share has the store's files, also those of a bucket
	location           string // of the archive
	login              []string
	away               atomic.Bool
	connections        atomic.Int32 // to the bucket
	cache              string       // of the machine that runs the job
	second             string       // the folder with a copy of the archive, once there is one

	at     time.Time     // of the last round
	offset time.Duration // of the clock since then
	given  rules         // to the job
	// keys must each open the newest backup, and the job encrypts for recipients.
	keys, recipients, formerKeys []key
	heartbeatURL                 string
	heartbeats                   atomic.Int32

	rounds []round
	known  map[string]int // the round of each full backup, by its path
	// uncounted are the full backups that no rule has to keep: damaged, doubtful, or of a drill cluster.
	uncounted map[string]bool

	harmed          map[string][]byte // what the files had whose loss is not accepted yet
	spoiled         map[string]bool   // files that were overwritten
	hidden, settled bool              // as in truth
}

// key is a private key, with its file.
type key struct {
	*age.X25519Identity
	file string
}

func (s *site) newKey() key {
	identity, err := age.GenerateX25519Identity()
	must(s.t, err)
	k := key{identity, filepath.Join(s.t.TempDir(), "key.txt")}
	must(s.t, os.WriteFile(k.file, []byte(k.String()), 0o600))
	return k
}

func newSite(t *testing.T, seed uint64) *site {
	dice := rand.New(rand.NewPCG(seed, 0))
	s := &site{story: newStory(dice), t: t, dice: dice, home: t.TempDir(), share: t.TempDir(), point: t.TempDir(), known: map[string]int{}}
	s.deeds, s.given = s.chooseDeeds(rand.New(rand.NewPCG(seed, 1))), s.rules
	s.uncounted, s.harmed, s.spoiled = map[string]bool{}, map[string][]byte{}, map[string]bool{}
	s.newMachine()
	s.startEtcd()
	s.put("/registry/namespaces/kube-system", `{"apiVersion":"v1","kind":"Namespace","metadata":{"uid":"11111111-1111-1111-1111-111111111111"}}`)
	s.keys, s.location = []key{s.newKey()}, filepath.Join(s.point, "etcd")
	s.recipients = s.keys
	monitor := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { s.heartbeats.Add(1) }))
	t.Cleanup(monitor.Close)
	s.heartbeatURL = monitor.URL
	if s.bucket {
		s.startBucket()
	}
	return s
}

// startEtcd starts one member, or three if two have to outvote a damaged one.
func (s *site) startEtcd() {
	members := 1
	if slices.Contains(s.deeds, damagedMember) {
		members = 3
	}
	s.cluster = etcdtest.Start(s.t, members, etcdtest.Options{Plain: true})
	s.etcd, s.revision, s.states = s.cluster.Open(0).Raw(), 1, map[int64]map[string]string{1: {}}
	var urls []string
	for _, m := range s.cluster.Members {
		urls = append(urls, m.ClientURL)
	}
	s.endpoints = strings.Join(urls, ",")
}

func (s *site) startBucket() {
	server := s3.StartFake(s.t)
	front := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.away.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		server.Handler().ServeHTTP(w, r)
	}))
	front.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		s.connections.Add(map[http.ConnState]int32{http.StateNew: 1, http.StateClosed: -1}[state])
	}
	front.Start()
	s.t.Cleanup(front.Close)
	server.Endpoint = front.URL
	s.share, s.location = server.Dir, server.URL("etcd")
	s.login = []string{"AWS_ACCESS_KEY_ID=" + server.AccessKey, "AWS_SECRET_ACCESS_KEY=" + server.SecretKey, "AWS_EC2_METADATA_DISABLED=true"}
}

// put writes a key, or deletes it if value is empty.
func (s *site) put(key, value string) {
	state, op := maps.Clone(s.states[s.revision]), clientv3.OpPut(key, value)
	state[key] = value
	if value == "" {
		delete(state, key)
		op = clientv3.OpDelete(key)
	}
	answer, err := s.etcd.Txn(s.t.Context()).Then(op).Commit()
	must(s.t, err)
	s.revision = answer.Header.Revision
	s.states[s.revision] = state
}

// work changes a few Secrets.
func (s *site) work() {
	name := func() string { return fmt.Sprint("/registry/secrets/default/s", s.dice.IntN(6)) }
	s.put(name(), "")
	for range 1 + s.dice.IntN(3) {
		s.put(name(), fmt.Sprintf(`{"apiVersion":"v1","kind":"Secret","stringData":{"%d":%q}}`, s.revision, secret))
	}
}

// filesIn returns the paths of the files below some folders. Jobs may be changing those.
func filesIn(folders ...string) (paths []string) {
	for _, folder := range folders {
		_ = filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				paths = append(paths, path)
			}
			return nil
		})
	}
	return paths
}

// backdate gives the store's new files the times of the drill's clock. An inventory has the machine's times, so a file that was
// overwritten keeps that too, and stays later.
func (s *site) backdate(offset time.Duration) {
	for _, path := range filesIn(s.share, s.second) {
		if s.spoiled[path] {
			continue
		}
		if info, err := os.Stat(path); err == nil && time.Since(info.ModTime()) < day {
			must(s.t, os.Chtimes(path, time.Time{}, info.ModTime().Add(offset)))
		}
	}
}
