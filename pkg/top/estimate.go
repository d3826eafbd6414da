package top

import (
	"cmp"
	"slices"
)

// Measured is what an API server's metrics say about its database.
type Measured struct {
	Size  int64 // of the largest file; 0 if it is not known
	Quota int64 // the provider's usual one; 0 if it is not known
	// Objects and Bytes are by resource. Kubernetes estimates the bytes since 1.34, and only of objects that it has seen.
	Objects, Bytes map[string]int64
}

// Estimate returns the report on a hidden etcd, by resource. It has no history and no writes.
func Estimate(m Measured, limit int) *Report {
	r := &Report{Estimated: true, By: ByResource, Findings: []Finding{}, Rows: []Row{}}
	for resource, objects := range m.Objects {
		if objects > 0 {
			row := Row{Group: Group{Resource: resource}, Count: Count{Objects: objects, Bytes: max(m.Bytes[resource], 0)}}
			r.Rows = append(r.Rows, row)
			r.Total.add(row.Count, 1)
		}
	}
	// A resource without a size is ranked as if its objects had the usual one, so that millions of Events are not the last row.
	const usualSize = 1 << 10
	weight := func(row Row) int64 { return cmp.Or(row.Bytes, row.Objects*usualSize) }
	slices.SortFunc(r.Rows, func(a, b Row) int { return cmp.Or(cmp.Compare(weight(b), weight(a)), a.compare(b.Group)) })
	for limit > 0 && len(r.Rows) > limit {
		r.FoldLast()
	}
	if m.Size > 0 {
		live := min(r.Total.Bytes, m.Size)
		r.Database = &Database{Size: m.Size, Quota: m.Quota, Live: live, Other: m.Size - live}
	}
	return r
}
