package top

import (
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// page is the first keys of a span.
type page struct {
	records []snapshot.Record
	more    bool
	count   int64 // of all keys in the span; 0 if it is not known
}

const (
	firstPage = 8 // keys; a value may have 1.5 MiB
	mostKeys  = 200
	pageBytes = 1 << 20
	// longestSpan limits a request's hidden work: a member counts all keys of the span, whatever the limit, and blocks
	// writes meanwhile (Revisions in server/storage/mvcc/index.go).
	longestSpan = 10_000
	noEnd       = "\x00"
)

// pager goes through all keys, in small pages and short spans.
type pager struct {
	from  string
	ends  []string // of the spans that from is in, the shortest last: the keys that share one more byte with it
	limit int64
	done  bool
}

func newPager() *pager { return &pager{from: "\x00", ends: []string{noEnd}, limit: firstPage} }

func (p *pager) next() past.Span {
	return past.Span{From: p.from, End: p.ends[len(p.ends)-1], Limit: p.limit}
}

// advance goes past the answer to next.
func (p *pager) advance(got page) {
	if n := int64(len(got.records)); n > 0 {
		bytes := 0
		for _, r := range got.records {
			bytes += len(r.Key) + len(r.Value)
		}
		p.limit = max(min(2*p.limit, mostKeys, n*pageBytes/int64(bytes)), 1)
		if got.more {
			last := string(got.records[n-1].Key)
			if p.from = last + "\x00"; got.count > longestSpan {
				p.narrow(string(got.records[0].Key), last)
			}
			return
		}
	}
	p.from = p.ends[len(p.ends)-1]
	for len(p.ends) > 0 && p.ends[len(p.ends)-1] == p.from { // a span that ends in 0xff ends with the one around it
		p.ends = p.ends[:len(p.ends)-1]
	}
	p.done = len(p.ends) == 0
}

// narrow enters the span of the keys that begin like those of a page, or at least the next shorter span.
func (p *pager) narrow(first, last string) {
	for n := len(p.ends); n <= len(last); n++ {
		p.ends = append(p.ends, clientv3.GetPrefixRangeEnd(last[:n]))
		if n == len(last) || !strings.HasPrefix(first, last[:n+1]) {
			return
		}
	}
}
