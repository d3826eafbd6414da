package check

import (
	"cmp"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
)

// Depth says which faults can bring about which. An etcd that can't start has no data yet, and its service has ended.
type Depth int

// The depths.
const (
	OfProcess Depth = iota
	OfMachine
	OfData
	Unexplained
	Consequence
)

// Depth returns how basic a kind of fault is.
func (k Kind) Depth() Depth {
	switch k {
	case NoKubelet, Frozen:
		return OfProcess
	case MovedData, NoData, Damaged, Removed, OtherCluster, Diverged, Cloned:
		return OfData
	case Other:
		return Unexplained
	case NoService:
		return Consequence
	}
	return OfMachine
}

// Faults returns what is wrong, the most basic cause first.
func (s *State) Faults(now time.Time) []Fault {
	return ranked(slices.Concat(
		s.addressFaults(), s.apiServerFaults(now), s.certificateFaults(now), s.clonedFaults(), s.DataFaults(), s.diskFaults(), s.imageFaults(),
		s.kernelFaults(), s.logFaults(), s.processFaults(now), s.settingFaults(now), s.stoppedFaults(),
	))
}

// ranked sorts faults, whatever their order was. What can be seen now replaces what the log says about the same.
func ranked(all []Fault) []Fault {
	kept := slices.DeleteFunc(slices.Clone(all), func(f Fault) bool {
		return f.logged && slices.ContainsFunc(all, func(seen Fault) bool { return !seen.logged && seen.Stops && seen.Kind == f.Kind })
	})
	slices.SortFunc(kept, func(a, b Fault) int {
		return cmp.Or(
			cmp.Compare(a.Kind.Depth(), b.Kind.Depth()), parallel.FalseFirst(a.logged, b.logged), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Cause, b.Cause),
		)
	})
	return kept
}
