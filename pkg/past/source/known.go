package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// listLimit is how long the listing of an archive may take, if it is only compared with another source.
const listLimit = time.Minute

// End is how far some data goes. Time is zero if it is not known.
type End struct {
	Revision int64
	Time     time.Time
}

// Contradicts reports whether e has the higher revision, but ended earlier. Then a clock was wrong, or a restore has
// lowered the revisions in between, so it is not known which data is newer.
func (e End) Contradicts(other End) bool {
	return e.Revision > other.Revision && !e.Time.IsZero() && other.Time.Sub(e.Time) > store.StillWrites
}

// Known is an archive that something names, and what its listing shows. That needs no private key.
type Known struct {
	Candidate
	Reader Archive // opens it
	End    End     // of the timeline that was written last
	// Highest is the highest revision of which it has a trace, even if that can't be restored.
	Highest int64
	Err     error // why it can't be listed

	foreign bool // it has only another cluster's timelines
}

// String names the archive and its origin, for a sentence.
func (k Known) String() string {
	if k.Location == "" {
		return "the archive that " + k.From + " names"
	}
	return fmt.Sprintf("the archive in %s, which %s names", command.Quote(shown(k.Location)), k.From)
}

// StoredAgent is an agent in the data of a member.
type StoredAgent struct {
	Template corev1.PodTemplateSpec
	Env      map[string]string // of its Secret for the store; nil if that can't be read
}

// KnownArchives lists every archive that the agents, the default location and the key files name for a cluster. cluster is
// the UID of its namespace kube-system, or "". Of s.Agent, it needs only Getenv and Log.
func KnownArchives(ctx context.Context, s Spec, cluster string, agents []StoredAgent) (known []Known) {
	s.Archive.Etcd = s.Archive.etcdName()
	withKeys, err := s.Archive.withKeys()
	s.Archive = withKeys
	if err != nil {
		known = append(known, Known{Candidate: Candidate{From: "the key file"}, Err: err})
		s.Archive.keyFiles = &keyFiles{}
	}
	var named []Candidate
	for _, stored := range agents {
		found := &installed{meta: stored.Template.ObjectMeta, pod: stored.Template.Spec, stored: true, env: stored.Env}
		if agent.Flag(found.pod, "--archive") != "" && agent.Flag(found.pod, "--archive-etcd") == s.Archive.Etcd {
			named = append(named, found.candidate("the cluster's agent"))
		}
	}
	named = append(named, slices.DeleteFunc(s.Archive.distinct(), func(c Candidate) bool {
		return differ(c.Cluster, cluster) || differ(c.ID.Etcd, s.Archive.Etcd)
	})...)
	named = slices.DeleteFunc(named, func(c Candidate) bool { return differ(c.ID.Name, s.Archive.Name) })
	if s.Archive.Location != "" {
		c := Candidate{From: "your environment", own: true}
		c.Location = s.Archive.Location
		named = append(named, c)
	}
	return append(known, slices.DeleteFunc(s.listAll(ctx, named, cluster), func(k Known) bool { return k.foreign })...)
}

// differ reports whether two names are known, and are not the same.
func differ(a, b string) bool { return a != "" && b != "" && a != b }

// distinct returns the archives in the key files, each with what was noted last.
func (a Archive) distinct() (list []Candidate) {
	for _, c := range a.keyFiles.archives {
		list = append(slices.DeleteFunc(list, func(old Candidate) bool { return old.ID == c.ID && samePlace(old.Location, c.Location) }), c)
	}
	return list
}

// samePlace is samePath that also compares the servers, if both locations have one.
func samePlace(a, b string) bool {
	first, _ := store.ParseLocation(a) // one that is wrong has no server
	second, _ := store.ParseLocation(b)
	return samePath(a, b) && !differ(first.Endpoint(), second.Endpoint())
}

// newestLocation returns the archive that goes furthest among those that the key files name for the cluster of last. The
// last comment may be that of an agent which is gone, while an earlier one still writes.
func (s Spec) newestLocation(ctx context.Context, last Candidate) (Candidate, error) {
	rivals := slices.DeleteFunc(s.Archive.distinct(), func(c Candidate) bool { return !c.Replaces(last.KeyFileArchive) || differ(c.ID.Name, s.Archive.Name) })
	if len(rivals) < 2 {
		return last, nil
	}
	all := s.listAll(ctx, rivals, last.Cluster)
	slices.Reverse(all) // of equal ones, the last comment counts
	best := slices.MaxFunc(all, func(a, b Known) int {
		return cmp.Or(cmp.Compare(a.End.Revision, b.End.Revision), a.End.Time.Compare(b.End.Time))
	})
	written := time.Since(best.End.Time).Abs() < store.StillWrites // no other one can be much newer
	for _, k := range all {
		why := ""
		switch {
		case k.Err != nil && !written && !errors.As(k.Err, new(*NoArchiveError)):
			why = fmt.Sprintf("%s, can't be read: %v", k, k.Err)
		case differ(k.Cluster, best.Cluster):
			why = "they are of different clusters"
		case best.End.Contradicts(k.End):
			why = fmt.Sprintf("%s has the highest revision, but %s was written later", command.Quote(shown(best.Location)), command.Quote(shown(k.Location)))
		}
		if why != "" {
			return last, &unclearArchiveError{Why: why, Choices: rivals}
		}
	}
	return best.Candidate, nil
}

