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

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// Home is the folder on each node that has the copies.
const Home = "/var/lib/kubectl-etcd"

const (
	name = "kubectl-etcd"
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

// Shell runs a script as root on one node. stdin may be nil.
type Shell func(ctx context.Context, script string, stdin io.Reader, stdout io.Writer) error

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
	go func() { _, _ = p.packed() }() // Replace gets the error again
}

// Path returns where a node keeps this build for pods. Each build has its own folder, so a pod never gets another
// one, and the pods of a restored cluster find theirs.
func (p *Program) Path() string { return path.Join(Home, p.sha256, name) }

// Found is what a node has at a path.
type Found struct {
	path    string
	machine string
	sha256  string // empty if there is no file
}

// Look asks a node for its processor, and for the file at a path.
func Look(ctx context.Context, shell Shell, file string) (Found, error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	var out lastLine
	err := shell(ctx, `echo "$(uname -m)" "$(sha256sum `+command.Quote(file)+` 2>/dev/null)"`, nil, &out)
	fields := append(strings.Fields(out.String()), "", "")
	return Found{path: file, machine: fields[0], sha256: fields[1]}, err
}

// copyScript stores its input as $file, provided the input's SHA-256 is $sum. It deletes what a killed copy has left.
const copyScript = `set -e; umask 077; mkdir -p "${file%/*}"; cd "${file%/*}"; ` +
	`find . -maxdepth 1 -type f -name 'new.[0-9]*' -mmin +10 -delete 2>/dev/null || true; trap "rm -f new.$$" EXIT; gzip -d >new.$$; ` +
	`echo "$sum  new.$$" | sha256sum -c >/dev/null; chmod 700 new.$$; sync new.$$; mv new.$$ "$file"`

// Replace puts the program in the place of what Look has found, unless that is the same. The file appears whole or
// not at all. copying is called before the transfer.
func (p *Program) Replace(ctx context.Context, shell Shell, found Found, copying func()) error {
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
func (p *Program) Copy(ctx context.Context, shell Shell, copying func()) error {
	found, err := Look(ctx, shell, p.Path())
	if err != nil {
		return err
	}
	return p.Replace(ctx, shell, found, copying)
}

// pruneScript deletes the folders of builds in $home, except those in $used and the newest $spare of the others.
const pruneScript = `cd "$home" 2>/dev/null || exit 0; for build in $(ls -t | grep -E '^[0-9a-f]{64}$'); do ` +
	`case " $used " in *" $build "*) continue;; esac; ` +
	`if [ "$spare" -gt 0 ]; then spare=$((spare - 1)); else rm -rf "$build" || exit; fi; done; cd /; rmdir "$home" 2>/dev/null || true`

// Prune deletes the copies for pods from a node, except those at the paths in used, and the newest spare others.
func Prune(ctx context.Context, shell Shell, used []string, spare int) error {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	builds := make([]string, len(used))
	for i, file := range used {
		builds[i] = path.Base(path.Dir(file))
	}
	return shell(ctx, fmt.Sprintf("home=%s; used=%s; spare=%d; %s", Home, command.Quote(strings.Join(builds, " ")), spare, pruneScript), nil, io.Discard)
}

// lastLine keeps the end of a node's output, which a login script may precede.
type lastLine struct{ text []byte }

func (l *lastLine) Write(p []byte) (int, error) {
	l.text = append(l.text, p...)
	l.text = l.text[max(0, len(l.text)-4096):]
	return len(p), nil
}

func (l *lastLine) String() string {
	text := bytes.TrimSpace(l.text)
	return string(text[bytes.LastIndexByte(text, '\n')+1:])
}
