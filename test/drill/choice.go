//go:build linux

package main

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
)

// access is how the operator reaches etcd.
type access string

const (
	bySSH       access = "ssh"
	onNode      access = "on-node"
	byEndpoints access = "endpoints"
	// byKubeconfig needs pods, so it runs on test/cluster, and no seed chooses it.
	byKubeconfig access = "kubeconfig"
)

// The versions of etcd. The last two are clusters in the middle of an upgrade.
func versions() []string { return []string{"3.5.12", "3.5", "3.6", "3.7", "3.5+3.6", "3.6+3.7"} }

func layouts() []judge.Layout { return []judge.Layout{judge.Kubeadm, judge.K3s, judge.Kubespray} }

// choice is one drill.
type choice struct {
	Seed    uint64
	Etcd    string
	Members int
	Pasts   []string // nil if the seed is to choose
	Trouble string
	Access  access
	Layout  judge.Layout

	Unforeseen bool // the program has no suspects, and the drill ends after a look
}

// String returns the flags that repeat the drill.
func (c choice) String() string {
	flags := fmt.Sprintf("-seed %d -etcd %s -members %d -past %s -trouble %s -access %s -layout %s",
		c.Seed, c.Etcd, c.Members, cmp.Or(strings.Join(c.Pasts, ","), "none"), c.Trouble, c.Access, c.Layout)
	if c.Unforeseen {
		flags += " -unforeseen"
	}
	return flags
}

// Each row has its own random numbers, so a flag that sets one changes as few others as possible.
const (
	accessRow uint64 = iota
	troubleRow
	membersRow
	etcdRow
	pastRow
	detailRow
	troubleDetailRow
	layoutRow
	kindRow
	generatedRow
)

func (c choice) random(row uint64) *rand.Rand {
	return rand.New(rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, c.Seed, row))))
}

// pick returns a random entry that fits. An entry that is listed twice is twice as likely.
func pick[T any](r *rand.Rand, entries []T, fits func(T) bool) (entry T, ok bool) {
	for _, i := range r.Perm(len(entries)) {
		if fits(entries[i]) {
			return entries[i], true
		}
	}
	return entry, false
}

// complete lets the seed choose all that is not set. It returns an error if what is set doesn't go together.
func (c choice) complete() (choice, error) {
	if c.Access == byKubeconfig {
		c.Etcd, c.Members, c.Layout = cmp.Or(c.Etcd, "3.7"), cmp.Or(c.Members, 3), cmp.Or(c.Layout, judge.Kubeadm)
		if c.Etcd != "3.7" || c.Members != 3 || c.Layout != judge.Kubeadm {
			return c, fmt.Errorf("-access %s has three members of etcd 3.7, on kubeadm", c.Access)
		}
	}
	if c.Layout != "" && !slices.Contains(layouts(), c.Layout) {
		return c, fmt.Errorf("there is no layout %q; choose from %s", c.Layout, layouts())
	}
	accesses := []access{bySSH, onNode, byEndpoints}
	if c.Access != "" && c.Access != byKubeconfig && !slices.Contains(accesses, c.Access) {
		return c, fmt.Errorf("there is no access %q; choose from %s and %s", c.Access, accesses, byKubeconfig)
	}
	if c.Unforeseen {
		c.Trouble = cmp.Or(c.Trouble, anyGenerated)
		if _, named := parseGenerated(c.Trouble); !named && c.Trouble != anyGenerated {
			return c, fmt.Errorf("-unforeseen needs a generated trouble, and %q is none", c.Trouble)
		}
	}
	if c.Trouble == "" && c.Access != byKubeconfig && c.random(kindRow).IntN(2) == 0 {
		c.Trouble = anyGenerated
	}
	candidates := troubles()
	if _, named := parseGenerated(c.Trouble); named || c.Trouble == anyGenerated {
		if t, ok := c.generate(); ok {
			c.Trouble, candidates = t.name, []trouble{t}
		}
	}
	if c.Access == "" {
		c.Access, _ = pick(c.random(accessRow), accesses, func(a access) bool { return c.Trouble == "" || troubleNamed(c.Trouble).needs.allow(a, 5) })
	}
	t, ok := pick(c.random(troubleRow), candidates, func(t trouble) bool {
		return t.name == cmp.Or(c.Trouble, t.name) && t.needs.allow(c.Access, cmp.Or(c.Members, 5)) && t.needs.fit(c.Layout)
	})
	if !ok {
		return c, fmt.Errorf("there is no trouble %q for these members, this access and this layout; all are: %s", c.Trouble, troubleNames())
	}
	c.Trouble = t.name
	if c.Members, ok = pick(c.random(membersRow), []int{1, 1, 3, 3, 3, 3, 3, 5}, func(n int) bool {
		return n == cmp.Or(c.Members, n) && t.needs.allow(c.Access, n) && (n > 1 || !strings.Contains(c.Etcd, "+"))
	}); !ok {
		return c, fmt.Errorf("a cluster has 1, 3 or 5 members, and an upgrade needs more than one")
	}
	wanted := c.Etcd
	if c.Etcd, ok = pick(c.random(etcdRow), append(versions()[:4:4], versions()...), func(v string) bool {
		return v == cmp.Or(wanted, v) && (c.Members > 1 || !strings.Contains(v, "+"))
	}); !ok {
		return c, fmt.Errorf("there is no etcd %q; choose from %s", wanted, versions())
	}
	c, err := c.completePasts()
	if err != nil {
		return c, err
	}
	// The layout comes last, so that it changes no other choice. Everything fits kubeadm, which gets half of the drills.
	c.Layout, _ = pick(c.random(layoutRow), append(layouts(), judge.Kubeadm), func(l judge.Layout) bool {
		return l == cmp.Or(c.Layout, l) && t.needs.fit(l) && !slices.ContainsFunc(c.Pasts, func(name string) bool { return !pastNamed(name).needs.fit(l) })
	})
	return c, nil
}

