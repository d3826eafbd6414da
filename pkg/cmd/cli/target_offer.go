package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// wait shows a step until done is called.
func (s *Session) wait(text string) (done func()) {
	s.Stepf("%s", text)
	return s.EndStep
}

// announce says that pods start, or that a node's key is read. That is a detail for a user who has just allowed it.
func (t *Target) announce(text string) {
	if t.answered || text == t.announced {
		t.Detailf("%s", text)
		return
	}
	t.announced = text
	t.Noticef("%s", text)
}

// accessScreen begins what comes before a question about pods or keys. It is on stderr, and always names the cluster.
func (s *Session) accessScreen(need string) *render.Screen {
	s.EndStep()
	screen := s.ScreenOn(s.ErrOut)
	screen.Subject.Name = s.subjectName()
	screen.Header(need)
	return screen
}

// askForAccess shows a screen of accessScreen, and asks.
func (t *Target) askForAccess(ctx context.Context, s *render.Screen, question string) (agreed bool, err error) {
	if err := s.Flush(); err != nil {
		return false, err
	}
	t.answered, err = t.Confirm(ctx, question)
	return t.answered, err
}

const startRelays = "Start these temporary pods, to reach etcd?"

// offer explains how a node's own certificate can be used, and asks for permission.
func (t *Target) offer(ctx context.Context, access connect.Access) (bool, error) {
	if t.yes() { // connect announces the nodes and the pods
		return true, nil
	}
	first := access.Places[0]
	if first.HostNetwork {
		return t.offerPodless(ctx, access)
	}
	need := "needs a client certificate"
	if access.Optional {
		need = "is large"
	}
	s := t.accessScreen(fmt.Sprintf("etcd %q %s", access.Cluster, need))
	if access.Optional {
		s.Fact("why", "without a client certificate, it can be read only slowly, and a long history not at all")
	}
	if access.Transport == connect.Relay {
		t.viewRelays(s, "in "+first.Namespace+", on "+nodesOf(access.Places), access.Image)
		viewNodeKey(s, first, "it stays on the nodes")
		return t.askForAccess(ctx, s, startRelays)
	}
	viewNodeKey(s, first, "it is read from node "+first.Node+" into memory, and never written to a disk here")
	s.Fact("pod", "a temporary one in "+first.Namespace+", if that is needed to read it")
	s.Fact("image", access.Image)
	return t.askForAccess(ctx, s, "Read etcd's client certificate from this node?")
}

// offerPodless is offer for an etcd without pods. One yes counts for the whole command.
func (t *Target) offerPodless(ctx context.Context, access connect.Access) (_ bool, err error) {
	if t.podsAllowed {
		return true, nil
	}
	s := t.accessScreen(fmt.Sprintf("etcd %q runs outside pods", access.Cluster))
	t.viewRelays(s, "in "+access.Places[0].Namespace+", in the network of "+nodesOf(access.Places), access.Image)
	if at := slices.IndexFunc(access.Places, func(p relay.Place) bool { return p.Key != "" }); at >= 0 {
		viewNodeKey(s, access.Places[at], "each pod uses its node's, which stays there")
	}
	if access.Settings != "" {
		s.Fact("settings", "a second pod reads "+access.Settings)
	}
	if t.Given("from-file") {
		s.Fact("snapshot", "if it is on a node, a privileged pod reads it there")
	}
	t.podsAllowed, err = t.askForAccess(ctx, s, startRelays)
	return t.podsAllowed, err
}

// viewRelays shows where relays would run, and where their program comes from.
func (t *Target) viewRelays(s *render.Screen, where, image string) {
	const copies = "a privileged pod puts this program into " + node.ProgramHome
	s.Fact("pods", where+", until this command ends")
	if s.Wide {
		s.Note("They are named kubectl-etcd-relay-…, and stop within a minute if this command is killed.", render.Dim)
	}
	switch image {
	case "":
		s.Fact("program", copies)
	case t.ReleaseImage:
		s.Fact("image", image)
		s.Note("if a node can't pull it, "+copies, render.Plain)
	default:
		s.Fact("image", image)
	}
}

// viewNodeKey shows which private key of a node is used, and what happens to it.
func viewNodeKey(s *render.Screen, place relay.Place, fate string) {
	s.Fact("key", place.Key)
	s.Note(fate, render.Plain)
	if s.Wide {
		s.Fact("certificate", place.Cert)
		s.Fact("CA", place.CA)
	}
}

func nodesOf(places []relay.Place) string {
	nodes := make([]string, len(places))
	for i, place := range places {
		nodes[i] = place.Node
	}
	return strings.Join(nodes, ", ")
}
