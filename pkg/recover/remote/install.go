package remote

import (
	"bytes"
	"context"
	"crypto/sha256"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"

	"github.com/klauspost/compress/gzip"
)

// ErrProgram means that the program to copy can't run on a node.
var ErrProgram = errors.New("the node needs another build of kubectl-etcd")

// binary is the program that the nodes run.
type binary struct {
	machine string // as uname -m prints it; empty if it is not for Linux
	sha256  string
	packed  func() ([]byte, error)
}

func readBinary(path string) (_ *binary, err error) {
	if path == "" {
		if path, err = os.Executable(); err != nil {
			return nil, err
		}
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	b := &binary{sha256: fmt.Sprintf("%x", sha256.Sum256(content))}
	if file, err := elf.NewFile(bytes.NewReader(content)); err == nil {
		b.machine = map[elf.Machine]string{elf.EM_X86_64: "x86_64", elf.EM_AARCH64: "aarch64", elf.EM_PPC64: "ppc64le", elf.EM_S390: "s390x"}[file.Machine]
	}
	b.packed = sync.OnceValues(func() ([]byte, error) {
		var out bytes.Buffer
		w, _ := gzip.NewWriterLevel(&out, gzip.BestSpeed) // the level is valid
		_, err := w.Write(content)
		err = errors.Join(err, w.Close())
		return out.Bytes(), err
	})
	return b, nil
}

// installed is a node's machine type, and the SHA-256 of the program installed there.
type installed struct{ machine, sha256 string }

func probe(ctx context.Context, shell Shell) (installed, error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	var out bounded
	err := shell(ctx, `echo "$(uname -m)" "$(sha256sum `+Program+` 2>/dev/null)"`, nil, &out)
	fields := append(strings.Fields(string(out.lastLine())), "", "")
	return installed{fields[0], fields[1]}, err
}

// installScript installs its input as the program, provided the input's SHA-256 is $sum.
const installScript = `set -e; umask 077; mkdir -p ` + Home + `; cd ` + Home + `; trap "rm -f new.$$" EXIT; gzip -d >new.$$; ` +
	`echo "$sum  new.$$" | sha256sum -c >/dev/null; chmod 700 new.$$; sync new.$$; mv new.$$ kubectl-etcd`

func (i installed) install(ctx context.Context, t Target, load func() (*binary, error), notice func(string)) error {
	b, err := load()
	switch {
	case err != nil:
		return err
	case b.machine != i.machine:
		return fmt.Errorf("%w: for Linux on %s", ErrProgram, i.machine)
	case b.sha256 == i.sha256:
		return nil
	}
	notice("copying this program to " + t.Name)
	packed, err := b.packed()
	if err != nil {
		return err
	}
	return t.Shell(ctx, "sum="+b.sha256+"; "+installScript, bytes.NewReader(packed), io.Discard)
}
