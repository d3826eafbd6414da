package node

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// ProgramFinder finds the builds of the running program that the nodes need. All its fields are optional.
type ProgramFinder struct {
	// Version is the one that the running program shows.
	Version string
	// Image is the image of its release. The builds stand in for it on nodes that can't pull it.
	Image string
	// Self is the file of the running program.
	Self string
	// Cache is the folder that keeps what is built here. Without it, nothing is built.
	Cache string
	// Agree asks the user before a build. Without it, the answer is no.
	Agree func(ctx context.Context, question string) (bool, error)
	// Notice says that the nodes may get another version.
	Notice func(warning.Warning)
	// Wait says what is waited for, until done is called.
	Wait func(text string) (done func())
}

// MissingBuildError means that there is no build for a node. It is ErrBuild or ErrDynamic.
type MissingBuildError struct {
	Architecture string
	// OtherVersion means that the user has named a file of another version, so no other build was looked for.
	OtherVersion bool
	// Package is PATH@VERSION if go install has built the running program. CanBuild means that the user could have
	// allowed a build.
	Package  string
	CanBuild bool
	// Dir is the folder of the running program. If that is Released, its archive has the builds.
	Dir      string
	Released bool

	dynamic bool
	reasons []string // why files were passed over
}

func (e *MissingBuildError) Error() string {
	text := fmt.Sprintf("%v: for Linux on %s", ErrBuild, e.Architecture)
	if e.dynamic {
		text = ErrDynamic.Error()
	}
	return strings.Join(append([]string{text}, e.reasons...), "\n")
}

func (e *MissingBuildError) Unwrap() error {
	if e.dynamic {
		return ErrDynamic
	}
	return ErrBuild
}

// Load returns the program for the nodes of these pods, so a missing build is noticed before anything is started. The
// build for any other node is found when that node answers. If file is not empty, it is used for the nodes with its
// processor, whatever its version. Errors are ErrBuild and those of the file.
func (f ProgramFinder) Load(ctx context.Context, file string, pods []discover.Pod) (*Binary, error) {
	return f.load(ctx, file, pods, false)
}

// LoadForPod is Load for a program that has to run in a container. It also returns ErrDynamic.
func (f ProgramFinder) LoadForPod(ctx context.Context, file string, pods []discover.Pod) (*Binary, error) {
	return f.load(ctx, file, pods, true)
}

func (f ProgramFinder) load(ctx context.Context, file string, pods []discover.Pod, static bool) (*Binary, error) {
	s, err := f.newSearch(file)
	if err != nil {
		return nil, err
	}
	p := &Binary{id: cmp.Or(s.given, s.own).sha256, static: static, search: s, results: map[need]result{}}
	sums := map[string]bool{}
	for _, pod := range pods {
		if pod.Architecture == "" || !pod.NodeReady {
			continue
		}
		b, err := p.buildFor(ctx, need{pod.Architecture, static})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", pod.Node, err)
		}
		p.id, sums[b.sha256] = b.sha256, true
	}
	if len(sums) > 1 {
		p.id = fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(slices.Sorted(maps.Keys(sums)), " "))))
	}
	return p, nil
}

// need is what a node needs.
type need struct {
	architecture string
	static       bool
}

// search is a Finder that has read the running program, and the file that the user has named.
type search struct {
	ProgramFinder
	own, given *build // given may be nil
}

func (f ProgramFinder) newSearch(file string) (s search, err error) {
	if f.Notice == nil {
		f.Notice = func(warning.Warning) {}
	}
	if f.Wait == nil {
		f.Wait = func(string) func() { return func() {} }
	}
	if f.Self == "" {
		if f.Self, err = os.Executable(); err != nil {
			return s, fmt.Errorf("find this program: %w", err)
		}
	}
	if target, err := filepath.EvalSymlinks(f.Self); err == nil { // krew starts a link, and only Linux resolves it
		f.Self = target
	}
	s.ProgramFinder = f
	if s.own, err = read(f.Self, f.Version); err != nil {
		return s, err
	}
	if s.Version = cmp.Or(f.Version, s.own.info.Main.Version); file == "" {
		return s, nil
	}
	if s.given, err = read(file, s.Version); err == nil && s.given.architecture == "" {
		err = fmt.Errorf("%w: %s is not a program for Linux", ErrBuild, file)
	}
	return s, err
}