// unclearArchiveError means that the key files name several archives of one cluster, and that the newest is not known. It
// wraps a [SeveralFoundError].
type unclearArchiveError struct {
	Why     string
	Choices []Candidate
}

func (e *unclearArchiveError) Error() string {
	return fmt.Sprintf("it is not known which of the key file's archives is the newest: %s", e.Why)
}

func (e *unclearArchiveError) Unwrap() error { return &SeveralFoundError{e.Choices} }

// listAll lists archives side by side. It leaves out a failure if the same archive was reached in another way.
func (s Spec) listAll(ctx context.Context, named []Candidate, cluster string) []Known {
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, listLimit))
	defer cancel()
	s.Notice, s.Detail, s.Step, s.Warn, s.WritesBack = nil, nil, nil, nil, false
	found := make([][]Known, len(named))
	var group sync.WaitGroup
	for i, c := range named {
		group.Go(func() { found[i] = s.listLocation(ctx, c, cluster) })
	}
	group.Wait()
	all := slices.Concat(found...)
	return slices.DeleteFunc(slices.Clone(all), func(failed Known) bool {
		return failed.Err != nil && slices.ContainsFunc(all, func(k Known) bool { return k.Err == nil && k.covers(failed) })
	})
}

// covers reports whether k is the same archive as other. The user's own location may have another way to the server.
func (k Known) covers(other Known) bool {
	if k.foreign || differ(k.ID.Name, other.ID.Name) {
		return false
	}
	return samePlace(k.Location, other.Location) || k.own && samePath(k.Location, other.Location)
}

// listLocation lists the archive of a candidate. Without a name, that is each one in its location.
func (s Spec) listLocation(ctx context.Context, c Candidate, cluster string) (found []Known) {
	k := Known{Candidate: c, Reader: s.Archive}
	k.Reader.Default = false
	if !c.own {
		k.Reader, k.Err = s.reach(ctx, c)
	}
	if k.Err == nil {
		k.Err = k.list(ctx, s, cluster)
	}
	several, ok := errors.AsType[*SeveralArchivesError](k.Err)
	if !ok {
		return []Known{k}
	}
	for _, id := range several.Matching {
		one := k
		one.ID, one.Reader.Name, one.Reader.Etcd = id, id.Name, id.Etcd
		if id.Etcd == s.Archive.etcdName() {
			one.Err = one.list(ctx, s, cluster)
			found = append(found, one)
		}
	}
	if found == nil {
		return []Known{k}
	}
	return found
}

// list fills in what the archive has of a cluster.
func (k *Known) list(ctx context.Context, s Spec, cluster string) error {
	s.Archive = k.Reader
	s.Archive.Use = Listing
	opened, err := OpenArchive(ctx, s)
	if err != nil {
		return err
	}
	defer opened.Close() //nolint:errcheck // only read
	k.ID = opened.ID()
	timelines, damage, err := opened.List(ctx, k.Reader.Timeline)
	if err := cmp.Or(err, damage); err != nil {
		return err
	}
	var own []*store.Contents
	for _, t := range timelines {
		c, err := opened.Contents(ctx, t)
		if err != nil {
			return err
		}
		if !differ(c.Timeline.Identity.KubeSystemUID, cluster) {
			own = append(own, c)
		}
	}
	k.foreign = own == nil && len(timelines) > 0
	copies := store.Copies(own)
	for _, c := range own {
		if copies[c.Timeline.ID] {
			continue
		}
		latest, _ := c.Latest()
		beyond, _ := c.Beyond() // without one, its revision is 0
		k.Highest = max(k.Highest, int64(latest), int64(beyond.Revision))
		if latest > 0 && !ended(c).Before(k.End.Time) {
			k.End, k.Cluster = End{int64(latest), ended(c)}, cmp.Or(c.Timeline.Identity.KubeSystemUID, k.Cluster)
		}
	}
	return nil
}

// Check decrypts and checks all that a restore of the plan reads, and keeps none of it.
func (p *Plan) Check(ctx context.Context) error {
	return p.WithBase(ctx, func() error { return p.readThrough(ctx) })
}
