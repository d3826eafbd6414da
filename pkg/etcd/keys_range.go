package etcd

import (
	"context"
	"iter"
)

// The limits of one answer of [ReadRange]. A large member gives fewer keys: see [Budget].
const (
	firstPageKeys = 32
	pageKeys      = 1000
	pageKeysOnly  = 10_000 // without their values
	pageBytes     = 4 << 20
)

// ReadRange yields the keys of a range in order, and keeps only one answer in memory. It asks for perRequest keys at a
// time. If that is 0, it chooses a number that suits the transport. Without a Revision, each answer has the newest.
//
// The member's work grows only with the number of keys, however many pages they fill.
func ReadRange(ctx context.Context, keys Keys, r Range, perRequest int64) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		pages := &pager{keys: keys, whole: r, perRequest: perRequest, request: r}
		pages.choosePage(nil)
		for more := true; more; {
			batch, err := keys.Get(ctx, pages.request)
			if err != nil {
				yield(Record{}, err)
				return
			}
			for _, record := range batch.Records {
				if !yield(record, nil) {
					return
				}
			}
			more = pages.advance(batch)
		}
	}
}

// pager chooses the requests that read a range.
//
// For each request, a member counts all keys up to its end, whatever the limit, and applies no write meanwhile (Revisions in
// server/storage/mvcc/index.go). So a long range is read with ends that are only a few pages away. Where that is, the pager
// guesses from the keys that it has passed. A wrong guess costs a request or some counting, and never a key.
type pager struct {
	keys       Keys
	whole      Range
	perRequest int64
	request    Range // the next one

	read  int64  // keys so far
	left  int64  // keys still to come, by the last count of the whole range
	last  string // the last key that was read
	forks []fork // of last, the shallowest first
	depth int    // of the fork that the request's end is in
	most  int64  // keys that the member gives at once; 0 until it has given fewer than it was asked for
}

// fork is a prefix of the last key that earlier keys continue with another byte, such as /registry/pods/.
type fork struct {
	depth int   // the length of the prefix
	first byte  // what follows the prefix in the first key that has it
	index int64 // how many keys were read before that key
}

// choosePage sets the size of the request that follows an answer with the records last.
func (p *pager) choosePage(last []Record) {
	p.request.Limit = p.keys.pageSize(last)
	if p.perRequest > 0 {
		p.request.Limit = p.perRequest
	} else if p.whole.KeysOnly {
		p.request.Limit = pageKeysOnly
	}
	if p.most > 0 {
		p.request.Limit = min(p.request.Limit, p.most)
	}
	if p.whole.Limit > 0 {
		p.request.Limit = min(p.request.Limit, p.whole.Limit-p.read)
	}
}

// keysIn returns how many records like some fit in a number of bytes, but at least one.
func keysIn(bytes int64, like []Record) int64 {
	size := int64(1)
	for _, record := range like {
		size += int64(len(record.Key) + len(record.Value))
	}
	return max(1, int64(len(like))*bytes/size)
}

// advance goes past the answer to the request, and reports whether another request is needed.
func (p *pager) advance(batch Batch) bool {
	if p.request.End == p.whole.End {
		if !batch.More {
			return false
		}
		p.left = batch.Count
	}
	got := int64(len(batch.Records))
	if batch.More && got < p.request.Limit {
		p.most = got
	}
	p.left -= got
	for _, record := range batch.Records {
		p.pass(record.Key)
	}
	if p.whole.Limit > 0 && p.read >= p.whole.Limit {
		return false
	}
	if got > 0 {
		p.choosePage(batch.Records)
	}
	if !batch.More { // the end was too near
		p.request.From = p.request.End
		p.chooseEnd(p.depth - 1)
		return true
	}
	p.request.From = p.last + "\x00"
	if ahead := batch.Count - got; ahead < p.request.Limit || ahead > nearPages*p.request.Limit {
		p.chooseEnd(len(p.last))
	}
	return true
}

// pass notes the next key.
func (p *pager) pass(key string) {
	next := fork{index: p.read - 1}
	for next.depth < min(len(key), len(p.last)) && key[next.depth] == p.last[next.depth] {
		next.depth++
	}
	if next.depth < len(p.last) {
		next.first = p.last[next.depth]
	}
	for len(p.forks) > 0 && p.forks[len(p.forks)-1].depth >= next.depth {
		closed := p.forks[len(p.forks)-1]
		p.forks, next.index = p.forks[:len(p.forks)-1], closed.index
		if closed.depth == next.depth {
			next.first = closed.first
		}
	}
	if p.read > 0 {
		p.forks = append(p.forks, next)
	}
	p.last, p.read = key, p.read+1
}

// An end is near enough if it is nearPages away, or within both nearKeys and farPages. Counting a key takes about a thirtieth
// of the time of sending it.
const (
	nearPages = 4
	nearKeys  = 10_000
	farPages  = 50
)

// chooseEnd sets an end that is about two pages away, if the next keys are as dense as the last. It takes the deepest fork that
// has filled a page, up to a depth.
func (p *pager) chooseEnd(deepest int) {
	p.request.End = p.whole.End
	if p.left <= max(nearPages*p.request.Limit, min(nearKeys, farPages*p.request.Limit)) {
		return
	}
	for i := len(p.forks) - 1; i >= 0; i-- {
		f := p.forks[i]
		passed := p.read - f.index
		if f.depth > deepest || passed < p.request.Limit {
			continue
		}
		now := int64(p.last[f.depth])
		ahead := 1 + 2*p.request.Limit*(now-int64(f.first))/passed
		end := Prefix(p.last[:f.depth] + string([]byte{byte(min(now+ahead, 0xff))})).End
		if end == NoEnd || p.whole.End != NoEnd && end >= p.whole.End {
			return
		}
		if end > p.request.From {
			p.request.End, p.depth = end, f.depth
			return
		}
	}
}
