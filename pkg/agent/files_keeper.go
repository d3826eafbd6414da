package agent

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

const (
	// listEvery is after how many looks the stored files are read back. In between, the store is only asked whether it has them.
	listEvery = 10
	// lookLimit is how long the requests of one look may take.
	lookLimit = 2 * time.Minute
	// mostLeftOut is how many omissions a report names.
	mostLeftOut = 10
)

// FilesWait is the error that says why no files may be stored now, if that is no fault of theirs.
type FilesWait struct {
	Reason string
	Long   bool // it won't change soon
}

func (w FilesWait) Error() string { return w.Reason }

// FileKeeper keeps one node's files in an archive.
type FileKeeper struct {
	Node string
	// Root is where the node's paths are mounted.
	Root   string
	Writer nodefiles.Writer
	// Every is the time between two looks at files that are stored.
	Every time.Duration
	// Patience is how long a manifest may be away without a Problem, and how long files that lack something are held back.
	Patience time.Duration
	// Log is told of each upload, and of each new problem.
	Log func(text string, problem bool)

	// Wake makes it look at once; it may be nil.
	Wake chan struct{}

	stored    nodefiles.Stored
	digest    [sha256.Size]byte // of the stored files
	listed    time.Time         // when the store last had them
	whole     time.Time         // when the node last had all files, and they were stored
	hadCAKeys bool
	away      time.Time // since when a manifest is missing

	mu       sync.Mutex
	report   FilesReport
	storedAt time.Time
}

// Report returns the result of the last look.
func (k *FileKeeper) Report() *FilesReport {
	k.mu.Lock()
	defer k.mu.Unlock()
	r := k.report
	if !k.storedAt.IsZero() {
		r.Age = new(time.Since(k.storedAt))
	}
	if !r.Current && r.Problem == "" && r.Waiting == "" {
		r.Waiting = "the agent is starting"
	}
	return &r
}

// Run stores the files whenever they have changed, until ctx ends. Before an upload, allowed must return nil.
func (k *FileKeeper) Run(ctx context.Context, allowed func(context.Context) error) {
	retry := k.Every / 60
	for {
		r, err := k.look(ctx, allowed)
		if ctx.Err() != nil {
			return
		}
		pause := k.Every
		if r.Current = err == nil; r.Current {
			retry = k.Every / 60
		} else {
			pause, retry = retry, min(retry*5/4, k.Every)
		}
		if w, waits := errors.AsType[FilesWait](err); waits {
			if r.Waiting = w.Reason; w.Long {
				pause = listEvery * k.Every
			}
		} else if err != nil {
			r.Problem = err.Error()
		}
		k.publish(r)
		select {
		case <-ctx.Done():
			return
		case <-k.Wake:
		case <-time.After(pause):
		}
	}
}

func (k *FileKeeper) publish(r FilesReport) {
	k.mu.Lock()
	was := k.report
	k.report = r
	k.mu.Unlock()
	if r.Problem != "" && r.Problem != was.Problem {
		k.Log("the node files: "+r.Problem, true)
	}
}

// look reads the files, and returns nil if the archive has them afterwards.
func (k *FileKeeper) look(ctx context.Context, allowed func(context.Context) error) (FilesReport, error) {
	set, err := nodefiles.Collect(k.Root, k.Node, time.Now())
	if err != nil {
		return FilesReport{}, err
	}
	pods := staticPods(set)
	if missing := missingPods(pods); len(missing) > 0 { // recover and kubeadm move them away for a while
		reason := nodefiles.Manifests + " has no readable manifest of " + strings.Join(missing, ", ")
		if k.away.IsZero() {
			k.away = time.Now()
		}
		if time.Since(k.away) > k.Patience {
			return FilesReport{}, errors.New(reason)
		}
		return FilesReport{}, FilesWait{Reason: reason}
	}
	k.away = time.Time{}
	r := describe(set, pods, k.Root)
	if r.ExternalCA && k.hadCAKeys && r.Problem == "" {
		r.Problem = "a CA's private key is gone; if you have removed it on purpose, delete the agent's pod"
	}
	if r.Problem != "" && time.Since(k.whole) < k.Patience { // after that, a new key among them matters more
		return r, errors.New(r.Problem)
	}
	if err := k.store(ctx, set, allowed); err != nil {
		return r, err
	}
	if r.Problem == "" {
		k.whole, k.hadCAKeys = time.Now(), !r.ExternalCA
	}
	return r, nil
}

// store makes set the node's newest files in the archive.
func (k *FileKeeper) store(ctx context.Context, set *nodefiles.Set, allowed func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, lookLimit)
	defer cancel()
	if set.Digest() == k.digest && k.stillStored(ctx) {
		return nil
	}
	if err := allowed(ctx); err != nil {
		return err
	}
	stored, wrote, err := k.Writer.Put(ctx, set)
	if err != nil {
		return fmt.Errorf("store them: %w", err)
	}
	k.stored, k.digest, k.listed = stored, set.Digest(), time.Now()
	k.mu.Lock()
	k.storedAt = k.listed.Add(-max(time.Since(nodefiles.When(stored)), 0))
	k.mu.Unlock()
	if wrote {
		k.Log(fmt.Sprintf("stored %s of this node", etcd.Count(len(set.Files), "file")), false)
	}
	return nil
}

// stillStored reports whether the last files are still the node's newest, and can be read. It reads them only now and then,
// and if the store shows a change.
func (k *FileKeeper) stillStored(ctx context.Context) bool {
	folder := store.NodeFolder{Archive: k.Writer.Archive.Own()}
	if same, err := folder.Unchanged(ctx, k.stored); time.Since(k.listed) < listEvery*k.Every && (same || err != nil) {
		return true
	}
	list, err := folder.List(ctx, k.Node)
	if err != nil { // the agent reports a store that is away
		return true
	}
	if len(list) == 0 || list[0].String() != k.stored.String() || list[0].Size != k.stored.Size {
		return false
	}
	if err := folder.Check(ctx, list[0]); errors.Is(err, store.ErrDamaged) || errors.Is(err, store.ErrOrigin) { // also in cold storage
		return false
	}
	k.stored, k.listed = list[0], time.Now()
	return true
}

// ReadBackFiles returns an error unless the archive has files of each node. With decrypt, it also opens the newest.
func ReadBackFiles(ctx context.Context, a *store.Archive, nodes []string, decrypt bool) error {
	all, err := nodefiles.List(ctx, a)
	if err != nil {
		return fmt.Errorf("list the node files: %w", err)
	}
	for _, node := range nodes {
		i := slices.IndexFunc(all, func(s nodefiles.Stored) bool { return s.Node == node })
		if i < 0 {
			return fmt.Errorf("the agent on %s has stored its node files, and this machine doesn't find them in %s", node, a.Location())
		}
		if !decrypt {
			continue
		}
		if _, err := nodefiles.Open(ctx, a, all[i]); err != nil {
			return fmt.Errorf("the node files of %s were not read back: %w", node, err)
		}
	}
	return nil
}