func (c choice) completePasts() (choice, error) {
	all := slices.DeleteFunc(pasts(), func(p past) bool { return !p.needs.allow(c.Access, c.Members) || !p.needs.fit(c.Layout) })
	if c.Pasts == nil {
		r := c.random(pastRow)
		c.Pasts = []string{}
		for range []int{0, 1, 1, 2, 2, 3, 3, 3}[r.IntN(8)] {
			if p, ok := pick(r, all, func(p past) bool { return !slices.Contains(c.Pasts, p.name) }); ok {
				c.Pasts = append(c.Pasts, p.name)
			}
		}
	}
	for _, name := range c.Pasts {
		if !slices.ContainsFunc(all, func(p past) bool { return p.name == name }) {
			return c, fmt.Errorf("there is no past %q for these members, this access and this layout; choose from: %s", name, names(all, func(p past) string { return p.name }))
		}
	}
	if at := slices.Index(c.Pasts, joined); at > 0 { // it is how the cluster began
		c.Pasts = slices.Insert(slices.Delete(slices.Clone(c.Pasts), at, at+1), 0, joined)
	}
	return c, nil
}

// troubleNames returns the values of -trouble.
func troubleNames() string {
	return fmt.Sprintf("%s; %s; or FAILURE[:one|leader|most|all[:running|restart|repaired|joining]][+FAILURE], with the failures %s",
		names(troubles(), func(t trouble) string { return t.name }), anyGenerated, names(failures(), func(f failure) string { return f.name }))
}

func names[T any](entries []T, name func(T) string) string {
	var all []string
	for _, entry := range entries {
		all = append(all, name(entry))
	}
	return strings.Join(slices.Compact(all), ", ")
}

// needs says in which drills a past or a trouble is possible.
type needs uint

const (
	// several needs more than one member.
	several needs = 1 << iota
	// files can be seen only in a node's files, so not with --endpoints.
	files
	// filesIfAlone is like files, if there is only one member.
	filesIfAlone
	// anywhere is also possible on the real cluster.
	anywhere
	// notK3s is impossible on k3s, ends by itself there, or can't be seen there.
	notK3s
	// onlyKubeadm needs etcd's static pod, kubeadm's certificates or its commands.
	onlyKubeadm
)

// fit reports whether a layout is possible. One that is not chosen yet is.
func (n needs) fit(l judge.Layout) bool {
	return l == "" || l == judge.Kubeadm || n&onlyKubeadm == 0 && (l != judge.K3s || n&notK3s == 0)
}

func (n needs) allow(a access, members int) bool {
	switch {
	case a == byKubeconfig:
		return n&anywhere != 0
	case a == byEndpoints && (n&files != 0 || n&filesIfAlone != 0 && members == 1):
		return false
	}
	return members > 1 || n&several == 0
}
