package collect

import (
	"context"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/logs"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
)

// Contents measures the live data of a full etcd, within twice the timeout. It returns nil if the sizes already show the
// cause, or if the keys can't be read.
func Contents(ctx context.Context, c *connect.Cluster, overview etcd.Overview, timeout time.Duration) *maintain.Contents {
	if maintain.FullnessOf(overview, nil) != maintain.FullnessUnknown {
		return nil
	}
	read, status := keyReader(c, overview)
	if read == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*timeout)
	defer cancel()
	contents, _ := maintain.SurveyContents(ctx, read, status.Revision) // the cause then stays unknown, which has a fix too
	return contents
}

// Survey keeps the result of [Contents] for a while, and that the hashes were equal, because reading all keys is a load on etcd.
type Survey struct {
	at       time.Time
	contents *maintain.Contents
	alike    time.Time // when all voters last had the same hash

	logsAt time.Time
	logs   map[string][]logs.Digest
}

// surveyAge is how long a Survey keeps its result.
const surveyAge = time.Minute

func (s *Survey) get(now time.Time, measure func() *maintain.Contents) *maintain.Contents {
	if s.contents == nil || now.Sub(s.at) > surveyAge {
		s.at, s.contents = now, measure()
	}
	return s.contents
}

// hashesAreDue reports whether the voters have to be compared again. A difference is never kept, so that its repair shows at once.
func (s *Survey) hashesAreDue(now time.Time) bool {
	return s.alike.IsZero() || now.Sub(s.alike) > surveyAge
}

func (s *Survey) hashed(now time.Time, hashes map[string]health.Fact[etcd.Hash]) {
	s.alike = time.Time{}
	sums := map[uint32]bool{}
	for _, hash := range hashes {
		if hash.Reason != "" {
			return
		}
		sums[hash.Value.Hash] = true
	}
	if len(sums) == 1 {
		s.alike = now
	}
}

// keyReader returns a way to read a healthy voter, a follower if there is one, and its status. It returns nil if there is none.
func keyReader(c *connect.Cluster, overview etcd.Overview) (read etcd.Keys, status *etcd.Status) {
	for _, view := range overview.Members {
		m := memberOf(c, view)
		if m == nil || !view.Healthy || view.Status.Learner || view.Agreement != etcd.Agrees || read != nil && view.Leads() {
			continue
		}
		if keys := m.Keys(); keys != nil {
			read, status = keys, view.Status
		}
	}
	return read, status
}
