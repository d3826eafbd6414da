package node

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// This part of the package copies this program to control plane nodes. recover runs the copy on the node itself. The
// relay and the agent run it in a pod, in an image that the node already has, so they need no image of their own.
//
// A [ProgramFinder] finds a build of the running version for each node's processor: the running program itself, a file that
// came with it, or one that it builds.

// ProgramHome is the folder on each node that has the copies.
const ProgramHome = Home

// MinikubeHome takes the place of Home for copies that must outlast a restart. minikube's virtual machines keep only a
// few folders (deploy/iso/minikube-iso/package/automount/minikube-automount).
const MinikubeHome = "/var/lib/minikube/kubectl-etcd"

// answerLimit is how long a node may take to answer a short request. It includes the start of a pod.
const answerLimit = 3 * time.Minute

var (
	// ErrBuild means that the program is built for another system or processor than the node's.
	ErrBuild = hint.New("the node needs another build of kubectl-etcd",
		hint.Plain.Say("build this version for the nodes, with GOOS=linux, CGO_ENABLED=0 and their GOARCH (amd64 or arm64) in the environment, "+
			"and pass that file: %s", rerun.Set("--program", rerun.File)))
	// ErrDynamic means that the program needs the system's C library, which etcd's image doesn't have.
	ErrDynamic = hint.New("this build of kubectl-etcd needs the C library, which pods and some nodes lack",
		hint.Plain.Say("build it again with CGO_ENABLED=0 in the environment, and pass that file: %s", rerun.Set("--program", rerun.File)))
)

// Binary is one version of kubectl-etcd, with a build for each processor. It is safe for concurrent use.
type Binary struct {
	// Home is the folder of Path; by default the constant Home. Set it before the first use.
	Home string

	id     string // the SHA-256 of the only build, or one made of all
	static bool   // it runs in pods
	search search

	mu      sync.Mutex
	results map[need]result
}

// result is the result of a search. It is kept, so that the user is asked only once.
type result struct {
	build *build
	err   error
}

func (p *Binary) buildFor(ctx context.Context, n need) (*build, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r, known := p.results[n]
	if !known {
		r.build, r.err = p.search.find(ctx, n)
		p.results[n] = r
	}
	return r.build, r.err
}

// Prepare starts to compress the builds, so that a later copy doesn't wait for that.
func (p *Binary) Prepare() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.results {
		if r.err == nil {
			go func() { _, _ = r.build.packed() }() // send gets the error again
		}
	}
}

// Path returns where the nodes keep this program for pods. It is the same for all processors, so one DaemonSet serves
// them. Each program has its own folder, so a pod never gets another one, and the pods of a restored cluster find theirs.
func (p *Binary) Path() string { return path.Join(cmp.Or(p.Home, ProgramHome), p.id, Program) }

// found is what a node has at a path.
type found struct {
	path         string
	architecture string
	sha256       string // empty if there is no file
}

// look asks a node for its processor, and for the file at a path.
func look(ctx context.Context, shell Shell, file string) (found, error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	answer, err := shell.Ask(ctx, `echo "$(uname -m)" "$(sha256sum `+command.Quote(file)+` 2>/dev/null)"`, nil)
	if err == nil && len(answer) == 0 {
		err = errors.New("its answer to uname -m is empty; check that the login may run commands there")
	}
	fields := append(strings.Fields(string(answer)), "", "")
	return found{path: file, architecture: architectureOf(fields[0]), sha256: fields[1]}, err
}

// copyScript stores its input as $file, provided the input's SHA-256 is $sum. It deletes what a killed copy has left.
const copyScript = `set -e; umask 077; mkdir -p "${file%/*}"; cd "${file%/*}"; ` +
	`find . -maxdepth 1 -type f -name 'new.[0-9]*' -mmin +10 -delete 2>/dev/null || true; trap "rm -f new.$$" EXIT; gzip -d >new.$$; ` +
	`echo "$sum  new.$$" | sha256sum -c >/dev/null; chmod 700 new.$$; sync new.$$; mv new.$$ "$file"`

