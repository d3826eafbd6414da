package restore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"unicode"

	"go.etcd.io/etcd/client/pkg/v3/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// setMembers sets the members of the new cluster from the options, or else from the snapshot.
func (p *Plan) setMembers(options Options) error {
	p.Members = slices.Clone(options.Members)
	if len(p.Members) == 0 {
		if err := p.checkNamed(); err != nil {
			return err
		}
		p.Members = p.snapshotMembers()
	}
	if len(p.Members) == 0 {
		return fmt.Errorf("%w: the snapshot contains no member that ever started: name the members with their peer URLs", ErrMembers)
	}
	if options.DataDir != "" && options.Only == "" {
		if len(p.Members) > 1 {
			return fmt.Errorf("%w: %s has room for one, and there are %s", ErrNoMember, options.DataDir, strings.Join(names(p.Members), ", "))
		}
		p.Members[0].Dir = options.DataDir
	}
	sort.Slice(p.Members, func(i, j int) bool { return p.Members[i].Name < p.Members[j].Name })
	return checkMembers(p.Members)
}

// checkNamed refuses members without a name if they may have been working: etcd 3.5.12 stores neither the name nor the
// promotion of one that joined later (server/v3 membership, unsafeSaveMemberToBackend). From 3.6 on, such a member never started.
func (p *Plan) checkNamed() error {
	var nameless []string
	for _, m := range p.Snapshot.Members {
		if m.Name == "" {
			nameless = append(nameless, strings.Join(m.PeerURLs, ","))
		}
	}
	if len(nameless) == 0 || newer(p.Snapshot.Version, "3.5") {
		return nil
	}
	return fmt.Errorf("%w: the backup has no name for %s: etcd 3.5 may store none for a working member", ErrMembers, strings.Join(nameless, " and "))
}

// snapshotMembers returns the snapshot's members that have a name. Learners become voters
// too, because all members get the same data.
func (p *Plan) snapshotMembers() []Target {
	var members []Target
	for _, m := range p.Snapshot.Members {
		if m.Name == "" {
			p.warn(warning.Cost,
				"member %x (%s) is left out: it has no name, like one that was added but not started; if it runs, name all members with --initial-cluster",
				uint64(m.ID), strings.Join(m.PeerURLs, ", "))
			continue
		}
		if m.Learner {
			p.warn(warning.State, "member %s was a learner: it becomes a voter; nothing to do", m.Name)
		}
		members = append(members, Target{Name: m.Name, PeerURLs: slices.Clone(m.PeerURLs)})
	}
	return members
}

// checkMembers refuses members that etcd would refuse or misunderstand.
func checkMembers(members []Target) error {
	seenName, seenURL := map[string]bool{}, map[string]string{}
	for _, m := range members {
		if err := checkName(m.Name); err != nil {
			return err
		}
		if seenName[m.Name] {
			return fmt.Errorf("%w: two are named %s", ErrMembers, m.Name)
		}
		seenName[m.Name] = true
		urls, err := types.NewURLs(m.PeerURLs)
		if err != nil {
			return fmt.Errorf("%w: peer URLs of %s: %w", ErrMembers, m.Name, err)
		}
		for _, url := range urls.StringSlice() {
			if other, ok := seenURL[url]; ok {
				return fmt.Errorf("%w: %s and %s both have the peer URL %s", ErrMembers, other, m.Name, url)
			}
			seenURL[url] = m.Name
		}
	}
	return nil
}

// checkName refuses names that would make --initial-cluster (name=url,name=url) ambiguous.
func checkName(name string) error {
	odd := strings.IndexFunc(name, func(r rune) bool {
		return r == '=' || r == ',' || unicode.IsSpace(r) || !unicode.IsPrint(r)
	})
	if name == "" || odd >= 0 {
		return fmt.Errorf("%w: %q can't be a name", ErrMembers, name)
	}
	return nil
}

func names(members []Target) []string {
	var all []string
	for _, m := range members {
		all = append(all, m.Name)
	}
	return all
}

// InitialCluster returns members in the form of etcd's --initial-cluster.
func InitialCluster(members []Target) string {
	var parts []string
	for _, m := range members {
		for _, url := range m.PeerURLs {
			parts = append(parts, m.Name+"="+url)
		}
	}
	return strings.Join(parts, ",")
}

// checkVacant returns ErrExists unless dir can become a data directory: it doesn't exist, or it is
// an empty directory, as kubeadm leaves it.
func checkVacant(dir string) error {
	if _, err := os.Lstat(filepath.Join(dir, "member")); err == nil {
		return fmt.Errorf("%s %w", filepath.Join(dir, "member"), ErrExists)
	}
	entries, err := os.ReadDir(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if _, err := os.Lstat(dir); err == nil {
			return fmt.Errorf("%s %w, as a broken link", dir, ErrExists)
		}
		return nil
	case err != nil:
		if info, statErr := os.Stat(dir); statErr == nil && !info.IsDir() {
			return fmt.Errorf("%s %w, and is not a directory", dir, ErrExists)
		}
		return err
	case slices.ContainsFunc(entries, isContent):
		return fmt.Errorf("%s %w, and is not empty: it contains %s", dir, ErrExists, entries[slices.IndexFunc(entries, isContent)].Name())
	}
	return nil
}

// isContent is false for what a new volume has, and for our own temporary files: NFS and Windows show those by name.
func isContent(e fs.DirEntry) bool {
	name := e.Name()
	if durable.IsPartialName(name) { // Run removes it
		return false
	}
	return name != "lost+found" && name != ".snapshot" && !strings.HasPrefix(name, ".nfs") && !strings.HasPrefix(name, ".kubectl-etcd-")
}
