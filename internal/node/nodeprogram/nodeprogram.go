// Package nodeprogram copies this program to control plane nodes. recover runs the copy on the node itself. The
// relay and the agent run it in a pod, in an image that the node already has, so they need no image of their own.
package nodeprogram

import (
	"bytes"
	"context"
	"crypto/sha256"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/gzip"

	"github.com/kubectl-etcd/kubectl-etcd/internal/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// Home is the folder on each node that has the copies.
const Home = node.Home

const (
	// maxSize is several times the size of any build, in bytes.
	maxSize = 512 << 20
	// answerLimit is how long a node may take to answer a short request. It includes the start of a pod.
	answerLimit = 3 * time.Minute
)

var (
	// ErrBuild means that the program is built for another system or processor than the node's.
	ErrBuild = errors.New("the node needs another build of kubectl-etcd")
	// ErrDynamic means that the program needs the system's C library, which etcd's image doesn't have.
	ErrDynamic = errors.New("this build of kubectl-etcd needs the C library, so it can't run in a pod")
)

// Program is a build of kubectl-etcd.
type Program struct {
	machine string // as uname -m prints it; empty if it is not for Linux
	dynamic bool
	sha256  string
	packed  func() ([]byte, error)
}

// Load reads a program from a file, or the running one if file is empty.
func Load(file string) (_ *Program, err error) {
	if file == "" {
		if file, err = os.Executable(); err != nil {
			return nil, fmt.Errorf("find this program: %w", err)
		}
	}
	info, err := os.Stat(file)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxSize {
		return nil, fmt.Errorf("%w: %s is not a program", ErrBuild, file)
	}
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	p := &Program{sha256: fmt.Sprintf("%x", sha256.Sum256(content))}
	if parsed, err := elf.NewFile(bytes.NewReader(content)); err == nil {
		p.machine = map[elf.Machine]string{elf.EM_X86_64: "x86_64", elf.EM_AARCH64: "aarch64", elf.EM_PPC64: "ppc64le", elf.EM_S390: "s390x"}[parsed.Machine]
		p.dynamic = slices.ContainsFunc(parsed.Progs, func(h *elf.Prog) bool { return h.Type == elf.PT_INTERP })
	}
	p.packed = sync.OnceValues(func() ([]byte, error) {
		var out bytes.Buffer
		w, _ := gzip.NewWriterLevel(&out, gzip.BestSpeed) // the level is valid
		_, err := w.Write(content)
		err = errors.Join(err, w.Close())
		return out.Bytes(), err
	})
	return p, nil
}

// LoadForPod is Load for a program that has to run in a container. Errors are ErrBuild and ErrDynamic.
func LoadForPod(file string) (*Program, error) {
	p, err := Load(file)
	switch {
	case err != nil:
		return nil, err
	case p.machine == "":
		return nil, fmt.Errorf("%w: for Linux", ErrBuild)
	case p.dynamic:
		return nil, ErrDynamic
	}
	return p, nil
}

// Prepare starts to compress the program, so that a later copy doesn't wait for that.
func (p *Program) Prepare() {
	go func() { _, _ = p.packed() }() // replace gets the error again
}

// Path returns where a node keeps this build for pods. Each build has its own folder, so a pod never gets another
// one, and the pods of a restored cluster find theirs.
func (p *Program) Path() string { return path.Join(Home, p.sha256, node.Program) }

// found is what a node has at a path.
type found struct {
	path    string
	machine string
	sha256  string // empty if there is no file
}

// look asks a node for its processor, and for the file at a path.
func look(ctx context.Context, shell node.Shell, file string) (found, error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	answer, err := shell.Ask(ctx, `echo "$(uname -m)" "$(sha256sum `+command.Quote(file)+` 2>/dev/null)"`, nil)
	fields := append(strings.Fields(string(answer)), "", "")
	return found{path: file, machine: fields[0], sha256: fields[1]}, err
}

// copyScript stores its input as $file, provided the input's SHA-256 is $sum. It deletes what a killed copy has left.
const copyScript = `set -e; umask 077; mkdir -p "${file%/*}"; cd "${file%/*}"; ` +
	`find . -maxdepth 1 -type f -name 'new.[0-9]*' -mmin +10 -delete 2>/dev/null || true; trap "rm -f new.$$" EXIT; gzip -d >new.$$; ` +
	`echo "$sum  new.$$" | sha256sum -c >/dev/null; chmod 700 new.$$; sync new.$$; mv new.$$ "$file"`

// replace puts the program in the place of what look has found, unless that is the same. The file appears whole or
// not at all. copying is called before the transfer.
func (p *Program) replace(ctx context.Context, shell node.Shell, found found, copying func()) error {
	switch {
	case p.machine != found.machine:
		return fmt.Errorf("%w: for Linux on %s", ErrBuild, found.machine)
	case p.sha256 == found.sha256:
		return nil
	}
	copying()
	packed, err := p.packed()
	if err != nil {
		return err
	}
	return shell(ctx, "sum="+p.sha256+"; file="+command.Quote(found.path)+"; "+copyScript, bytes.NewReader(packed), io.Discard)
}

// Copy makes sure that a node has the program at its Path.
func (p *Program) Copy(ctx context.Context, shell node.Shell, copying func()) error {
	found, err := look(ctx, shell, p.Path())
	if err != nil {
		return err
	}
	return p.replace(ctx, shell, found, copying)
}

// Install makes sure that each target has the program at a path, and then calls next for it. It works on all at once,
// and returns the errors of those that have failed, with their names.
func (p *Program) Install(ctx context.Context, targets []node.Target, file string, notice func(string), next func(target int) error) []error {
	looks := make([]func() (found, error), len(targets))
	for i, t := range targets {
		looks[i] = sync.OnceValues(func() (found, error) { return look(ctx, t.Shell, file) })
		if !t.Parallel {
			_, _ = looks[i]() // one after the other, because ssh may ask about a host key
		}
	}
	return node.Each(targets, func(i int, t node.Target) error {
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

// Prune deletes the copies for pods from a node, except those at the paths in used, and the newest spare others.
func Prune(ctx context.Context, shell node.Shell, used []string, spare int) error {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	builds := make([]string, len(used))
	for i, file := range used {
		builds[i] = path.Base(path.Dir(file))
	}
	return shell(ctx, fmt.Sprintf("home=%s; used=%s; spare=%d; %s", Home, command.Quote(strings.Join(builds, " ")), spare, pruneScript), nil, io.Discard)
}
