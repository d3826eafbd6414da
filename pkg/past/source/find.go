package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// briefly is the time for asking a cluster if a key file has an answer too. The cluster may be gone.
const briefly = 5 * time.Second

// Candidate is an archive that an agent writes, or that a key file names.
type Candidate struct {
	store.KeyFileArchive
	From string // "the agent in context prod", or the path of a key file

	agent *installed // nil for a key file's
	own   bool       // it is the default location
}

// NotFoundError means that the user has named no archive, and that none was found. It wraps [ErrNoLocation].
type NotFoundError struct {
	Why     string
	NoAgent bool // a cluster has answered, and has none

	unasked bool // a request for the agent has failed
}

func (e *NotFoundError) Error() string { return ErrNoLocation.Error() + "\n" + e.Why }
func (e *NotFoundError) Unwrap() error { return ErrNoLocation }

// SeveralFoundError means that the agent and the key files name the archives of several clusters.
type SeveralFoundError struct{ Choices []Candidate }

func (e *SeveralFoundError) Error() string {
	lines := []string{"it is not clear which cluster's archive you mean:"}
	for _, c := range e.Choices {
		lines = append(lines, fmt.Sprintf("  %s, from %s", strings.TrimPrefix(c.ID.Name+" in "+command.Quote(shown(c.Location)), " in "), c.From))
	}
	return strings.Join(lines, "\n")
}

// FindArchive returns s.Archive with a location: the one that it has, or else the agent's, or else the one in its key
// files. With s.Etcd, it finds only an archive of that etcd's cluster. The errors of the search are [NotFoundError],
// [SeveralFoundError] and [AgentFolderError].
func FindArchive(ctx context.Context, s Spec) (a Archive, err error) {
	a = s.Archive
	if a.Location != "" {
		a.Default = false
		return a, nil
	}
	if a, err = a.withKeys(); err != nil {
		return s.Archive, err
	}
	s.Archive = a
	c, err := s.choose(ctx)
	if err == nil && c.agent == nil {
		c, err = s.newestLocation(ctx, c)
	}
	if err != nil {
		return a, cmp.Or(ctx.Err(), err)
	}
	return s.reach(ctx, c)
}

// reach returns s.Archive with the location of a candidate, and with what that knows about the way there.
func (s Spec) reach(ctx context.Context, c Candidate) (Archive, error) {
	a := s.Archive
	l, err := store.ParseLocation(c.Location)
	if err != nil {
		return a, fmt.Errorf("the archive of %s: %w", c.From, err)
	}
	given := a
	a.given, a.Default = &given, false
	a.Location, a.Name, a.Etcd = l.Text(), cmp.Or(a.Name, c.ID.Name), cmp.Or(a.Etcd, c.ID.Etcd)
	if l.Scheme() == "" && !isHere(l.Folder(), a.Name) {
		onNode := &AgentFolderError{Folder: l.Folder()}
		if c.agent != nil {
			onNode.Node = c.agent.pod.NodeName
		}
		return given, onNode
	}
	say := s.detail
	a.fromAgent = c.agent != nil
	if a.fromAgent && s.Agent.Unrelated { // the kubeconfig may be that of other machines
		say = s.notice
	}
	say("using the archive that %s names", c.From)
	s.noteOtherLocations(c)
	a.access.CA = c.CA
	if c.agent != nil {
		a = s.withAgentAccess(ctx, a, l, c.agent)
	}
	return a, nil
}

// choose decides between the agent and the key files.
func (s Spec) choose(ctx context.Context) (Candidate, error) {
	noted := s.Archive.noted()
	asking := ctx
	if len(noted) > 0 && s.Etcd == nil {
		var cancel context.CancelFunc
		asking, cancel = context.WithTimeout(ctx, deadline.Scale(ctx, briefly))
		defer cancel()
	}
	written, agentErr := s.agentArchive(asking)
	switch {
	case agentErr == nil && s.Etcd != nil:
		return written, nil
	case agentErr == nil:
		return s.agentOrNoted(written, noted)
	case s.Etcd != nil && len(noted) > 0: // another cluster's objects must not get into this one
		uid := s.Etcd.clusterUID(ctx, s.Prefix)
		if uid == "" && s.APIServer != nil { // it may be open for one namespace only
			uid = s.Agent.clusterUID(ctx)
		}
		if uid == "" {
			why := fmt.Sprintf("%s names an archive, but the namespace kube-system can't be read to check that it is this cluster's", noted[0].From)
			return Candidate{}, &NotFoundError{Why: why, unasked: true}
		}
		noted = slices.DeleteFunc(noted, func(c Candidate) bool { return c.Cluster != uid })
	case len(noted) > 1:
		uid := s.Agent.clusterUID(asking)
		noted = narrow(noted, func(c Candidate) bool { return uid != "" && c.Cluster == uid })
	}
	switch len(noted) {
	case 0:
		why := agentErr.Error()
		if files := s.Archive.Identities; len(files) > 0 {
			why += "; there is no location in " + strings.Join(files, ", ")
		}
		return Candidate{}, &NotFoundError{Why: why, NoAgent: errors.Is(agentErr, errNoAgent), unasked: errors.Is(agentErr, errUnasked)}
	case 1:
		if s.Agent != nil {
			s.detail("%v", agentErr)
		}
		return noted[0], nil
	}
	return Candidate{}, &SeveralFoundError{noted}
}