// replace puts the node's build in the place of what look has found, and checks that it starts. copying is called before
// a transfer.
func (p *Binary) replace(ctx context.Context, shell Shell, found found, copying func()) error {
	b, err := p.buildFor(ctx, need{found.architecture, p.static})
	if err != nil {
		return err
	}
	err = p.send(ctx, shell, b, found, copying)
	failed, ok := errors.AsType[*StartError](err)
	if !ok || failed.Mount != "" || !b.dynamic {
		return err
	}
	// The node may lack the C library of this machine.
	if b, err = p.buildFor(ctx, need{found.architecture, true}); err != nil {
		return fmt.Errorf("%w: %w", failed, err)
	}
	found.sha256 = "" // the file was replaced meanwhile
	return p.send(ctx, shell, b, found, copying)
}

// send is replace for one build. The file appears whole or not at all.
func (p *Binary) send(ctx context.Context, shell Shell, b *build, found found, copying func()) error {
	if b.sha256 != found.sha256 {
		copying()
		packed, err := b.packed()
		if err != nil {
			return err
		}
		err = shell.UnlessSilent(answerLimit)(ctx, "sum="+b.sha256+"; file="+command.Quote(found.path)+"; "+copyScript, bytes.NewReader(packed), io.Discard)
		if errors.Is(err, deadline.ErrSilent) {
			if now, _ := look(ctx, shell, found.path); now.sha256 == b.sha256 { // only the answer was lost
				err = nil
			}
		}
		if err != nil {
			return err
		}
	}
	return start(ctx, shell, found.path, p.static)
}

// Copy makes sure that a node has the program at its Path.
func (p *Binary) Copy(ctx context.Context, shell Shell, copying func()) error {
	found, err := look(ctx, shell, p.Path())
	if err != nil {
		return err
	}
	return p.replace(ctx, shell, found, copying)
}

// Install makes sure that each target has the program at a path, and then calls next for it. It works on all at once,
// and returns the errors of those that have failed, with their names.
func (p *Binary) Install(ctx context.Context, targets []Target, file string, notice func(string), next func(target int) error) []error {
	looks := make([]func() (found, error), len(targets))
	for i, t := range targets {
		looks[i] = sync.OnceValues(func() (found, error) { return look(ctx, t.Shell, file) })
		if !t.Parallel {
			_, _ = looks[i]() // one after the other, because ssh may ask about a host key
		}
	}
	return Each(targets, func(i int, t Target) error {
		found, err := looks[i]()
		if err == nil {
			err = p.replace(ctx, t.Shell, found, func() { notice("copying this program to " + t.Name) })
		}
		if err == nil {
			err = next(i)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", t.Name, err)
		}
		return nil
	})
}

// pruneScript deletes the folders of builds in $home, except those in $used and the newest $spare of the others.
const pruneScript = `cd "$home" 2>/dev/null || exit 0; for build in $(ls -t | grep -E '^[0-9a-f]{64}$'); do ` +
	`case " $used " in *" $build "*) continue;; esac; ` +
	`if [ "$spare" -gt 0 ]; then spare=$((spare - 1)); else rm -rf "$build" || exit; fi; done; cd /; rmdir "$home" 2>/dev/null || true`

// PrunePrograms deletes the copies for pods from a node, except those at the paths in used, and the newest spare others.
func PrunePrograms(ctx context.Context, shell Shell, used []string, spare int) error {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	builds := make([]string, len(used))
	for i, file := range used {
		builds[i] = path.Base(path.Dir(file))
	}
	script := fmt.Sprintf("used=%s; spare=%d; for home in %s %s; do (%s) || exit; done", command.Quote(strings.Join(builds, " ")), spare, ProgramHome, MinikubeHome, pruneScript)
	return shell(ctx, script, nil, io.Discard)
}
