package node

import (
	"bytes"
	"crypto/sha256"
	"debug/buildinfo"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/klauspost/compress/gzip"
)

// maxSize is several times the size of any build, in bytes.
const maxSize = 512 << 20

// processor is one that a node may have.
type processor struct {
	architecture string // for Go and Kubernetes
	uname        string
	machine      elf.Machine
}

var processors = []processor{
	{"amd64", "x86_64", elf.EM_X86_64}, {"arm64", "aarch64", elf.EM_AARCH64},
	{"ppc64le", "ppc64le", elf.EM_PPC64}, {"s390x", "s390x", elf.EM_S390}, {"riscv64", "riscv64", elf.EM_RISCV},
}

// architectureOf returns Go's name for what uname -m prints.
func architectureOf(uname string) string {
	if i := slices.IndexFunc(processors, func(p processor) bool { return p.uname == uname }); i >= 0 {
		return processors[i].architecture
	}
	return uname
}

// build is one file of kubectl-etcd.
type build struct {
	file         string
	architecture string // empty if it is not for Linux
	dynamic      bool   // it needs the system's C library
	sha256       string
	info         buildinfo.BuildInfo // zero if it is no Go program
	stamped      bool                // the linker has put the version that read was given into it
	packed       func() ([]byte, error)
}

// read reads a build, which may be compressed with gzip.
func read(file, version string) (*build, error) {
	info, err := os.Stat(file)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxSize {
		return nil, fmt.Errorf("%w: %s is not a program", ErrBuild, file)
	}
	stored, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	b, content := &build{file: file, packed: sync.OnceValues(func() ([]byte, error) { return pack(stored) })}, stored
	if bytes.HasPrefix(stored, []byte("\x1f\x8b")) {
		if content, err = unpack(stored); err != nil {
			return nil, fmt.Errorf("%w: %s is damaged: %w", ErrBuild, file, err)
		}
		b.packed = func() ([]byte, error) { return stored, nil }
	}
	b.sha256 = fmt.Sprintf("%x", sha256.Sum256(content))
	if parsed, err := elf.NewFile(bytes.NewReader(content)); err == nil && (parsed.OSABI == elf.ELFOSABI_NONE || parsed.OSABI == elf.ELFOSABI_LINUX) {
		if i := slices.IndexFunc(processors, func(p processor) bool { return p.machine == parsed.Machine }); i >= 0 {
			b.architecture = processors[i].architecture
		}
		b.dynamic = slices.ContainsFunc(parsed.Progs, func(h *elf.Prog) bool { return h.Type == elf.PT_INTERP })
	}
	if info, err := buildinfo.Read(bytes.NewReader(content)); err == nil {
		b.info = *info
	}
	// With -trimpath, Go doesn't record -ldflags. The linker ends the value of -X with a zero (cmd/link's addstrdata).
	b.stamped = bytes.Contains(content, []byte(version+"\x00"))
	return b, nil
}

func pack(content []byte) ([]byte, error) {
	var out bytes.Buffer
	w, _ := gzip.NewWriterLevel(&out, gzip.BestSpeed) // the level is valid
	_, err := w.Write(content)
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}

func unpack(packed []byte) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(io.LimitReader(r, maxSize+1))
	if len(content) > maxSize {
		return nil, errors.New("it is too large")
	}
	return content, err
}

// namesOneSource reports whether all builds with this version have the same source.
func namesOneSource(version string) bool {
	return version != "" && !strings.Contains(version, "devel") && !strings.HasSuffix(version, "dirty")
}