// agentOrNoted chooses if there is an agent. The kubeconfig may be another cluster's than the user means.
func (s Spec) agentOrNoted(written Candidate, noted []Candidate) (Candidate, error) {
	name := s.Archive.Name
	others := slices.DeleteFunc(slices.Clone(noted), func(c Candidate) bool { return c.ID.Name == "" || c.ID.Name == written.ID.Name })
	agreed := len(others) < len(noted)
	switch {
	case len(others) == 0, name != "" && others[0].ID.Name != name:
		return written, nil
	case name != "" && len(others) == 1:
		return others[0], nil
	case agreed && !s.Agent.Unrelated:
		return written, nil
	case s.WritesBack, agreed:
	case written.agent.encryptsFor(s.Archive.keyFiles.keys):
		return written, nil
	case len(others) == 1:
		s.warn(warning.Note(warning.State, "%s writes another cluster's archive, for another key; it is not read", written.From))
		return others[0], nil
	}
	return Candidate{}, &SeveralFoundError{append([]Candidate{written}, others...)}
}

// noted returns the archives in the key files that fit a's names: the last one for each cluster.
func (a Archive) noted() (list []Candidate) {
	for _, c := range narrow(a.distinct(), func(c Candidate) bool { return c.ID.Name == a.Name && a.Name != "" }) {
		list = append(slices.DeleteFunc(list, func(old Candidate) bool { return c.Replaces(old.KeyFileArchive) }), c)
	}
	return narrow(list, func(c Candidate) bool { return c.ID.Etcd == a.etcdName() })
}

// etcdName returns what archives call the etcd that a asks for. They have no namespaces.
func (a Archive) etcdName() string {
	return cmp.Or(a.Etcd[strings.LastIndexByte(a.Etcd, '/')+1:], "main")
}

// narrow returns the candidates that fit, or all if none does.
func narrow(all []Candidate, fits func(Candidate) bool) []Candidate {
	if !slices.ContainsFunc(all, fits) {
		return all
	}
	return slices.DeleteFunc(all, func(c Candidate) bool { return !fits(c) })
}

// noteOtherLocations says where else the key files have the chosen archive, because older backups are still there.
func (s Spec) noteOtherLocations(chosen Candidate) {
	for _, c := range slices.Backward(s.Archive.keyFiles.archives) {
		if (c.ID == chosen.ID || c.Replaces(chosen.KeyFileArchive)) && !samePath(c.Location, chosen.Location) {
			s.warn(warning.Note(warning.State, "%s also names another location; to read that one, add --archive %s", c.From, command.Quote(c.Location)))
			return
		}
	}
}

// samePath reports whether two locations have the same bucket and prefix. An agent's may lack the server.
func samePath(a, b string) bool {
	path := func(location string) string {
		l, _ := store.ParseLocation(location) // one that is wrong has no path
		text, _, _ := strings.Cut(l.Text(), "?")
		return text
	}
	return path(a) == path(b)
}

// shown returns a location without secrets.
func shown(location string) string {
	l, _ := store.ParseLocation(location) // one that is wrong is not shown
	return l.String()
}

// isHere reports whether a folder of the nodes is on this machine too, because it is a node or has mounted the share. A
// folder of the same name that another user has made doesn't count.
func isHere(folder, name string) bool {
	info, err := os.Lstat(filepath.Join(folder, name))
	return err == nil && info.IsDir() && ownedByUs(info)
}

// clusterUID returns the UID of the namespace kube-system, or "".
func (e *Etcd) clusterUID(ctx context.Context, prefix string) string {
	system, err := past.Get(ctx, e.Source, cmp.Or(prefix, "/registry/")+"namespaces/kube-system", 0)
	if err != nil || system == nil {
		return ""
	}
	object, err := registry.Metadata(system.Value)
	if err != nil {
		return ""
	}
	return string(object.UID)
}
