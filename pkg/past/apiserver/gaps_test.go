package apiserver

import (
	"fmt"
	"slices"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// pass writes to an object that no test asks for.
func (h *history) pass(writes int) {
	for range writes {
		h.write("secrets", "other", "busy", false)
	}
}

// The present is read first, so the object's creation is guessed to be just before its last version.
func TestAMarkIsNoCreation(t *testing.T) {
	h := newHistory()
	h.write("configmaps", "shop", "held", false)
	marked := h.add(record{resource: "configmaps", namespace: "shop", name: "held", metadata: mark})
	h.started = h.add(record{resource: "configmaps", namespace: "shop", name: "held", metadata: mark})
	s := h.open(t, Options{Deletions: true})
	_, err := past.Get(t.Context(), s, Prefix+"configmaps/shop/held", 0)
	must(t, err)
	changes := changesOf(t, s, s.floor.Load())
	if i := slices.IndexFunc(changes, func(c past.Change) bool { return c.ModRevision == marked }); i < 0 || changes[i].CreateRevision >= marked {
		t.Errorf("the deletion began at %d, and the changes are %+v", marked, changes)
	}
}

func TestWhatExistedWhenAPeriodBeganIsFoundWithinAGap(t *testing.T) {
	h := newHistory()
	h.pass(100)
	before := h.write("configmaps", "shop", "brief", false)
	h.write("configmaps", "shop", "brief", true)
	h.pass(700)
	h.started = h.head
	s := h.open(t, Options{Deletions: true})
	wantDeleted(t, s) // an earlier search has missed it
	s.Focus(before)
	wantDeleted(t, s, "configmaps/shop/brief")
}

func TestWritesOfTheStatusHideNoChangeWithinAGap(t *testing.T) {
	for _, olderThanHistory := range []bool{false, true} {
		h := newHistory()
		write := func(generation, times int) (first int64) {
			first = h.head + 1
			for range times {
				h.add(record{resource: "configmaps", namespace: "shop", name: "widget", metadata: fmt.Sprint(`, "generation": `, generation)})
			}
			return first
		}
		h.pass(10)
		if write(2, 2*mostVersions); olderThanHistory {
			h.compacted = h.head
		}
		changed := write(3, 3*mostVersions)
		h.started = h.head
		s := h.open(t, Options{Writes: true})
		changes := changesOf(t, s, s.floor.Load())
		if !slices.ContainsFunc(changes, func(c past.Change) bool { return c.ModRevision == changed }) || len(s.Forgotten(changed-1)) > 0 {
			t.Errorf("the change at %d is not among the %d that were found; forgotten: %v", changed, len(changes), s.Forgotten(changed-1))
		}
	}
}

func TestABusyObjectCountsOnlyInItsNamespace(t *testing.T) {
	h := newHistory()
	changed := h.write("secrets", "shop", "db", false)
	h.pass(2 * mostVersions)
	h.started = h.head
	s := h.open(t, Options{Writes: true})
	changesOf(t, s, s.floor.Load())
	if shop, all := s.Forgotten(changed, "shop"), s.Forgotten(changed); len(shop) > 0 || len(all) != 1 {
		t.Errorf("forgotten are %v in shop, and %v in all namespaces", shop, all)
	}
}

func TestAllThatHelmHasUninstalledIsFoundWithinAGap(t *testing.T) {
	const record1 = "sh.helm.release.v1.shop.v1"
	h := newHistory()
	h.compacted = h.write("secrets", "shop", record1, false)
	h.pass(100)
	h.write("configmaps", "shop", "brief", false)
	h.add(record{resource: "secrets", namespace: "shop", name: record1, metadata: `, "labels": {"owner": "helm", "status": "uninstalling"}`})
	h.write("configmaps", "shop", "brief", true)
	h.pass(5)
	h.write("secrets", "shop", record1, true)
	h.pass(700)
	h.started = h.head
	wantDeleted(t, h.open(t, Options{Deletions: true}), "configmaps/shop/brief", "secrets/shop/"+record1)
}
