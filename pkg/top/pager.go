package top

import (
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

const (
	firstPage = 8 // keys; a value may have 1.5 MiB
	mostKeys  = 200
	pageBytes = 1 << 20
	// longestSpan limits a request's hidden work: a member counts all keys of the span, whatever the limit, and blocks
	// writes meanwhile (Revisions in server/storage/mvcc/index.go).
	longestSpan = 10_000
	// largestPage limits the memory for large values that follow small ones.
	largestPage = 16 << 20
)

// pager goes through all keys, in small pages and short spans.
type pager struct {
	from  string
	ends  []string // of the spans that from is in, the shortest last: the keys that share one more byte with it
	limit int64
	done  bool
	// costly means that each request starts etcdctl. No span is then narrowed, and no page is refused for its size.
	costly bool
}

func newPager(keys etcd.Keys) *pager {
	_, costly := keys.(etcd.Etcdctl)
	return &pager{from: "\x00", ends: []string{etcd.NoEnd}, limit: firstPage, costly: costly}
}

// next returns the request for the next page.
func (p *pager) next(revision int64) etcd.Range {
	r := etcd.Range{From: p.from, End: p.ends[len(p.ends)-1], Revision: revision, Limit: p.limit, Serializable: !p.costly}
	if p.limit > 1 && !p.costly {
		r.MaxBytes = largestPage
	}
	return r
}

// advance goes past the answer to next.
func (p *pager) advance(got etcd.Batch) {
	if n := int64(len(got.Records)); n > 0 {
		bytes := 0
		for _, r := range got.Records {
			bytes += len(r.Key) + len(r.Value)
		}
		p.limit = max(min(2*p.limit, mostKeys, n*pageBytes/int64(bytes)), 1)
		if got.More {
			last := got.Records[n-1].Key
			p.from = last + "\x00"
			if got.Count > longestSpan && !p.costly {
				p.narrow(got.Records[0].Key, last)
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
		p.ends = append(p.ends, etcd.Prefix(last[:n]).End)
		if n == len(last) || !strings.HasPrefix(first, last[:n+1]) {
			return
		}
	}
}
