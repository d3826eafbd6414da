package deadline

import (
	"errors"
	"net/netip"
	"net/url"
	"slices"
)

var (
	// ErrOwnMachine is why a member with a [Confined] address was not asked.
	ErrOwnMachine = errors.New("it serves only its own machine")
	// ErrPagesElsewhere means that a member answers, but not with pages. Those of k3s and RKE2 are on loopback.
	ErrPagesElsewhere = errors.New("its metrics can't be reached from this machine")
	// ErrSlowCtl is why a member that is healthy by its own page has no status.
	ErrSlowCtl = errors.New("etcdctl in its pod is too slow")
)

// Confined reports whether the URLs of one of members lead to it only on its own machine: they are loopback addresses, and
// another member has the same. k0s sets them like that.
func Confined[M any](one M, members []M, urls func(M) []string) bool {
	same := 0
	for _, m := range members {
		if slices.Equal(urls(m), urls(one)) {
			same++
		}
	}
	return same > 1 && len(urls(one)) > 0 && !slices.ContainsFunc(urls(one), func(text string) bool {
		u, err := url.Parse(text)
		if err != nil {
			return true
		}
		ip, _ := netip.ParseAddr(u.Hostname()) // a name is no loopback address
		return u.Hostname() != "localhost" && !ip.IsLoopback()
	})
}