// sameVersion reports whether nothing shows that a build has another source than the running program.
func (s search) sameVersion(b *build) bool {
	own := s.own.info
	return b.sha256 == s.own.sha256 || b.info.Path == own.Path && b.info.Main.Version == own.Main.Version && (b.stamped || s.Version == own.Main.Version)
}

// otherVersion says that a build is of another version.
func (s search) otherVersion(b *build) string {
	version := "another version"
	if v := b.info.Main.Version; namesOneSource(v) && v != s.own.info.Main.Version {
		version = "version " + v
	}
	return fmt.Sprintf("%s is %s, and this program is %s", b.file, version, s.Version)
}

// find returns the build for a need. It says so unless that is certainly of the running version.
func (s search) find(ctx context.Context, n need) (*build, error) {
	b, missing := s.existing(n)
	switch {
	case b == nil:
		return s.offerToBuild(ctx, missing)
	case !s.sameVersion(b):
		s.Notice(warning.Advisory(warning.Chosen, "%s; the nodes get that file, because --program or KUBECTL_ETCD_PROGRAM names it", s.otherVersion(b)))
	case b.sha256 != s.own.sha256 && !namesOneSource(s.Version) && !namesOneSource(s.own.info.Main.Version):
		s.Notice(warning.Note(warning.State, "the nodes get %s; its version doesn't show whether it has the same source as this program", b.file))
	}
	return b, nil
}

// existing returns a file that meets a need, or else why there is none.
func (s search) existing(n need) (*build, *MissingBuildError) {
	missing := &MissingBuildError{Architecture: n.architecture, Dir: filepath.Dir(s.Self), Released: s.Image != ""}
	fits := func(b *build) bool {
		if b.architecture == n.architecture && b.dynamic && n.static {
			missing.dynamic = true
			return false
		}
		return b.architecture == n.architecture
	}
	if s.given != nil {
		if fits(s.given) {
			return s.given, nil
		}
		if !missing.dynamic {
			missing.reasons = append(missing.reasons, s.given.file+" is for "+s.given.architecture)
		}
		if missing.OtherVersion = !s.sameVersion(s.given); missing.OtherVersion { // all nodes must get one version
			return nil, missing
		}
	}
	if fits(s.own) {
		return s.own, nil
	}
	for _, file := range s.places(n.architecture) {
		switch b, err := read(file, s.Version); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			missing.reasons = append(missing.reasons, strings.TrimPrefix(err.Error(), ErrBuild.Error()+": "))
		case !s.sameVersion(b):
			missing.reasons = append(missing.reasons, s.otherVersion(b))
		case fits(b):
			return b, nil
		}
	}
	return nil, missing
}

// packedName is the name of a build in a release's archive, and in the cache. kubectl would take a name that begins with
// kubectl- for a plugin.
func packedName(architecture string) string {
	return "linux-" + architecture + "-" + Program + ".gz"
}

// places returns where a build for an architecture may be.
func (s search) places(architecture string) (files []string) {
	if !slices.ContainsFunc(processors, func(p processor) bool { return p.architecture == architecture }) {
		return nil // the name is a node's word, and no part of a path
	}
	dirs := []string{filepath.Dir(s.Self)}
	if filepath.Base(dirs[0]) == "linux-"+s.own.architecture { // this is one of the builds of make linux
		dirs = append(dirs, filepath.Dir(dirs[0]))
	}
	if home, err := os.UserHomeDir(); err == nil && s.installed() != "" { // go install writes a cross build only to GOPATH
		dirs = append(dirs, filepath.Join(append(filepath.SplitList(os.Getenv("GOPATH")), filepath.Join(home, "go"))[0], "bin"))
	}
	for _, dir := range slices.Compact(dirs) {
		if info, err := os.Stat(dir); err == nil && info.Mode()&fs.ModeSticky == 0 { // any user can put a file into /tmp
			files = append(files, filepath.Join(dir, packedName(architecture)),
				filepath.Join(dir, "linux-"+architecture, Program), filepath.Join(dir, "linux_"+architecture, Program))
		}
	}
	if s.Cache != "" && s.installed() != "" {
		files = append(files, s.cached(architecture))
	}
	return files
}
